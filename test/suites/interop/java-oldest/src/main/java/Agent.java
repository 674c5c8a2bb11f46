import com.google.gson.Gson;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;

/** The agent for the first release of the Java client, which always uses TLS. It holds one client of each kind. */
public final class Agent {
  private static final Gson GSON = new Gson();
  private static final ClientServiceProvider PROVIDER = ClientServiceProvider.loadService();
  private static final Map<Long, MessageView> MESSAGES = new ConcurrentHashMap<>();
  private static final AtomicLong NEXT_REF = new AtomicLong();
  private static String endpoints;
  private static volatile Producer producer;
  private static volatile SimpleConsumer simple;

  private static final class Request {
    String op, name, topic, tag, group, body, expression, accessKey, secretKey;
    String[] topics;
    long n, ref, awaitMs, invisibleMs;
    int max;
  }

  private static Object perform(Request r) throws Exception {
    switch (r.op) {
      case "producer" -> producer = PROVIDER.newProducerBuilder().setClientConfiguration(configuration(r))
          .setTopics(r.topics).build();
      case "send" -> producer.send(PROVIDER.newMessageBuilder().setTopic(r.topic).setTag(r.tag)
          .setBody(r.body.getBytes(StandardCharsets.UTF_8)).build());
      case "simple" -> simple = PROVIDER.newSimpleConsumerBuilder().setClientConfiguration(configuration(r))
          .setConsumerGroup(r.group).setAwaitDuration(Duration.ofMillis(r.awaitMs))
          .setSubscriptionExpressions(Map.of(r.topic, new FilterExpression(r.expression))).build();
      case "receive" -> {
        return Map.of("messages", simple.receive(r.max, Duration.ofMillis(r.invisibleMs)).stream().map(message -> {
          long ref = NEXT_REF.incrementAndGet();
          MESSAGES.put(ref, message);
          return Map.of("ref", ref, "body", StandardCharsets.UTF_8.decode(message.getBody()).toString());
        }).toList());
      }
      case "ack" -> simple.ack(MESSAGES.remove(r.ref));
      case "push" -> PROVIDER.newPushConsumerBuilder().setClientConfiguration(configuration(r))
          .setConsumerGroup(r.group).setSubscriptionExpressions(Map.of(r.topic, new FilterExpression(r.expression)))
          .setMessageListener(message -> {
            say(Map.of("event", "message", "consumer", r.name));
            return ConsumeResult.SUCCESS;
          }).build();
      default -> throw new IllegalArgumentException("there is no operation " + r.op);
    }
    return Map.of();
  }

  private static ClientConfiguration configuration(Request r) {
    return ClientConfiguration.newBuilder().setEndpoints(endpoints)
        .setRequestTimeout(Duration.ofMillis(Long.parseLong(System.getenv().getOrDefault("REQUEST_TIMEOUT_MS", "3000"))))
        .setCredentialProvider(new StaticSessionCredentialsProvider(r.accessKey, r.secretKey)).build();
  }

  private static void say(Map<String, Object> line) {
    System.out.println(GSON.toJson(line));
  }

  public static void main(String[] arguments) throws Exception {
    endpoints = arguments[0];
    var threads = Executors.newCachedThreadPool();
    new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines().forEach(line -> {
      Request request = GSON.fromJson(line, Request.class);
      threads.execute(() -> {
        try {
          say(Map.of("n", request.n, "ok", perform(request)));
        } catch (Throwable error) {
          say(Map.of("n", request.n, "error", error + ": " + error.getCause()));
        }
      });
    });
    Runtime.getRuntime().halt(0);
  }
}
