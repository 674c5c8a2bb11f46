import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.UtilAll;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;

/** What the plain Java agent and the Spring agent share. */
final class Messages {
  static Map<String, Object> receipt(SendResult result) {
    if (result.getSendStatus() != SendStatus.SEND_OK) throw new IllegalStateException(result.toString());
    return Map.of(
        "id", result.getMsgId(),
        "offsetId", String.valueOf(result.getOffsetMsgId()),
        "queue", result.getMessageQueue().getBrokerName() + "/" + result.getMessageQueue().getQueueId(),
        "offset", result.getQueueOffset());
  }

  static SendCallback completing(CompletableFuture<SendResult> future) {
    return new SendCallback() {
      public void onSuccess(SendResult result) {
        future.complete(result);
      }

      public void onException(Throwable error) {
        future.completeExceptionally(error);
      }
    };
  }

  static Map<String, Object> describe(MessageExt message) {
    Map<String, Object> fields = new HashMap<>();
    fields.put("id", message.getMsgId());
    fields.put("topic", message.getTopic());
    fields.put("body", new String(message.getBody(), StandardCharsets.UTF_8));
    fields.put("tag", message.getTags());
    fields.put("keys", message.getKeys() == null ? List.of() : List.of(message.getKeys().split(" ")));
    fields.put("flag", message.getFlag());
    fields.put("properties", message.getProperties());
    fields.put("attempt", message.getReconsumeTimes() + 1);
    fields.put("queue", message.getBrokerName() + "/" + message.getQueueId());
    fields.put("offset", message.getQueueOffset());
    return fields;
  }

  /** Reports a delivery. Returns false for as many deliveries as the `fail` property specifies. */
  static boolean consume(String consumer, MessageExt message) {
    Protocol.event("message", consumer, describe(message));
    String fail = message.getProperty("fail");
    return fail == null || message.getReconsumeTimes() >= Integer.parseInt(fail);
  }

  static void configure(DefaultMQPushConsumer consumer, Protocol.Request request) {
    consumer.setInstanceName(request.name);
    consumer.setMaxReconsumeTimes(request.maxRetries);
    // Lets a listener finish, so that its offset is stored when the consumer stops.
    consumer.setAwaitTerminationMillisWhenShutdown(5_000);
    consumer.setConsumeTimestamp(UtilAll.timeMillisToHumanString3(request.timestamp));
    consumer.setConsumeFromWhere(switch (request.from) {
      case "first" -> ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET;
      case "timestamp" -> ConsumeFromWhere.CONSUME_FROM_TIMESTAMP;
      default -> ConsumeFromWhere.CONSUME_FROM_LAST_OFFSET;
    });
  }
}
