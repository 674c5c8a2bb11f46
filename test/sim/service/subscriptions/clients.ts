/** The producers and consumers of the subscription ring. Each reports to the oracle what it has observed. */
import { assert } from '../../../../src/base/assert.ts'
import { ownerOf } from '../../../../src/base/cluster/placement.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import {
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
} from '../../../../src/broker/machine/catalog/topics.ts'
import { classicMember } from '../clients/classic-session.ts'
import { plainMessage } from '../conditions/new-messages.ts'
import {
  inAllQueues,
  INVISIBLE_MS,
  pollOf,
  pull,
  QUEUE_COUNT,
  type Reader,
  receive,
  type Visit,
  VISITS,
} from '../keeping/consumers.ts'
import type { Filter } from '../keeping/oracle.ts'
import { keyOf, type NewSend, sendTo } from '../clients/messages.ts'
import type { Group } from '../year/group.ts'
import { type Brokers, nameOf } from './brokers.ts'
import type { TopicKind, TopicOracle } from './oracle.ts'

export const MESSAGE_TYPES: Readonly<Record<TopicKind, number>> = {
  keeping: MESSAGE_TYPE_NORMAL,
  plain: MESSAGE_TYPE_NORMAL,
  fifo: MESSAGE_TYPE_FIFO,
  lite: MESSAGE_TYPE_LITE,
}
const LANES = ['ann', 'bob', 'cy', 'dee', 'eve', 'fay']
const EMPTY_POLLS_MAX = 4

/** A consumer group. `ownOffsets` is a classic pull consumer that never commits. */
export interface Consumer extends Omit<Reader, 'filter' | 'protocol'> {
  readonly protocol: Reader['protocol'] | 'ownOffsets'
  readonly topics: readonly TopicOracle[]
  /** It is owed every lite topic, although it names none. */
  readonly isWildcard?: boolean
}

export interface PollOptions {
  readonly messagesMax?: number
  readonly acknowledges?: boolean
  readonly waitMs?: number
  /** While filters overlap: the index of the filter whose consumer polls. */
  readonly instance?: number
}

export class Clients {
  readonly #brokers: Brokers
  /** The offsets that clients store themselves, by broker group, topic, consumer group and queue. */
  readonly #offsets = new Map<string, number>()
  #liteVersion = 0

  constructor(brokers: Brokers) {
    this.#brokers = brokers
  }

  /** Sends to one broker group. In an ordered topic, each key of that group gets `count` messages. */
  async send(topic: TopicOracle, at: Group, count: number, bodyBytes = 10): Promise<void> {
    const refusal = await this.trySend(topic, at, count, bodyBytes)
    assert(refusal === undefined, 'oracle 3: a small send is accepted', { topic: topic.name, refusal })
  }

  /** Returns the refusal, if there is one. */
  async trySend(
    topic: TopicOracle,
    at: Group,
    count: number,
    bodyBytes: number,
  ): Promise<string | undefined> {
    const { cluster } = this.#brokers
    const brokerGroup = nameOf(at)
    const lanes = topic.isOrdered
      ? LANES.filter((one) => ownerOf(one, topic.placement) === brokerGroup)
      : ['']
    for (const lane of lanes) {
      const messages = Array.from({ length: count }, () => ({
        ...plainMessage(cluster.accounts.newKey()),
        messageType: MESSAGE_TYPES[topic.kind],
        lane,
        bodyBytes,
      }))
      const sentMs = at.wallMs
      const send: NewSend = {
        protocol: topic.isOrdered ? 'grpc' : 'classic',
        topic: topic.name,
        queueId: Math.floor(cluster.nowMs) % QUEUE_COUNT,
        requestKey: at.cluster.newRequestKey(),
        messages,
      }
      const refusal = await at.call('send', ({ broker }) =>
        sendTo(broker, send).then(() => undefined, refusalOf),
      )
      if (refusal !== undefined) return refusal
      cluster.note(
        `sent to ${topic.name} ${lane} in ${brokerGroup}: ${messages.map(({ key }) => key).join(' ')}`,
      )
      for (const { key } of messages) topic.sent({ key, brokerGroup, sentMs, lane })
    }
    return undefined
  }

  /** Polls once, and returns the number of messages. */
  async poll(consumer: Consumer, topic: TopicOracle, at: Group, options: PollOptions = {}): Promise<number> {
    const { name, protocol, start, createdMs } = consumer
    const subscription = topic.of(name)
    const { messagesMax = 32, waitMs = 0, instance = 0 } = options
    const acknowledges = options.acknowledges !== false || protocol === 'ownOffsets'
    const filter = subscription.filters[instance] ?? '*'
    const reader = { ...consumer, filter, protocol: protocol === 'ownOffsets' ? 'classic' : protocol }
    const visit = { at, reader, topic: topic.name, messagesMax, acknowledges, waitMs }
    if (topic.kind === 'lite') await this.subscribeToLanes(consumer, topic)
    const keys = await (protocol === 'ownOffsets'
      ? this.#pullWithOwnOffsets(name, topic, at)
      : subscription.filters.length > 1
        ? this.#pollAsInstance(visit)
        : VISITS[reader.protocol]({ ...visit, clientId: clientIdOf(name, filter) }))
    const verb = acknowledges ? 'consumes' : 'holds'
    at.cluster.note(`${name} (${filter}) ${verb} from ${topic.name} in ${nameOf(at)}: ${keys.join(' ')}`)
    topic.read(name, nameOf(at), start === 'latest' ? createdMs : 0)
    // A client that chooses its offsets can read a message again.
    if (protocol === 'ownOffsets') subscription.ended.clear()
    for (const key of keys) topic.delivered(name, key, acknowledges)
    if (consumer.isWildcard === true && keys.length > 0)
      this.#brokers.cluster.tally.add('reached: wildcard delivery')
    if (!acknowledges) subscription.mayHold = true
    return keys.length
  }

  /** Consumes until nothing is left, which must include all that the consumer group is owed. */
  async drain(consumer: Consumer, topic: TopicOracle, groups: readonly Group[]): Promise<void> {
    const brokers = this.#brokers
    const subscription = topic.of(consumer.name)
    if (subscription.mayHold) await brokers.skip(2 * INVISIBLE_MS)
    // Invisible times pause in a broker group that is down.
    if (brokers.apart?.isDown !== true) subscription.mayHold = false
    for (const at of groups) {
      for (let emptyPolls = 0; emptyPolls < EMPTY_POLLS_MAX;) {
        let count = 0
        for (const instance of subscription.filters.keys())
          count += await this.poll(consumer, topic, at, { waitMs: emptyPolls * 300, instance })
        if (count > 0) continue
        if (subscription.owedIn(nameOf(at)).length === 0) break
        emptyPolls++
      }
      topic.drained(consumer.name, nameOf(at))
    }
  }

  /** A lite consumer subscribes in every broker group, and repeats that periodically. */
  async subscribeToLanes(
    { name, start, createdMs, isWildcard }: Consumer,
    topic: TopicOracle,
  ): Promise<void> {
    for (const at of this.#brokers.running.filter((one) => topic.holders.includes(nameOf(one)))) {
      const request = {
        requestKey: at.cluster.newRequestKey(),
        clientId: clientIdOf(name, '*'),
        group: name,
        topic: topic.name,
        version: ++this.#liteVersion,
        action: isWildcard === true ? 'replace' : 'add',
        names: isWildcard === true ? [] : LANES,
        start: null,
      } as const
      await at.call('lite', ({ broker }) => broker.lite.sync(request))
      topic.read(name, nameOf(at), start === 'latest' ? createdMs : 0)
    }
  }

  /** A classic client's heartbeat. */
  async announce(
    at: Group,
    group: string,
    topic: string,
    filter: Filter,
    member: object = {},
  ): Promise<void> {
    const subscription = { topic, expressionType: 'TAG', expression: filter, version: at.wallMs }
    const clientId = clientIdOf(group, filter)
    const client = { ...classicMember(clientId, false), address: clientId, ...member }
    await at.call('heartbeat', ({ broker }) => broker.classic.register(group, client, [subscription]))
  }

  async leave(at: Group, group: string, filter: Filter): Promise<void> {
    await at.call('unregister', ({ broker }) => broker.classic.unregister(group, clientIdOf(group, filter)))
  }

  /** A broadcasting consumer that has reconnected pulls before its heartbeat, so the broker cannot tell its kind. */
  async broadcast(group: string, topic: TopicOracle, at: Group, hasReconnected: boolean): Promise<void> {
    at.cluster.note(`${group} ${hasReconnected ? 'reconnects to' : 'announces itself in'} ${nameOf(at)}`)
    if (!hasReconnected) return this.announce(at, group, topic.name, '*', { isBroadcasting: true })
    await this.leave(at, group, '*')
    const request = { topic: topic.name, queueId: 0, group, offset: 0, messagesMax: 1 }
    await at.call('pull', ({ broker, clock }) =>
      broker.classic.pull({ ...request, ...pollOf('*', clock.mono()) }),
    )
  }

  /** After a restore or the deletion of a topic, the stored offsets are no longer valid. */
  forgetOffsets(): void {
    this.#offsets.clear()
  }

  /** The consumer stays a member between its polls. */
  async #pollAsInstance(visit: Visit): Promise<string[]> {
    const { name, protocol, filter } = visit.reader
    if (protocol !== 'receive') await this.announce(visit.at, name, visit.topic, filter)
    return (protocol === 'classic' ? pull : receive)({ ...visit, clientId: clientIdOf(name, filter) })
  }

  async #pullWithOwnOffsets(group: string, { name }: TopicOracle, at: Group): Promise<string[]> {
    await this.announce(at, group, name, '*', { consumeType: 'CONSUME_ACTIVELY' })
    const pulls = await inAllQueues(name, async (queue) => {
      const place = [nameOf(at), name, group, queue.queueId].join()
      for (;;) {
        const request = { ...queue, group, offset: this.#offsets.get(place) ?? 0, messagesMax: 32 }
        const { messages, nextOffset } = await at.call('pull', ({ broker, clock }) =>
          broker.classic.pull({ ...request, ...pollOf('*', clock.mono()) }),
        )
        this.#offsets.set(place, nextOffset)
        if (messages.length > 0 || nextOffset === request.offset)
          return messages.map(({ stored }) => keyOf(stored))
      }
    })
    await this.leave(at, group, '*')
    return pulls.flat()
  }
}

/** Each release of an application has its own filter and its own clients. */
function clientIdOf(group: string, filter: Filter): string {
  return `${group}@${filter}`
}

/** Rethrows the errors after which a client repeats the send. */
function refusalOf(error: unknown): string {
  if (!(error instanceof BrokerError) || error.outcome === 'unknown' || error.code.endsWith('LEADER'))
    throw error
  return `${error.code}: ${error.message}`
}
