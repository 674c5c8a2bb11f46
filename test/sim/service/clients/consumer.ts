/**
 * A consumer of the service ring. It pauses between sessions, so that messages are unread, parked or in flight while the
 * floor rises. It records its processed deliveries, empty polls and drains.
 */
import type { Delivery, Period } from '../../../../jepsen-like/checkers/conservation.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { type GroupPlan, hasLanes } from './catalog.ts'
import { ClassicSession } from './classic-session.ts'
import type { Cluster } from '../member/cluster.ts'
import { GrpcSession } from './grpc-session.ts'
import type { LogInspector } from '../checks/log-inspector.ts'
import type { Received, Session } from './session.ts'

/** Log time can run slower than true time by this factor while it is being slewed. */
const SLEW_FACTOR = 1.15
/** Time for the leader to notice an expired claim or a due timer, and to move a retry to the other protocol. */
const SETTLE_MS = 2500
const DRAIN_POLL_EVERY_MS = 1000
const BACKLOG_MS = 15_000
const MESSAGES_MAX = 32

export interface ConsumerOptions {
  readonly cluster: Cluster
  readonly inspector: LogInspector
  readonly prng: Prng
  /** Checks each delivery. */
  readonly check: (message: Received) => void
}

export class Consumer {
  readonly plan: GroupPlan
  /** The processed deliveries. A failed delivery must be redelivered or dead-lettered. */
  readonly deliveries: Delivery[] = []
  readonly drains: Period[] = []
  readonly emptyPolls: Period[] = []
  readonly #options: ConsumerOptions
  #isFinishing = false
  #pausedUntilMs = 0
  #session: Session
  #unsettledPollMs: number | undefined

  constructor(plan: GroupPlan, options: ConsumerOptions) {
    this.plan = plan
    this.#options = options
    const isClassic = plan.protocol === 'classic' || plan.protocol === 'broadcasting'
    this.#session = new (isClassic ? ClassicSession : GrpcSession)(plan, options.cluster, options.prng)
  }

  /** Runs sessions until the run ends. */
  async run(): Promise<void> {
    const { cluster, prng } = this.#options
    for (;;) {
      await this.#switchProtocol()
      // A drain lasts longer than the invisible time, so a consumer with long claims drains only at the end.
      const drains = this.#isFinishing || (this.plan.failChance === undefined && prng.chance(0.6))
      if (await this.#session.open()) await (drains ? this.#drain() : this.#readAhead())
      const endMs = cluster.nowMs + prng.below(this.plan.pauseMsMax)
      while (cluster.nowMs < Math.max(endMs, this.#pausedUntilMs) && !this.#isFinishing)
        await cluster.sleep(1000)
    }
  }

  /** Waits for a backlog, consumes only the first message of each message group, and then pauses for `pauseMs`. */
  async parkAndLeave(pauseMs: number): Promise<void> {
    const { cluster } = this.#options
    this.#pausedUntilMs = cluster.nowMs + BACKLOG_MS + pauseMs
    await cluster.sleep(BACKLOG_MS)
    await this.#readAhead(1)
  }

  /** From now on, the consumer drains without pauses and fails no delivery. */
  finish(): void {
    this.#isFinishing = true
  }

  /** Receives until a poll is empty and only then acknowledges, which leaves the rest of each message group parked. */
  async #readAhead(messagesMax = MESSAGES_MAX): Promise<void> {
    const held: Received[] = []
    for (let polls = 0; polls < 20; polls++) {
      const messages = await this.#receive(messagesMax)
      if (messages === undefined || messages.length === 0) break
      held.push(...messages)
    }
    await this.#process(held)
  }

  /** Receives and acknowledges until all earlier claims have expired and a poll is empty. A fault cancels the drain. */
  async #drain(): Promise<void> {
    const { cluster } = this.#options
    const startMs = cluster.nowMs
    for (;;) {
      const isLate = cluster.nowMs >= startMs + this.plan.invisibleMs * SLEW_FACTOR + SETTLE_MS
      const messages = await this.#receive()
      if (messages === undefined || !(await this.#process(messages)) || !cluster.isFaultFreeSince(startMs))
        return
      if (messages.length > 0) continue
      if (isLate) break
      await cluster.sleep(DRAIN_POLL_EVERY_MS)
    }
    this.drains.push(this.#periodSince(startMs))
  }

  async #receive(messagesMax = MESSAGES_MAX): Promise<readonly Received[] | undefined> {
    const { cluster } = this.#options
    const startMs = cluster.nowMs
    const messages = await this.#session.receive(messagesMax)
    cluster.sightings.received(this.plan, this.#session instanceof ClassicSession, startMs, messages)
    if (messages?.length !== 0 || !cluster.isFaultFreeSince(startMs)) return messages
    // The broker retains a classic consumer's failed messages only after they have been sent back.
    if (this.#session instanceof ClassicSession) this.#unsettledPollMs = startMs
    else this.emptyPolls.push(this.#periodSince(startMs))
    return messages
  }

  #periodSince(startMs: number): Period {
    const { cluster, inspector } = this.#options
    return { startMs, endMs: cluster.nowMs, logEnd: inspector.inspect().end }
  }

  /** Processes and acknowledges deliveries, failing some at random. Returns whether all were acknowledged. */
  async #process(messages: readonly Received[]): Promise<boolean> {
    const { prng, check } = this.#options
    const { name, failChance = 0, deadLettersOf } = this.plan
    const processed = messages.filter(() => this.#isFinishing || !prng.chance(failChance))
    for (const message of processed) {
      check(message)
      const { key } = message
      this.deliveries.push({ key, group: deadLettersOf ?? name, deadLetter: deadLettersOf !== undefined })
    }
    const failed = messages.filter((message) => !processed.includes(message))
    const answered = this.#options.cluster.sightings.acknowledging(
      name,
      deadLettersOf === undefined ? processed : [],
    )
    const isSettled = await this.#session.settle(processed, failed)
    answered(isSettled)
    if (isSettled && this.#unsettledPollMs !== undefined)
      this.emptyPolls.push(this.#periodSince(this.#unsettledPollMs))
    this.#unsettledPollMs = undefined
    return isSettled && failed.length === 0
  }

  /** A group with lanes finishes with gRPC, because classic consumers cannot take over messages that are older than their queue. */
  async #switchProtocol(): Promise<void> {
    const { cluster, prng } = this.#options
    if (this.plan.protocol !== 'switching' || !cluster.hasClassicClients) return
    const isClassic = this.#session instanceof ClassicSession
    if (!(this.#isFinishing ? isClassic && hasLanes(this.plan) : prng.chance(0.4))) return
    await this.#session.close()
    this.#session = new (isClassic ? GrpcSession : ClassicSession)(this.plan, cluster, prng)
  }
}
