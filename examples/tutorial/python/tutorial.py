"""The Python program of docs/tutorial.md."""

import os
import sys
import time

from opentelemetry import propagate
from opentelemetry.sdk.trace import TracerProvider
from rocketmq import (
    ClientConfiguration,
    Credentials,
    FilterExpression,
    Message,
    Producer,
    SimpleConsumer,
    TransactionChecker,
    TransactionResolution,
)

from failover import Failover

TLS = "ACCESS_KEY" in os.environ
CREDENTIALS = Credentials(os.getenv("ACCESS_KEY", ""), os.getenv("SECRET_KEY", ""))
# Without TLS, the library takes the whole list and fails over by itself.
ENDPOINTS = os.environ["ENDPOINTS"].split(";") if TLS else [os.environ["ENDPOINTS"]]
tracer = TracerProvider().get_tracer("tutorial")


def send(topic, message_group, bodies):
    with clients(lambda configuration: Producer(configuration, [topic], tls_enable=TLS)) as producers:
        for body in bodies:
            with tracer.start_as_current_span("send") as span:
                message = Message()
                message.topic, message.body = topic, body.encode()
                if message_group:
                    message.message_group = message_group
                inject(message)
                producers.retrying(lambda producer: producer.send(message))
            print(f"sent {body} trace={span.get_span_context().trace_id:032x}", flush=True)
            time.sleep(0.25)  # The pause leaves you time to kill the leader.


def inject(message):
    carrier = {}
    propagate.inject(carrier)
    for key, value in carrier.items():
        message.add_property(key, value)


def consume(topic, group):
    def create(configuration):
        consumer = SimpleConsumer(configuration, group, {topic: FilterExpression("*")}, await_duration=3, tls_enable=TLS)
        return consumer

    with clients(create) as consumers:
        while consumers.retrying(consume_one):
            pass


def consume_one(consumer):
    """Returns whether a message arrived."""
    messages = consumer.receive(1, 30) or []
    for message in messages:
        if process(message):
            consumer.ack(message)
        else:
            consumer.change_invisible_duration(message, 1)
    return bool(messages)


def process(message):
    parent = propagate.extract(message.properties or {})
    with tracer.start_as_current_span("process", parent) as span:
        body, attempt = message.body.decode(), message.delivery_attempt
        ok = body != "flaky" or attempt > 1
        print("processed" if ok else "failed", f"{body} attempt={attempt} trace={span.get_span_context().trace_id:032x}")
        return ok


def pay(topic, payments):
    # A real checker reads a database that all producers share, and gives no resolution while a payment is in progress.
    booked = set()

    class Checker(TransactionChecker):
        def check(self, message):
            return TransactionResolution.COMMIT if message.body.decode() in booked else TransactionResolution.ROLLBACK

    with clients(lambda configuration: Producer(configuration, [topic], Checker(), tls_enable=TLS)) as producers:
        producer = producers.client()
        for payment in payments:
            message = Message()
            message.topic, message.body = topic, payment.encode()
            transaction = producer.begin_transaction()
            producer.send(message, transaction)
            if payment == "declined":
                transaction.rollback()
            else:
                booked.add(payment)
                transaction.commit()


def clients(create):
    return Failover(ENDPOINTS, lambda endpoints: create(ClientConfiguration(endpoints, CREDENTIALS, request_timeout=10)))


match sys.argv[1:]:
    case ["send", topic, *bodies]:
        send(topic, None, bodies)
    case ["ordered", topic, message_group, *bodies]:
        send(topic, message_group, bodies)
    case ["pay", topic, *payments]:
        pay(topic, payments)
    case ["consume", topic, group]:
        consume(topic, group)
    case _:
        sys.exit("usage: send|pay TOPIC BODY... | ordered TOPIC MESSAGE_GROUP BODY... | consume TOPIC GROUP")
