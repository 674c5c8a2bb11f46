import org.apache.activemq.artemis.api.core.QueueConfiguration;
import org.apache.activemq.artemis.api.core.RoutingType;
import org.apache.activemq.artemis.api.core.SimpleString;
import org.apache.activemq.artemis.core.config.impl.ConfigurationImpl;
import org.apache.activemq.artemis.core.server.embedded.EmbeddedActiveMQ;
import org.apache.activemq.artemis.core.settings.impl.AddressSettings;

/** The control for JMS: Artemis with the DLQ of a new instance, and a back-off for the queues named paced.*. */
public class Artemis {
  public static void main(String[] args) throws Exception {
    var config = new ConfigurationImpl().setSecurityEnabled(false).setJMXManagementEnabled(false).setMaxDiskUsage(-1)
        .addQueueConfiguration(QueueConfiguration.of("DLQ").setRoutingType(RoutingType.ANYCAST))
        .addAddressSetting("#", new AddressSettings().setDeadLetterAddress(SimpleString.of("DLQ")))
        .addAddressSetting("paced.*", new AddressSettings().setRedeliveryDelay(2_000))
        .addAcceptorConfiguration("amqp", "tcp://127.0.0.1:" + System.getProperty("port") + "?protocols=AMQP");
    new EmbeddedActiveMQ().setConfiguration(config).start();
    System.out.println("ready");
    System.in.read();
    System.exit(0);
  }
}
