/** Text and bytes messages between AMQP clients and the gRPC, classic and MQTT clients of a real member. */
import { once } from 'node:events'
import { deflateSync } from 'node:zlib'
import rhea, { type Connection, type EventContext, type Message } from 'rhea'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { call } from '../../../../harness/clients/classic-calls.ts'
import { RawClient } from '../../../../harness/clients/raw-client.ts'
import type { Member } from '../../../../harness/member.ts'
import { RequestCode, ResponseCode } from '../../../../src/frontends/classic/codes.ts'
import { TestCluster, WAIT } from '../../browser/support/cluster.ts'
import { decodeRecord, propertiesText } from '../../../frontends/classic/message/classic-messages.ts'
import { connectApplication } from '../../../support/clients/amqp-application.ts'
import { connectDevice } from '../../../support/clients/mqtt-device.ts'

let cluster: TestCluster
let member: Member
let application: Connection
let grpc: RawClient

beforeAll(async () => {
  cluster = await TestCluster.start({ mqtt: true, amqp: true })
  member = cluster.group.member(1)
  application = await connectApplication(member, 'shop')
  grpc = new RawClient(member.endpoint)
})

afterAll(async () => {
  grpc.close()
  await cluster.close()
})

async function send(address: string, messages: readonly Message[]): Promise<void> {
  const sender = application.open_sender(address)
  await once(sender, 'sendable')
  for (const message of messages) {
    sender.send(message)
    await once(sender, 'accepted')
  }
}

/** The list grows as messages arrive. */
async function consume(address: string, selector = ''): Promise<Message[]> {
  const messages: Message[] = []
  const receiver = application.open_receiver({ source: { address, filter: rhea.filter.selector(selector) } })
  receiver.on('message', ({ message }: EventContext) => message && messages.push(message))
  await once(receiver, 'receiver_open')
  return messages
}

function data(content: string): unknown {
  return rhea.message.data_section(Buffer.from(content))
}

async function pullClassic(topic: string, queueOffset: number): Promise<ReturnType<typeof decodeRecord>> {
  const place = { consumerGroup: 'TOOLS_CONSUMER', topic, queueId: 0, queueOffset, maxMsgNums: 1 }
  const rest = { sysFlag: 4, commitOffset: 0, suspendTimeoutMillis: 0, subscription: '*', subVersion: 0 }
  const { body } = await call(member.endpoint, {
    code: RequestCode.PULL_MESSAGE,
    fields: { ...place, ...rest },
  })
  return decodeRecord(body)
}

test('gRPC, classic and MQTT consumers get the text and bytes of AMQP messages', async () => {
  await member.admin.createTopic('out', 1)
  await member.admin.createGroup('readers')
  await grpc.receive('out', 'readers', { waitMs: 0 })
  const device = await connectDevice(member, 'lamp')
  onTestFinished(() => device.endAsync())
  const published: unknown[] = []
  device.on('message', (_, payload, { properties }) =>
    published.push([payload.toString(), properties?.userProperties?.['count']]),
  )
  await device.subscribeAsync('out/#', { qos: 1 })

  const application_properties = { originMqttTopic: 'out/eu', count: rhea.types.wrap_short(7) }
  const bodies = ['grüße', '', data('bytes'), data('')]
  await send(
    'out',
    bodies.map((body) => ({ body, subject: 'paid', application_properties })),
  )

  const expected = ['grüße', '', 'bytes', ''].map((body) => [body, '7'])
  const { messages } = await grpc.receive('out', 'readers', { expression: 'paid' })
  expect(messages.map(({ body, userProperties }) => [body.toString(), userProperties['count']])).toEqual(
    expected,
  )
  const records = await Promise.all(bodies.map((_, offset) => pullClassic('out', offset)))
  expect(records.map(({ body, properties }) => [body.toString(), properties['count']])).toEqual(expected)
  await expect.poll(() => published, WAIT).toEqual(expected)
})

test('an AMQP consumer selects the messages of gRPC, classic and MQTT producers, and gets their bytes', async () => {
  await member.admin.createTopic('in', 1)
  const messages = await consume('in', "region = 'eu'")
  const properties = { region: 'eu' }

  await grpc.send('in', [
    { body: 'passed over', properties: { region: 'us' } },
    { body: 'grpc', properties, system: { tag: 'paid' } },
  ])
  const fields = {
    producerGroup: 'shop',
    topic: 'in',
    defaultTopic: 'TBW102',
    defaultTopicQueueNums: 1,
    queueId: 0,
    // Compressed with zlib.
    sysFlag: 0x301,
    bornTimestamp: Date.now(),
    flag: 0,
    properties: propertiesText(properties),
  }
  const sent = await call(member.endpoint, {
    code: RequestCode.SEND_MESSAGE,
    fields,
    body: deflateSync('classic'),
  })
  expect(sent.code, sent.remark).toBe(ResponseCode.SUCCESS)
  const device = await connectDevice(member, 'sensor')
  onTestFinished(() => device.endAsync())
  for (const payload of ['mqtt', ''])
    await device.publishAsync('in/eu', payload, { qos: 1, properties: { userProperties: properties } })

  await expect
    .poll(() => messages, WAIT)
    .toMatchObject(
      ['grpc', 'classic', 'mqtt', ''].map((content) => ({
        body: data(content),
        message_annotations: { 'x-opt-jms-msg-type': 3 },
        application_properties: properties,
      })),
    )
  expect(messages[0]?.subject).toBe('paid')
})

test('a dead letter keeps the sections of its AMQP message', async () => {
  const message = { body: { total: 7 }, reply_to: 'replies', application_properties: { urgent: true } }
  await member.admin.createTopic('orders|2Ein', 1)
  await send('orders.in', [message])
  application
    .open_receiver({ source: 'orders.in', autoaccept: false })
    .on('message', ({ delivery }: EventContext) => delivery?.reject())
  const topic = '%DLQ%JMS_QUEUE_orders|2Ein'
  await expect.poll(() => member.admin.hasTopic(topic), WAIT).toBe(true)
  const letters = await consume(topic)
  await expect.poll(() => letters, WAIT).toMatchObject([message])
})
