import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.consumer.rebalance.*;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;

/** The agent for rocketmq-client. The same source is compiled against 4.x and 5.x. */
public final class ClientAgent {
  /** Generous, because test machines are loaded. */
  private static final int TIMEOUT_MS = 15_000;
  private static final Map<String, DefaultMQProducer> PRODUCERS = new ConcurrentHashMap<>();
  private static final Map<String, DefaultMQPushConsumer> PUSH_CONSUMERS = new ConcurrentHashMap<>();
  private static final Map<String, DefaultLitePullConsumer> LITE_CONSUMERS = new ConcurrentHashMap<>();
  private static String nameServer;

  public static void main(String[] args) throws Exception {
    nameServer = args[0];
    System.setProperty("tls.enable", String.valueOf(args[1].equals("on")));
    Protocol.serve(request -> switch (request.op) {
      case "producer" -> Protocol.started(request.name, producer(request)::shutdown);
      case "send" -> send(PRODUCERS.get(request.name), request);
      case "consumer" -> switch (request.kind) {
        case "pull" -> pull(request);
        case "lite" -> lite(request);
        default -> push(request);
      };
      case "assigned" -> assigned(request);
      case "seek" -> seek(request);
      default -> throw new IllegalArgumentException("unknown operation " + request.op);
    });
  }

  private static RPCHook signer(Protocol.Request request) {
    if (request.accessKey == null) return null;
    return new AclClientRPCHook(new SessionCredentials(request.accessKey, request.secretKey));
  }

  /** Gives each client its own id and connections, as if it ran in a process of its own. */
  private static void connect(ClientConfig client, Protocol.Request request) throws Exception {
    client.setNamesrvAddr(nameServer);
    client.setInstanceName(request.name);
    if (request.heartbeatMs > 0) client.setHeartbeatBrokerInterval(request.heartbeatMs);
    // Only recent 5.x versions have this setter.
    if (request.namespace != null) ClientConfig.class.getMethod("setNamespaceV2", String.class).invoke(client, request.namespace);
  }

  private static DefaultMQProducer producer(Protocol.Request request) throws Exception {
    DefaultMQProducer producer = request.check == null
        ? new DefaultMQProducer(request.group, signer(request), request.trace, null)
        : transactional(request);
    connect(producer, request);
    if (!request.defaultTimeout) producer.setSendMsgTimeout(TIMEOUT_MS);
    if (request.compression != null) {
      // 5.x moved the setter from the implementation to the producer.
      boolean moved = List.of(DefaultMQProducer.class.getMethods()).stream()
          .anyMatch(method -> method.getName().equals("setCompressType"));
      Object owner = moved ? producer : producer.getDefaultMQProducerImpl();
      Class<?> type = Class.forName("org.apache.rocketmq.common.compression.CompressionType");
      owner.getClass().getMethod("setCompressType", type)
          .invoke(owner, type.getMethod("of", String.class).invoke(null, request.compression));
    }
    producer.start();
    PRODUCERS.put(request.name, producer);
    return producer;
  }

  private static DefaultMQProducer transactional(Protocol.Request request) {
    TransactionMQProducer producer = new TransactionMQProducer(request.group, signer(request));
    producer.setTransactionListener(new TransactionListener() {
      public LocalTransactionState executeLocalTransaction(Message message, Object end) {
        return state((String) end);
      }

      public LocalTransactionState checkLocalTransaction(MessageExt message) {
        Protocol.event("check", request.name, Messages.describe(message));
        return state(request.check);
      }
    });
    return producer;
  }

  private static LocalTransactionState state(String name) {
    return switch (name) {
      case "commit" -> LocalTransactionState.COMMIT_MESSAGE;
      case "rollback" -> LocalTransactionState.ROLLBACK_MESSAGE;
      default -> LocalTransactionState.UNKNOW;
    };
  }

  private static Object send(DefaultMQProducer producer, Protocol.Request request) throws Exception {
    List<Message> messages = request.messages.stream().map(one -> message(request.topic, one)).toList();
    Message message = messages.get(0);
    switch (request.mode) {
      case "async":
        CompletableFuture<SendResult> future = new CompletableFuture<>();
        producer.send(message, Messages.completing(future));
        return Messages.receipt(future.get());
      case "oneway":
        producer.sendOneway(message);
        return Map.of();
      case "batch":
        return Messages.receipt(producer.send(messages));
      case "selector":
        return Messages.receipt(producer.send(message, new SelectMessageQueueByHash(), request.key));
      case "transaction":
        return Messages.receipt(producer.sendMessageInTransaction(message, request.end));
      case "request":
        return Map.of("reply", new String(producer.request(message, TIMEOUT_MS).getBody(), StandardCharsets.UTF_8));
      case "twice":
        producer.send(message);
        return Messages.receipt(producer.send(message));
      default:
        return Messages.receipt(producer.send(message));
    }
  }

  private static Message message(String topic, Protocol.Outgoing outgoing) {
    Message message = new Message(topic, outgoing.tag, String.join(" ", outgoing.keys), outgoing.flag, outgoing.bytes(), true);
    outgoing.properties.forEach(message::putUserProperty);
    if (outgoing.delayLevel > 0) message.setDelayTimeLevel(outgoing.delayLevel);
    // What setDeliverTimeMs does in 5.x.
    if (outgoing.deliverAt > 0) message.getProperties().put("TIMER_DELIVER_MS", String.valueOf(outgoing.deliverAt));
    return message;
  }

  private static Object push(Protocol.Request request) throws Exception {
    DefaultMQPushConsumer consumer =
        new DefaultMQPushConsumer(request.group, signer(request), strategy(request.strategy), request.trace, null);
    connect(consumer, request);
    Messages.configure(consumer, request);
    // Only 5.x has this setter.
    if (request.brokerRebalance) consumer.getClass().getMethod("setClientRebalance", boolean.class).invoke(consumer, false);
    if (request.broadcast) {
      // MessageModel is in a different package in each version.
      Class<?> model = consumer.getMessageModel().getDeclaringClass();
      consumer.getClass().getMethod("setMessageModel", model).invoke(consumer, model.getField("BROADCASTING").get(null));
    }
    consumer.subscribe(request.topic,
        request.sql ? MessageSelector.bySql(request.expression) : MessageSelector.byTag(request.expression));
    DefaultMQProducer responder = request.reply ? producer(request) : null;
    if (request.kind.equals("orderly")) {
      consumer.registerMessageListener((MessageListenerOrderly) (messages, context) ->
          Messages.consume(request.name, messages.get(0))
              ? ConsumeOrderlyStatus.SUCCESS
              : ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT);
    } else {
      consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
        context.setDelayLevelWhenNextConsume(request.retryLevel);
        if (responder != null) reply(responder, messages.get(0));
        return Messages.consume(request.name, messages.get(0))
            ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS
            : ConsumeConcurrentlyStatus.RECONSUME_LATER;
      });
    }
    consumer.start();
    PUSH_CONSUMERS.put(request.name, consumer);
    return Protocol.started(request.name, () -> {
      consumer.shutdown();
      if (responder != null) responder.shutdown();
    });
  }

  private static void reply(DefaultMQProducer responder, MessageExt request) {
    try {
      String body = "re: " + new String(request.getBody(), StandardCharsets.UTF_8);
      responder.send(MessageUtil.createReplyMessage(request, body.getBytes(StandardCharsets.UTF_8)));
    } catch (Exception error) {
      error.printStackTrace();
    }
  }

  private static AllocateMessageQueueStrategy strategy(String name) {
    if ("circle".equals(name)) return new AllocateMessageQueueAveragelyByCircle();
    if (!"machine-room".equals(name)) return new AllocateMessageQueueAveragely();
    return new AllocateMachineRoomNearby(new AllocateMessageQueueAveragely(), new AllocateMachineRoomNearby.MachineRoomResolver() {
      public String brokerDeployIn(MessageQueue queue) {
        return "room";
      }

      public String consumerDeployIn(String clientId) {
        return "room";
      }
    });
  }

  private static Object assigned(Protocol.Request request) {
    Set<MessageQueue> queues =
        PUSH_CONSUMERS.get(request.name).getDefaultMQPushConsumerImpl().getRebalanceImpl().getProcessQueueTable().keySet();
    return queues.stream()
        .filter(queue -> queue.getTopic().equals(request.topic))
        .map(queue -> queue.getBrokerName() + "/" + queue.getQueueId())
        .toList();
  }

  private static Object pull(Protocol.Request request) throws Exception {
    DefaultMQPullConsumer consumer = new DefaultMQPullConsumer(request.group, signer(request));
    connect(consumer, request);
    consumer.getRegisterTopics().add(request.topic);
    consumer.start();
    Collection<MessageQueue> queues = consumer.fetchSubscribeMessageQueues(request.topic);
    Map<MessageQueue, Long> offsets = new ConcurrentHashMap<>();
    for (MessageQueue queue : queues) offsets.put(queue, Math.max(consumer.minOffset(queue), consumer.fetchConsumeOffset(queue, true)));
    return Protocol.polling(request.name, () -> {
      for (MessageQueue queue : queues) {
        PullResult result = consumer.pull(queue, request.expression, offsets.get(queue), 32);
        if (result.getPullStatus() == PullStatus.FOUND) result.getMsgFoundList().forEach(one -> Messages.consume(request.name, one));
        offsets.put(queue, result.getNextBeginOffset());
        consumer.updateConsumeOffset(queue, result.getNextBeginOffset());
      }
      Protocol.pause(200);
      return null;
    }, () -> {
      for (MessageQueue queue : queues) consumer.getOffsetStore().updateConsumeOffsetToBroker(queue, offsets.get(queue), false);
      consumer.shutdown();
    });
  }

  private static Object lite(Protocol.Request request) throws Exception {
    DefaultLitePullConsumer consumer = new DefaultLitePullConsumer(request.group, signer(request));
    connect(consumer, request);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.setAutoCommit(false);
    consumer.subscribe(request.topic, request.expression);
    consumer.start();
    LITE_CONSUMERS.put(request.name, consumer);
    return Protocol.polling(request.name, () -> {
      consumer.poll(200).forEach(one -> Messages.consume(request.name, one));
      consumer.commitSync();
      return null;
    }, consumer::shutdown);
  }

  private static Object seek(Protocol.Request request) throws Exception {
    DefaultLitePullConsumer consumer = LITE_CONSUMERS.get(request.name);
    for (MessageQueue queue : consumer.fetchMessageQueues(request.topic)) consumer.seekToBegin(queue);
    return Map.of();
  }
}
