import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** The line protocol between the driver and an agent (test/suites/interop/agents.md). */
final class Protocol {
  static final class Outgoing {
    String body, tag;
    List<String> keys = List.of();
    Map<String, String> properties = Map.of();
    int flag, delayLevel;
    long deliverAt;

    byte[] bytes() {
      return body.getBytes(StandardCharsets.UTF_8);
    }
  }

  static final class Request {
    int n;
    String op, name, namespace, group, topic, accessKey, secretKey;
    String check, compression, mode, key, end;
    List<Outgoing> messages;
    String kind, strategy, from = "first", expression = "*";
    boolean sql, broadcast, brokerRebalance, reply, trace, defaultTimeout;
    int maxRetries = -1, retryLevel, heartbeatMs;
    long timestamp;
    List<String> args;
  }

  interface Operations {
    Object run(Request request) throws Exception;
  }

  private static final Gson GSON = new Gson();
  /** Not System.out, which the libraries write to. */
  private static final PrintStream OUT =
      new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8);
  private static final Map<String, AutoCloseable> RUNNING = new ConcurrentHashMap<>();

  /** Handles requests concurrently until standard input ends. */
  static void serve(Operations operations) throws IOException {
    // Log lines of a library would otherwise be interleaved with long replies.
    System.setOut(System.err);
    ExecutorService pool = Executors.newCachedThreadPool();
    Map<String, ExecutorService> senders = new HashMap<>();
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = in.readLine()) != null; ) {
      Request request = GSON.fromJson(line, Request.class);
      // Producers keep their round-robin position in a thread-local variable.
      ExecutorService executor =
          request.op.equals("send") ? senders.computeIfAbsent(request.name, name -> Executors.newSingleThreadExecutor()) : pool;
      executor.execute(() -> answer(operations, request));
    }
    Runtime.getRuntime().halt(0);
  }

  /** Registers what the `stop` request closes. Returns an empty reply. */
  static Object started(String name, AutoCloseable client) {
    RUNNING.put(name, client);
    return Map.of();
  }

  /** Calls `poll` repeatedly until the client is stopped, and then closes `client`. */
  static Object polling(String name, Callable<?> poll, AutoCloseable client) {
    Thread thread = new Thread(() -> {
      while (RUNNING.containsKey(name)) {
        try {
          poll.call();
        } catch (Exception error) {
          error.printStackTrace();
          pause(200);
        }
      }
    });
    Object reply = started(name, () -> {
      thread.join();
      client.close();
    });
    thread.start();
    return reply;
  }

  static void event(String event, String client, Map<String, Object> fields) {
    Map<String, Object> line = new HashMap<>(fields);
    line.putAll(Map.of("event", event, "consumer", client, "at", System.currentTimeMillis()));
    OUT.println(GSON.toJson(line));
  }

  static void pause(long ms) {
    try {
      Thread.sleep(ms);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private static void answer(Operations operations, Request request) {
    try {
      Object reply = Map.of();
      if (request.op.equals("stop")) RUNNING.remove(request.name).close();
      else reply = operations.run(request);
      OUT.println(GSON.toJson(Map.of("n", request.n, "ok", reply)));
    } catch (Throwable error) {
      error.printStackTrace();
      StringBuilder text = new StringBuilder();
      for (Throwable cause = error; cause != null; cause = cause.getCause()) text.append(cause).append(' ');
      OUT.println(GSON.toJson(Map.of("n", request.n, "error", text.toString().replace('\n', ' '))));
    }
  }
}
