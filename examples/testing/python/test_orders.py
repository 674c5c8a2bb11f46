"""The gRPC client, and a broker in a container with a random port. Run it with `pytest`."""

import pytest
from rocketmq import ClientConfiguration, Credentials, FilterExpression, Message, Producer, SimpleConsumer
from testcontainers.core.container import DockerContainer
from testcontainers.core.wait_strategies import LogMessageWaitStrategy


@pytest.fixture(scope="session")
def configuration():
    broker = (
        DockerContainer("dledger:local")
        .with_command("dledger dev --ephemeral --host 0.0.0.0 --port 8081 --json --topic orders")
        .with_exposed_ports(8081)
        .waiting_for(LogMessageWaitStrategy('"endpoints"'))
    )
    with broker:
        endpoint = f"{broker.get_container_host_ip()}:{broker.get_exposed_port(8081)}"
        yield ClientConfiguration(endpoint, Credentials(), request_timeout=30)


def test_an_order_arrives(configuration, request):
    producer = Producer(configuration, ["orders"])
    consumer = SimpleConsumer(configuration, "billing", {"orders": FilterExpression("*")})
    for client in producer, consumer:
        client.startup()
        request.addfinalizer(client.shutdown)

    message = Message()
    message.topic, message.body = "orders", b"order 1"
    producer.send(message)

    [received] = consumer.receive(1, 30)
    assert received.body == b"order 1"
    consumer.ack(received)
