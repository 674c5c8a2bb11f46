import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.hook.*;
import org.apache.rocketmq.client.impl.MQClientAPIImpl;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.MixAll;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.UtilAll;
import org.apache.rocketmq.common.compression.CompressionType;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.*;
import org.apache.rocketmq.remoting.protocol.LanguageCode;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;
import org.apache.rocketmq.remoting.protocol.RequestCode;
import org.apache.rocketmq.remoting.protocol.route.TopicRouteData;
import org.apache.rocketmq.remoting.protocol.subscription.SubscriptionGroupConfig;

/** Stories NAME_SERVER BROKER [STORY...]: takes messages through every stage with the stock client. Each story has its own topic and group. */
@SuppressWarnings("deprecation")
public final class Stories {
  private static final String BROKER_NAME = "broker-a";
  private static final int WAIT_MS = 90_000;
  private static final int CALL_MS = 20_000;
  /** dledger records in whole seconds when a message enters a queue later than it was sent. */
  private static final int SECOND_MS = 1_100;

  private interface Plot {
    void run(Story story) throws Exception;
  }

  private static final Map<String, Plot> PLOTS = new TreeMap<>();
  private static String nameServer;
  private static String broker;
  private static DefaultMQProducer producer;
  private static DefaultMQPullConsumer reader;

  static {
    PLOTS.put("plain", Stories::plain);
    PLOTS.put("batch", Stories::batch);
    PLOTS.put("compressed", Stories::compressed);
    PLOTS.put("long-pull", Stories::longPull);
    PLOTS.put("commit", story -> transaction(story, 0, LocalTransactionState.COMMIT_MESSAGE));
    PLOTS.put("check", story -> transaction(story, 2, LocalTransactionState.COMMIT_MESSAGE));
    PLOTS.put("rollback", story -> transaction(story, 0, LocalTransactionState.ROLLBACK_MESSAGE));
    PLOTS.put("level", story -> delayed(story, message -> message.setDelayTimeLevel(2)));
    PLOTS.put("timer-delay", story -> delayed(story, message -> message.setDelayTimeSec(8)));
    PLOTS.put("timer-time", story -> delayed(story, message -> message.setDeliverTimeMs(System.currentTimeMillis() + 8_000)));
    PLOTS.put("retry", story -> retried(story, message -> {}));
    PLOTS.put("retry-level", story -> retried(story, message -> message.setDelayTimeLevel(1)));
    PLOTS.put("retry-timer", story -> retried(story, message -> message.setDelayTimeMs(3_000)));
    PLOTS.put("retry-send", Stories::retriedBySend);
    PLOTS.put("orderly", Stories::orderly);
    PLOTS.put("request", Stories::request);
    PLOTS.put("pop", Stories::popped);
    PLOTS.put("start-time", Stories::startTime);
    PLOTS.put("batch-hook", Stories::hookedBatch);
    PLOTS.put("batch-auto", Stories::automaticBatch);
    PLOTS.put("priority", Stories::priority);
    PLOTS.put("settings", Stories::settings);
    PLOTS.put("lite-pull", Stories::litePull);
    PLOTS.put("zone", Stories::zone);
    PLOTS.put("class-filter", Stories::classFilter);
  }

  public static void main(String[] args) throws Exception {
    nameServer = args[0];
    broker = args[1];
    System.setProperty("rocketmq.client.rebalance.waitInterval", "1000");
    producer = started(new DefaultMQProducer("producer"));
    reader = configured(new DefaultMQPullConsumer("reader"));
    reader.start();
    Set<String> names = args.length > 2 ? Set.of(Arrays.copyOfRange(args, 2, args.length)) : PLOTS.keySet();
    for (String name : names) {
      for (String topic : List.of(name, name + "-next")) {
        // A transactional send cannot choose its queue.
        int queues = Set.of("commit", "check", "rollback").contains(topic) ? 1 : 2;
        TopicConfig config = new TopicConfig(topic, queues, queues, 6);
        if (topic.equals("priority")) config.setAttributes(Map.of("+message.type", "PRIORITY"));
        api().createTopic(broker, "TBW102", config, CALL_MS);
      }
    }
    // The first send is slow, and Apache gives it the commit log offset 0, which elsewhere means none.
    api().createTopic(broker, "TBW102", new TopicConfig("warm-up", 1, 1, 6), CALL_MS);
    until(() -> producer.send(new Message("warm-up", bytes("first"))));
    ExecutorService threads = Executors.newCachedThreadPool();
    Map<String, Future<?>> running = new TreeMap<>();
    for (String name : names) {
      running.put(name, threads.submit(() -> {
        for (String topic : List.of(name, name + "-next")) until(() -> producer.fetchPublishMessageQueues(topic));
        PLOTS.get(name).run(new Story(name));
        return null;
      }));
    }
    int status = 0;
    for (var story : running.entrySet()) {
      try {
        story.getValue().get();
      } catch (ExecutionException failure) {
        System.err.println("the story " + story.getKey() + " failed");
        failure.getCause().printStackTrace();
        status = 1;
      }
    }
    System.out.flush();
    Runtime.getRuntime().halt(status);
  }

  private static void plain(Story story) throws Exception {
    story.begin("send");
    SendResult result = story.see("result", producer.send(message(story), queue(story.name)));
    story.begin("read");
    MessageExt pulled = story.see("pulled", read(queue(story.name), 0));
    lookUp(story, "stored", story.name, result.getMsgId(), result.getOffsetMsgId());
    BlockingQueue<MessageExt> pushed = new LinkedBlockingQueue<>();
    consume(consumer(story), message -> pushed.add(story.see("pushed", message)));
    next(pushed);
    sendOn(story, pulled);
  }

  private static void batch(Story story) throws Exception {
    story.begin("send");
    Message bare = new Message(story.name, bytes("bare"));
    SendResult result = story.see("result", producer.send(List.of(message(story), bare), queue(story.name)));
    story.begin("read");
    for (int i = 0; i < 2; i++) {
      story.see("pulled " + i, read(queue(story.name), i));
      lookUp(story, "stored " + i, story.name, result.getMsgId().split(",")[i], result.getOffsetMsgId().split(",")[i]);
    }
  }

  private static void compressed(Story story) throws Exception {
    int offset = 0;
    for (CompressionType type : CompressionType.values()) {
      DefaultMQProducer compressing = new DefaultMQProducer("producer-" + type);
      compressing.setCompressType(type);
      Message message = message(story);
      message.setBody(bytes("compressible ".repeat(1_000)));
      story.begin("send " + type);
      SendResult result = story.see(type + " result", started(compressing).send(message, queue(story.name)));
      story.begin("read " + type);
      story.see(type + " pulled", read(queue(story.name), offset++));
      story.attempt(type + " by offset id", () -> producer.viewMessage(story.name, result.getOffsetMsgId()));
    }
  }

  private static void longPull(Story story) throws Exception {
    for (int i = 0; i < 40; i++) producer.send(message(story), queue(story.name));
    read(queue(story.name), 39);
    story.see("100 wanted", reader.pull(queue(story.name), "*", 0, 100, CALL_MS));
    story.see("at the end", reader.pull(queue(story.name), "*", 40, 100, CALL_MS));
    story.see("no match", reader.pull(queue(story.name), "other", 0, 100, CALL_MS));
  }

  /** The producer gives the outcome at the check with this number, or at once if it is 0. */
  private static void transaction(Story story, int checks, LocalTransactionState outcome) throws Exception {
    CompletableFuture<SendResult> half = new CompletableFuture<>();
    CountDownLatch observed = new CountDownLatch(1);
    TransactionMQProducer sender = new TransactionMQProducer("producer-" + story.name);
    sender.setTransactionListener(new TransactionListener() {
      private int checked = 0;

      public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
        SendResult result = story.see("result", half.join());
        story.see("executed", message);
        story.begin("open");
        lookUp(story, "half", story.name, result.getMsgId(), result.getOffsetMsgId());
        observed.countDown();
        return answer(0);
      }

      public LocalTransactionState checkLocalTransaction(MessageExt message) {
        if (++checked > checks) return LocalTransactionState.UNKNOW;
        until(() -> observed.await(WAIT_MS, TimeUnit.MILLISECONDS));
        story.see("check " + checked, message);
        story.attempt("check " + checked + " by offset id", () -> producer.viewMessage(story.name, message.getMsgId()));
        return answer(checked);
      }

      private LocalTransactionState answer(int check) {
        if (check < checks) return LocalTransactionState.UNKNOW;
        story.begin("end");
        Story.pause(SECOND_MS);
        return outcome;
      }
    });
    sender.getDefaultMQProducerImpl().registerSendMessageHook(new SendMessageHook() {
      public String hookName() { return "half"; }
      public void sendMessageBefore(SendMessageContext context) {}
      public void sendMessageAfter(SendMessageContext context) { half.complete(context.getSendResult()); }
    });
    Message message = message(story);
    MessageQueue only = new MessageQueue(story.name, BROKER_NAME, 0);
    started(sender);
    story.begin("send");
    story.see("transaction result", sender.sendMessageInTransaction(message, null));
    SendResult result = half.join();
    MessageExt committed = outcome == LocalTransactionState.COMMIT_MESSAGE ? story.see("committed", read(only, 0)) : null;
    lookUp(story, "ended", only.getTopic(), result.getMsgId(), result.getOffsetMsgId());
    if (committed != null) sendOn(story, committed);
  }

  private static void delayed(Story story, Consumer<Message> delay) throws Exception {
    story.begin("send");
    Message message = message(story);
    delay.accept(message);
    SendResult result = story.see("result", producer.send(message, queue(story.name)));
    story.begin("wait");
    long waitingSince = System.currentTimeMillis();
    lookUp(story, "waiting", story.name, result.getMsgId(), result.getOffsetMsgId());
    MessageExt due = story.see("due", read(queue(story.name), 0));
    lookUp(story, "due", story.name, result.getMsgId(), result.getOffsetMsgId());
    story.attempt("by key since the send", () -> producer.queryMessage(story.name, "k1", 8, waitingSince + 2_000, Long.MAX_VALUE).getMessageList());
    sendOn(story, due);
  }

  private static void retried(Story story, Consumer<Message> delay) throws Exception {
    story.begin("send");
    Message message = message(story);
    delay.accept(message);
    SendResult result = story.see("result", producer.send(message, queue(story.name)));
    story.begin("wait");
    DefaultMQPushConsumer consumer = consumer(story);
    consumer.setMaxReconsumeTimes(2);
    List<MessageExt> attempts = new CopyOnWriteArrayList<>();
    consume(consumer, received -> {
      attempts.add(received);
      story.see("attempt " + attempts.size(), received);
      story.begin("failure " + attempts.size());
      Story.pause(SECOND_MS);
      return false;
    });
    MessageExt dead = deadLetter(story, result);
    lookUp(story, "retry", "%RETRY%" + story.name, result.getMsgId(), offsetId(attempts.get(1)));
    sendOn(story, dead);
  }

  /** What a consumer does when request 36 has failed. */
  private static void retriedBySend(Story story) throws Exception {
    story.begin("send");
    SendResult result = story.see("result", producer.send(message(story), queue(story.name)));
    story.begin("wait");
    DefaultMQPushConsumer consumer = consumer(story);
    BlockingQueue<MessageExt> received = new LinkedBlockingQueue<>();
    consume(consumer, received::add);
    MessageExt first = next(received);
    Message retry = new Message("%RETRY%" + story.name, first.getBody());
    MessageAccessor.setProperties(retry, first.getProperties());
    MessageAccessor.setOriginMessageId(retry, first.getMsgId());
    MessageAccessor.putProperty(retry, MessageConst.PROPERTY_RETRY_TOPIC, story.name);
    MessageAccessor.setReconsumeTime(retry, "1");
    MessageAccessor.setMaxReconsumeTimes(retry, "16");
    retry.setDelayTimeLevel(3);
    until(() -> producer.fetchPublishMessageQueues(retry.getTopic()));
    story.begin("send back");
    SendResult sent = story.see("retry result", producer.send(retry));
    story.begin("wait again");
    story.see("attempt 2", next(received));
    lookUp(story, "retry", retry.getTopic(), result.getMsgId(), sent.getOffsetMsgId());
  }

  private static void orderly(Story story) throws Exception {
    story.begin("send");
    SendResult result = story.see("result", producer.send(message(story), queue(story.name)));
    story.begin("consume");
    DefaultMQPushConsumer consumer = consumer(story);
    consumer.setMaxReconsumeTimes(1);
    consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      until(() -> producer.fetchPublishMessageQueues("%RETRY%" + story.name));
      int attempt = messages.get(0).getReconsumeTimes() + 1;
      story.see("attempt " + attempt, messages.get(0));
      story.begin("failure " + attempt);
      Story.pause(SECOND_MS);
      return ConsumeOrderlyStatus.SUSPEND_CURRENT_QUEUE_A_MOMENT;
    });
    consumer.start();
    deadLetter(story, result);
  }

  private static void request(Story story) throws Exception {
    CompletableFuture<SendResult> replied = new CompletableFuture<>();
    story.begin("request");
    consume(consumer(story), request -> {
      story.see("request", request);
      story.begin("reply");
      return replied.complete(until(() -> producer.send(MessageUtil.createReplyMessage(request, bytes("answer")))));
    });
    Message reply = producer.request(message(story), queue(story.name), WAIT_MS);
    SendResult result = replied.get();
    story.see("reply result", Map.of("sendStatus", result.getSendStatus(), "msgId", result.getMsgId(), "offsetMsgId", result.getOffsetMsgId()));
    story.see("reply", reply);
    story.attempt("reply by offset id", () -> producer.viewMessage(reply.getTopic(), result.getOffsetMsgId()));
  }

  private static void popped(Story story) throws Exception {
    SubscriptionGroupConfig group = new SubscriptionGroupConfig();
    group.setGroupName(story.name);
    api().createSubscriptionGroup(broker, group, CALL_MS);
    api().setMessageRequestMode(broker, story.name, story.name, MessageRequestMode.POP, 0, CALL_MS);
    story.begin("send");
    story.see("result", producer.send(message(story), queue(story.name)));
    story.begin("consume");
    DefaultMQPushConsumer consumer = consumer(story);
    consumer.setClientRebalance(false);
    BlockingQueue<MessageExt> received = new LinkedBlockingQueue<>();
    consume(consumer, message -> {
      int attempt = message.getReconsumeTimes() + 1;
      story.see("attempt " + attempt, message);
      story.begin("after attempt " + attempt);
      return received.add(message) && attempt > 1;
    });
    next(received);
    next(received);
  }

  /** The property that ons-client's setStartDeliverTime sets. */
  private static void startTime(Story story) throws Exception {
    for (int hours : new int[] {1, -1}) {
      Message message = message(story);
      message.setKeys(hours > 0 ? "future" : "past");
      message.putUserProperty("__STARTDELIVERTIME", String.valueOf(System.currentTimeMillis() + hours * 3_600_000L));
      producer.send(message, queue(story.name));
    }
    story.see("first", Map.of("keys", read(queue(story.name), 0).getKeys()));
  }

  /** A tracing agent's hook sees the batch, whose messages are already encoded. */
  private static void hookedBatch(Story story) throws Exception {
    DefaultMQProducer sender = new DefaultMQProducer("producer-" + story.name);
    sender.getDefaultMQProducerImpl().registerSendMessageHook(new SendMessageHook() {
      public String hookName() { return "agent"; }
      public void sendMessageBefore(SendMessageContext context) { context.getMessage().putUserProperty("traceparent", "span"); }
      public void sendMessageAfter(SendMessageContext context) {}
    });
    started(sender).send(List.of(message(story), message(story)), queue(story.name));
    for (int i = 0; i < 2; i++) story.see("pulled " + i, read(queue(story.name), i));
  }

  private static void automaticBatch(Story story) throws Exception {
    DefaultMQProducer sender = new DefaultMQProducer("producer-" + story.name);
    sender.setAutoBatch(true);
    story.see("result", started(sender).send(message(story), queue(story.name)));
    story.see("pulled", read(queue(story.name), 0));
  }

  private static void priority(Story story) throws Exception {
    for (String topic : List.of(story.name, story.name + "-next")) {
      for (int priority : new int[] {0, 9}) {
        Message message = new Message(topic, bytes("job"));
        message.setPriority(priority);
        MessageQueue opposite = new MessageQueue(topic, BROKER_NAME, priority == 0 ? 1 : 0);
        SendResult result = story.see(topic + " result " + priority, producer.send(message, opposite));
        story.see(topic + " pulled " + priority, read(result.getMessageQueue(), 0));
      }
    }
  }

  /** Settings that change the requests of a producer and a push consumer, and that no other story uses. */
  private static void settings(Story story) throws Exception {
    DefaultMQProducer sender = new DefaultMQProducer("producer-" + story.name);
    DefaultMQPushConsumer consumer = consumer(story);
    for (ClientConfig client : List.of(sender, consumer)) {
      // The unit name gives these clients an instance of their own.
      client.setUnitName("unit");
      client.setUnitMode(true);
      client.setUseHeartbeatV2(true);
      client.setEnableStreamRequestType(true);
      client.setLanguage(LanguageCode.OTHER);
      client.setSendLatencyEnable(true);
      client.setStartDetectorEnable(true);
    }
    started(sender).send(new Message(story.name, "other", bytes("filtered")), queue(story.name));
    Message message = message(story);
    message.setWaitStoreMsgOK(false);
    message.setBuyerId("buyer");
    message.setInstanceId("instance");
    story.see("result", sender.send(message, queue(story.name)));
    read(queue(story.name), 1);
    consumer.subscribe(story.name, "paid");
    consumer.setPostSubscriptionWhenPull(true);
    consumer.setPullBatchSizeInBytes(1);
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      story.see("pushed", messages.get(0));
      context.setDelayLevelWhenNextConsume(-1);
      return ConsumeConcurrentlyStatus.RECONSUME_LATER;
    });
    consumer.start();
    story.see("dead letter", read(new MessageQueue("%DLQ%" + story.name, BROKER_NAME, 0), 0));
  }

  /** Sets the fields that the zone properties add, because system properties would affect all stories. */
  private static void zone(Story story) throws Exception {
    for (String mode : List.of("false", "true")) {
      for (String zone : List.of("", "east")) {
        RemotingCommand request = RemotingCommand.createRequestCommand(RequestCode.GET_ROUTEINFO_BY_TOPIC, null);
        request.addExtField("topic", story.name);
        request.addExtField(MixAll.ZONE_MODE, mode);
        request.addExtField(MixAll.ZONE_NAME, zone);
        byte[] body = api().getRemotingClient().invokeSync(nameServer, request, CALL_MS).getBody();
        TopicRouteData route = TopicRouteData.decode(body, TopicRouteData.class);
        story.see("mode=" + mode + " zone=" + zone, Map.of("brokers", route.getBrokerDatas().size()));
      }
    }
  }

  /** The consumer's other subscription is served. */
  private static void classFilter(Story story) throws Exception {
    String filtered = story.name + "-next";
    producer.send(new Message(filtered, bytes("filtered")), queue(filtered));
    producer.send(message(story), queue(story.name));
    DefaultMQPushConsumer consumer = consumer(story);
    consumer.subscribe(filtered, "shop.Filter", "class Filter {}");
    BlockingQueue<MessageExt> pushed = new LinkedBlockingQueue<>();
    consume(consumer, message -> {
      story.see(message.getTopic(), Map.of("outcome", "pushed"));
      return pushed.add(message);
    });
    next(pushed);
  }

  private static void litePull(Story story) throws Exception {
    producer.send(new Message(story.name, "other", bytes("filtered")), queue(story.name));
    producer.send(message(story), queue(story.name));
    read(queue(story.name), 1);
    DefaultLitePullConsumer consumer = configured(new DefaultLitePullConsumer(story.name));
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_TIMESTAMP);
    consumer.setConsumeTimestamp(UtilAll.timeMillisToHumanString3(System.currentTimeMillis() - 3_600_000));
    consumer.setSubExpressionForAssign(story.name, "paid");
    consumer.setPullBatchSize(1);
    consumer.start();
    consumer.setConnectBrokerByUser(true);
    consumer.setDefaultBrokerId(1);
    consumer.assign(List.of(queue(story.name)));
    story.see("polled", consumer.poll(WAIT_MS));
  }

  private static MessageExt deadLetter(Story story, SendResult sent) throws Exception {
    String topic = "%DLQ%" + story.name;
    MessageExt dead = story.see("dead letter", read(new MessageQueue(topic, BROKER_NAME, 0), 0));
    lookUp(story, "dead letter", topic, sent.getMsgId(), offsetId(dead));
    story.attempt("origin", () -> producer.viewMessage(story.name, dead.getProperty(MessageConst.PROPERTY_ORIGIN_MESSAGE_ID)));
    return dead;
  }

  /** Sends a received message, with all its properties, to another topic. */
  private static void sendOn(Story story, MessageExt message) throws Exception {
    MessageQueue next = queue(story.name + "-next");
    message.setTopic(next.getTopic());
    story.begin("send on");
    // With this property the send opens a transaction, which nobody ends.
    boolean opens = message.getProperty(MessageConst.PROPERTY_TRANSACTION_PREPARED) != null;
    story.see("sent on result", producer.send(message, next));
    story.begin("after sending on");
    story.see("sent on", opens && reader.maxOffset(next) == 0 ? null : read(next, 0));
  }

  private static void lookUp(Story story, String stage, String topic, String id, String offsetId) {
    // Apache indexes a message shortly after it has stored it.
    Story.pause(500);
    story.attempt(stage + " by id", () -> producer.viewMessage(topic, id));
    story.attempt(stage + " by offset id", () -> producer.viewMessage(topic, offsetId));
    story.attempt(stage + " by key", () -> {
      List<MessageExt> found = new ArrayList<>(producer.queryMessage(topic, "k1", 8, 0, Long.MAX_VALUE).getMessageList());
      found.sort(Comparator.comparing(MessageExt::getQueueOffset));
      return found;
    });
  }

  private static Message message(Story story) {
    Message message = new Message(story.name, "paid", "k1 k2", 7, bytes("body of " + story.name), true);
    message.putUserProperty("customer", "Zo\u00eb \u4e2d");
    return message;
  }

  private static MessageQueue queue(String topic) {
    return new MessageQueue(topic, BROKER_NAME, 1);
  }

  private static MessageExt read(MessageQueue queue, long offset) {
    return until(() -> {
      // A pull beyond the end would be redirected.
      if (reader.maxOffset(queue) <= offset) throw new NoSuchElementException(queue + " has no message " + offset);
      return reader.pull(queue, "*", offset, 1, CALL_MS).getMsgFoundList().get(0);
    });
  }

  private static DefaultMQPushConsumer consumer(Story story) throws Exception {
    DefaultMQPushConsumer consumer = configured(new DefaultMQPushConsumer(story.name));
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(story.name, "*");
    return consumer;
  }

  /** The listener returns whether it has consumed the message. */
  private static void consume(DefaultMQPushConsumer consumer, Predicate<MessageExt> listener) throws Exception {
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) ->
        listener.test(messages.get(0)) ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER);
    consumer.start();
  }

  private static DefaultMQProducer started(DefaultMQProducer created) throws Exception {
    configured(created).setSendMsgTimeout(CALL_MS);
    created.start();
    return created;
  }

  /** All clients share one instance, and so its connections. */
  private static <T extends ClientConfig> T configured(T client) {
    client.setNamesrvAddr(nameServer);
    client.setInstanceName("stories");
    client.setPollNameServerInterval(2_000);
    client.setHeartbeatBrokerInterval(2_000);
    client.setMqClientApiTimeout(CALL_MS);
    return client;
  }

  private static MQClientAPIImpl api() {
    return producer.getDefaultMQProducerImpl().getMqClientFactory().getMQClientAPIImpl();
  }

  private static String offsetId(MessageExt message) {
    return ((MessageClientExt) message).getOffsetMsgId();
  }

  private static MessageExt next(BlockingQueue<MessageExt> messages) throws Exception {
    return Objects.requireNonNull(messages.poll(WAIT_MS, TimeUnit.MILLISECONDS), "no message was delivered");
  }

  /** Repeats a call until it does not throw. */
  private static <T> T until(Callable<T> call) {
    long end = System.currentTimeMillis() + WAIT_MS;
    while (true) {
      try {
        return call.call();
      } catch (Exception failure) {
        if (System.currentTimeMillis() > end) throw new IllegalStateException(failure);
        Story.pause(500);
      }
    }
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
