/** A producer and a consumer of each protocol, which keep every field of a message. Both builds get the same clients. */
import rhea from 'rhea'
import { newMessageId, RawClient } from '../../../../harness/clients/raw-client.ts'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { RemotingClient } from '../../../../src/frontends/classic/client.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { connectAmqp } from '../../integration/protocols/amqp-client.ts'
import { connectDevice } from '../../../support/clients/mqtt-device.ts'
import type { Run } from '../run.ts'

export const TOPIC = 'orders'
const INVISIBLE_SECONDS = 3_600

export interface Sample {
  readonly body: Buffer
  readonly tag?: string
  readonly properties: Readonly<Record<string, string>>
}

export interface Received {
  readonly properties: Readonly<Record<string, unknown>>
  readonly [field: string]: unknown
}

interface Clients {
  /** Returns the broker's answer in the terms of the protocol. */
  readonly send: (sample: Sample) => Promise<string>
  /** Receives one batch. Absent if the broker pushes messages. */
  readonly poll?: () => Promise<void>
}

type OnMessage = (message: Received) => void
type Connect = (run: Run, member: Member, onMessage: OnMessage) => Clients | Promise<Clients>

export const PROTOCOLS: Readonly<Record<string, Connect>> = {
  gRPC: grpcClients,
  HTTP: httpClients,
  Remoting: remotingClients,
  MQTT: mqttClients,
  AMQP: amqpClients,
}

function grpcClients(run: Run, member: Member, onMessage: OnMessage): Clients {
  const client = new RawClient(member.endpoint)
  run.defer(() => client.close())
  return {
    async send({ body, tag, properties }) {
      const system = tag === undefined ? {} : { tag }
      const { status } = await client.send(TOPIC, [{ body, properties, system }], WAIT.timeout)
      return `code ${status?.code}`
    },
    async poll() {
      const options = { invisibleS: INVISIBLE_SECONDS, waitMs: WAIT.timeout }
      const { messages } = await client.receive(TOPIC, 'grpc', options)
      for (const { userProperties, ...rest } of messages) onMessage({ ...rest, properties: userProperties })
    },
  }
}

function httpClients(_run: Run, member: Member, onMessage: OnMessage): Clients {
  const post = (path: string, body?: unknown): Promise<Response> =>
    fetch(`http://${member.endpoint}/v1/topics/${TOPIC}/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    })
  return {
    async send({ body, ...rest }) {
      const response = await post('batch', { messages: [{ bodyBase64: body.toString('base64'), ...rest }] })
      await response.arrayBuffer()
      return `status ${response.status}`
    },
    async poll() {
      const response = await post(`groups/http/receive?max=32&invisible=${INVISIBLE_SECONDS}`)
      for (const message of ((await response.json()) as { messages: Received[] }).messages) onMessage(message)
    },
  }
}

async function remotingClients(run: Run, member: Member, onMessage: OnMessage): Promise<Clients> {
  const client = await RemotingClient.connect(member.endpoint)
  run.defer(() => client.close())
  const queue = { topic: TOPIC, queueId: 0, sysFlag: 0 }
  let queueOffset = 0
  return {
    async send({ body, tag, properties }) {
      const pairs = Object.entries({ ...properties, ...(tag && { TAGS: tag }), UNIQ_KEY: newMessageId() })
      const text = pairs.map(([name, value]) => `${name}\x01${value}\x02`).join('')
      const fields = { ...queue, producerGroup: 'classic', flag: 7, bornTimestamp: 1_000, properties: text }
      return `code ${(await client.request({ code: RequestCode.SEND_MESSAGE, fields, body })).code}`
    },
    async poll() {
      // The flag 4 says that the pull carries its subscription.
      const filter = { sysFlag: 4, subscription: '*', subVersion: 1, expressionType: 'TAG' }
      const position = { queueOffset, maxMsgNums: 1, commitOffset: 0, suspendTimeoutMillis: 0 }
      const fields = { ...queue, ...filter, ...position, consumerGroup: 'classic' }
      const { code, remark, body } = await client.request({ code: RequestCode.PULL_MESSAGE, fields })
      if (code !== 0) throw new Error(`the pull at offset ${queueOffset} failed with ${code}: ${remark}`)
      onMessage(decodeRecord(body))
      queueOffset++
    },
  }
}

/** A stored message of RocketMQ with IPv4 hosts: 84 fixed bytes, then the body, topic and properties with their lengths. */
function decodeRecord(record: Buffer): Received {
  const topicAt = 88 + record.readUInt32BE(84)
  const propertiesAt = topicAt + 1 + record.readUInt8(topicAt)
  const pairs = record
    .toString('utf8', propertiesAt + 2)
    .split('\x02')
    .filter((pair) => pair !== '')
  return {
    bodyCrc: record.readUInt32BE(8),
    queueId: record.readUInt32BE(12),
    flag: record.readUInt32BE(16),
    queueOffset: Number(record.readBigUInt64BE(20)),
    sysFlag: record.readUInt32BE(36),
    bornTimestamp: Number(record.readBigUInt64BE(40)),
    reconsumeTimes: record.readUInt32BE(72),
    body: record.subarray(88, topicAt),
    topic: record.toString('utf8', topicAt + 1, propertiesAt),
    properties: Object.fromEntries(pairs.map((pair) => pair.split('\x01'))),
  }
}

async function mqttClients(run: Run, member: Member, onMessage: OnMessage): Promise<Clients> {
  const device = await connectDevice(member, 'device')
  run.defer(() => device.endAsync(true))
  device.on('message', (name, body, { qos, retain, properties: { userProperties, ...rest } = {} }) =>
    onMessage({ ...rest, name, body, qos, retain, properties: { ...userProperties } }),
  )
  await device.subscribeAsync(`${TOPIC}/#`, { qos: 1 })
  return {
    send: ({ body, properties }) =>
      device.publishAsync(`${TOPIC}/a`, body, { qos: 1, properties: { userProperties: properties } }).then(
        () => 'accepted',
        (error: { code: number }) => `reason ${error.code}`,
      ),
  }
}

async function amqpClients(run: Run, member: Member, onMessage: OnMessage): Promise<Clients> {
  const client = await connectAmqp(member.amqpEndpoint)
  run.defer(() => client.close())
  await client.receive({ address: TOPIC, capabilities: ['topic'] }, (_body, message) => {
    const { application_properties: properties = {}, ...rest } = { ...message }
    onMessage({ ...rest, properties })
  })
  return {
    send: ({ body, tag, properties }) =>
      client
        .send(TOPIC, {
          body: rhea.message.data_section(body),
          application_properties: properties,
          durable: true,
          ...(tag && { subject: tag }),
        })
        .then(
          () => 'accepted',
          // The condition precedes the description.
          (error: Error) => error.message.replace(/: .*/s, ''),
        ),
  }
}
