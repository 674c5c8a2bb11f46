package cases;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/**
 * `Main CLASS SERVERS` runs each public static method of the class as a case, and prints a line for each:
 * `result`, its name, its seconds and its failure, separated by tabs.
 */
public class Main {
  private static final int CASES_AT_ONCE = 4;

  public static void main(String[] args) throws Exception {
    List<String> servers = List.of(args[1].split(","));
    var pool = Executors.newFixedThreadPool(CASES_AT_ONCE);
    for (Method method : Class.forName("cases." + args[0]).getDeclaredMethods()) {
      if (Modifier.isPublic(method.getModifiers())) pool.execute(() -> run(method, servers));
    }
    pool.shutdown();
    pool.awaitTermination(1, TimeUnit.HOURS);
    System.exit(0);
  }

  private static void run(Method method, List<String> servers) {
    long start = System.nanoTime();
    String failure = "";
    try (Scenario scenario = new Scenario(method.getName(), servers)) {
      method.invoke(null, scenario);
    } catch (Throwable thrown) {
      Throwable error = thrown instanceof InvocationTargetException ? thrown.getCause() : thrown;
      error.printStackTrace();
      var places = Arrays.stream(error.getStackTrace()).filter(frame -> frame.getMethodName().equals(method.getName()));
      failure = (error + " at " + places.toList()).replaceAll("\\s", " ");
    }
    System.out.println("result\t" + method.getName() + "\t" + (System.nanoTime() - start) / 1e9 + "\t" + failure);
  }
}
