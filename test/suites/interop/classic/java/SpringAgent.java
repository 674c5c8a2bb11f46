import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.*;
import org.apache.rocketmq.spring.autoconfigure.RocketMQAutoConfiguration;
import org.apache.rocketmq.spring.core.*;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.messaging.Message;
import org.springframework.messaging.support.MessageBuilder;

/** The agent for rocketmq-spring-boot-starter. Each client is an application context with the starter's auto-configuration. */
public final class SpringAgent {
  private static final int TIMEOUT_MS = 15_000;
  private static final Map<String, RocketMQTemplate> TEMPLATES = new ConcurrentHashMap<>();
  private static String nameServer;
  private static String tls;

  @ImportAutoConfiguration(RocketMQAutoConfiguration.class)
  public static class Application {}

  public abstract static class Consumer implements RocketMQPushConsumerLifecycleListener {
    Protocol.Request request;

    public void prepareStart(DefaultMQPushConsumer consumer) {
      Messages.configure(consumer, request);
    }
  }

  public abstract static class Listener extends Consumer implements RocketMQListener<MessageExt> {
    public void onMessage(MessageExt message) {
      if (!Messages.consume(request.name, message)) throw new IllegalStateException("the message asks to fail");
    }
  }

  @RocketMQMessageListener(topic = "${topic}", consumerGroup = "${group}", tlsEnable = "${tls}", selectorExpression = "${expression}")
  public static class Concurrent extends Listener {}

  @RocketMQMessageListener(topic = "${topic}", consumerGroup = "${group}", tlsEnable = "${tls}", delayLevelWhenNextConsume = 1)
  public static class QuickRetry extends Listener {}

  @RocketMQMessageListener(topic = "${topic}", consumerGroup = "${group}", tlsEnable = "${tls}", selectorExpression = "${expression}", selectorType = SelectorType.SQL92)
  public static class Sql extends Listener {}

  @RocketMQMessageListener(topic = "${topic}", consumerGroup = "${group}", tlsEnable = "${tls}", selectorExpression = "${expression}", consumeMode = ConsumeMode.ORDERLY)
  public static class Orderly extends Listener {}

  @RocketMQMessageListener(topic = "${topic}", consumerGroup = "${group}", tlsEnable = "${tls}", messageModel = MessageModel.BROADCASTING)
  public static class Broadcast extends Listener {}

  @RocketMQTransactionListener
  public static class Transactions implements RocketMQLocalTransactionListener {
    Protocol.Request request;

    public RocketMQLocalTransactionState executeLocalTransaction(Message message, Object end) {
      return RocketMQLocalTransactionState.valueOf(((String) end).toUpperCase());
    }

    public RocketMQLocalTransactionState checkLocalTransaction(Message message) {
      Protocol.event("check", request.name, Map.of("body", new String((byte[]) message.getPayload())));
      return RocketMQLocalTransactionState.valueOf(request.check.toUpperCase());
    }
  }

  public static void main(String[] args) throws Exception {
    nameServer = args[0];
    tls = String.valueOf(args[1].equals("on"));
    Protocol.serve(request -> switch (request.op) {
      case "producer" -> producer(request);
      case "send" -> send(TEMPLATES.get(request.name), request);
      case "consumer" -> consumer(request);
      default -> throw new IllegalArgumentException("unknown operation " + request.op);
    });
  }

  /** An application context with the properties that application.properties would hold. */
  private static AnnotationConfigApplicationContext context(Protocol.Request request, boolean produces) {
    Map<String, Object> properties = new HashMap<>(Map.of("rocketmq.name-server", nameServer, "tls", tls));
    if (request.topic != null) properties.putAll(Map.of("topic", request.topic, "group", request.group, "expression", request.expression));
    if (produces) {
      properties.put("rocketmq.producer.group", request.group);
      properties.put("rocketmq.producer.instance-name", request.name);
      properties.put("rocketmq.producer.send-message-timeout", TIMEOUT_MS);
      properties.put("rocketmq.producer.tls-enable", tls);
      properties.put("rocketmq.producer.enable-msg-trace", request.trace);
    }
    for (String role : request.accessKey == null ? List.<String>of() : List.of("producer", "consumer")) {
      properties.put("rocketmq." + role + ".access-key", request.accessKey);
      properties.put("rocketmq." + role + ".secret-key", request.secretKey);
    }
    AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("agent", properties));
    context.register(Application.class);
    return context;
  }

  private static Object producer(Protocol.Request request) {
    AnnotationConfigApplicationContext context = context(request, true);
    if (request.check != null) {
      Transactions listener = new Transactions();
      listener.request = request;
      context.registerBean(Transactions.class, () -> listener);
    }
    context.refresh();
    TEMPLATES.put(request.name, context.getBean(RocketMQTemplate.class));
    return Protocol.started(request.name, context);
  }

  private static Object consumer(Protocol.Request request) {
    Consumer listener = request.kind.equals("orderly") ? new Orderly()
        : request.broadcast ? new Broadcast()
        : request.sql ? new Sql()
        : request.retryLevel == 1 ? new QuickRetry()
        : new Concurrent();
    listener.request = request;
    AnnotationConfigApplicationContext context = context(request, false);
    context.registerBean("listener", Consumer.class, () -> listener);
    context.refresh();
    return Protocol.started(request.name, context);
  }

  private static Object send(RocketMQTemplate template, Protocol.Request request) throws Exception {
    Protocol.Outgoing first = request.messages.get(0);
    String destination = first.tag == null ? request.topic : request.topic + ":" + first.tag;
    List<Message<String>> messages = request.messages.stream().map(SpringAgent::message).toList();
    Message<String> message = messages.get(0);
    if (first.delayLevel > 0) return Messages.receipt(template.syncSend(destination, message, TIMEOUT_MS, first.delayLevel));
    if (first.deliverAt > 0) return Messages.receipt(template.syncSendDeliverTimeMills(destination, message, first.deliverAt));
    switch (request.mode) {
      case "async":
        CompletableFuture<SendResult> future = new CompletableFuture<>();
        template.asyncSend(destination, message, Messages.completing(future));
        return Messages.receipt(future.get());
      case "oneway":
        template.sendOneWay(destination, message);
        return Map.of();
      case "batch":
        return Messages.receipt(template.syncSend(destination, messages));
      case "selector":
        return Messages.receipt(template.syncSendOrderly(destination, message, request.key));
      case "transaction":
        return Messages.receipt(template.sendMessageInTransaction(destination, message, request.end));
      default:
        return Messages.receipt(template.syncSend(destination, message));
    }
  }

  private static Message<String> message(Protocol.Outgoing outgoing) {
    MessageBuilder<String> builder = MessageBuilder.withPayload(outgoing.body).copyHeaders(outgoing.properties);
    if (!outgoing.keys.isEmpty()) builder.setHeader("KEYS", String.join(" ", outgoing.keys));
    return builder.setHeader("FLAG", outgoing.flag).build();
  }
}
