import static java.nio.charset.StandardCharsets.UTF_8;

import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.context.propagation.TextMapPropagator;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.SpanProcessor;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.TransactionChecker;
import org.apache.rocketmq.client.apis.producer.TransactionResolution;

/** The Java program of docs/tutorial.md. */
public final class Tutorial {
  static final ClientServiceProvider provider = ClientServiceProvider.loadService();
  static final ClientConfiguration configuration = configuration();
  // Without a processor, the SDK creates no trace ids. This one exports nothing.
  static final Tracer TRACER = SdkTracerProvider.builder().addSpanProcessor(SpanProcessor.composite()).build().get("tutorial");
  static final TextMapPropagator PROPAGATOR = W3CTraceContextPropagator.getInstance();
  static final TextMapGetter<MessageView> PROPERTIES = new TextMapGetter<>() {
    public Iterable<String> keys(MessageView message) {
      return message.getProperties().keySet();
    }

    public String get(MessageView message, String key) {
      return message.getProperties().get(key);
    }
  };

  public static void main(String[] args) throws Exception {
    switch (args.length < 3 ? "" : args[0]) {
      case "send" -> send(args[1], null, List.of(args).subList(2, args.length));
      case "ordered" -> send(args[1], args[2], List.of(args).subList(3, args.length));
      case "pay" -> pay(args[1], List.of(args).subList(2, args.length));
      case "consume" -> consume(args[1], args[2]);
      default -> throw new IllegalArgumentException(
          "usage: send|pay TOPIC BODY... | ordered TOPIC MESSAGE_GROUP BODY... | consume TOPIC GROUP");
    }
  }

  static ClientConfiguration configuration() {
    String accessKey = System.getenv("ACCESS_KEY");
    var builder = ClientConfiguration.newBuilder().setEndpoints(System.getenv("ENDPOINTS"))
        .setRequestTimeout(Duration.ofSeconds(10)).enableSsl(accessKey != null);
    if (accessKey != null) {
      builder.setCredentialProvider(new StaticSessionCredentialsProvider(accessKey, System.getenv("SECRET_KEY")));
    }
    return builder.build();
  }

  static void send(String topic, String messageGroup, List<String> bodies) throws Exception {
    try (var producer = provider.newProducerBuilder().setClientConfiguration(configuration).setTopics(topic).build()) {
      for (String body : bodies) {
        Span span = TRACER.spanBuilder("send").startSpan();
        var message = provider.newMessageBuilder().setTopic(topic).setBody(body.getBytes(UTF_8));
        if (messageGroup != null) message.setMessageGroup(messageGroup);
        PROPAGATOR.inject(Context.current().with(span), message, MessageBuilder::addProperty);
        retrying(() -> producer.send(message.build()));
        span.end();
        System.out.printf("sent %s trace=%s%n", body, span.getSpanContext().getTraceId());
        Thread.sleep(250); // The pause leaves you time to kill the leader.
      }
    }
  }

  static void consume(String topic, String group) throws Exception {
    var consumer = provider.newSimpleConsumerBuilder().setClientConfiguration(configuration)
        .setConsumerGroup(group).setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
        .setAwaitDuration(Duration.ofSeconds(3)).build();
    try (consumer) {
      while (retrying(() -> consumeOne(consumer))) {}
    }
  }

  /** Returns whether a message arrived. */
  static boolean consumeOne(SimpleConsumer consumer) throws Exception {
    var messages = consumer.receive(1, Duration.ofSeconds(30));
    for (var message : messages) {
      if (process(message)) consumer.ack(message);
      else consumer.changeInvisibleDuration(message, Duration.ofSeconds(1));
    }
    return !messages.isEmpty();
  }

  static boolean process(MessageView message) {
    Context parent = PROPAGATOR.extract(Context.root(), message, PROPERTIES);
    Span span = TRACER.spanBuilder("process").setParent(parent).startSpan();
    boolean ok = !bodyOf(message).equals("flaky") || message.getDeliveryAttempt() > 1;
    System.out.printf("%s %s attempt=%d trace=%s%n",
        ok ? "processed" : "failed", bodyOf(message), message.getDeliveryAttempt(), span.getSpanContext().getTraceId());
    span.end();
    return ok;
  }

  static void pay(String topic, List<String> payments) throws Exception {
    // A real checker reads a database that all producers share, and answers UNKNOWN while a payment is in progress.
    Set<String> booked = ConcurrentHashMap.newKeySet();
    TransactionChecker checker =
        message -> booked.contains(bodyOf(message)) ? TransactionResolution.COMMIT : TransactionResolution.ROLLBACK;
    try (var producer = provider.newProducerBuilder().setClientConfiguration(configuration).setTopics(topic)
        .setTransactionChecker(checker).build()) {
      for (String payment : payments) {
        var message = provider.newMessageBuilder().setTopic(topic).setBody(payment.getBytes(UTF_8)).build();
        var transaction = producer.beginTransaction();
        producer.send(message, transaction);
        if (payment.equals("declined")) {
          transaction.rollback();
        } else {
          booked.add(payment);
          transaction.commit();
        }
      }
    }
  }

  static String bodyOf(MessageView message) {
    return UTF_8.decode(message.getBody()).toString();
  }

  /** The library's own retries can run out before it has reconnected. */
  static <T> T retrying(Callable<T> call) throws Exception {
    for (int attempt = 1; ; attempt++) {
      try {
        return call.call();
      } catch (Exception error) {
        if (attempt == 90) throw error;
        System.err.println("retrying: " + error);
        Thread.sleep(1000);
      }
    }
  }
}
