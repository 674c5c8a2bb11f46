package cases;

import static cases.Scenario.*;

import jakarta.jms.*;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** The cases for a healthy group. Each sends through one member and receives through another. */
public class Messaging {
  private static final Map<String, Object> TYPED = Map.of(
      "aBoolean", true, "aByte", (byte) -1, "aShort", (short) 2, "anInt", 3, "aLong", 4L,
      "aFloat", 5.5f, "aDouble", 6.5, "aString", "7", "empty", "");

  /** Every body type arrives unchanged, a body of many frames included. */
  public static void bodies(Scenario s) throws Exception {
    JMSContext context = s.connect(1);
    byte[] large = new byte[1_000_000];
    new java.util.Random(1).nextBytes(large);
    StreamMessage stream = context.createStreamMessage();
    stream.writeShort((short) 7);
    stream.writeString("eight");
    context.createProducer()
        .send(s.queue, "température").send(s.queue, "").send(s.queue, (String) null).send(s.queue, large)
        .send(s.queue, TYPED).send(s.queue, new ArrayList<>(List.of(1, 2)))
        .send(s.queue, stream).send(s.queue, context.createMessage());
    JMSConsumer consumer = s.connect(2).createConsumer(s.queue);
    for (String text : new String[] {"température", "", null}) equal(((TextMessage) next(consumer)).getText(), text);
    equal(((BytesMessage) next(consumer)).getBody(byte[].class), large);
    equal(((MapMessage) next(consumer)).getBody(Map.class), TYPED);
    equal(((ObjectMessage) next(consumer)).getObject(), List.of(1, 2));
    StreamMessage streamed = (StreamMessage) next(consumer);
    equal(List.of(streamed.readObject(), streamed.readObject()), List.of((short) 7, "eight"));
    equal(next(consumer).getBody(Object.class), null);
  }

  /** Headers arrive unchanged, and properties keep their types. */
  public static void properties(Scenario s) throws Exception {
    JMSContext context = s.connect(2);
    JMSProducer producer = context.createProducer().setJMSType("order").setJMSCorrelationID("c-1").setJMSReplyTo(s.topic);
    TYPED.forEach(producer::setProperty);
    Message sent = context.createTextMessage("typed");
    producer.setPriority(7).setDeliveryMode(DeliveryMode.NON_PERSISTENT).send(s.queue, sent);
    Message got = next(s.connect(0).createConsumer(s.queue));
    for (String name : TYPED.keySet()) equal(got.getObjectProperty(name), TYPED.get(name));
    equal(List.of(got.getJMSType(), got.getJMSCorrelationID(), got.getJMSReplyTo()), List.of("order", "c-1", s.topic));
    equal(List.of(got.getJMSPriority(), got.getJMSDeliveryMode()), List.of(7, DeliveryMode.NON_PERSISTENT));
    equal(List.of(got.getJMSMessageID(), got.getJMSTimestamp()), List.of(sent.getJMSMessageID(), sent.getJMSTimestamp()));
    equal(got.getJMSDestination(), s.queue);
  }

  /** More pipelined messages than one prefetch arrive once and in order. */
  public static void order(Scenario s) throws Exception {
    JMSConsumer consumer = s.connect(2).createConsumer(s.queue);
    send(s.connect(1, "jms.forceAsyncSend=true"), s.queue, numbered(2_500));
    expectOnly(consumer, numbered(2_500));
  }

  /** A selector leaves the other messages of a queue to other consumers, and compares by type. */
  public static void selectors(Scenario s) throws Exception {
    JMSContext context = s.connect(1);
    for (int n = 0; n < 6; n++) {
      context.createProducer().setProperty("n", n).setProperty("region", n % 2 == 0 ? "eu_west" : "eu-east").send(s.queue, "m" + n);
    }
    expectOnly(s.connect(2).createConsumer(s.queue, "n = '2'"), List.of());
    expectOnly(s.connect(2).createConsumer(s.queue, "region LIKE 'eu!_%' ESCAPE '!' AND n * 2 > 1"), List.of("m2", "m4"));
    expectOnly(s.connect(0).createConsumer(s.queue), List.of("m0", "m1", "m3", "m5"));
    JMSContext unchecked = s.connect(2, "jms.validateSelector=false");
    expectFailure(JMSRuntimeException.class, () -> unchecked.createConsumer(s.queue, "n = = 1"));
  }

  /** The driver has created this queue as a PRIORITY topic. */
  public static void priority(Scenario s) throws Exception {
    JMSContext context = s.connect(1);
    for (int priority : new int[] {1, 9, 4, 0, 7}) context.createProducer().setPriority(priority).send(s.queue, "p" + priority);
    expectOnly(s.connect(2).createConsumer(s.queue), List.of("p9", "p7", "p4", "p1", "p0"));
  }

  /** A delayed message is not early. */
  public static void delay(Scenario s) throws Exception {
    JMSConsumer consumer = s.connect(2).createConsumer(s.queue);
    JMSContext context = s.connect(1);
    long start = System.currentTimeMillis();
    context.createProducer().setDeliveryDelay(2_000).setTimeToLive(2 * WAIT_MS_MAX).send(s.queue, "later");
    equal(receive(consumer, 1), List.of("later"));
    check(System.currentTimeMillis() - start >= 2_000, "the message was early");
  }

  /** The broker drops an expired message; the client's own check is off. */
  public static void timeToLive(Scenario s) throws Exception {
    JMSContext context = s.connect(1);
    context.createProducer().setTimeToLive(500).send(s.queue, "expired");
    context.createProducer().setTimeToLive(10 * WAIT_MS_MAX).send(s.queue, "alive");
    Thread.sleep(2_500);
    expectOnly(s.connect(2, "jms.localMessageExpiry=false").createConsumer(s.queue), List.of("alive"));
  }

  /** Competing consumers handle each message once, and the messages of one group in order. */
  public static void groups(Scenario s) throws Exception {
    Map<String, List<String>> handled = new HashMap<>();
    CountDownLatch remaining = new CountDownLatch(60);
    for (int member = 0; member < 3; member++) {
      s.connect(member).createConsumer(s.queue).setMessageListener(message -> {
        try {
          synchronized (handled) {
            handled.computeIfAbsent(message.getStringProperty("JMSXGroupID"), key -> new ArrayList<>()).add(message.getBody(String.class));
          }
          remaining.countDown();
        } catch (JMSException error) {
          throw new AssertionError(error);
        }
      });
    }
    JMSContext context = s.connect(1, "jms.forceAsyncSend=true");
    for (String body : numbered(20)) {
      for (String group : List.of("a", "b", "c")) context.createProducer().setProperty("JMSXGroupID", group).send(s.queue, body);
    }
    check(remaining.await(WAIT_MS_MAX, TimeUnit.MILLISECONDS), "messages are missing");
    equal(handled, Map.of("a", numbered(20), "b", numbered(20), "c", numbered(20)));
  }

  /** A message that was received but not acknowledged is redelivered. One that was only prefetched is not marked. */
  public static void redelivery(Scenario s) throws Exception {
    send(s.connect(0), s.queue, numbered(2));
    JMSContext first = s.connect(1, JMSContext.CLIENT_ACKNOWLEDGE);
    equal(next(first.createConsumer(s.queue)).getJMSRedelivered(), false);
    first.close();
    JMSConsumer consumer = s.connect(2).createConsumer(s.queue);
    Message again = next(consumer);
    equal(List.of(again.getBody(String.class), again.getIntProperty("JMSXDeliveryCount")), List.of("m0", 2));
    equal(next(consumer).getJMSRedelivered(), false);
  }

  /** Each rollback counts. When the client's redelivery policy gives up, the message moves to the dead-letter queue. */
  public static void deadLetters(Scenario s) throws Exception {
    s.connect(1).createProducer().setProperty("n", 7).send(s.queue, "poison");
    JMSContext context = s.connect(2, JMSContext.SESSION_TRANSACTED, "jms.redeliveryPolicy.maxRedeliveries=2");
    JMSConsumer consumer = context.createConsumer(s.queue);
    for (int count = 1; count <= 3; count++) {
      equal(next(consumer).getIntProperty("JMSXDeliveryCount"), count);
      context.rollback();
    }
    expectOnly(consumer, List.of());
    JMSContext operator = s.connect(0);
    Message dead = next(operator.createConsumer(operator.createQueue("%DLQ%JMS_QUEUE_deadLetters")));
    equal(List.of(((TextMessage) dead).getText(), dead.getObjectProperty("n")), List.of("poison", 7));
  }

  /** Each subscriber gets what is published after it subscribed, as far as its selector and `noLocal` allow. */
  public static void topics(Scenario s) throws Exception {
    JMSContext publisher = s.connect(1);
    publisher.createProducer().send(s.topic, "before");
    JMSConsumer all = s.connect(2).createConsumer(s.topic);
    JMSConsumer selective = s.connect(0).createConsumer(s.topic, "JMSPriority > 4");
    JMSConsumer notLocal = publisher.createConsumer(s.topic, null, true);
    publisher.createProducer().send(s.topic, "local");
    s.connect(0).createProducer().setPriority(8).send(s.topic, "urgent");
    equal(receive(all, 2).stream().sorted().toList(), List.of("local", "urgent"));
    expectOnly(selective, List.of("urgent"));
    expectOnly(notLocal, List.of("urgent"));
  }

  /** A durable subscription keeps its backlog for another member until it is deleted. A client id has one holder. */
  public static void durable(Scenario s) throws Exception {
    JMSContext first = s.connect(1, "jms.clientID=billing");
    first.createDurableConsumer(s.topic, "invoices");
    expectFailure(InvalidClientIDRuntimeException.class, () -> s.connect(0, "jms.clientID=billing"));
    first.close();
    JMSContext publisher = s.connect(0);
    send(publisher, s.topic, numbered(3));
    JMSContext second = s.connect(2, "jms.clientID=billing");
    try (JMSConsumer consumer = second.createDurableConsumer(s.topic, "invoices")) {
      expectOnly(consumer, numbered(3));
    }
    send(publisher, s.topic, List.of("deleted"));
    second.unsubscribe("invoices");
    expectFailure(InvalidDestinationRuntimeException.class, () -> second.unsubscribe("invoices"));
    expectOnly(second.createDurableConsumer(s.topic, "invoices"), List.of());
  }

  /** The consumers of a shared subscription divide its messages. Only a durable one outlives them. */
  public static void shared(Scenario s) throws Exception {
    JMSContext publisher = s.connect(0);
    publisher.createSharedDurableConsumer(s.topic, "kept").close();
    JMSConsumer one = s.connect(1, "jms.prefetchPolicy.all=0").createSharedConsumer(s.topic, "workers");
    JMSConsumer other = s.connect(2, "jms.prefetchPolicy.all=0").createSharedConsumer(s.topic, "workers");
    send(publisher, s.topic, numbered(5));
    for (int n = 0; n < 4; n++) equal(receive(n % 2 == 0 ? one : other, 1), List.of("m" + n));
    one.close();
    other.close();
    expectOnly(s.connect(1).createSharedConsumer(s.topic, "workers"), List.of());
    expectOnly(s.connect(2).createSharedDurableConsumer(s.topic, "kept"), numbered(5));
  }

  /** A reply reaches a temporary queue or topic from another member, until the destination is deleted. */
  public static void requestReply(Scenario s) throws Exception {
    JMSContext client = s.connect(1);
    JMSContext server = s.connect(2);
    JMSConsumer requests = server.createConsumer(s.queue);
    TemporaryQueue temporary = client.createTemporaryQueue();
    for (Destination replyTo : List.of(temporary, client.createTemporaryTopic())) {
      try (JMSConsumer replies = client.createConsumer(replyTo)) {
        client.createProducer().setJMSReplyTo(replyTo).send(s.queue, "ping");
        server.createProducer().send(next(requests).getJMSReplyTo(), "pong");
        expectOnly(replies, List.of("pong"));
      }
    }
    client.createProducer().setJMSReplyTo(temporary).send(s.queue, "ping");
    Destination deleted = next(requests).getJMSReplyTo();
    temporary.delete();
    expectFailure(InvalidDestinationRuntimeException.class, () -> server.createProducer().send(deleted, "late"));
  }

  /** A browser shows the waiting messages and consumes none. */
  public static void browser(Scenario s) throws Exception {
    JMSContext context = s.connect(1);
    for (int n = 0; n < 4; n++) context.createProducer().setProperty("n", n).send(s.queue, "m" + n);
    equal(browse(s.connect(2).createBrowser(s.queue)), numbered(4));
    equal(browse(s.connect(0).createBrowser(s.queue, "n >= 2")), List.of("m2", "m3"));
    try (JMSConsumer consumer = context.createConsumer(s.queue)) {
      equal(receive(consumer, 1), List.of("m0"));
    }
    equal(browse(s.connect(2).createBrowser(s.queue)), List.of("m1", "m2", "m3"));
  }

  /** The sends and acknowledgements of a transaction take effect together or not at all. */
  public static void transactions(Scenario s) throws Exception {
    JMSContext observer = s.connect(0);
    send(observer, s.queue, numbered(3));
    JMSConsumer moved = observer.createConsumer(s.otherQueue);
    JMSConsumer announced = observer.createConsumer(s.topic);
    JMSContext context = s.connect(1, JMSContext.SESSION_TRANSACTED);
    JMSConsumer consumer = context.createConsumer(s.queue);
    for (boolean commits : new boolean[] {false, true}) {
      equal(receive(consumer, 2), numbered(2));
      send(context, s.otherQueue, numbered(2));
      send(context, s.topic, List.of("moved"));
      expectOnly(moved, List.of());
      if (commits) context.commit();
      else context.rollback();
    }
    expectOnly(moved, numbered(2));
    expectOnly(announced, List.of("moved"));
    context.close();
    expectOnly(s.connect(2).createConsumer(s.queue), List.of("m2"));
  }

  private static List<String> browse(QueueBrowser browser) throws JMSException {
    try (browser) {
      List<String> bodies = new ArrayList<>();
      for (Object message : Collections.list((java.util.Enumeration<?>) browser.getEnumeration())) bodies.add(((TextMessage) message).getText());
      return bodies;
    }
  }
}
