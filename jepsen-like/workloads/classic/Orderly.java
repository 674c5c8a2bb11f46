import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * The clients of the classic-orderly workload. Arguments: NAME_SERVER TOPIC GROUP LANES PAUSE_MS. It prints
 * "send LANE KEY", "sent LANE KEY PLACE", "begin CONSUMER KEY PLACE", "end CONSUMER KEY" and "stopped LANE", where a
 * place is QUEUE@OFFSET. The first input byte stops the sends, and the process ends with its input.
 */
public final class Orderly {
  private static final int CONSUMERS = 3;
  private static final long REPLACE_MS = 15_000;
  private static final AtomicInteger instances = new AtomicInteger();
  private static volatile boolean isSending = true;
  private static String nameServer;
  private static String topic;
  private static String group;

  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    nameServer = args[0];
    topic = args[1];
    group = args[2];
    DefaultMQProducer producer = new DefaultMQProducer(group + "-producers");
    configure(producer, instances.getAndIncrement());
    producer.start();
    DefaultMQPushConsumer[] consumers = new DefaultMQPushConsumer[CONSUMERS];
    for (int n = 0; n < CONSUMERS; n++) consumers[n] = startConsumer();
    for (int n = 0; n < Integer.parseInt(args[3]); n++) {
      int lane = n;
      spawn(() -> sendLane(producer, lane, Long.parseLong(args[4])));
    }
    spawn(() -> replaceConsumers(consumers));
    while (System.in.read() >= 0) isSending = false;
    Runtime.getRuntime().halt(0);
  }

  /** Faults last seconds. With the default intervals, the clients would wait through most of them. */
  private static void configure(ClientConfig client, int instance) {
    client.setNamesrvAddr(nameServer);
    client.setInstanceName("client-" + instance);
    client.setPollNameServerInterval(1_000);
    client.setHeartbeatBrokerInterval(3_000);
  }

  /** Repeats each message until it is acknowledged, so that the next one is stored after it. */
  private static void sendLane(DefaultMQProducer producer, int lane, long pauseMs) throws Exception {
    for (int number = 0; isSending; number++) {
      String key = "lane" + lane + ":" + number;
      System.out.println("send " + lane + " " + key);
      SendResult result;
      while ((result = trySend(producer, lane, key)) == null) Thread.sleep(100);
      System.out.println("sent " + lane + " " + key + " " + result.getMessageQueue().getQueueId() + "@" + result.getQueueOffset());
      Thread.sleep(pauseMs);
    }
    System.out.println("stopped " + lane);
  }

  private static SendResult trySend(DefaultMQProducer producer, int lane, String key) {
    try {
      Message message = new Message(topic, key.getBytes(StandardCharsets.UTF_8));
      SendResult result = producer.send(message, (queues, sent, argument) -> queues.get(lane % queues.size()), lane);
      return result.getSendStatus() == SendStatus.SEND_OK ? result : null;
    } catch (Exception error) {
      System.err.println(key + ": " + error);
      return null;
    }
  }

  private static DefaultMQPushConsumer startConsumer() throws Exception {
    int instance = instances.getAndIncrement();
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group);
    configure(consumer, instance);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    // Without it, shutdown releases the queue locks while a listener still runs.
    consumer.setAwaitTerminationMillisWhenShutdown(5_000);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      for (MessageExt message : messages) {
        String key = new String(message.getBody(), StandardCharsets.UTF_8);
        System.out.println("begin " + instance + " " + key + " " + message.getQueueId() + "@" + message.getQueueOffset());
        LockSupport.parkNanos(5_000_000);
        System.out.println("end " + instance + " " + key);
      }
      return ConsumeOrderlyStatus.SUCCESS;
    });
    consumer.start();
    return consumer;
  }

  /** Moves queues, locks and offsets between consumers during the faults. */
  private static void replaceConsumers(DefaultMQPushConsumer[] consumers) throws Exception {
    for (int n = 0; ; n = (n + 1) % CONSUMERS) {
      Thread.sleep(REPLACE_MS);
      if (!isSending) return;
      consumers[n].shutdown();
      consumers[n] = startConsumer();
    }
  }

  private interface Task {
    void run() throws Exception;
  }

  private static void spawn(Task task) {
    new Thread(() -> {
      try {
        task.run();
      } catch (Exception error) {
        throw new IllegalStateException(error);
      }
    }).start();
  }
}
