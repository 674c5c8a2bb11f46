"""The agent for Paho for Python (test/suites/interop/agents.md)."""

import itertools
import json
import os
import socket
import sys
import threading
import traceback
from concurrent.futures import Future

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

clients = {}
printing = threading.Lock()


def say(line):
    with printing:
        print(json.dumps(line), flush=True)


def properties_of(packet_type, **values):
    properties = Properties(packet_type)
    for key, value in values.items():
        setattr(properties, key, value)
    return properties


def received(name, message):
    line = {"topic": message.topic, "payload": message.payload.decode(), "qos": message.qos, "retain": bool(message.retain)}
    found = vars(message.properties) if message.properties else {}
    line["identifier"] = found.get("SubscriptionIdentifier", [None])[0]
    line["properties"] = {
        "contentType": found.get("ContentType"),
        "responseTopic": found.get("ResponseTopic"),
        "correlationData": found.get("CorrelationData", b"").decode(),
        "expirySeconds": found.get("MessageExpiryInterval"),
        "user": found.get("UserProperty"),
    }
    say({"event": "message", "consumer": name, **line})


def connect(name, version, servers, clientId, persistent=False, reconnects=False, will=None, subscription=None):
    client = clients[name] = mqtt.Client(
        mqtt.CallbackAPIVersion.VERSION2,
        clientId,
        clean_session=None if version == 5 else not persistent,
        protocol=mqtt.MQTTv5 if version == 5 else mqtt.MQTTv311,
        reconnect_on_failure=reconnects,
    )
    session = {}
    if version == 5 and persistent:
        session = {"clean_start": False, "properties": properties_of(PacketTypes.CONNECT, SessionExpiryInterval=3600)}
    addresses = itertools.cycle(server.split(":") for server in servers)

    def use_next_server(*_):
        host, port = next(addresses)
        client.connect_async(host, int(port), **session)

    connack, suback = Future(), Future()
    client.on_connect = lambda _c, _u, flags, code, _p: connack.done() or connack.set_result((flags, code))
    client.on_subscribe = lambda _c, _u, _id, codes, _p: suback.set_result(codes[0])
    client.on_message = lambda _c, _u, message: received(name, message)
    if reconnects:
        # The library has no list of servers, so the application names the next one.
        client.on_connect_fail = use_next_server
        client.on_disconnect = lambda _c, _u, _f, code, _p: code.is_failure and use_next_server()
    if will:
        client.will_set(will["topic"], will["payload"], qos=1)
    use_next_server()
    client.loop_start()
    flags, code = connack.result()
    if subscription and not code.is_failure:
        identifier = subscription.get("identifier")
        properties = identifier and properties_of(PacketTypes.SUBSCRIBE, SubscriptionIdentifier=identifier)
        client.subscribe(subscription["filter"], subscription["qos"], properties=properties)
        code = suback.result()
    if code.is_failure:
        raise RuntimeError(str(code))
    return {"sessionPresent": flags.session_present}


def publish(name, topic, payloads, qos, retain, properties=None):
    converted = properties and properties_of(
        PacketTypes.PUBLISH,
        ContentType=properties["contentType"],
        ResponseTopic=properties["responseTopic"],
        CorrelationData=properties["correlationData"].encode(),
        MessageExpiryInterval=properties["expirySeconds"],
        UserProperty=[tuple(pair) for pair in properties["user"]],
    )
    for sent in [clients[name].publish(topic, payload, qos, retain, converted) for payload in payloads]:
        sent.wait_for_publish()


def disconnect(name):
    clients[name].disconnect()
    clients[name].loop_stop()


def drop(name):
    clients[name].socket().shutdown(socket.SHUT_RDWR)
    clients[name].loop_stop()


def answer(n, op, **fields):
    operations = {"connect": connect, "publish": publish, "disconnect": disconnect, "drop": drop}
    try:
        say({"n": n, "ok": operations[op](**fields) or {}})
    except Exception as error:
        traceback.print_exc()
        say({"n": n, "error": repr(error)})


for request in sys.stdin:
    threading.Thread(target=answer, kwargs=json.loads(request)).start()
os._exit(0)
