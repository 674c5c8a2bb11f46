/**
 * The clients of the JMS workload. Each reconnects to the next member like a `failover:` URL. Most also leave their
 * member at random, preferably with a send or a commit unanswered.
 */
import { sleep } from '../../harness/wait.ts'
import { broken } from '../../src/base/assert.ts'
import type { Prng } from '../../src/base/prng.ts'
import type { Destination, JmsEvent, JmsFact, Message, Seen, Work } from '../checkers/jms-history.ts'
import { ConnectionEnded, type Delivery, JmsConnection, type Link } from '../clients/jms-connection.ts'
import type { StreamSetting } from './workload.ts'

const RETRY_MS = 200
const BATCH_MAX = 4
const PENDING_MAX = 32
const ROLLBACK_CHANCE = 0.1
/** The mean time for which a client that is not steady stays connected. */
const STAY_MS = 2_000
const SENT_TO: readonly Destination[] = ['inputs', 'inputs', 'single', 'topic']
const MOVED_TO: readonly Destination[] = ['outputs', 'topic']

interface Plan {
  readonly name: string
  /** Otherwise it has no client id, so its new connection can work while the old one still exists. */
  readonly isSole?: true
  /** It leaves only a member that fails. */
  readonly isSteady?: true
}

interface ConsumerPlan extends Plan {
  readonly source: Destination
  readonly isTransacted?: true
}

const PRODUCERS: readonly Plan[] = [
  { name: 'producer-1', isSole: true, isSteady: true },
  { name: 'producer-2', isSole: true },
  { name: 'producer-3', isSole: true },
]
const CONSUMERS: readonly ConsumerPlan[] = [
  { name: 'mover-1', source: 'inputs', isTransacted: true, isSole: true, isSteady: true },
  { name: 'mover-2', source: 'inputs', isTransacted: true, isSole: true },
  { name: 'mover-3', source: 'inputs', isTransacted: true },
  { name: 'consumer-1', source: 'outputs', isTransacted: true },
  { name: 'consumer-2', source: 'outputs' },
  { name: 'reader', source: 'single', isSole: true },
  { name: 'subscriber', source: 'topic', isSole: true },
]

/** One connection of a client. */
interface Visit {
  readonly connection: JmsConnection
  readonly record: (fact: JmsFact) => void
  readonly isOver: () => boolean
}

export interface JmsClientsOptions {
  readonly members: StreamSetting['members']
  readonly prng: Prng
  /** Sends per second, over all producers. */
  readonly rate: number
  readonly onEvent: (event: JmsEvent) => void
}

export class JmsClients {
  readonly #options: JmsClientsOptions
  readonly #connections = new Set<JmsConnection>()
  readonly #loops: Promise<void>[] = []
  #phase: 'sending' | 'draining' | 'ended' = 'sending'
  #serial = 0

  constructor(options: JmsClientsOptions) {
    this.#options = options
  }

  /** Resolves once the subscription exists and sending has begun. */
  async start(): Promise<void> {
    const attached = CONSUMERS.map(
      (plan) =>
        new Promise<void>((resolve) => this.#run(plan, (visit) => this.#consume(plan, visit, resolve))),
    )
    await Promise.all(attached)
    for (const plan of PRODUCERS) {
      const unanswered = new Set<Message>()
      this.#run(plan, (visit) => this.#produce(visit, unanswered))
    }
  }

  /** From now on nothing new is sent, and no client leaves or rolls back on purpose. */
  stopSending(): void {
    this.#phase = 'draining'
  }

  async end(): Promise<void> {
    this.#phase = 'ended'
    for (const connection of this.#connections) connection.drop('the run has ended')
    await Promise.all(this.#loops)
  }

  get #isSending(): boolean {
    return this.#phase === 'sending'
  }

  #run(plan: Plan, work: (visit: Visit) => Promise<void>): void {
    this.#loops.push(this.#stayConnected(plan, this.#loops.length, work))
  }

  async #stayConnected(plan: Plan, first: number, work: (visit: Visit) => Promise<void>): Promise<void> {
    const { members, prng, onEvent } = this.#options
    const record = (fact: JmsFact): void => onEvent({ ...fact, client: plan.name, ms: performance.now() })
    for (let place = first; this.#phase !== 'ended'; place++) {
      const { id = 0, amqpEndpoint = '' } = members()[place % members().length] ?? {}
      const connection = new JmsConnection(amqpEndpoint, plan.name, plan.isSole === true)
      const endMs = performance.now() + prng.below(2 * STAY_MS)
      const isOver = (): boolean => !plan.isSteady && this.#isSending && performance.now() > endMs
      record({ type: 'connect', member: id })
      this.#connections.add(connection)
      try {
        await work({ connection, record, isOver })
      } catch (error) {
        if (!(error instanceof ConnectionEnded)) throw error
        record({ type: 'closed', reason: error.message })
      }
      this.#connections.delete(connection)
      await sleep(prng.below(RETRY_MS))
    }
  }

  /** Like Qpid JMS, it first resends what the last connection left unanswered. */
  async #produce({ connection, record, isOver }: Visit, unanswered: Set<Message>): Promise<void> {
    const { prng, rate } = this.#options
    const links = await sendersOf(connection, SENT_TO)
    const pauseMs = (1_000 * PRODUCERS.length * (BATCH_MAX + 1)) / 2 / rate
    const send = async (message: Message): Promise<void> => {
      const { key, destination } = message
      const isAccepted = await connection.send(links(destination), key, { messageId: `ID:${key}` })
      unanswered.delete(message)
      record({ type: isAccepted ? 'confirmed' : 'refused', key })
    }
    for (const message of unanswered) {
      record({ type: 'resent', key: message.key })
      send(message).catch(ignoreEnded)
    }
    for (;;) {
      for (let left = prng.below(BATCH_MAX) + 1; left > 0; left--) {
        if (!this.#isSending || unanswered.size === PENDING_MAX) break
        const message = { key: `j${++this.#serial}`, destination: prng.pick(SENT_TO) }
        unanswered.add(message)
        record({ type: 'send', ...message })
        send(message).catch(ignoreEnded)
      }
      if (isOver()) await this.#dropSoon(connection)
      await sleep(prng.below(2 * pauseMs))
      connection.throwIfEnded()
    }
  }

  async #consume(plan: ConsumerPlan, visit: Visit, attached: () => void): Promise<void> {
    const { connection, record, isOver } = visit
    const { prng } = this.#options
    const { source: destination, isTransacted } = plan
    const durability = destination === 'topic' ? { durable: 2, expiryPolicy: 'never' } : {}
    const targets = destination === 'inputs' ? MOVED_TO : []
    const links = await sendersOf(connection, targets)
    const coordinator = isTransacted ? await connection.coordinator() : undefined
    const receiver = await connection.receiver({ ...terminusOf(destination), ...durability })
    attached()
    for (;;) {
      const deliveries = await connection.receive(receiver, prng.below(BATCH_MAX) + 1)
      const consumed = deliveries.map(
        ({ text, deliveryCount }): Seen => ({ key: text, destination, deliveryCount }),
      )
      for (const seen of consumed) record({ type: 'received', ...seen })
      if (coordinator === undefined) for (const delivery of deliveries) connection.acknowledge(delivery)
      else {
        const id = `t${++this.#serial}`
        const produced = consumed.flatMap(({ key: input }, n) =>
          targets.map((target) => ({ key: `${input}/${id}.${n}/${target}`, destination: target, input })),
        )
        await this.#transact(visit, { coordinator, links }, deliveries, { id, consumed, produced })
      }
      if (isOver()) await (prng.chance(0.5) ? connection.close() : this.#dropSoon(connection))
      connection.throwIfEnded()
    }
  }

  /** Its messages have no ids, so deduplication cannot hide a commit that is applied twice. */
  async #transact(
    { connection, record, isOver }: Visit,
    { coordinator, links }: { readonly coordinator: Link; readonly links: Senders },
    deliveries: readonly Delivery[],
    work: Work,
  ): Promise<void> {
    const { prng } = this.#options
    const { id, produced } = work
    const txnId = await connection.declare(coordinator)
    record({ type: 'transaction', ...work })
    for (const delivery of deliveries) connection.acknowledge(delivery, txnId)
    for (const { key, destination } of produced)
      connection.send(links(destination), key, { txnId }).catch(ignoreEnded)
    if (isOver() && prng.chance(0.2)) await this.#dropSoon(connection)
    connection.throwIfEnded()
    const fail = this.#isSending && prng.chance(ROLLBACK_CHANCE)
    if (!fail) record({ type: 'commit', id })
    if (isOver() && prng.chance(0.7)) void this.#dropSoon(connection)
    const isAccepted = await connection.discharge(coordinator, txnId, fail)
    record({ type: isAccepted && !fail ? 'committed' : 'rolledBack', id })
  }

  /** The wait is about the time of a commit. */
  async #dropSoon(connection: JmsConnection): Promise<void> {
    await sleep(this.#options.prng.below(6))
    connection.drop('the client left')
  }
}

type Senders = (destination: Destination) => Link

async function sendersOf(connection: JmsConnection, destinations: readonly Destination[]): Promise<Senders> {
  const links = new Map<Destination, Link>()
  for (const destination of new Set(destinations))
    links.set(destination, await connection.sender(terminusOf(destination)))
  return (destination) =>
    links.get(destination) ?? broken('the client has a link to the destination', { destination })
}

function terminusOf(destination: Destination): { address: string; capabilities: string[] } {
  return { address: `jepsen-jms-${destination}`, capabilities: [destination === 'topic' ? 'topic' : 'queue'] }
}

/** The loop of the client notices the end too. */
function ignoreEnded(error: unknown): void {
  if (!(error instanceof ConnectionEnded)) throw error
}
