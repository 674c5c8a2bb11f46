import io.openmessaging.*;
import io.openmessaging.consumer.PullConsumer;
import io.openmessaging.consumer.PushConsumer;
import io.openmessaging.producer.Producer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The agent for rocketmq-openmessaging. It uses only the OpenMessaging API. */
public final class OmsAgent {
  private static final int TIMEOUT_MS = 15_000;
  private static final Map<String, Producer> PRODUCERS = new ConcurrentHashMap<>();
  private static String url;

  public static void main(String[] args) throws Exception {
    url = "oms:rocketmq://" + args[0] + "/default:default";
    System.setProperty("tls.enable", String.valueOf(args[1].equals("on")));
    Protocol.serve(request -> switch (request.op) {
      case "producer" -> producer(request);
      case "send" -> send(PRODUCERS.get(request.name), request);
      case "consumer" -> request.kind.equals("pull") ? pull(request) : push(request);
      default -> throw new IllegalArgumentException("unknown operation " + request.op);
    });
  }

  private static Object producer(Protocol.Request request) {
    KeyValue attributes = OMS.newKeyValue().put("rmq.producer.group", request.group).put(OMSBuiltinKeys.OPERATION_TIMEOUT, TIMEOUT_MS);
    Producer producer = OMS.getMessagingAccessPoint(url).createProducer(attributes);
    producer.startup();
    PRODUCERS.put(request.name, producer);
    return Protocol.started(request.name, producer::shutdown);
  }

  private static Object send(Producer producer, Protocol.Request request) {
    Protocol.Outgoing outgoing = request.messages.get(0);
    BytesMessage message = producer.createBytesMessage(request.topic, outgoing.bytes());
    outgoing.properties.forEach(message::putUserHeaders);
    switch (request.mode) {
      case "async":
        return Map.of("id", producer.sendAsync(message).get(TIMEOUT_MS).messageId());
      case "oneway":
        producer.sendOneway(message);
        return Map.of();
      default:
        return Map.of("id", producer.send(message).messageId());
    }
  }

  private static KeyValue group(Protocol.Request request) {
    return OMS.newKeyValue().put(OMSBuiltinKeys.CONSUMER_ID, request.group);
  }

  private static Object push(Protocol.Request request) {
    PushConsumer consumer = OMS.getMessagingAccessPoint(url).createPushConsumer(group(request));
    consumer.attachQueue(request.topic, (message, context) -> {
      report(request, message);
      context.ack();
    });
    consumer.startup();
    return Protocol.started(request.name, consumer::shutdown);
  }

  private static Object pull(Protocol.Request request) {
    PullConsumer consumer = OMS.getMessagingAccessPoint(url).createPullConsumer(group(request));
    consumer.attachQueue(request.topic);
    consumer.startup();
    return Protocol.polling(request.name, () -> {
      Message message = consumer.receive();
      if (message == null) return null;
      report(request, message);
      consumer.ack(message.sysHeaders().getString(Message.BuiltinKeys.MESSAGE_ID));
      return null;
    }, consumer::shutdown);
  }

  private static void report(Protocol.Request request, Message message) {
    Map<String, String> properties = new HashMap<>();
    for (String key : message.userHeaders().keySet()) properties.put(key, message.userHeaders().getString(key));
    Protocol.event("message", request.name, Map.of(
        "id", message.sysHeaders().getString(Message.BuiltinKeys.MESSAGE_ID),
        "topic", message.sysHeaders().getString(Message.BuiltinKeys.DESTINATION),
        "body", new String(message.getBody(byte[].class), StandardCharsets.UTF_8),
        "properties", properties));
  }
}
