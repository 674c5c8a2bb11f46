import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.tools.command.MQAdminStartup;

/** Runs mqadmin commands in one JVM, one at a time, and returns what each prints. */
public final class AdminAgent {
  private static final class Commands extends MQAdminStartup {
    /** A command object can run only once, and main0 registers new ones. */
    static void forget() {
      SUB_COMMANDS.clear();
    }
  }

  public static void main(String[] args) throws Exception {
    System.setProperty("tls.enable", String.valueOf(args[1].equals("on")));
    Protocol.serve(request -> run(args[0], request));
  }

  private static synchronized Object run(String nameServer, Protocol.Request request) {
    List<String> args = new ArrayList<>(request.args);
    args.addAll(List.of("-n", nameServer));
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    PrintStream capture = new PrintStream(output, true, StandardCharsets.UTF_8);
    System.setOut(capture);
    System.setErr(capture);
    Commands.forget();
    MQAdminStartup.main0(args.toArray(String[]::new),
        request.accessKey == null ? null : new AclClientRPCHook(new SessionCredentials(request.accessKey, request.secretKey)));
    return Map.of("output", output.toString(StandardCharsets.UTF_8));
  }
}
