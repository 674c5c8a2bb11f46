import java.util.Hashtable;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import javax.naming.Context;
import javax.naming.InitialContext;
import javax.naming.NamingException;
import org.junit.runner.JUnitCore;
import org.junit.runner.Result;
import org.objectweb.jtests.jms.admin.Admin;

/**
 * `Joram URL` runs the JORAM conformance tests for JMS 1.1, and prints each failure and then `PASSED of TOTAL`. The suite
 * creates its administered objects through this class, which `provider.properties` names.
 */
public class Joram implements Admin {
  /** The environment of Qpid's JNDI provider. */
  private static final Hashtable<String, String> BINDINGS = new Hashtable<>();
  private static final AtomicInteger DESTINATIONS = new AtomicInteger();
  private static String url;

  public static void main(String[] args) throws Exception {
    url = args[0];
    BINDINGS.put(Context.INITIAL_CONTEXT_FACTORY, "org.apache.qpid.jms.jndi.JmsInitialContextFactory");
    Result result = JUnitCore.runClasses(testClasses());
    result.getFailures().forEach(System.out::println);
    System.out.println((result.getRunCount() - result.getFailureCount()) + " of " + result.getRunCount());
    System.exit(0);
  }

  private static Class<?>[] testClasses() throws Exception {
    try (JarFile jar = new JarFile(Admin.class.getProtectionDomain().getCodeSource().getLocation().toURI().getPath())) {
      List<String> files = jar.stream().map(JarEntry::getName).filter(name -> name.matches(".*/conform/.*Test\\.class")).toList();
      Class<?>[] classes = new Class<?>[files.size()];
      for (int n = 0; n < classes.length; n++) classes[n] = Class.forName(files.get(n).replace(".class", "").replace('/', '.'));
      return classes;
    }
  }

  public String getName() { return "dledger"; }

  /** The suite may ask for the context before it binds a name. */
  public Context createContext() throws NamingException {
    return new InitialContext(true) {
      @Override
      public Object lookup(String name) throws NamingException { return new InitialContext(BINDINGS).lookup(name); }

      @Override
      public void close() {}
    };
  }

  public void createConnectionFactory(String name) { BINDINGS.put("connectionfactory." + name, url); }
  public void createQueueConnectionFactory(String name) { createConnectionFactory(name); }
  public void createTopicConnectionFactory(String name) { createConnectionFactory(name); }

  // Each test gets new destinations, which the broker creates at first use. Nothing needs to be deleted.
  public void createQueue(String name) { BINDINGS.put("queue." + name, "joram-" + DESTINATIONS.incrementAndGet()); }
  public void createTopic(String name) { BINDINGS.put("topic." + name, "joram-" + DESTINATIONS.incrementAndGet()); }
  public void deleteQueue(String name) {}
  public void deleteTopic(String name) {}
  public void deleteConnectionFactory(String name) {}
  public void deleteQueueConnectionFactory(String name) {}
  public void deleteTopicConnectionFactory(String name) {}

  // The driver runs the members.
  public void startServer() {}
  public void stopServer() {}
  public void start() {}
  public void stop() {}
}
