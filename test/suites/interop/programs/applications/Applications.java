import jakarta.jms.*;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.camel.ProducerTemplate;
import org.apache.camel.builder.RouteBuilder;
import org.apache.camel.component.jms.JmsComponent;
import org.apache.camel.impl.DefaultCamelContext;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.apache.qpid.jms.JmsQueue;
import org.apache.qpid.jms.JmsTopic;
import org.messaginghub.pooled.jms.JmsPoolConnectionFactory;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.jms.JmsException;
import org.springframework.jms.annotation.JmsListener;
import org.springframework.jms.connection.CachingConnectionFactory;
import org.springframework.jms.core.JmsTemplate;
import org.springframework.messaging.handler.annotation.SendTo;

/** A Spring Boot application with Camel routes. It runs the method that each input line names, and prints the result. */
@EnableAutoConfiguration
public class Applications {
  /** The kind of connection pool. It is part of each destination's name, so that both kinds can use one broker. */
  static final String POOL = System.getProperty("pool");
  static final long WAIT_MS = 60_000;

  @Autowired ConnectionFactory factory;
  @Autowired JmsTemplate jms;
  @Autowired ProducerTemplate camel;
  long outageEnd;

  public static void main(String[] args) {
    var application = SpringApplication.run(Applications.class, "--spring.jms.template.receive-timeout=" + WAIT_MS).getBean(Applications.class);
    System.out.println("ready");
    new Scanner(System.in).forEachRemaining(name -> {
      try {
        System.out.println(name + ": " + Applications.class.getDeclaredMethod(name).invoke(application));
      } catch (ReflectiveOperationException error) {
        error.printStackTrace();
        System.out.println(name + ": " + error.getCause());
      }
    });
    System.exit(0);
  }

  @Bean
  static ConnectionFactory connectionFactory() {
    var qpid = new JmsConnectionFactory(System.getProperty("url"));
    if (POOL.equals("caching")) return new CachingConnectionFactory(qpid);
    var pool = new JmsPoolConnectionFactory();
    pool.setConnectionFactory(qpid);
    return pool;
  }

  @Bean
  static ProducerTemplate routes(ConnectionFactory factory) throws Exception {
    var context = new DefaultCamelContext();
    context.addComponent("jms", JmsComponent.jmsComponent(factory));
    RouteBuilder.addRoutes(context, routes -> {
      routes.from("jms:files.{{pool}}?transacted=true").split().tokenize("\n").to("jms:lines.{{pool}}");
      routes.from("jms:invoices.{{pool}}")
          .doTry().process(exchange -> failAtDepth(500))
          .doCatch(Exception.class).setHeader("trace").simple("${exception.stacktrace}").to("jms:failed.{{pool}}");
    });
    context.start();
    return context.createProducerTemplate();
  }

  @JmsListener(destination = "requests.${pool}")
  String onRequest(String text) {
    return text.toUpperCase();
  }

  @JmsListener(destination = "paced.${pool}")
  @SendTo("handled.${pool}")
  String onOrder(String order) {
    if (outageEnd == 0) outageEnd = System.currentTimeMillis() + 3_000;
    if (System.currentTimeMillis() < outageEnd) throw new RuntimeException("the database is down");
    return order;
  }

  @JmsListener(destination = "poison.${pool}")
  void onPoison(String text) {
    throw new RuntimeException("cannot handle " + text);
  }

  Object request() throws JMSException {
    return jms.sendAndReceive("requests." + POOL, session -> session.createTextMessage("ping")).getBody(String.class);
  }

  Object outage() throws JMSException {
    for (int n = 0; n < 20; n++) jms.convertAndSend("paced." + POOL, "order " + n);
    return countDistinct("handled." + POOL, 20);
  }

  Object deadLetter() {
    jms.convertAndSend("poison." + POOL, "poison");
    return jms.receiveAndConvert("DLQ");
  }

  Object oversized() {
    try {
      jms.convertAndSend("documents." + POOL, new byte[5 << 20]);
      jms.receive("documents." + POOL);
    } catch (JmsException refusal) {
      System.out.println("the document was refused: " + refusal);
    }
    jms.convertAndSend("documents." + POOL, "small");
    return jms.receiveAndConvert("documents." + POOL);
  }

  Object priority() {
    for (int n = 0; n < 50; n++) jms.convertAndSend("jobs." + POOL, "normal");
    camel.sendBody("jms:jobs.{{pool}}?explicitQosEnabled=true&priority=9", "urgent");
    return jms.receiveAndConvert("jobs." + POOL);
  }

  Object sessions() throws JMSException {
    try (var connection = factory.createConnection()) {
      var sessions = new ArrayList<Session>();
      for (int n = 0; n < 400; n++) {
        var session = connection.createSession();
        session.createProducer(new JmsQueue("threads." + POOL)).send(session.createTextMessage("thread " + n));
        sessions.add(session);
      }
      for (var session : sessions) session.close();
    }
    return countDistinct("threads." + POOL, 400);
  }

  Object artemisAddresses() throws JMSException {
    String topic = POOL + ".eu.news";
    return copies(topic, new JmsTopic(POOL + ".#"), new JmsTopic(POOL + ".*.news"), new JmsTopic(topic + "::a" + POOL), new JmsTopic(topic + "::b" + POOL));
  }

  Object activeMqAddresses() throws JMSException {
    String topic = "VirtualTopic." + POOL;
    return copies(topic, new JmsTopic("topic://" + topic), new JmsTopic("VirtualTopic.>"), new JmsQueue("Consumer.A." + topic), new JmsQueue("Consumer.B." + topic));
  }

  Object listenerThrows() throws Exception {
    jms.convertAndSend("thrown." + POOL, "order");
    var deliveries = new LinkedBlockingQueue<Message>();
    try (var context = new JmsConnectionFactory(System.getProperty("url")).createContext()) {
      context.createConsumer(new JmsQueue("thrown." + POOL)).setMessageListener(message -> {
        deliveries.add(message);
        throw new RuntimeException("cannot handle the order");
      });
      var flags = new ArrayList<Boolean>();
      while (flags.size() < 2) flags.add(deliveries.poll(WAIT_MS, TimeUnit.MILLISECONDS).getJMSRedelivered());
      return flags;
    }
  }

  Object camelSplit() throws JMSException {
    var file = new StringBuilder();
    for (int n = 0; n < 5_000; n++) file.append(n).append('\n');
    camel.sendBody("jms:files.{{pool}}", file.toString());
    return countDistinct("lines." + POOL, 5_000);
  }

  Object camelFailure() throws JMSException {
    camel.sendBody("jms:invoices.{{pool}}", "invoice");
    return jms.receive("failed." + POOL).getStringProperty("trace").lines().count() > 500;
  }

  Object camelRequest() {
    String endpoint = "jms:requests.{{pool}}?requestTimeout=" + WAIT_MS;
    return List.of(camel.requestBody(endpoint, "ping"), camel.requestBody(endpoint + "&replyTo=replies.{{pool}}", "ping"));
  }

  /** Publishes one message, and returns what a consumer of each source receives. */
  List<String> copies(String topic, Destination... sources) throws JMSException {
    try (var context = factory.createContext()) {
      var consumers = Arrays.stream(sources).map(context::createConsumer).toList();
      jms.convertAndSend(new JmsTopic(topic), "news");
      var bodies = new ArrayList<String>();
      for (var consumer : consumers) bodies.add(receive(consumer));
      return bodies;
    }
  }

  /** Receives {@code count} messages, and returns the number of different bodies. */
  int countDistinct(String queue, int count) throws JMSException {
    var bodies = new HashSet<String>();
    try (var context = factory.createContext(); var consumer = context.createConsumer(new JmsQueue(queue))) {
      for (int n = 0; n < count; n++) bodies.add(receive(consumer));
    }
    return bodies.size();
  }

  static String receive(JMSConsumer consumer) throws JMSException {
    var message = consumer.receive(WAIT_MS);
    if (message == null) throw new JMSException("a message did not arrive");
    return message.getBody(String.class);
  }

  static void failAtDepth(int depth) {
    if (depth == 0) throw new RuntimeException("cannot handle the invoice");
    failAtDepth(depth - 1);
  }
}
