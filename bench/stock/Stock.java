import com.alibaba.fastjson2.JSON;
import com.alibaba.fastjson2.JSONObject;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.StaticSessionCredentialsProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;

/**
 * `Stock grpc|classic`: a driver (see job/turn.ts) with blocking producer threads and one push consumer, over TLS. The clients of
 * each system stay connected between turns. A body begins with the time when its send was due.
 */
public class Stock {
  interface Sender {
    void send(String topic, byte[] body) throws Exception;
  }

  static final int BODY_BYTES = 1024;
  // A cold client or server needs more than the default 3 s for its first calls.
  static final int REQUEST_MS_MAX = 20_000;
  static final long PAUSE_NANOS = 20_000_000;
  static final Scanner input = new Scanner(System.in);
  static final PrintStream output = System.out;

  final AtomicLong sent = new AtomicLong();
  final AtomicLong consumed = new AtomicLong();
  final AtomicLong failed = new AtomicLong();
  final List<String> topics;
  final Sender sender;
  LongStream.Builder latencyNanos = LongStream.builder();
  volatile boolean isRunning;
  volatile String lastError = "";

  public static void main(String[] arguments) {
    // The output of the libraries must not mix with the driver's answers.
    System.setOut(System.err);
    var byAddress = new HashMap<String, Stock>();
    try {
      while (input.hasNextLine()) {
        JSONObject turn = JSON.parseObject(input.nextLine());
        String address = turn.getString("sendTo");
        if (!byAddress.containsKey(address)) byAddress.put(address, new Stock(arguments[0], address, turn));
        byAddress.get(address).run(turn);
      }
      Runtime.getRuntime().halt(0);
    } catch (Throwable error) {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  Stock(String protocol, String address, JSONObject turn) throws Exception {
    topics = turn.getList("topics", String.class);
    String group = turn.getString("group");
    String user = turn.getString("accessKey");
    String secret = turn.getString("secretKey");
    sender = protocol.equals("grpc") ? openGrpc(address, group, user, secret) : openClassic(address, group, user, secret);
  }

  Sender openGrpc(String endpoint, String group, String user, String secret) throws Exception {
    var provider = ClientServiceProvider.loadService();
    var config = ClientConfiguration.newBuilder().setEndpoints(endpoint).setRequestTimeout(Duration.ofMillis(REQUEST_MS_MAX));
    if (user != null) config.setCredentialProvider(new StaticSessionCredentialsProvider(user, secret));
    var producer = provider.newProducerBuilder().setClientConfiguration(config.build()).setTopics(topics.toArray(String[]::new)).build();
    startGrpc(config.build(), group, topics, this::arrived);
    return (topic, body) -> producer.send(provider.newMessageBuilder().setTopic(topic).setBody(body).build());
  }

  Sender openClassic(String nameServer, String group, String user, String secret) throws Exception {
    var hook = user == null ? null : new AclClientRPCHook(new SessionCredentials(user, secret));
    var producer = new DefaultMQProducer(group + "-producers", hook);
    producer.setNamesrvAddr(nameServer);
    producer.setUseTLS(true);
    producer.setMqClientApiTimeout(REQUEST_MS_MAX);
    producer.start();
    var consumer = new DefaultMQPushConsumer(group, hook);
    consumer.setUseTLS(true);
    consumer.setMqClientApiTimeout(REQUEST_MS_MAX);
    startClassic(consumer, nameServer, topics, this::arrived);
    return (topic, body) -> {
      SendStatus status = producer.send(new Message(topic, body)).getSendStatus();
      if (status != SendStatus.SEND_OK) throw new IllegalStateException(status.name());
    };
  }

  void run(JSONObject turn) throws Exception {
    isRunning = true;
    long begin = System.nanoTime();
    var numbers = new AtomicLong();
    var threads = new ArrayList<Thread>();
    for (int n = 0; n < turn.getIntValue("inflight"); n++)
      threads.add(new Thread(() -> produce(begin, numbers, turn.getDoubleValue("rate"), turn.getIntValue("lagMax"))));
    threads.forEach(Thread::start);
    Thread.sleep((long) (1000 * turn.getDoubleValue("warm")));
    mark();
    takeLatencies();
    long start = System.nanoTime();
    Thread.sleep((long) (1000 * turn.getDoubleValue("seconds")));
    LongStream measured = takeLatencies();
    double seconds = (System.nanoTime() - start) / 1e9;
    mark();
    isRunning = false;
    for (Thread thread : threads) thread.join();
    // The consumer would otherwise work off its lag during the turn of another system.
    while (consumed.get() < sent.get()) LockSupport.parkNanos(PAUSE_NANOS);
    long[] sorted = measured.sorted().toArray();
    output.println(JSON.toJSONString(Map.of("seconds", seconds, "deliveries", sorted.length, "p50Ms", quantileMs(sorted, 0.5),
        "p99Ms", quantileMs(sorted, 0.99), "failed", failed.getAndSet(0), "lastError", lastError)));
  }

  static double quantileMs(long[] sortedNanos, double share) {
    return sortedNanos.length == 0 ? 0 : sortedNanos[(int) (sortedNanos.length * share)] / 1e6;
  }

  void produce(long begin, AtomicLong numbers, double rate, int lagMax) {
    byte[] body = new byte[BODY_BYTES];
    new Random().nextBytes(body);
    while (isRunning) {
      if (sent.get() - consumed.get() > lagMax) {
        LockSupport.parkNanos(PAUSE_NANOS);
        continue;
      }
      long number = numbers.getAndIncrement();
      long due = rate == 0 ? System.nanoTime() : begin + (long) (number * 1e9 / rate);
      for (long left; (left = due - System.nanoTime()) > 0; ) LockSupport.parkNanos(left);
      try {
        sender.send(topics.get((int) (number % topics.size())), ByteBuffer.wrap(body).putLong(due).array());
        sent.incrementAndGet();
      } catch (Exception error) {
        failed.incrementAndGet();
        lastError = error.toString();
        LockSupport.parkNanos(PAUSE_NANOS);
      }
    }
  }

  synchronized void arrived(ByteBuffer body) {
    latencyNanos.add(System.nanoTime() - body.getLong());
    consumed.incrementAndGet();
  }

  synchronized LongStream takeLatencies() {
    LongStream taken = latencyNanos.build();
    latencyNanos = LongStream.builder();
    return taken;
  }

  static void mark() {
    output.println("mark");
    input.nextLine();
  }

  static void startGrpc(ClientConfiguration config, String group, List<String> topics, Consumer<ByteBuffer> onBody) throws Exception {
    ClientServiceProvider.loadService().newPushConsumerBuilder()
        .setClientConfiguration(config)
        .setConsumerGroup(group)
        .setSubscriptionExpressions(topics.stream().collect(Collectors.toMap(topic -> topic, topic -> FilterExpression.SUB_ALL)))
        .setMessageListener(message -> {
          onBody.accept(message.getBody());
          return ConsumeResult.SUCCESS;
        })
        .build();
  }

  static void startClassic(DefaultMQPushConsumer consumer, String nameServer, List<String> topics, Consumer<ByteBuffer> onBody)
      throws Exception {
    consumer.setNamesrvAddr(nameServer);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    for (String topic : topics) consumer.subscribe(topic, "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      for (var message : messages) onBody.accept(ByteBuffer.wrap(message.getBody()));
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
  }
}
