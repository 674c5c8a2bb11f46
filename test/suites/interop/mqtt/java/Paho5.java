import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.eclipse.paho.mqttv5.client.IMqttToken;
import org.eclipse.paho.mqttv5.client.MqttAsyncClient;
import org.eclipse.paho.mqttv5.client.MqttCallback;
import org.eclipse.paho.mqttv5.client.MqttConnectionOptions;
import org.eclipse.paho.mqttv5.client.MqttDisconnectResponse;
import org.eclipse.paho.mqttv5.client.persist.MemoryPersistence;
import org.eclipse.paho.mqttv5.common.MqttException;
import org.eclipse.paho.mqttv5.common.MqttMessage;
import org.eclipse.paho.mqttv5.common.MqttSubscription;
import org.eclipse.paho.mqttv5.common.packet.MqttProperties;
import org.eclipse.paho.mqttv5.common.packet.UserProperty;

/** A connection of the library for MQTT 5.0. */
final class Paho5 implements Agent.Device, MqttCallback {
  private MqttAsyncClient client;
  private String name;
  private final Set<String> exactlyOnce = new HashSet<>();

  @Override
  public boolean connect(Agent.Request request) throws MqttException {
    name = request.name;
    client = new MqttAsyncClient(request.uris()[0], request.clientId, new MemoryPersistence());
    client.setCallback(this);
    MqttConnectionOptions options = new MqttConnectionOptions();
    options.setServerURIs(request.uris());
    options.setCleanStart(!request.persistent);
    if (request.persistent) options.setSessionExpiryInterval(3_600L);
    options.setAutomaticReconnect(request.reconnects);
    if (request.will != null) options.setWill(request.will.topic, message(request.will.payload, 1, false, null));
    IMqttToken connack = client.connect(options);
    connack.waitForCompletion();
    Agent.Subscription wanted = request.subscription;
    if (wanted != null) {
      MqttProperties properties = new MqttProperties();
      if (wanted.identifier != 0) properties.setSubscriptionIdentifier(wanted.identifier);
      MqttSubscription[] subscriptions = {new MqttSubscription(wanted.filter, wanted.qos)};
      client.subscribe(subscriptions, null, null, properties).waitForCompletion();
    }
    return connack.getSessionPresent();
  }

  @Override
  public void publish(Agent.Request request) throws MqttException {
    List<IMqttToken> tokens = new ArrayList<>();
    for (String payload : request.payloads) {
      tokens.add(client.publish(request.topic, message(payload, request.qos, request.retain, request.properties)));
    }
    for (IMqttToken token : tokens) token.waitForCompletion();
  }

  @Override
  public void end(boolean sendsDisconnect) throws MqttException {
    if (sendsDisconnect) client.disconnect(1_000).waitForCompletion();
    else client.disconnectForcibly(0, 0, false);
  }

  @Override
  public void messageArrived(String topic, MqttMessage message) {
    // The library delivers a resent QoS 2 PUBLISH again, against MQTT-4.3.3-10. A copy under another packet id still shows.
    if (message.getQos() == 2 && !exactlyOnce.add(message.getId() + " " + new String(message.getPayload(), UTF_8))) return;
    Agent.Message line = new Agent.Message(name, topic, message.getPayload(), message.getQos(), message.isRetained());
    MqttProperties found = message.getProperties();
    line.identifier = found.getSubscriptionIdentifiers().stream().findFirst().orElse(null);
    line.properties = new Agent.Properties();
    line.properties.contentType = found.getContentType();
    line.properties.responseTopic = found.getResponseTopic();
    if (found.getCorrelationData() != null) line.properties.correlationData = new String(found.getCorrelationData(), UTF_8);
    line.properties.expirySeconds = found.getMessageExpiryInterval();
    line.properties.user = found.getUserProperties().stream().map(one -> List.of(one.getKey(), one.getValue())).toList();
    Agent.print(line);
  }

  @Override
  public void disconnected(MqttDisconnectResponse response) {
    System.err.println(name + ": " + response);
  }

  @Override
  public void mqttErrorOccurred(MqttException error) {
    System.err.println(name + ": " + error);
  }

  @Override
  public void deliveryComplete(IMqttToken token) {}

  @Override
  public void connectComplete(boolean isReconnect, String uri) {}

  @Override
  public void authPacketArrived(int reasonCode, MqttProperties properties) {}

  private static MqttMessage message(String payload, int qos, boolean retain, Agent.Properties given) {
    MqttProperties properties = new MqttProperties();
    if (given != null) {
      properties.setContentType(given.contentType);
      properties.setResponseTopic(given.responseTopic);
      properties.setCorrelationData(given.correlationData.getBytes(UTF_8));
      properties.setMessageExpiryInterval(given.expirySeconds);
      properties.setUserProperties(given.user.stream().map(pair -> new UserProperty(pair.get(0), pair.get(1))).toList());
    }
    return new MqttMessage(payload.getBytes(UTF_8), qos, retain, properties);
  }
}
