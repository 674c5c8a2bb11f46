package cases;

import static cases.Scenario.*;

import jakarta.jms.*;
import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.apache.qpid.jms.JmsConnectionFactory;

/**
 * The cases for a group that enforces access control. The user `app` has `Pub` and `Sub` on the topics `scram` and `tls`,
 * and nothing else. The environment has its secret and the path of the CA certificate.
 */
public class Security {
  private static final String USER = "jms.username=app";
  private static final String PASSWORD = "jms.password=" + System.getenv("APP_SECRET");

  /** SCRAM authenticates without TLS. */
  public static void scram(Scenario s) throws Exception {
    send(s.connect(1, USER, PASSWORD, "amqp.saslMechanisms=SCRAM-SHA-256"), s.queue, numbered(2));
    expectOnly(s.connect(2, USER, PASSWORD).createConsumer(s.queue), numbered(2));
  }

  /** PLAIN authenticates over TLS. */
  public static void tls(Scenario s) throws Exception {
    var factory = new JmsConnectionFactory("amqps://" + s.servers.get(1) + "?amqp.saslMechanisms=PLAIN&" + String.join("&", USER, PASSWORD, TIMEOUTS));
    factory.setSslContext(trusting(System.getenv("CA_PATH")));
    JMSContext context = s.connect(factory, JMSContext.AUTO_ACKNOWLEDGE);
    send(context, s.queue, List.of("private"));
    expectOnly(context.createConsumer(s.queue), List.of("private"));
  }

  /** No user, a wrong secret, and PLAIN without TLS are refused. */
  public static void refusedLogins(Scenario s) {
    expectFailure(JMSSecurityRuntimeException.class, () -> s.connect(1));
    expectFailure(JMSSecurityRuntimeException.class, () -> s.connect(1, USER, "jms.password=wrong"));
    expectFailure(JMSSecurityRuntimeException.class, () -> s.connect(1, USER, PASSWORD, "amqp.saslMechanisms=PLAIN"));
  }

  /** A destination outside the policy is refused, and the connection stays usable. */
  public static void policy(Scenario s) {
    JMSContext context = s.connect(2, USER, PASSWORD);
    expectFailure(JMSSecurityRuntimeException.class, () -> context.createProducer().send(s.queue, "denied"));
    expectFailure(JMSSecurityRuntimeException.class, () -> context.createConsumer(s.queue));
  }

  private static SSLContext trusting(String caPath) throws Exception {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    try (var file = new FileInputStream(caPath)) {
      store.setCertificateEntry("ca", CertificateFactory.getInstance("X.509").generateCertificate(file));
    }
    var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    return context;
  }
}
