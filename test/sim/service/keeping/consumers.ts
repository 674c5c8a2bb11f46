/** What a consumer of each protocol does in one visit to one broker group. */
import { assert } from '../../../../src/base/assert.ts'
import { millis } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import type { PullRequest, QueueName } from '../../../../src/broker/consume/offsets/offset-operations.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import { classicMember } from '../clients/classic-session.ts'
import { keyOf } from '../clients/messages.ts'
import { HOUR_MS } from '../settings.ts'
import type { Group } from '../year/group.ts'
import type { Filter } from './oracle.ts'

export const QUEUE_COUNT = 2
export const INVISIBLE_MS = HOUR_MS

/** `receive` and `pull` are those of gRPC. `classic` pulls too. */
export type Protocol = 'receive' | 'pull' | 'classic' | 'pop'

/** A consumer group and the settings of its clients. */
export interface Reader {
  readonly name: string
  readonly protocol: Protocol
  filter: Filter
  readonly start: 'default' | 'earliest' | 'latest'
  readonly createdMs: number
}

export interface Visit {
  readonly at: Group
  readonly reader: Reader
  readonly topic: string
  readonly messagesMax: number
  readonly acknowledges: boolean
  readonly waitMs: number
  /** The name of the consumer group by default. It is also the address of a classic client's connection. */
  readonly clientId?: string
}

/** Each returns the keys of the delivered messages. */
export const VISITS: Readonly<Record<Protocol, (visit: Visit) => Promise<string[]>>> = {
  receive,
  pull,
  classic: (visit) => asMember(visit, () => pull(visit)),
  pop: (visit) => asMember(visit, () => receive(visit)),
}

/** A pulling client stores the end of each queue as its offset. */
export async function seekToEnd(at: Group, reader: Reader, topic: string): Promise<void> {
  await inAllQueues(topic, async (queue) => {
    const end = await at.call('seek', ({ broker }) =>
      broker.queueReads.queryOffset(queue, 'end', reader.name),
    )
    await commit(at, reader, queue, end)
  })
}

/** The keys of the messages in each queue of a topic, read as `mqadmin` reads them. */
export function storedKeys(at: Group, topic: string): Promise<string[][]> {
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

export async function receive(visit: Visit): Promise<string[]> {
  const { at, reader, topic, messagesMax, acknowledges, waitMs } = visit
  const { name: group, protocol, filter } = reader
  const clientId = protocol === 'pop' ? '' : (visit.clientId ?? group)
  const request = {
    requestKey: at.cluster.newRequestKey(),
    group,
    topic,
    messagesMax,
    invisibleMs: INVISIBLE_MS,
  }
  const messages = await at.call(protocol, ({ broker, clock }) => {
    const poll = { ...request, ...pollOf(filter, clock.mono() + 20 + waitMs) }
    return protocol === 'pop'
      ? broker.classic.pop({ ...poll, startsAtOldest: true, needsOrder: false })
      : broker.operations.receive({ ...poll, clientId, autoRenew: false })
  })
  if (acknowledges && messages.length > 0) {
    const ack = {
      requestKey: at.cluster.newRequestKey(),
      clientId,
      receipts: messages.map(({ receipt }) => receipt),
    }
    const results = await at.call('ack', ({ broker }) => broker.operations.ack(ack))
    assert(results.every(Boolean), 'a fresh receipt is valid', { group })
  }
  return messages.map(({ stored }) => keyOf(stored))
}

export async function pull(visit: Visit): Promise<string[]> {
  return (await inAllQueues(visit.topic, (queue) => pullQueue(visit, queue))).flat()
}

async function pullQueue(
  { at, reader, messagesMax, acknowledges, clientId }: Visit,
  queue: QueueName,
): Promise<string[]> {
  const { name: group, protocol, filter } = reader
  const isClassic = protocol === 'classic'
  const connection = clientId === undefined ? {} : { peer: clientId }
  const offset = await at.call('offset', ({ broker }) =>
    (isClassic ? classicOffset : grpcOffset)(broker, reader, queue),
  )
  const { messages, nextOffset } = await at.call('pull', ({ broker, clock }) => {
    const request = { ...queue, group, offset, messagesMax, ...pollOf(filter, clock.mono()) }
    return isClassic
      ? broker.classic.pull({ ...request, ...connection })
      : broker.queueReads.pull({ ...request, clientId: group })
  })
  await commit(at, reader, queue, acknowledges ? nextOffset : offset, connection)
  return messages.map(({ stored }) => keyOf(stored))
}

function commit(
  at: Group,
  { name: group, protocol }: Reader,
  queue: QueueName,
  offset: number,
  connection: { readonly peer?: string } = {},
): Promise<void> {
  const request = { ...queue, group, offset, requestKey: at.cluster.newRequestKey() }
  return at.call('commit', ({ broker }) =>
    protocol === 'classic'
      ? broker.classic.commitOffset({ ...request, ...connection })
      : broker.queueReads.updateOffset({ ...request, clientId: group }),
  )
}

/** A gRPC client that pulls chooses its first offset itself. */
function grpcOffset(
  { queueReads }: Broker,
  { name, start, createdMs }: Reader,
  queue: QueueName,
): Promise<number> {
  return queueReads.getOffset(name, queue).catch((error: unknown) => {
    if (!(error instanceof BrokerError) || error.code !== 'OFFSET_NOT_FOUND') throw error
    return queueReads.queryOffset(queue, start === 'latest' ? { time: millis(createdMs) } : 'beginning', name)
  })
}

async function classicOffset(
  { classic, queueReads }: Broker,
  { name: group }: Reader,
  queue: QueueName,
): Promise<number> {
  return (
    (await classic.getOffset(group, queue)) ??
    (await classic.startOffset(group, queue)) ??
    queueReads.queryOffset(queue, 'beginning')
  )
}

/** Runs `consume` between a classic client's first heartbeat and its shutdown. */
async function asMember({ at, reader, topic }: Visit, consume: () => Promise<string[]>): Promise<string[]> {
  const { name, filter } = reader
  const subscription = { topic, expressionType: 'TAG', expression: filter, version: at.wallMs }
  await at.call('heartbeat', ({ broker }) =>
    broker.classic.register(name, classicMember(name, false), [subscription]),
  )
  const keys = await consume()
  await at.call('unregister', ({ broker }) => broker.classic.unregister(name, name))
  return keys
}

export function inAllQueues<T>(topic: string, read: (queue: QueueName) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: QUEUE_COUNT }, (_, queueId) => read({ topic, queueId })))
}

export function pollOf(
  filter: Filter,
  pollUntilMono: number,
): Pick<PullRequest, 'filter' | 'pollUntilMono' | 'signal'> {
  return { filter: parseFilter('tag', filter), pollUntilMono, signal: new Aborter() }
}
