import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;
import org.eclipse.paho.client.mqttv3.IMqttDeliveryToken;
import org.eclipse.paho.client.mqttv3.IMqttToken;
import org.eclipse.paho.client.mqttv3.MqttAsyncClient;
import org.eclipse.paho.client.mqttv3.MqttCallback;
import org.eclipse.paho.client.mqttv3.MqttConnectOptions;
import org.eclipse.paho.client.mqttv3.MqttException;
import org.eclipse.paho.client.mqttv3.MqttMessage;
import org.eclipse.paho.client.mqttv3.persist.MemoryPersistence;

/** A connection of the library for MQTT 3.1.1. */
final class Paho3 implements Agent.Device, MqttCallback {
  private MqttAsyncClient client;
  private String name;

  @Override
  public boolean connect(Agent.Request request) throws MqttException {
    name = request.name;
    client = new MqttAsyncClient(request.uris()[0], request.clientId, new MemoryPersistence());
    client.setCallback(this);
    MqttConnectOptions options = new MqttConnectOptions();
    options.setMqttVersion(MqttConnectOptions.MQTT_VERSION_3_1_1);
    options.setServerURIs(request.uris());
    options.setCleanSession(!request.persistent);
    options.setAutomaticReconnect(request.reconnects);
    options.setMaxInflight(256);
    if (request.will != null) options.setWill(request.will.topic, request.will.payload.getBytes(UTF_8), 1, false);
    IMqttToken connack = client.connect(options);
    connack.waitForCompletion();
    if (request.subscription != null) {
      client.subscribe(request.subscription.filter, request.subscription.qos).waitForCompletion();
    }
    return connack.getSessionPresent();
  }

  @Override
  public void publish(Agent.Request request) throws MqttException {
    List<IMqttToken> tokens = new ArrayList<>();
    for (String payload : request.payloads) {
      tokens.add(client.publish(request.topic, payload.getBytes(UTF_8), request.qos, request.retain));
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
    Agent.print(new Agent.Message(name, topic, message.getPayload(), message.getQos(), message.isRetained()));
  }

  @Override
  public void connectionLost(Throwable cause) {
    System.err.println(name + ": " + cause);
  }

  @Override
  public void deliveryComplete(IMqttDeliveryToken token) {}
}
