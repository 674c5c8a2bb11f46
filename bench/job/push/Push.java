import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;

/**
 * `Push grpc|classic ADDRESS TOPIC`: an official push consumer with default settings. Every 10 ms it prints the number of new
 * messages. It exits when its input ends.
 */
public class Push {
  static final AtomicLong consumed = new AtomicLong();

  public static void main(String[] arguments) {
    try {
      if (arguments[0].equals("grpc")) startGrpc(arguments[1], arguments[2]);
      else startClassic(arguments[1], arguments[2]);
      Executors.newSingleThreadScheduledExecutor().scheduleWithFixedDelay(Push::report, 0, 10, TimeUnit.MILLISECONDS);
      System.in.read();
      Runtime.getRuntime().halt(0);
    } catch (Throwable error) {
      error.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  static void report() {
    long messages = consumed.getAndSet(0);
    if (messages > 0) System.out.println(messages);
  }

  static void startGrpc(String endpoints, String topic) throws Exception {
    ClientServiceProvider.loadService().newPushConsumerBuilder()
        .setClientConfiguration(ClientConfiguration.newBuilder().setEndpoints(endpoints).enableSsl(false).build())
        .setConsumerGroup(topic)
        .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
        .setMessageListener(message -> {
          consumed.incrementAndGet();
          return ConsumeResult.SUCCESS;
        })
        .build();
  }

  static void startClassic(String nameServer, String topic) throws Exception {
    var consumer = new DefaultMQPushConsumer(topic);
    consumer.setNamesrvAddr(nameServer);
    consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
    consumer.subscribe(topic, "*");
    consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
      consumed.addAndGet(messages.size());
      return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
    });
    consumer.start();
  }
}
