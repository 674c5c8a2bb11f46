/**
 * Consumer lag in time. It needs the store time of the oldest message in each queue, which may be on disk, so a scrape has a
 * budget of reads. A subscription that has not moved needs none, and the others take turns.
 */
import type { QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { ADMINISTRATION, ITEM_UNITS } from '../../base/scheduler.ts'
import { queueBacklog } from '../../broker/api/delivery.ts'
import type { Broker } from '../../broker/api/lifecycle.ts'
import { STORED_HEADER_BYTES, storedAtOf } from '../../broker/api/messages.ts'
import type { QueueNumber } from '../../broker/api/state.ts'
import type { Ages, SubscriptionLag } from './lag-families.ts'

/** No further subscription is started after this many look-ups on disk. Each reads a table row, a log record or both. */
export const DISK_LOOKUPS_MAX = 64

interface Head {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  readonly isUndelivered: boolean
}

interface Measured {
  /** The ages as in `Ages`; `undefined` if no message was unconsumed or undelivered. */
  readonly lagMs: number | undefined
  readonly queueingMs: number | undefined
  readonly mono: number
  /** The offsets that were measured. */
  readonly heads: string
  /** Whether `heads` was unchanged at the last scrape, so that the ages can be extrapolated from the elapsed time. */
  isCurrent: boolean
}

export class LagAges {
  readonly #broker: Pick<Broker, 'machine' | 'reader' | 'now' | 'storeTime' | 'scheduler'>
  readonly #clock: Clock
  /** The last measurement of each subscription. Rule: the least recently measured subscription comes first. */
  readonly #measured = new Map<string, Measured>()
  #lookupsLeft = 0

  constructor(broker: Pick<Broker, 'machine' | 'reader' | 'now' | 'storeTime' | 'scheduler'>, clock: Clock) {
    this.#broker = broker
    this.#clock = clock
  }

  /** The current ages of a subscription, or the last measured ones if it has advanced and has not been measured again. */
  of({ key }: SubscriptionLag): Ages | undefined {
    const measured = this.#measured.get(key)
    if (measured === undefined) return undefined
    const { lagMs, queueingMs, mono, isCurrent } = measured
    const elapsedMs = isCurrent ? this.#clock.mono() - mono : 0
    return {
      lagMs: lagMs === undefined ? 0 : lagMs + elapsedMs,
      queueingMs: queueingMs === undefined ? 0 : queueingMs + elapsedMs,
    }
  }

  /** Measures within the budget, and forgets subscriptions without a lag. Calls must not overlap. */
  async refresh(lags: readonly SubscriptionLag[]): Promise<void> {
    const { scheduler } = this.#broker
    this.#lookupsLeft = DISK_LOOKUPS_MAX
    for (const lag of this.#inTurn(lags)) {
      if (scheduler.mustWait(ADMINISTRATION)) await scheduler.wait(ADMINISTRATION)
      const heads = this.#headsOf(lag)
      scheduler.charge(ITEM_UNITS * heads.length)
      const text = heads
        .map(({ queue, offset, isUndelivered }) => `${queue}:${offset}:${+isUndelivered}`)
        .join()
      const known = this.#measured.get(lag.key)
      if (known !== undefined) known.isCurrent = known.heads === text
      if (known?.isCurrent === true) continue
      try {
        await this.#measure(lag.key, heads, text)
      } catch (error) {
        // Damage has its own metrics, and must not hide the ages of other subscriptions.
        if (!(error instanceof BrokerError)) throw error
      }
    }
  }

  /** The lagging subscriptions in the order in which to measure them: new ones first, then the least recently measured. */
  #inTurn(lags: readonly SubscriptionLag[]): SubscriptionLag[] {
    const lagging = new Map<string, SubscriptionLag>()
    for (const lag of lags) if (lag.queues.length > 0) lagging.set(lag.key, lag)
    const known: SubscriptionLag[] = []
    for (const key of this.#measured.keys()) {
      const lag = lagging.get(key)
      if (lag === undefined) this.#measured.delete(key)
      else known.push(lag)
      lagging.delete(key)
    }
    return [...lagging.values(), ...known]
  }

  #headsOf({ groupId, queues }: SubscriptionLag): Head[] {
    const view = this.#broker.machine
    const heads: Head[] = []
    for (const queue of queues) {
      const backlog = queueBacklog(view, groupId, queue)
      if (backlog === undefined) continue
      const { next, held } = backlog
      const oldest = held === 0 ? next : (view.consumer(groupId, queue)?.committed ?? next)
      if (oldest < next) heads.push({ queue, offset: oldest, isUndelivered: false })
      if (next < (view.queue(queue)?.nextOffset ?? 0)) {
        heads.push({ queue, offset: next, isUndelivered: true })
      }
    }
    return heads
  }

  async #measure(key: string, heads: readonly Head[], text: string): Promise<void> {
    const mayRead = this.#lookupsLeft > 0
    let lagMs: number | undefined
    let queueingMs: number | undefined
    for (const head of heads) {
      let ageMs = this.#ageInMemory(head)
      if (ageMs === undefined && !mayRead) return
      ageMs ??= await this.#ageOnDisk(head)
      if (ageMs === undefined) continue
      lagMs = Math.max(lagMs ?? 0, ageMs)
      if (head.isUndelivered) queueingMs = Math.max(queueingMs ?? 0, ageMs)
    }
    this.#measured.delete(key)
    this.#measured.set(key, { lagMs, queueingMs, mono: this.#clock.mono(), heads: text, isCurrent: true })
  }

  /** The age of a message, if the caches have it. A delayed, transactional or redriven message ages from when it entered the queue. */
  #ageInMemory({ queue, offset }: Head): number | undefined {
    const { reader } = this.#broker
    const entry = reader.cachedEntry(queue, offset)
    if (entry === undefined) return undefined
    if (entry.sinceSeconds > 0) return this.#broker.now() - entry.sinceSeconds * 1000
    return this.#ageOf(reader.cachedNoCopy({ ...entry, size: STORED_HEADER_BYTES }))
  }

  /** `undefined` if retention has removed the message. */
  async #ageOnDisk({ queue, offset }: Head): Promise<number | undefined> {
    const { reader } = this.#broker
    this.#lookupsLeft--
    const entry = await reader.entry(queue, offset)
    if (entry !== undefined && entry.sinceSeconds > 0) return this.#broker.now() - entry.sinceSeconds * 1000
    return this.#ageOf(await reader.read(queue, offset, entry && { ...entry, size: STORED_HEADER_BYTES }))
  }

  #ageOf(header: Uint8Array | undefined): number | undefined {
    return header && this.#broker.storeTime() - storedAtOf(header)
  }
}
