import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.PosixParser;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.tools.command.MQAdminStartup;
import org.apache.rocketmq.tools.command.SubCommand;

/** Runs the commands of mqadmin 4. Its main method takes credentials only from a file, so they are called directly. */
public final class AclAdminAgent {
  private static final class Commands extends MQAdminStartup {
    static SubCommand named(String name) {
      subCommandList.clear();
      initCommand();
      return subCommandList.stream().filter(one -> one.commandName().equals(name)).findFirst().orElseThrow();
    }
  }

  public static void main(String[] args) throws Exception {
    System.setProperty("rocketmq.namesrv.addr", args[0]);
    System.setProperty("tls.enable", String.valueOf(args[1].equals("on")));
    Protocol.serve(AclAdminAgent::run);
  }

  private static synchronized Object run(Protocol.Request request) {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    PrintStream capture = new PrintStream(output, true, StandardCharsets.UTF_8);
    System.setOut(capture);
    System.setErr(capture);
    try {
      SubCommand command = Commands.named(request.args.get(0));
      Options options = command.buildCommandlineOptions(new Options());
      command.execute(new PosixParser().parse(options, request.args.stream().skip(1).toArray(String[]::new)), options,
          request.accessKey == null ? null : new AclClientRPCHook(new SessionCredentials(request.accessKey, request.secretKey)));
    } catch (Exception error) {
      error.printStackTrace();
    }
    return Map.of("output", output.toString(StandardCharsets.UTF_8));
  }
}
