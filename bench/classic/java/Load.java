import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Semaphore;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * The send load of the classic benchmark. Arguments: TOPIC sync|async IN_FLIGHT BODY_BYTES. Each input line
 * "NAME_SERVER MILLISECONDS" runs the load once and prints one line of JSON. Only SEND_OK counts as sent.
 */
public final class Load {
  private static final int CONNECTIONS = 4;

  public static void main(String[] args) throws Exception {
    byte[] body = new byte[Integer.parseInt(args[3])];
    new Random(1).nextBytes(body);
    Map<String, List<DefaultMQProducer>> producers = new HashMap<>();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split(" ");
      if (!producers.containsKey(words[0])) producers.put(words[0], connect(words[0]));
      Run run = new Run(args[0], body, Long.parseLong(words[1]));
      System.out.println(run.execute(producers.get(words[0]), args[1].equals("sync"), Integer.parseInt(args[2])));
    }
    System.exit(0);
  }

  private static List<DefaultMQProducer> connect(String nameServer) throws Exception {
    List<DefaultMQProducer> producers = new ArrayList<>();
    for (int n = 0; n < CONNECTIONS; n++) {
      DefaultMQProducer producer = new DefaultMQProducer("bench-producers");
      producer.setNamesrvAddr(nameServer);
      // Producers with the same instance name would share one connection.
      producer.setInstanceName("load-" + nameServer + "-" + n);
      producer.start();
      producers.add(producer);
    }
    return producers;
  }

  private static final class Run {
    private final String topic;
    private final byte[] body;
    private final long start = System.nanoTime();
    private final long end;
    private int[] latencyMicros = new int[1 << 18];
    private int sent;
    private int failed;

    Run(String topic, byte[] body, long ms) {
      this.topic = topic;
      this.body = body;
      this.end = start + ms * 1_000_000;
    }

    String execute(List<DefaultMQProducer> producers, boolean isSync, int inFlight) throws Exception {
      List<Thread> threads = new ArrayList<>();
      for (int n = 0; n < (isSync ? inFlight : CONNECTIONS); n++) {
        DefaultMQProducer producer = producers.get(n % CONNECTIONS);
        threads.add(new Thread(isSync ? () -> sendSync(producer) : () -> sendAsync(producer, inFlight / CONNECTIONS)));
      }
      for (Thread thread : threads) thread.start();
      for (Thread thread : threads) thread.join();
      return result((System.nanoTime() - start) / 1e9);
    }

    private void sendSync(DefaultMQProducer producer) {
      for (long begun; (begun = System.nanoTime()) < end; ) {
        try {
          record(begun, producer.send(new Message(topic, body)).getSendStatus());
        } catch (Exception error) {
          record(begun, error);
        }
      }
    }

    private void sendAsync(DefaultMQProducer producer, int inFlight) {
      Semaphore window = new Semaphore(inFlight);
      while (System.nanoTime() < end) {
        window.acquireUninterruptibly();
        long begun = System.nanoTime();
        SendCallback callback = new SendCallback() {
          @Override
          public void onSuccess(SendResult result) {
            record(begun, result.getSendStatus());
            window.release();
          }

          @Override
          public void onException(Throwable error) {
            record(begun, error);
            window.release();
          }
        };
        try {
          producer.send(new Message(topic, body), callback);
        } catch (Exception error) {
          callback.onException(error);
        }
      }
      window.acquireUninterruptibly(inFlight);
    }

    /** The outcome is a send status or an exception. */
    private synchronized void record(long begun, Object outcome) {
      if (outcome != SendStatus.SEND_OK) {
        if (failed++ == 0) System.err.println("first failed send of the run: " + outcome);
        return;
      }
      if (sent == latencyMicros.length) latencyMicros = Arrays.copyOf(latencyMicros, 2 * sent);
      latencyMicros[sent++] = (int) ((System.nanoTime() - begun) / 1000);
    }

    private synchronized String result(double seconds) {
      Arrays.sort(latencyMicros, 0, sent);
      return "{\"sent\":" + sent + ",\"failed\":" + failed + ",\"seconds\":" + seconds
          + ",\"p50Ms\":" + latencyMicros[sent / 2] / 1e3 + ",\"p99Ms\":" + latencyMicros[(int) (sent * 0.99)] / 1e3 + "}";
    }
  }
}
