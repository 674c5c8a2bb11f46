/** The counted work of each protocol. A step sends a fixed number of 1 KiB messages to the leader, and awaits every response. */
import { EventEmitter, once } from 'node:events'
import rhea from 'rhea'
import { LedgerClient } from '../../harness/clients/ledger-client.ts'
import { RawClient } from '../../harness/clients/raw-client.ts'
import type { Member } from '../../harness/member.ts'
import { SendConnection } from '../../src/load/send-connection.ts'
import { callTemplate } from '../../src/load/send-template.ts'
import { RemotingClient } from '../../src/frontends/classic/client.ts'
import { ResponseCode } from '../../src/frontends/classic/codes.ts'
import { addressOf } from '../../src/config/address-of.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'
import { sendClassic } from '../classic/send-request.ts'
import { MqttConnection, publishPacket } from '../mqtt/connection.ts'

/** A step must fit into TCP's initial window of 64 KiB, because the growth of that window depends on timing. */
const BURST = 32
/** The steps that a backlog lasts, which are as many as `counts` takes. */
const BACKLOG_STEPS = 20
const BODY = Buffer.alloc(1024, 'x')

export interface Client {
  readonly step: () => Promise<unknown>
  readonly close: () => void
}

export interface Workload {
  /** Also the name of its topic. */
  readonly name: string
  readonly messagesPerStep: number
  readonly open: (leader: Member, topic: string, messages: number) => Promise<Client>
}

export const WORKLOADS: readonly Workload[] = [
  { name: 'grpc-sync', messagesPerStep: 1, open: grpcSends(1) },
  { name: 'grpc-single', messagesPerStep: BURST, open: grpcSends(1) },
  { name: 'grpc-batch', messagesPerStep: BURST, open: grpcSends(16) },
  { name: 'classic-single', messagesPerStep: BURST, open: classicSends },
  { name: 'ledger-batch', messagesPerStep: BURST, open: ledgerAppends },
  { name: 'grpc-flow', messagesPerStep: BURST, open: grpcFlow(1) },
  { name: 'mqtt-flow', messagesPerStep: BURST, open: mqttFlow },
  { name: 'jms-sync-flow', messagesPerStep: 1, open: jmsFlow },
  { name: 'jms-flow', messagesPerStep: BURST, open: jmsFlow },
  { name: 'grpc-fan-out', messagesPerStep: BURST, open: grpcFlow(4) },
  { name: 'grpc-backlog', messagesPerStep: BURST, open: grpcBacklog },
]

function grpcSends(batch: number): Workload['open'] {
  return ({ endpoint }, topic, messages) => grpcProducer(endpoint, [topic], messages, { batch })
}

let producers = 0

/** One connection, whose calls go to the topics in turn. */
export async function grpcProducer(
  address: string,
  topics: readonly string[],
  messages: number,
  { batch = 1, bodyBytes = BODY.length } = {},
): Promise<Client> {
  const events = new EventEmitter()
  const salt = String(++producers).padStart(16, '0')
  const templates = topics.map((topic) => callTemplate({ topic, bodyBytes, batch, salt }))
  const connection = new SendConnection({ address }, messages, Number.POSITIVE_INFINITY, {
    ended: ({ failure }) =>
      failure ? events.emit('error', new Error(failure.message)) : events.emit('sent'),
    refill: () => events.emit('ready'),
    closed: () => undefined,
  })
  await once(events, 'ready')
  let number = 0
  const step = (): Promise<void> => {
    for (const end = number + messages; number < end;) {
      for (const template of templates) {
        connection.send({ template, number, dueAt: 0, attempts: 0, sentAt: 0, failure: undefined }, 0)
        number += batch
      }
    }
    connection.flush()
    return emitted(events, 'sent', messages / batch)
  }
  return { step, close: () => connection.close() }
}

async function classicSends({ endpoint }: Member, topic: string, messages: number): Promise<Client> {
  const client = await RemotingClient.connect(endpoint)
  const send = async (): Promise<void> => {
    const { code, remark } = await sendClassic(client, topic)
    if (code !== ResponseCode.SUCCESS) throw new Error(`a classic send failed: ${remark}`)
  }
  return { step: () => Promise.all(Array.from({ length: messages }, send)), close: () => client.close() }
}

async function ledgerAppends({ endpoint }: Member, topic: string, messages: number): Promise<Client> {
  const client = new LedgerClient(endpoint)
  const request = { ledger: `${topic}-entries`, entries: Array.from({ length: messages }, () => BODY) }
  await client.create(request.ledger)
  return { step: () => client.append(request), close: () => client.close() }
}

function grpcFlow(groups: number): Workload['open'] {
  return async (leader, topic, messages) => {
    const producer = await grpcSends(1)(leader, topic, messages)
    const consumer = new RawClient(leader.endpoint)
    const step = async (): Promise<void> => {
      await producer.step()
      // The groups take turns, because their replies together would exceed TCP's initial window.
      for (let n = 0; n < groups; n++)
        await consume(consumer, topic, n === 0 ? topic : `${topic}-${n}`, messages)
    }
    return { step, close: () => [producer, consumer].forEach((client) => client.close()) }
  }
}

/** A step only receives and acknowledges. When a group has drained the topic, a new one starts over. */
async function grpcBacklog(leader: Member, topic: string, messages: number): Promise<Client> {
  const producer = await grpcSends(1)(leader, topic, messages)
  for (let n = 0; n < BACKLOG_STEPS; n++) await producer.step()
  producer.close()
  const consumer = new RawClient(leader.endpoint)
  let steps = 0
  return {
    step: () => consume(consumer, topic, `${topic}-${Math.floor(steps++ / BACKLOG_STEPS)}`, messages),
    close: () => consumer.close(),
  }
}

async function consume(consumer: RawClient, topic: string, group: string, messages: number): Promise<void> {
  for (let left = messages; left > 0;) {
    const received = await consumer.receive(topic, group, { batchSize: Math.min(BURST, left) })
    const { status } = await consumer.ack(topic, group, received.messages)
    if (status?.code !== Code.OK) throw new Error(`receive: ${received.code}, ack: ${status?.message}`)
    left -= received.messages.length
  }
}

async function mqttFlow({ mqttEndpoint }: Member, topic: string, messages: number): Promise<Client> {
  const events = new EventEmitter()
  const publisher = await MqttConnection.open(mqttEndpoint, 'publisher', false)
  const subscriber = await MqttConnection.open(mqttEndpoint, 'subscriber', true)
  await subscriber.subscribe(`${topic}/+`)
  publisher.onPuback = () => events.emit('sent')
  subscriber.onMessage = () => events.emit('message')
  const step = (): Promise<unknown> => {
    for (let id = 1; id <= messages; id++) publisher.write(publishPacket(`${topic}/1`, id, BODY))
    return Promise.all([emitted(events, 'sent', messages), emitted(events, 'message', messages)])
  }
  return { step, close: () => [publisher, subscriber].forEach((client) => client.close()) }
}

async function jmsFlow({ amqpEndpoint }: Member, topic: string, messages: number): Promise<Client> {
  const options = { ...addressOf(amqpEndpoint), reconnect: false, tcp_no_delay: true }
  const connection = rhea.create_container({ id: topic }).connect(options)
  const queue = { address: topic, capabilities: ['queue'] }
  const sender = connection.open_sender({ target: queue })
  const receiver = connection.open_receiver({ source: queue })
  await Promise.all([once(sender, 'sendable'), once(receiver, 'receiver_open')])
  const body: unknown = rhea.message.data_section(BODY)
  let number = 0
  const step = (): Promise<unknown> => {
    for (let n = 0; n < messages; n++)
      sender.send({ durable: true, message_id: `ID:${topic}-${number++}`, body })
    return Promise.all([emitted(sender, 'accepted', messages), emitted(receiver, 'message', messages)])
  }
  return { step, close: () => connection.on('disconnected', () => undefined).close() }
}

function emitted(emitter: EventEmitter, event: string, times: number): Promise<void> {
  let left = times
  return new Promise((resolve, reject) => {
    emitter.on('error', reject).on(event, function count() {
      if (--left > 0) return
      emitter.off('error', reject).off(event, count)
      resolve()
    })
  })
}
