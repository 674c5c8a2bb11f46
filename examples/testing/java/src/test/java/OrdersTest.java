import static org.junit.jupiter.api.Assertions.assertEquals;

import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.remoting.netty.NettyClientConfig;
import org.apache.rocketmq.remoting.netty.NettyRemotingClient;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;
import org.apache.rocketmq.remoting.protocol.RequestCode;
import org.apache.rocketmq.remoting.protocol.ResponseCode;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;

/** The classic client, and a broker in a container with a random port. Run it with `mvn test`. */
class OrdersTest {
    static final GenericContainer<?> BROKER = new GenericContainer<>("dledger:local")
        .withCommand("dledger dev --ephemeral --host 0.0.0.0 --port 8081 --json --topic orders")
        .withExposedPorts(8081)
        .waitingFor(Wait.forLogMessage(".*\"endpoints\".*", 1));
    static String address;

    @BeforeAll
    static void startBroker() throws Exception {
        BROKER.start();
        address = BROKER.getHost() + ":" + BROKER.getFirstMappedPort();

        // Classic clients connect to the address that the broker advertises. gRPC clients do not need this step.
        var request = RemotingCommand.createRequestCommand(RequestCode.UPDATE_BROKER_CONFIG, null);
        request.setBody(("brokerIP1=" + BROKER.getHost() + "\nlistenPort=" + BROKER.getFirstMappedPort()).getBytes());
        var client = new NettyRemotingClient(new NettyClientConfig());
        client.start();
        var response = client.invokeSync(address, request, 30_000);
        client.shutdown();
        assertEquals(ResponseCode.SUCCESS, response.getCode(), response.getRemark());
    }

    @AfterAll
    static void stopBroker() {
        BROKER.stop();
    }

    @Test
    void anOrderArrives() throws Exception {
        var producer = new DefaultMQProducer("shop");
        producer.setNamesrvAddr(address);
        var consumer = new DefaultLitePullConsumer("billing");
        consumer.setNamesrvAddr(address);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe("orders", "*");
        try {
            producer.start();
            producer.send(new Message("orders", "order 1".getBytes()), 30_000);
            consumer.start();
            assertEquals("order 1", new String(consumer.poll(60_000).get(0).getBody()));
        } finally {
            consumer.shutdown();
            producer.shutdown();
        }
    }
}
