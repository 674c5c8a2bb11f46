/** Messages between devices and the clients of RocketMQ's protocols, in one broker group. */
import { randomBytes } from 'node:crypto'
import { deflateSync, gzipSync } from 'node:zlib'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { storedMessage } from '../../../src/admin/message-details.ts'
import { WireReader } from '../../../src/base/encoding/wire.ts'
import { WireWriter } from '../../../src/base/encoding/wire-writer.ts'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { ForwardAdmin } from '../../../src/broker/forward/forward-admin.ts'
import { isAddressedSend } from '../../../src/broker/machine/dedupe/send-command.ts'
import { encodeSendToQueue, TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { addressedName } from '../../../src/broker/machine/mqtt/addressed-name.ts'
import { MQTT_PART_FIELD, mqttMessageOf } from '../../../src/broker/message/mqtt-message.ts'
import { deliveredMessage } from '../../../src/frontends/grpc/receive/deliver-message.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import { addressBytes } from '../../../src/messaging/classic/message/address.ts'
import { encodeRecord } from '../../../src/frontends/classic/message/record.ts'
import { type ClassicSend, storeMessages } from '../../../src/messaging/classic/message/store-message.ts'
import type { Message } from '../../../src/rpc/generated/apache-definition.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { MqttScene } from '../../broker/machine/support/mqtt-scene.ts'
import {
  batchBody,
  classicSend,
  decodeRecord,
  type Properties,
  storedOne,
} from '../classic/message/classic-messages.ts'
import type { MqttClient } from '../../support/clients/mqtt-client.ts'
import { groupRequest, requestKey } from '../../support/simulated/sim-broker.ts'
import { SimMqtt } from '../../support/simulated/sim-mqtt.ts'

const messages = codecOf<Message>('apache.rocketmq.v2.Message')
const { signal } = new AbortController()
const TO_DEVICE = { originMqttTopic: 'orders/1' }

let mqtt: SimMqtt
let device: MqttClient

function grpcMessage(body: string | Buffer, userProperties: Properties, system = {}, topic = 'orders') {
  return messages.encode({
    topic: { name: topic },
    userProperties,
    systemProperties: { messageId: randomBytes(8).toString('hex'), ...system },
    body: Buffer.from(body),
  })
}

function sendGrpc(message: Uint8Array): Promise<unknown> {
  const { broker } = mqtt.sim
  const request = cutSendRequest(new WireWriter().bytes(1, message).done(), 'producer', broker.storeTime())
  return mqtt.sim.finish(broker.operations.send(request))
}

function sendClassic(body: string | Buffer, properties: Properties, rest: Partial<ClassicSend> = {}) {
  const { broker } = mqtt.sim
  const own = { requestKey: requestKey(), body: Buffer.from(body), nowMs: broker.storeTime(), ...rest }
  return mqtt.sim.finish(broker.classic.send(storeMessages(classicSend(properties, own))))
}

/** All that the device has got. A last message shows that nothing more is on its way. */
async function allReceived(): Promise<string[]> {
  await sendClassic('end', TO_DEVICE)
  await mqtt.until('the last message arrives', () => device.payloads.includes('end'))
  return device.payloads.slice(0, -1)
}

async function pullAll(topic: string, filter = ALL_MESSAGES) {
  const { classic, machine } = mqtt.sim.broker
  const pull = { group: 'reader', isDetached: true, topic, offset: 0, messagesMax: 32, pollUntilMono: 0 }
  const pulls = (machine.topic(topic)?.queues ?? []).map((_, queueId) =>
    classic.pull({ ...pull, queueId, filter, signal }),
  )
  return (await mqtt.sim.finish(Promise.all(pulls))).flatMap((pulled) => pulled.messages)
}

function asGrpc(stored: Uint8Array): Uint8Array {
  const place = { queueId: 0, offset: 0, attempt: 1, receiptHandle: null, storeHost: 'host' }
  return deliveredMessage({ ...place, stored, deadLetterTopic: null })
}

function asClassic(stored: Uint8Array) {
  const place = { topic: 'orders', queueId: 0, queueOffset: 0, commitLogOffset: 0n, cluster: 'main' }
  return decodeRecord(encodeRecord({ ...place, stored, storeAddress: addressBytes('10.0.0.1', 1) }))
}

function fieldsOf(message: Uint8Array): number[] {
  const reader = new WireReader(message)
  const fields: number[] = []
  while (reader.next()) fields.push(reader.field)
  return fields
}

describe('through a broker', () => {
  beforeEach(async () => {
    mqtt = await SimMqtt.start()
    const { sim } = mqtt
    await sim.finish(sim.admin.createTopic('orders', TOPIC_TYPE_MIXED, 4))
    await sim.finish(sim.admin.createTopic('archive', TOPIC_TYPE_MIXED, 4))
    device = await mqtt.connect({ clientId: 'device' })
    await device.subscribe('#', { qos: 2 })
  })

  afterEach(() => mqtt.sim.finish(mqtt.sim.broker.close()))

  test.each(['21.5', ''])(
    'consumers of both protocols get the publish "%s" without its MQTT part',
    async (body) => {
      const { sim } = mqtt
      await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 3)))
      await sim.finish(
        sim.broker.classic.setMode({ group: 'p', topic: 'orders', mode: 'POP', shareCount: 0 }),
      )
      await device.publish('orders/1', body, { properties: { userProperties: { unit: 'C' } } })
      const properties = { ...TO_DEVICE, qosLevel: '1', clientId: 'device', unit: 'C' }
      const filter = parseFilter(
        'sql',
        "originMqttTopic = 'orders/1' AND qosLevel = 1 AND TAGS = 'MQTT_COMMON'",
      )
      const pop = { requestKey: requestKey(), group: 'p', topic: 'orders', filter, messagesMax: 1, signal }
      const popping = {
        ...pop,
        invisibleMs: 9_000,
        pollUntilMono: 0,
        startsAtOldest: true,
        needsOrder: false,
      }
      const got = [
        ...(await sim.finish(sim.receive({ topic: 'orders', filter }))),
        ...(await pullAll('orders', filter)),
        ...(await sim.finish(sim.broker.classic.pop(popping))),
      ]
      expect(got).toHaveLength(3)
      for (const { stored } of got) {
        const message = messages.decode(asGrpc(stored))
        expect([message.body.toString(), message.userProperties]).toEqual([body, properties])
        expect(fieldsOf(asGrpc(stored))).not.toContain(MQTT_PART_FIELD)
        expect(asClassic(stored)).toMatchObject({ body: Buffer.from(body), properties })
        const shown = storedMessage({ topic: 'orders', queueId: 0, offset: 0, stored }, true)
        expect(shown).toMatchObject({ tag: 'MQTT_COMMON', properties, bodyBytes: body.length })
      }
    },
  )

  test('forwards, retries and dead letters keep a publish readable, and reach no device again', async () => {
    const { sim } = mqtt
    const { machine, log, classic } = sim.broker
    await sim.finish(
      new ForwardAdmin(machine, log).start({ from: 'orders', to: 'archive', start: 'earliest' }),
    )
    await device.publish('orders/1', '')
    await sendClassic('command', TO_DEVICE)
    for (const { token } of await pullAll('orders')) {
      for (const delayLevel of [1, -1])
        await sim.finish(
          classic.sendBack({ requestKey: requestKey(), group: 'g', token, delayLevel, delayLevelsMs: [100] }),
        )
    }
    await mqtt.run(2_000, 100)
    for (const topic of ['archive', '%RETRY%g', '%DLQ%g']) {
      const copies = (await pullAll(topic)).map(({ stored }) => stored)
      expect(copies.map((stored) => asClassic(stored).body.toString()).sort()).toEqual(['', 'command'])
      expect(copies.flatMap((stored) => fieldsOf(asGrpc(stored)))).not.toContain(MQTT_PART_FIELD)
    }
    expect(await allReceived()).toEqual(['', 'command'])
  })

  test('sends of both protocols reach a device with their QoS, time to live and user properties', async () => {
    await sendGrpc(grpcMessage('a', { ...TO_DEVICE, qosLevel: '2', MESSAGE_TTL_MS: '60000', unit: 'C' }))
    await sendClassic('b', { INNER_MULTI_DISPATCH: '%LMQ%orders%+%,%LMQ%orders%2%', bad: 'a\0b', TAGS: 't' })
    await sendGrpc(grpcMessage('c', { INNER_MULTI_DISPATCH: '%LMQ%orders%3%', qosLevel: '0' }))
    await device.receive(3)
    expect(device.messages).toMatchObject([
      { topic: 'orders/1', qos: 2, retain: false, properties: { userProperties: { unit: 'C' } } },
      { topic: 'orders/2', qos: 1 },
      { topic: 'orders/3', qos: 0 },
    ])
    const [first, second] = device.messages
    expect(Object.keys(first?.properties?.userProperties ?? {})).toEqual(['unit'])
    expect(first?.properties?.messageExpiryInterval).toBeGreaterThan(50)
    expect(second?.properties?.userProperties).toBeUndefined()
  })

  test('compressed bodies are decompressed, and a corrupt one is marked', async () => {
    await sendGrpc(grpcMessage(gzipSync('gzip'), TO_DEVICE, { bodyEncoding: 2 }))
    await sendClassic(deflateSync('zlib'), TO_DEVICE, { sysFlag: 1 })
    await sendClassic('corrupt', TO_DEVICE, { sysFlag: 1 })
    expect(await device.receive(3)).toEqual(['gzip', 'zlib', 'corrupt'])
    expect(device.messages.map((one) => one.properties?.userProperties?.DLEDGER_BODY_ENCODING)).toEqual([
      undefined,
      undefined,
      'zlib',
    ])
  })

  test('a send that cannot reach devices is stored all the same', async () => {
    await sendClassic('other topic', TO_DEVICE, { topic: 'archive' })
    await sendClassic('default topic', { originMqttTopic: 'meters/1' })
    await sendClassic('wildcard', { originMqttTopic: 'orders/#' })
    await sendClassic('migrated', TO_DEVICE, { copy: { dueMs: undefined } })
    expect([...(await pullAll('orders')), ...(await pullAll('archive'))]).toHaveLength(4)
    expect(await allReceived()).toEqual([])
  })

  test('a repeated send reaches a device once', async () => {
    const message = grpcMessage('once', TO_DEVICE)
    await sendGrpc(message)
    await sendGrpc(message)
    expect(await allReceived()).toEqual(['once'])
  })

  test('a gRPC producer cannot forge the MQTT part', async () => {
    await device.publish('archive/1', 'real', { retain: true })
    const [{ stored } = { stored: new Uint8Array() }] = await pullAll('archive')
    const reader = new WireReader(stored, 48)
    while (reader.next() && reader.field !== MQTT_PART_FIELD);
    const part = stored.slice(reader.fieldStart, reader.valueEnd)
    await sendGrpc(Buffer.concat([grpcMessage('hidden', {}), part]))
    await sendGrpc(Buffer.concat([grpcMessage('forged', { ...TO_DEVICE, clientId: 'device' }), part]))
    expect(await allReceived()).toEqual(['real', 'forged'])
    expect(device.messages[1]?.topic).toBe('orders/1')
    for (const sent of await pullAll('orders')) expect(mqttMessageOf(sent.stored)?.clientId ?? '').toBe('')
  })
})

test.each<[Properties, string | undefined]>([
  [{ originMqttTopic: 'a/b/' }, 'a/b/'],
  [{ originMqttTopic: 'a', INNER_MULTI_DISPATCH: '%LMQ%b%' }, 'a'],
  [{ originMqttTopic: '$SYS/a', INNER_MULTI_DISPATCH: '%LMQ%b%' }, undefined],
  [{ INNER_MULTI_DISPATCH: 'x,%LMQ%a%#%,%LMQ%a%b%,%LMQ%c%' }, 'a/b'],
  [{ INNER_MULTI_DISPATCH: '%LMQ%a%b' }, 'a/b'],
  [{ INNER_MULTI_DISPATCH: '%LMQ%' }, undefined],
  [{ originMqttTopic: 'a', TRAN_MSG: 'true' }, 'a'],
])('the properties %j address the name %s', (properties, name) => {
  expect(addressedName(storedOne(properties))).toBe(name)
})

test.each([14, 15])(
  'a delayed message that is already due enters a filter only from level 15 (level %i)',
  (level) => {
    const scene = new MqttScene()
    scene.one({ type: 'activate', level })
    const subscription = scene.subscribe(scene.connect('c'), 'a')
    const messages = storedOne({ originMqttTopic: 'a', TIMER_DELAY_MS: '10' }, { nowMs: 1 })
    scene.one({ type: 'send', topicId: 1, count: 1, messages }, 100)
    scene.maintain({
      type: 'relay',
      source: undefined,
      start: 0,
      end: 1,
      messages: [{ offset: 0, stored: messages }],
    })
    expect(subscription.feedEnd).toBe(level === 15 ? 2 : 0)
  },
)

test('a send counts as addressed if any of its messages is', () => {
  const isAddressed = (...all: Properties[]): boolean => {
    const body = batchBody(all.map((properties) => ({ flag: 0, body: Buffer.from('x'), properties })))
    return isAddressedSend(encodeSendToQueue(1, 0, storeMessages(classicSend({}, { isBatch: true, body }))))
  }
  expect([isAddressed({}, { a: 'b' }), isAddressed({}, {}, TO_DEVICE)]).toEqual([false, true])
})
