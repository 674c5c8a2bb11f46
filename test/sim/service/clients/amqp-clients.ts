/**
 * The accounted AMQP clients of a seed with the condition `amqp`. Senders fill a queue, competing movers take its
 * messages to a second queue and a topic in transactions, and readers consume those.
 */
import { encodeControl } from '../../../../src/frontends/amqp/codec/encode.ts'
import type { Source } from '../../../../src/frontends/amqp/codec/performatives.ts'
import { queueGroupName, subscriptionGroupName } from '../../../../src/base/amqp/names.ts'
import { assert } from '../../../../src/base/assert.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { TOPIC_TYPE_MIXED } from '../../../../src/broker/machine/catalog/topics.ts'
import {
  ACCEPTED,
  type ClientLink,
  type Received,
  textMessage,
  verdictOf,
  within,
} from '../../../support/clients/amqp-client.ts'
import {
  type AmqpConnection,
  type AmqpContext,
  ConnectionLost,
  DURABLE,
  FAILED,
  RELEASED,
  selecting,
  SOLE,
  withConnection,
} from './amqp-connection.ts'
import { AmqpExplorer } from './amqp-explorer.ts'
import { AmqpHistory } from '../checks/amqp-history.ts'
import type { Cluster } from '../member/cluster.ts'
import type { HolderNetwork } from '../member/holder-network.ts'
import { halfOf, keysIn, messageKey } from './messages.ts'

/** Above the serial numbers of the other clients' messages. */
const FIRST_SERIAL = 700_000
const SEND_PAUSE_MS_MAX = 2_500
const STAY_MS_MAX = 30_000
const POLL_MS = 5_000
/** It covers the leases of the members before the final restore, and is shorter than the retention time. */
const DRAIN_LIMIT_MS = 50_000
const [INPUT, OUTPUT, EVENTS] = ['jmsInput', 'jmsOutput', 'jmsEvents']

interface ConsumerPlan {
  /** The container id. */
  readonly name: string
  readonly group: string
  readonly source: Source
  /** Some of its connections select only this half of the messages. */
  readonly half?: 'even' | 'odd'
  /** The maximum pause between two connections. */
  readonly pauseMsMax?: number
}

const SUBSCRIPTION = 'all'
const SHARED = { capabilities: ['topic', 'shared', 'global'], isGlobal: true }
const MOVERS = competing('mover', INPUT)
const READERS: readonly ConsumerPlan[] = [
  ...competing('reader', OUTPUT),
  subscriber('sharer0', SHARED),
  subscriber('sharer1', SHARED),
  // It can stay away for longer than the log is retained.
  { ...subscriber('lagging', { capabilities: ['topic'], isGlobal: false }), pauseMsMax: 150_000 },
]

export class AmqpClients {
  readonly network: HolderNetwork
  readonly #context: AmqpContext
  readonly #explorer: AmqpExplorer
  readonly #history = new AmqpHistory()
  /** The consumer groups that have had a link. */
  readonly #attached = new Set<string>()
  readonly #messageGroups = new Map<string, string | undefined>()
  /** After `faulty`, consumers keep their connections and accept every message. */
  #phase: 'faulty' | 'quiet' | 'checking' | 'over' = 'faulty'

  constructor(cluster: Cluster) {
    const prng = new Prng(cluster.settings.seed + 6)
    this.network = cluster.holders.amqp
    this.#context = { cluster, network: this.network, prng: prng.split() }
    this.#explorer = new AmqpExplorer({ ...this.#context, prng: prng.split() })
  }

  start(): void {
    this.#context.cluster.spawn(this.#start())
  }

  stopSending(): void {
    this.#explorer.isExploring = false
    this.#phase = 'quiet'
  }

  /** Every confirmed message must arrive everywhere, also those that are sent now, while the consumers only wait. */
  async check(): Promise<void> {
    const { cluster } = this.#context
    const history = this.#history
    this.#phase = 'checking'
    await this.#drain()
    const count = history.confirmed.size + 3
    await this.#send('last', () => history.confirmed.size < count)
    await this.#drain()
    this.#phase = 'over'
    history.checkOrder()
    for (const { outcome } of history.moves) cluster.tally.add(`reached: AMQP transaction ${outcome}`)
    for (const group of this.#attached)
      if (history.unread(group).length > 0 && group !== MOVERS[0]?.group)
        cluster.tally.add('reached: AMQP message expired')
  }

  async #start(): Promise<void> {
    const { cluster } = this.#context
    for (const [at, name] of [INPUT, OUTPUT, EVENTS].entries())
      await cluster.retryOnLeader(({ admin }) =>
        admin.createTopic(name, TOPIC_TYPE_MIXED, 1 + ((cluster.settings.seed + at) % 2)),
      )
    this.#explorer.start()
    for (const plan of MOVERS) cluster.spawn(this.#consume(plan, (link) => this.#mover(link)))
    for (const plan of READERS) cluster.spawn(this.#consume(plan, async (link) => this.#reader(plan, link)))
    // A group counts its losses, and a subscription gets messages, only from its first link on.
    while ([...MOVERS, ...READERS].some(({ group }) => !this.#attached.has(group))) await cluster.sleep(500)
    for (const name of ['sender0', 'sender1']) cluster.spawn(this.#send(name, () => this.#phase === 'faulty'))
  }

  /** Like Qpid JMS, it repeats an unanswered send on its next connection. */
  async #send(name: string, isSending: () => boolean): Promise<void> {
    const { cluster, prng } = this.#context
    // A step of all clocks empties the deduplication window.
    const repeats = !cluster.settings.faults.has('clockStepOfAll')
    let pending: string | undefined
    while (isSending())
      await withConnection(this.#context, { containerId: name, ...SOLE }, async (session) => {
        const link = await session.sender(INPUT)
        while (isSending() && link.detached === undefined) {
          const key =
            (repeats ? pending : undefined) ?? this.#newKey(prng.pick([undefined, `${name}a`, `${name}b`]))
          const options = {
            messageId: `ID:${key}`,
            groupId: this.#messageGroups.get(key),
            properties: { half: halfOf(key) },
          }
          pending = key
          const id = link.transfer(textMessage(`<${key}>`, options))
          if (prng.chance(0.05)) throw new ConnectionLost()
          if (verdictOf(await session.outcomeOf(id)) === 'accepted') {
            this.#history.confirmed.add(key)
            pending = undefined
          }
          await cluster.sleep(prng.below(prng.pick([10, SEND_PAUSE_MS_MAX, SEND_PAUSE_MS_MAX]), 1))
        }
      })
  }

  #newKey(messageGroup: string | undefined): string {
    const key = messageKey(FIRST_SERIAL + this.#messageGroups.size)
    this.#messageGroups.set(key, messageGroup)
    return key
  }

  /** `prepare` returns the handler of a link's messages, or `undefined` if it could not attach its own links. */
  async #consume(
    plan: ConsumerPlan,
    prepare: (link: ClientLink) => Promise<Handler | undefined>,
  ): Promise<void> {
    const { cluster, prng } = this.#context
    while (this.#phase !== 'over') {
      await withConnection(
        this.#context,
        { containerId: plan.name, ...SOLE },
        async (session, connection) => {
          const filters = selecting(prng.pick([undefined, plan.half]))
          const link = await session.receiver({ ...plan.source, filters }, { name: SUBSCRIPTION })
          const handle = link.detached === undefined ? await prepare(link) : undefined
          if (handle === undefined) return
          this.#attached.add(plan.group)
          await this.#receive(connection, link, (messages) => {
            cluster.sightings.pushed(
              'jms',
              plan.group,
              messages.flatMap(({ text }) => keysIn(Buffer.from(text))),
            )
            return handle(messages)
          })
        },
      )
      const endMs = cluster.nowMs + prng.below(plan.pauseMsMax ?? 3_000)
      while (this.#phase === 'faulty' && cluster.nowMs < endMs) await cluster.sleep(1_000)
    }
  }

  async #receive(connection: AmqpConnection, link: ClientLink, handle: Handler): Promise<void> {
    const { cluster, prng } = this.#context
    const endMs = cluster.nowMs + prng.below(STAY_MS_MAX)
    const prefetch = prng.pick([1, 3, 100])
    const stays = (): boolean => (this.#phase === 'faulty' ? cluster.nowMs < endMs : this.#phase !== 'over')
    while (stays()) {
      link.flow(prefetch)
      while (stays() && !(await connection.poll(POLL_MS, () => link.messages.length > 0)));
      if (!stays() || !(await handle(link.messages.splice(0)))) return
    }
  }

  async #mover(link: ClientLink): Promise<Handler | undefined> {
    const { session } = link
    const history = this.#history
    const coordinator = await session.coordinator()
    const senders = [await session.sender(OUTPUT), await session.sender(EVENTS)]
    if (senders.some(({ detached }) => detached !== undefined)) return undefined
    return async (messages) => {
      const move = history.begin(messages.map(({ text }) => text.slice(1, -1)))
      for (const key of move.keys) history.taken(key, this.#messageGroups.get(key))
      const txnId = await coordinator.declare()
      for (const { id } of messages) session.settle(id, id, within(txnId, ACCEPTED))
      for (const key of move.keys) {
        const options = { groupId: this.#messageGroups.get(key), properties: { half: halfOf(key) } }
        for (const sender of senders)
          sender.transfer(textMessage(`<${key}>${move.id}`, options), { state: within(txnId) })
      }
      if (this.#errs(0.03)) return false
      const isRollback = this.#errs(0.15)
      if (!isRollback) move.outcome = 'unknown'
      const accepted = isRollback ? [] : move.keys.map((key) => ({ key }))
      const answered = this.#context.cluster.sightings.acknowledging(queueGroupName(INPUT), accepted)
      if (this.#errs(0.05)) {
        coordinator.transfer(encodeControl({ type: 'discharge', txnId, fail: isRollback }))
        return false
      }
      const isAccepted = verdictOf(await coordinator.discharge(txnId, isRollback)) === 'accepted'
      answered(isAccepted)
      if (isAccepted && !isRollback) history.committed(move)
      else history.rolledBack(move)
      return true
    }
  }

  /** A message counts as read only if it is accepted, so every other one must return. */
  #reader({ group }: ConsumerPlan, { session }: ClientLink): Handler {
    return async (messages) => {
      for (const { id, text } of messages) {
        const [key = '', moveId] = text.slice(1).split('>')
        const outcome = this.#errs(0.15) ? this.#context.prng.pick([RELEASED, FAILED]) : ACCEPTED
        if (outcome === ACCEPTED) this.#history.read(group, key, Number(moveId))
        if (outcome === ACCEPTED) this.#context.cluster.sightings.acknowledging(group, [{ key }])
        session.settle(id, id, outcome)
      }
      return true
    }
  }

  #errs(chance: number): boolean {
    return this.#phase === 'faulty' && this.#context.prng.chance(chance)
  }

  async #drain(): Promise<void> {
    const { cluster } = this.#context
    const endMs = cluster.nowMs + DRAIN_LIMIT_MS
    for (let missing = this.#missing(); missing.length > 0; missing = this.#missing()) {
      assert(cluster.nowMs < endMs, 'a confirmed AMQP message is delivered or counted as lost', { missing })
      await cluster.sleep(500)
    }
  }

  /** A transaction that nobody knows to have committed has lost its messages in every group of readers. */
  #missing(): readonly object[] {
    const unmoved = this.#history.unmoved()
    const inputLost = this.#countedLost(queueGroupName(INPUT))
    return READERS.flatMap(({ group }) => {
      const [unread, lost] = [this.#history.unread(group), this.#countedLost(group)]
      const isCounted = unread.length + Math.max(0, unmoved.length - inputLost) <= lost
      return isCounted ? [] : [{ group, unread, lost, unmoved, inputLost }]
    })
  }

  #countedLost(group: string): number {
    if (!this.#attached.has(group)) return 0
    const losses = this.#context.cluster.leaders[0]?.service?.admin.describeGroup(group).losses
    return losses === undefined ? 0 : losses.undelivered + losses.unacknowledged
  }
}

/** Settles messages. Returns whether the consumer stays. */
type Handler = (messages: readonly Received[]) => Promise<boolean>

function competing(role: string, address: string): readonly ConsumerPlan[] {
  const plan = { group: queueGroupName(address), source: { address, capabilities: ['queue'] } }
  return (['even', 'odd'] as const).map((half) => ({ ...plan, name: `${role}-${half}`, half }))
}

function subscriber(name: string, { capabilities, isGlobal }: typeof SHARED): ConsumerPlan {
  const group = subscriptionGroupName({ name: SUBSCRIPTION, isGlobal, isDurable: true }, name)
  return { name, group, source: { ...DURABLE, address: EVENTS, capabilities } }
}
