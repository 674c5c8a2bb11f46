package cases;

import static cases.Scenario.*;

import jakarta.jms.*;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.qpid.jms.JmsConnectionFactory;

/** The case that loses a member. The driver answers the line `kill` with one byte when the leader has exited. */
public class Failover {
  private static final int MESSAGES = 300;

  /**
   * A producer and a transacted mover are connected to the leader when it is killed. Both continue on another member, and
   * a consumer whose member survives gets each message exactly once.
   */
  public static void killedLeader(Scenario s) throws Exception {
    String members = String.join(",", s.servers.stream().map(server -> "amqp://" + server).toList());
    var factory = new JmsConnectionFactory("failover:(" + members + ")?failover.maxReconnectDelay=1000&" + TIMEOUTS);
    JMSContext producer = s.connect(factory, JMSContext.AUTO_ACKNOWLEDGE);
    JMSContext mover = s.connect(factory, JMSContext.SESSION_TRANSACTED);
    JMSConsumer moved = s.connect(2).createConsumer(s.otherQueue);
    AtomicBoolean finished = new AtomicBoolean();
    var moving = CompletableFuture.runAsync(() -> move(s, mover, finished), task -> new Thread(task).start());
    List<String> bodies = numbered(MESSAGES);
    try {
      send(producer, s.queue, bodies.subList(0, MESSAGES / 3));
      List<String> arrived = receive(moved, 1);
      System.out.println("kill");
      send(producer, s.queue, bodies.subList(MESSAGES / 3, 2 * MESSAGES / 3));
      check(System.in.read() >= 0, "the leader was not killed");
      send(producer, s.queue, bodies.subList(2 * MESSAGES / 3, MESSAGES));
      arrived.addAll(receive(moved, MESSAGES - 1));
      equal(arrived.stream().sorted().toList(), bodies.stream().sorted().toList());
    } finally {
      finished.set(true);
      moving.join();
    }
    mover.close();
    expectOnly(moved, List.of());
    expectOnly(s.connect(1).createConsumer(s.queue), List.of());
  }

  private static void move(Scenario s, JMSContext context, AtomicBoolean finished) {
    JMSConsumer consumer = context.createConsumer(s.queue);
    while (!finished.get()) {
      Message message = consumer.receive(QUIET_MS);
      if (message == null) continue;
      try {
        context.createProducer().send(s.otherQueue, message);
        context.commit();
      } catch (TransactionRolledBackRuntimeException error) {
        // The commit may have been applied. If it was not, the message is redelivered.
        System.err.println(error);
      }
    }
  }
}
