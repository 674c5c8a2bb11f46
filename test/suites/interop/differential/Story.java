import com.google.gson.Gson;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.rocketmq.client.consumer.PullResult;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.common.UtilAll;
import org.apache.rocketmq.common.message.*;

/** Prints what one story observes, as lines of JSON. Values are printed as they are; observations.ts relates them. */
final class Story {
  private static final Gson JSON = new Gson();
  /** Keeps the times of two periods apart. */
  private static final int GAP_MS = 50;

  final String name;

  Story(String name) {
    this.name = name;
  }

  /** Begins a period. A time is compared by the period that it falls into. */
  void begin(String period) {
    pause(GAP_MS);
    print(Map.of("story", name, "period", period, "startMs", System.currentTimeMillis()));
    pause(GAP_MS);
  }

  /** Observes a result, or the failure to get one. */
  <T> T attempt(String stage, Callable<T> call) {
    try {
      return see(stage, call.call());
    } catch (Exception failure) {
      System.err.println(name + ", " + stage + ": " + failure);
      see(stage, Map.of("outcome", "failure"));
      return null;
    }
  }

  <T> T see(String stage, T value) {
    if (value instanceof List<?> list) {
      see(stage, Map.of("count", list.size()));
      for (int i = 0; i < list.size(); i++) see(stage + " " + (i + 1), list.get(i));
      return value;
    }
    Map<String, String> fields = new TreeMap<>();
    fieldsOf(value).forEach((key, field) -> fields.put(key.toString(), String.valueOf(field)));
    print(Map.of("story", name, "stage", stage, "fields", fields));
    return value;
  }

  static void pause(long ms) {
    try {
      Thread.sleep(ms);
    } catch (InterruptedException interrupted) {
      throw new IllegalStateException(interrupted);
    }
  }

  private static Map<?, ?> fieldsOf(Object value) {
    if (value instanceof Map<?, ?> map) return map;
    Map<String, Object> fields = new HashMap<>();
    fields.put("outcome", value == null ? "nothing" : value.getClass().getSimpleName());
    if (value instanceof SendResult result) {
      fields.put("sendStatus", result.getSendStatus());
      fields.put("msgId", result.getMsgId());
      fields.put("offsetMsgId", result.getOffsetMsgId());
      fields.put("messageQueue", result.getMessageQueue());
      fields.put("queueOffset", result.getQueueOffset());
      fields.put("transactionId", result.getTransactionId());
      fields.put("regionId", result.getRegionId());
      fields.put("traceOn", result.isTraceOn());
      fields.put("hasRecallHandle", result.getRecallHandle() != null);
    }
    if (value instanceof PullResult result) {
      fields.put("pullStatus", result.getPullStatus());
      fields.put("nextBeginOffset", result.getNextBeginOffset());
      fields.put("minOffset", result.getMinOffset());
      fields.put("maxOffset", result.getMaxOffset());
    }
    if (value instanceof Message message) {
      fields.put("topic", message.getTopic());
      fields.put("flag", message.getFlag());
      fields.put("body", message.getBody().length + " bytes, CRC " + UtilAll.crc32(message.getBody()));
      fields.put("transactionId", message.getTransactionId());
      message.getProperties().forEach((key, property) -> fields.put("properties." + key, property));
    }
    if (value instanceof MessageExt message) {
      fields.put("msgId", message.getMsgId());
      fields.put("brokerName", message.getBrokerName());
      fields.put("queueId", message.getQueueId());
      fields.put("queueOffset", message.getQueueOffset());
      fields.put("storeSize", message.getStoreSize());
      fields.put("sysFlag", message.getSysFlag());
      fields.put("bornTimestamp", message.getBornTimestamp());
      fields.put("bornHost", text(message.getBornHost()));
      fields.put("storeTimestamp", message.getStoreTimestamp());
      fields.put("storeHost", text(message.getStoreHost()));
      fields.put("commitLogOffset", message.getCommitLogOffset());
      fields.put("bodyCRC", message.getBodyCRC());
      fields.put("reconsumeTimes", message.getReconsumeTimes());
      fields.put("preparedTransactionOffset", message.getPreparedTransactionOffset());
    }
    if (value instanceof MessageClientExt message) fields.put("offsetMsgId", message.getOffsetMsgId());
    return fields;
  }

  private static String text(SocketAddress address) {
    return address instanceof InetSocketAddress inet ? inet.getAddress().getHostAddress() + ":" + inet.getPort() : null;
  }

  private static void print(Map<String, Object> line) {
    System.out.println(JSON.toJson(line));
  }
}
