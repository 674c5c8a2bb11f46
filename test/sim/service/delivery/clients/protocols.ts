/** What a consumer of each protocol does in one visit to one broker group. */
import { assert } from '../../../../../src/base/assert.ts'
import { millis } from '../../../../../src/base/brand.ts'
import { BrokerError } from '../../../../../src/base/errors.ts'
import type { Prng } from '../../../../../src/base/prng.ts'
import { Aborter } from '../../../../../src/base/signal.ts'
import type { Broker } from '../../../../../src/broker/broker.ts'
import type { PullRequest, QueueName } from '../../../../../src/broker/consume/offsets/offset-operations.ts'
import { parseFilter } from '../../../../../src/broker/filter/parse-filter.ts'
import { classicMember } from '../../clients/classic-session.ts'
import { keyOf } from '../../clients/messages.ts'
import type { Group } from '../../member/broker-group.ts'
import { HOUR_MS } from '../../settings.ts'
import { nameOf } from '../brokers.ts'
import type { Filter, Handling } from '../checker/history.ts'
import type { Topic } from '../scene.ts'
import { receiveJms } from './jms.ts'

/** The message groups of a FIFO topic, and the lite topics of a LITE one. */
export const LANES = ['ann', 'bob', 'cy', 'dee', 'eve', 'fay']
const POLL_MS = 20

/** `receive` and `pull` are those of gRPC. `classic` pulls too, and so does `ownOffsets`, which never commits. */
export type Protocol = 'receive' | 'pull' | 'classic' | 'pop' | 'ownOffsets' | 'jms'

/** A consumer group and the settings of its clients. */
export interface Consumer {
  readonly name: string
  readonly protocol: Protocol
  readonly start: 'default' | 'earliest' | 'latest'
  readonly topics: readonly Topic[]
  /** It is owed every lite topic, although it names none. */
  readonly isWildcard: boolean
  /** The creation of the group, as a time and as a key. */
  readonly createdMs: number
  readonly createdKey: string
  /** The offsets that the clients store themselves, by broker group, topic and queue. */
  readonly offsets: Map<string, number>
}

export interface Visit {
  readonly at: Group
  readonly prng: Prng
  readonly consumer: Consumer
  readonly topic: Topic
  readonly filter: Filter
  /** It is also the address of a classic client's connection. */
  readonly clientId: string
  /** Otherwise a classic client leaves its group after the visit. */
  readonly staysMember: boolean
  readonly messagesMax: number
  readonly handling: Handling
}

/** Each returns the keys of the delivered messages. */
export const VISITS: Readonly<Record<Protocol, (visit: Visit) => Promise<string[]>>> = {
  receive,
  pull,
  classic: (visit) => asMember(visit, pull),
  pop: (visit) => asMember(visit, receive),
  ownOffsets: (visit) => asMember(visit, pull, { consumeType: 'CONSUME_ACTIVELY' }),
  jms: receiveJms,
}

/** A classic client's heartbeat. */
export async function announce(
  at: Group,
  { group, clientId, topic, filter }: { group: string; clientId: string; topic: string; filter: Filter },
  settings: object = {},
): Promise<void> {
  const subscription = { topic, expressionType: 'TAG', expression: filter, version: at.wallMs }
  const client = { ...classicMember(clientId, false), address: clientId, ...settings }
  await at.call('heartbeat', ({ broker }) => broker.classic.register(group, client, [subscription]))
}

export async function leave(at: Group, group: string, clientId: string): Promise<void> {
  await at.call('unregister', ({ broker }) => broker.classic.unregister(group, clientId))
}

/** A pulling client stores the end of each queue as its offset. */
export async function seekToEnd(at: Group, consumer: Consumer, topic: Topic): Promise<void> {
  await inAllQueues(topic, async (queue) => {
    const end = await at.call('seek', ({ broker }) =>
      broker.queueReads.queryOffset(queue, 'end', consumer.name),
    )
    await commit({ at, consumer, clientId: consumer.name }, queue, end)
  })
}

/** The keys of the messages in each queue of a topic. */
export function storedKeys(at: Group, topic: Topic): Promise<string[][]> {
  return inAllQueues(topic, async (queue) => {
    const keys: string[] = []
    for (let offset = 0; ;) {
      const request = { ...queue, group: 'TOOLS_CONSUMER', isDetached: true, offset, messagesMax: 32 }
      const { messages, nextOffset } = await at.call('peek', ({ broker, clock }) =>
        broker.classic.pull({ ...request, ...pollOf('*', clock.mono()) }),
      )
      if (nextOffset === offset) return keys
      keys.push(...messages.map(({ stored }) => keyOf(stored)))
      offset = nextOffset
    }
  })
}

export function pollOf(
  filter: Filter,
  pollUntilMono: number,
): Pick<PullRequest, 'filter' | 'pollUntilMono' | 'signal'> {
  return { filter: parseFilter('tag', filter), pollUntilMono, signal: new Aborter() }
}

async function receive(visit: Visit): Promise<string[]> {
  const { at, consumer, filter, messagesMax, handling } = visit
  const { name: group, protocol } = consumer
  const [topic, clientId] = [visit.topic.name, protocol === 'pop' ? '' : visit.clientId]
  const request = { requestKey: at.cluster.newRequestKey(), group, topic, messagesMax, invisibleMs: HOUR_MS }
  const messages = await at.call(protocol, ({ broker, clock }) => {
    const poll = { ...request, ...pollOf(filter, clock.mono() + POLL_MS) }
    return protocol === 'pop'
      ? broker.classic.pop({ ...poll, startsAtOldest: true, needsOrder: false })
      : broker.operations.receive({ ...poll, clientId, autoRenew: false })
  })
  const results: boolean[] = []
  if (handling === 'acknowledged' && messages.length > 0) {
    const ack = {
      requestKey: at.cluster.newRequestKey(),
      clientId,
      receipts: messages.map(({ receipt }) => receipt),
    }
    results.push(...(await at.call('ack', ({ broker }) => broker.operations.ack(ack))))
  }
  for (const { receipt, stored } of handling === 'deadLettered' ? messages : []) {
    const forward = {
      requestKey: at.cluster.newRequestKey(),
      clientId,
      group,
      topic,
      receipt,
      messageId: keyOf(stored),
    }
    results.push(await at.call('forward', ({ broker }) => broker.deadLetters.forward(forward)))
  }
  assert(results.every(Boolean), 'a fresh receipt is valid', { group })
  return messages.map(({ stored }) => keyOf(stored))
}

async function pull(visit: Visit): Promise<string[]> {
  return (await inAllQueues(visit.topic, (queue) => pullQueue(visit, queue))).flat()
}

/** Pulls until it has messages, or has reached the end of the queue. */
async function pullQueue(visit: Visit, queue: QueueName): Promise<string[]> {
  const { at, consumer, filter, clientId, messagesMax, handling } = visit
  const { name: group, protocol, offsets } = consumer
  const place = [nameOf(at), queue.topic, queue.queueId].join()
  let offset =
    protocol === 'ownOffsets'
      ? (offsets.get(place) ?? 0)
      : await at.call('offset', ({ broker }) =>
          (protocol === 'pull' ? grpcOffset : classicOffset)(broker, consumer, queue),
        )
  for (;;) {
    const request = { ...queue, group, offset, messagesMax }
    const { messages, nextOffset } = await at.call('pull', ({ broker, clock }) => {
      const poll = { ...request, ...pollOf(filter, clock.mono()) }
      return protocol === 'pull'
        ? broker.queueReads.pull({ ...poll, clientId })
        : broker.classic.pull({ ...poll, peer: clientId })
    })
    if (messages.length === 0 && nextOffset !== offset) {
      offset = nextOffset
      continue
    }
    if (protocol === 'ownOffsets') offsets.set(place, nextOffset)
    else await commit(visit, queue, handling === 'held' ? offset : nextOffset)
    return messages.map(({ stored }) => keyOf(stored))
  }
}

function commit(
  { at, consumer, clientId }: Pick<Visit, 'at' | 'consumer' | 'clientId'>,
  queue: QueueName,
  offset: number,
): Promise<void> {
  const request = { ...queue, group: consumer.name, offset, requestKey: at.cluster.newRequestKey() }
  return at.call('commit', ({ broker }) =>
    consumer.protocol === 'classic'
      ? broker.classic.commitOffset({ ...request, peer: clientId })
      : broker.queueReads.updateOffset({ ...request, clientId }),
  )
}

/** A gRPC client that pulls chooses its first offset itself. */
function grpcOffset(
  { queueReads }: Broker,
  { name, start, createdMs }: Consumer,
  queue: QueueName,
): Promise<number> {
  return queueReads.getOffset(name, queue).catch((error: unknown) => {
    if (!(error instanceof BrokerError) || error.code !== 'OFFSET_NOT_FOUND') throw error
    return queueReads.queryOffset(queue, start === 'latest' ? { time: millis(createdMs) } : 'beginning', name)
  })
}

async function classicOffset(
  { classic, queueReads }: Broker,
  { name }: Consumer,
  queue: QueueName,
): Promise<number> {
  return (
    (await classic.getOffset(name, queue)) ??
    (await classic.startOffset(name, queue)) ??
    queueReads.queryOffset(queue, 'beginning')
  )
}

async function asMember(visit: Visit, consume: typeof pull, settings: object = {}): Promise<string[]> {
  const { at, consumer, topic, filter, clientId, staysMember } = visit
  await announce(at, { group: consumer.name, clientId, topic: topic.name, filter }, settings)
  const keys = await consume(visit)
  if (!staysMember) await leave(at, consumer.name, clientId)
  return keys
}

function inAllQueues<T>(
  { name: topic, queueCount }: Topic,
  read: (queue: QueueName) => Promise<T>,
): Promise<T[]> {
  return Promise.all(Array.from({ length: queueCount }, (_, queueId) => read({ topic, queueId })))
}
