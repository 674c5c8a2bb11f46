package cases;

import jakarta.jms.JMSConsumer;
import jakarta.jms.JMSContext;
import jakarta.jms.Destination;
import jakarta.jms.Message;
import jakarta.jms.Queue;
import jakarta.jms.Topic;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.apache.qpid.jms.JmsQueue;
import org.apache.qpid.jms.JmsTopic;

/** What one case has: destinations of its own, connections to chosen members, and assertions. */
final class Scenario implements AutoCloseable {
  static final long WAIT_MS_MAX = 60_000;
  /** How long a case watches for a message that must not arrive. */
  static final long QUIET_MS = 500;
  static final String TIMEOUTS = "jms.requestTimeout=60000&jms.sendTimeout=60000&jms.connectTimeout=60000";

  /** The AMQP addresses, with the leader's first. */
  final List<String> servers;
  final Queue queue;
  final Queue otherQueue;
  final Topic topic;
  private final List<JMSContext> contexts = new CopyOnWriteArrayList<>();

  Scenario(String name, List<String> servers) {
    this.servers = servers;
    queue = new JmsQueue(name);
    otherQueue = new JmsQueue(name + ".other");
    topic = new JmsTopic(name + ".events");
  }

  /** Member 0 leads, and 1 and 2 follow. `options` are those of a Qpid JMS URL. */
  JMSContext connect(int member, String... options) {
    return connect(member, JMSContext.AUTO_ACKNOWLEDGE, options);
  }

  JMSContext connect(int member, int mode, String... options) {
    String query = options.length == 0 ? TIMEOUTS : TIMEOUTS + "&" + String.join("&", options);
    return connect(new JmsConnectionFactory("amqp://" + servers.get(member) + "?" + query), mode);
  }

  JMSContext connect(JmsConnectionFactory factory, int mode) {
    JMSContext context = factory.createContext(mode);
    contexts.add(context);
    context.start();
    return context;
  }

  @Override
  public void close() {
    contexts.forEach(JMSContext::close);
  }

  static List<String> numbered(int count) {
    return IntStream.range(0, count).mapToObj(n -> "m" + n).toList();
  }

  static void send(JMSContext context, Destination destination, List<String> bodies) {
    for (String body : bodies) context.createProducer().send(destination, body);
  }

  static Message next(JMSConsumer consumer) {
    Message message = consumer.receive(WAIT_MS_MAX);
    check(message != null, "no message arrived");
    return message;
  }

  static List<String> receive(JMSConsumer consumer, int count) throws Exception {
    List<String> bodies = new ArrayList<>();
    while (bodies.size() < count) bodies.add(next(consumer).getBody(String.class));
    return bodies;
  }

  /** These bodies arrive in this order, and no other. */
  static void expectOnly(JMSConsumer consumer, List<String> bodies) throws Exception {
    equal(receive(consumer, bodies.size()), bodies);
    Message extra = consumer.receive(QUIET_MS);
    if (extra != null) throw new AssertionError("an unexpected message arrived: " + extra.getBody(Object.class));
  }

  static void expectFailure(Class<? extends Exception> type, Runnable action) {
    try {
      action.run();
    } catch (RuntimeException error) {
      if (type.isInstance(error)) return;
      throw error;
    }
    throw new AssertionError("expected " + type.getSimpleName());
  }

  static void equal(Object actual, Object expected) {
    check(Objects.deepEquals(actual, expected), "got " + actual + ", expected " + expected);
  }

  static void check(boolean condition, String fault) {
    if (!condition) throw new AssertionError(fault);
  }
}
