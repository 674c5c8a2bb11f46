import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The agent for both Paho libraries for Java (test/suites/interop/agents.md). */
public final class Agent {
  interface Device {
    /** Returns Session Present. */
    boolean connect(Request request) throws Exception;

    void publish(Request request) throws Exception;

    void end(boolean sendsDisconnect) throws Exception;
  }

  static final class Request {
    int n, version, qos;
    String op, name, clientId, topic;
    boolean persistent, reconnects, retain;
    List<String> servers, payloads;
    Message will;
    Subscription subscription;
    Properties properties;

    String[] uris() {
      return servers.stream().map(server -> "tcp://" + server).toArray(String[]::new);
    }
  }

  static final class Subscription {
    String filter;
    int qos, identifier;
  }

  static final class Properties {
    String contentType, responseTopic, correlationData;
    Long expirySeconds;
    List<List<String>> user;
  }

  static final class Message {
    String event = "message", consumer, topic, payload;
    int qos;
    boolean retain;
    Integer identifier;
    Properties properties;

    Message(String consumer, String topic, byte[] payload, int qos, boolean retain) {
      this.consumer = consumer;
      this.topic = topic;
      this.payload = new String(payload, UTF_8);
      this.qos = qos;
      this.retain = retain;
    }
  }

  private static final Gson GSON = new Gson();
  private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);
  private static final Map<String, Device> DEVICES = new ConcurrentHashMap<>();

  public static void main(String[] args) throws IOException {
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = in.readLine()) != null; ) {
      Request request = GSON.fromJson(line, Request.class);
      new Thread(() -> answer(request)).start();
    }
    Runtime.getRuntime().halt(0);
  }

  static void print(Object line) {
    OUT.println(GSON.toJson(line));
  }

  private static void answer(Request request) {
    try {
      print(Map.of("n", request.n, "ok", run(request)));
    } catch (Exception error) {
      error.printStackTrace();
      print(Map.of("n", request.n, "error", error.toString()));
    }
  }

  private static Object run(Request request) throws Exception {
    Device device = DEVICES.computeIfAbsent(request.name, name -> request.version == 5 ? new Paho5() : new Paho3());
    if (request.op.equals("connect")) return Map.of("sessionPresent", device.connect(request));
    if (request.op.equals("publish")) device.publish(request);
    else device.end(request.op.equals("disconnect"));
    return Map.of();
  }
}
