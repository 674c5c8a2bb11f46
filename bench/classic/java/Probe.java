import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * The clients of the classic failover benchmark, with the library's default timeouts, retries and intervals.
 * Arguments: NAME_SERVER TOPIC SENDS_PER_SECOND. It sends plain and selector messages at that rate each, whether or not
 * earlier sends have returned, and consumes them with a concurrent and an orderly consumer. Each event is printed as
 * "CLIENT ok|failed KEY [ERROR]". The process ends with its input.
 */
public final class Probe {
  public static void main(String[] args) throws Exception {
    String topic = args[1];
    DefaultMQProducer producer = new DefaultMQProducer(topic + "-producers");
    producer.setNamesrvAddr(args[0]);
    producer.start();
    System.out.println("started");
    DefaultMQPushConsumer concurrent = consumer(args[0], topic, "concurrent");
    concurrent.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      report("concurrent", messages);
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    concurrent.start();
    DefaultMQPushConsumer orderly = consumer(args[0], topic, "orderly");
    orderly.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
      report("orderly", messages);
      return ConsumeOrderlyStatus.SUCCESS;
    });
    orderly.start();

    // The library closes its connection after a timeout, which fails every other request on it. Sends that pile up while
    // classes are still loading can keep that going, so the load starts after one send has succeeded.
    while (!send("warm-up", "w", () -> producer.send(message(topic, "w")))) Thread.sleep(250);

    ExecutorService senders = Executors.newCachedThreadPool();
    AtomicInteger count = new AtomicInteger();
    Executors.newSingleThreadScheduledExecutor().scheduleAtFixedRate(() -> {
      int n = count.getAndIncrement();
      senders.execute(() -> send("plain", "p" + n, () -> producer.send(message(topic, "p" + n))));
      senders.execute(() -> send("selector", "s" + n,
          () -> producer.send(message(topic, "s" + n), (queues, message, key) -> queues.get(n % queues.size()), n)));
    }, 0, 1_000_000 / Integer.parseInt(args[2]), TimeUnit.MICROSECONDS);
    System.in.readAllBytes();
    System.exit(0);
  }

  private static DefaultMQPushConsumer consumer(String nameServer, String topic, String name) throws Exception {
    DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(topic + "-" + name);
    consumer.setNamesrvAddr(nameServer);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(topic, "*");
    return consumer;
  }

  private static Message message(String topic, String key) {
    return new Message(topic, key.getBytes(StandardCharsets.UTF_8));
  }

  private static boolean send(String client, String key, Callable<SendResult> call) {
    try {
      SendStatus status = call.call().getSendStatus();
      System.out.println(client + (status == SendStatus.SEND_OK ? " ok " + key : " failed " + key + " " + status));
      return status == SendStatus.SEND_OK;
    } catch (Exception error) {
      Throwable cause = error.getCause() == null ? error : error.getCause();
      System.out.println(client + " failed " + key + " " + cause.toString().replace('\n', ' '));
      return false;
    }
  }

  private static void report(String client, List<MessageExt> messages) {
    for (MessageExt message : messages) {
      System.out.println(client + " ok " + new String(message.getBody(), StandardCharsets.UTF_8));
    }
  }
}
