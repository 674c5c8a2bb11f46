/**
 * One consumer of the service ring. It works in sessions with pauses between them, so that messages wait unread, parked and
 * in flight while the floor rises, and it records what it processed, its empty polls and its drains.
 */
import type { Delivery, Period } from '../../../jepsen-like/checkers/conservation.ts'
import type { Prng } from '../../../src/base/prng.ts'
import { Aborter } from '../../../src/base/signal.ts'
import type { ReceivedMessage } from '../../../src/broker/leader-port.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { type GroupPlan, LANES, LITE_TOPIC } from './catalog.ts'
import type { Cluster } from './cluster.ts'
import type { LogInspector } from './log-inspector.ts'
import { keyOf } from './messages.ts'

const POLL_MS = 400
/** Log time can run this much slower than true time while it is steered. */
const STEERING = 1.15
/** Time for the leader to notice an expired claim or a due timer. */
const SETTLE_MS = 1500
const DRAIN_POLL_EVERY_MS = 1000
const BACKLOG_MS = 15_000
const MESSAGES_MAX = 32

/** What a consumer works with. */
export interface ConsumerOptions {
  readonly cluster: Cluster
  readonly inspector: LogInspector
  readonly prng: Prng
  /** Checks each delivery. */
  readonly check: (key: string, message: ReceivedMessage) => void
}

export class Consumer {
  readonly plan: GroupPlan
  /** Deliveries that it processed. One that it failed must come again or become a dead letter. */
  readonly deliveries: Delivery[] = []
  readonly drains: Period[] = []
  readonly emptyPolls: Period[] = []
  readonly #options: ConsumerOptions
  #isFinishing = false
  #awayUntilMs = 0
  #subscriptionVersion = 0

  constructor(plan: GroupPlan, options: ConsumerOptions) {
    this.plan = plan
    this.#options = options
  }

  /** Runs sessions until the run ends. */
  async run(): Promise<void> {
    const { cluster, prng } = this.#options
    for (;;) {
      await this.#subscribe()
      // A drain lasts longer than the invisible time, so one with long claims drains only at the end.
      const drains = this.#isFinishing || (this.plan.failChance === undefined && prng.chance(0.6))
      await (drains ? this.#drain() : this.#readAhead())
      const endMs = cluster.nowMs + prng.below(this.plan.pauseMsMax)
      while (cluster.nowMs < Math.max(endMs, this.#awayUntilMs) && !this.#isFinishing)
        await cluster.sleep(1000)
    }
  }

  /** Lets a backlog build up, consumes only the first message of each message group, and stays away for a time. */
  async parkAndLeave(awayMs: number): Promise<void> {
    const { cluster } = this.#options
    this.#awayUntilMs = cluster.nowMs + BACKLOG_MS + awayMs
    await cluster.sleep(BACKLOG_MS)
    await this.#readAhead(1)
  }

  /** From now on it drains without pauses and fails no delivery. */
  finish(): void {
    this.#isFinishing = true
  }

  /** Receives until nothing comes and only then acknowledges, which leaves the rest of each message group parked. */
  async #readAhead(messagesMax = MESSAGES_MAX): Promise<void> {
    const held: ReceivedMessage[] = []
    for (let polls = 0; polls < 20; polls++) {
      const messages = await this.#receive(messagesMax)
      if (messages === undefined || messages.length === 0) break
      held.push(...messages)
    }
    await this.#process(held)
  }

  /** Receives and acknowledges until every earlier claim has expired and nothing more comes. A fault cancels the drain. */
  async #drain(): Promise<void> {
    const { cluster, inspector } = this.#options
    const startMs = cluster.nowMs
    for (;;) {
      const isLate = cluster.nowMs >= startMs + this.plan.invisibleMs * STEERING + SETTLE_MS
      const messages = await this.#receive()
      if (messages === undefined || !(await this.#process(messages)) || !cluster.isCalmSince(startMs)) return
      if (messages.length > 0) continue
      if (isLate) break
      await cluster.sleep(DRAIN_POLL_EVERY_MS)
    }
    this.drains.push({ startMs, endMs: cluster.nowMs, logEnd: inspector.inspect().end })
  }

  async #receive(messagesMax = MESSAGES_MAX): Promise<readonly ReceivedMessage[] | undefined> {
    const { cluster, inspector } = this.#options
    const { name, topic, invisibleMs } = this.plan
    const startMs = cluster.nowMs
    const answer = await cluster.call(({ broker, clock }) =>
      broker.operations.receive({
        requestKey: cluster.newRequestKey(),
        clientId: name,
        group: name,
        topic,
        filter: ALL_MESSAGES,
        messagesMax,
        invisibleMs,
        autoRenew: false,
        pollUntilMono: clock.mono() + POLL_MS,
        signal: new Aborter(),
      }),
    )
    if (answer?.value.length === 0 && cluster.isCalmSince(startMs)) {
      this.emptyPolls.push({ startMs, endMs: cluster.nowMs, logEnd: inspector.inspect().end })
    }
    return answer?.value
  }

  /** Processes and acknowledges deliveries, except those that it fails. Returns whether all were acknowledged. */
  async #process(messages: readonly ReceivedMessage[]): Promise<boolean> {
    const { cluster, prng, check } = this.#options
    const { name, failChance = 0, deadLettersOf } = this.plan
    const processed = messages.filter(() => this.#isFinishing || !prng.chance(failChance))
    for (const message of processed) {
      const key = keyOf(message.stored)
      check(key, message)
      this.deliveries.push({ key, group: deadLettersOf ?? name, deadLetter: deadLettersOf !== undefined })
    }
    if (processed.length === 0) return messages.length === 0
    const request = {
      requestKey: cluster.newRequestKey(),
      clientId: name,
      receipts: processed.map(({ receipt }) => receipt),
    }
    const answer = await cluster.call(({ broker }) => broker.operations.ack(request))
    return answer?.value.filter(Boolean).length === messages.length
  }

  /** A consumer of lite topics states its subscriptions at each session, because they end while it is away. */
  async #subscribe(): Promise<void> {
    const { cluster } = this.#options
    const { name, topic } = this.plan
    if (topic !== LITE_TOPIC.name) return
    let answer: unknown
    while (answer === undefined) {
      const version = ++this.#subscriptionVersion
      const request = { requestKey: cluster.newRequestKey(), clientId: name, group: name, topic, version }
      const start = this.deliveries.length === 0 ? ({ from: 'min' } as const) : null
      answer = await cluster.call(({ broker }) =>
        broker.lite.sync({ ...request, action: 'add', names: LANES, start }),
      )
    }
  }
}
