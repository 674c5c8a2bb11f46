/**
 * Decides on the leader what has expired, and how far the floor rises: past the segments that exceed the retention time
 * or the retention size. This is RocketMQ's fileReservedTime, decided once for all members.
 *
 * Rule: a message is removed only when the floor's target passes the point at which it entered its queue, or when a
 * retention time expires. Every age is measured against `expiryTime`, so nothing expires during a grace period.
 * Kept messages (`kept-messages.ts`) are moved instead.
 */
import { type LogPosition, millis, type Millis } from '../../base/brand.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { BrokerContext } from '../context.ts'
import type { RetentionConfig } from '../../config/config.ts'
import { RETENTION_CHECK_MS, STRANDED_MAX } from '../../base/limits.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import type { RetainedLog } from '../../dledger/log/retained-log.ts'
import { recordRetentionKinds, UnreadableSearch } from './legacy.ts'
import { timesOf } from '../machine/codec/entry-codec.ts'
import type { SubscriptionSync } from '../subscription/subscription-sync.ts'
import type { SubscriptionUses } from '../subscription/subscription-uses.ts'
import { Compaction } from './floor/compaction.ts'
import { type Expiry, FloorRaiser } from './floor/floor-raiser.ts'
import type { DiskRoom } from './space/group-disk-space.ts'
import type { IsBarred } from '../machine/retention/keeping.ts'
import { KeptBytes } from './keeping/kept-bytes.ts'
import { KeptMessages } from './keeping/kept-messages.ts'
import { LeaderJob } from '../leader-job.ts'
import type { GroupId, QueueNumber, Trim } from '../machine/commands.ts'
import { ALL_GROUPS, type Losses, NO_LOSSES } from '../machine/retention/losses.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { positionByTime } from '../query/position-by-time.ts'
import { LogLimit, type LogLimitOptions } from './space/log-limit.ts'
import { PageMerger } from './floor/page-merger.ts'
import { type FloorMark, QueueTrimmer } from './floor/queue-trimmer.ts'
import { TopicPurge } from './topic-purge.ts'
import { TransactionMover } from '../transaction/transaction-mover.ts'
import { type PinMover, pinMovers } from './floor/pin-movers.ts'
import { releaseConsumed } from './keeping/releaser.ts'
import { isBestEffort } from './retention-kinds.ts'
import type { RefusedOwner } from './keeping/retained-budget.ts'
import { sharedPauseMs } from '../shared-rounds.ts'

/** The rises of the floor in one round. A rise that moved ledger entries is repeated, because their copies lengthen the log. */
const RISES_MAX = 3
/** The pause after a round whose copies have kept the log above its size limit. */
const CATCH_UP_PAUSE_MS = 1_000
/** How late a message in a retained segment may expire: this share of the retention time, up to the maximum. Each trim visits all queues. */
const AGED_SLACK_SHARE = 1 / 100
const AGED_SLACK_MS_MAX = 600_000

export interface RetentionOptions
  extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'clock' | 'logger'>,
    Pick<LogLimitOptions, 'directory' | 'copies'> {
  readonly config: RetentionConfig
  readonly retained: RetainedLog
  readonly ledgers: PinMover
  /** The time against which ages are measured: log time, or 0 during a grace period. */
  readonly expiryTime: () => Millis
  /** Called after the floor has risen, to resume work that waited for it. */
  readonly passed: () => void
  readonly room: () => Promise<DiskRoom>
  /** False while sends are refused for lack of disk space. */
  readonly hasSpace: () => boolean
  /** The size of the log's disk. */
  readonly diskBytes: () => number
  readonly isBarred: IsBarred
  readonly uses: SubscriptionUses
  readonly sync: SubscriptionSync
  readonly isQuotaFilling: () => boolean
  readonly refusedOwners: () => readonly RefusedOwner[]
}

/** What retention deletes under some configuration, once no member lags. */
export interface Forecast {
  readonly bytes: number
  /** The new minimum offsets of the queues that lose messages. */
  readonly minOffsets: ReadonlyMap<QueueNumber, number>
  /** The end of the messages that each queue would lose behind its unowned range. */
  readonly gapEnds: ReadonlyMap<QueueNumber, number>
}

export class Retention extends LeaderJob {
  readonly purge: TopicPurge
  readonly compaction: Compaction
  readonly kept: KeptMessages
  readonly keptBytes: KeptBytes
  readonly limit: LogLimit
  readonly #options: RetentionOptions
  readonly #raiser: FloorRaiser
  /** Held by each step of a round, a purge or a compaction. */
  readonly #steps = new Mutex()
  #isCatchingUp = false
  /** The start of the retention time when `#trimAged` last ran. */
  #agedSince = 0
  readonly #unreadable = new UnreadableSearch()

  constructor(options: RetentionOptions) {
    super({
      ...options,
      name: 'retention',
      phrase: 'retention failed',
      everyMs: () =>
        this.#isCatchingUp ? CATCH_UP_PAUSE_MS : sharedPauseMs(options.clock, RETENTION_CHECK_MS),
      round: () => this.deleteExpired(),
    })
    this.#options = options
    const exclusively = <T>(work: () => Promise<T>): Promise<T> => this.#steps.run(work)
    this.purge = new TopicPurge({ ...options, exclusively })
    const kept = new KeptMessages(options)
    this.kept = kept
    this.keptBytes = new KeptBytes({ ...options, kept, failed: (error) => this.health.failed(error) })
    this.limit = new LogLimit(options, this.keptBytes)
    this.#raiser = new FloorRaiser({
      ...options,
      kept,
      exclusively,
      movers: pinMovers(options, options.ledgers),
    })
    this.compaction = new Compaction({ ...options, raiser: this.#raiser })
  }

  /** Deletes what has expired, on the leader. It also runs periodically. */
  async deleteExpired(): Promise<void> {
    const { view, log, reader, logger, hasSpace } = this.#options
    const before = view.losses()
    const floorBefore = view.floors.position
    this.#isCatchingUp = false
    const mqttLostBefore = view.mqtt.counters.fields.lost
    try {
      await this.#steps.run(() => new PageMerger(view, log, reader).mergeAll(hasSpace))
      await this.#unreadable.run(this.#options, this.#raiser.live.late)
      // A failed measurement must not prevent freeing space. The round then uses the previous figures.
      const [released] = await Promise.allSettled([releaseConsumed({ ...this.#options, kept: this.kept })])
      const [measured] = await Promise.allSettled([this.keptBytes.measure()])
      await this.#round()
      const { floor, dueFloor } = this.limit.progress
      this.#isCatchingUp = view.floors.position > floorBefore && dueFloor > floor && this.limit.copiesSegments
      if (hasSpace()) await recordRetentionKinds(this.#options, this.#retentionMs)
      if (measured.status === 'rejected') throw measured.reason
      if (released.status === 'rejected') throw released.reason
    } finally {
      this.#logLosses(before)
      const messages = view.mqtt.counters.fields.lost - mqttLostBefore
      if (messages > 0) logger.warn({ messages }, 'MQTT sessions lost messages to retention')
    }
  }

  override start(): void {
    this.#unreadable.reset()
    super.start()
    this.keptBytes.refresh()
  }

  /** Messages in flight or parked that were lost for lack of move budget under this leader, counted per group. */
  get givenUp(): number {
    return this.#raiser.givenUp
  }

  override stop(): void {
    this.keptBytes.clear()
    this.#options.uses.clear()
    this.#options.sync.clear()
    super.stop()
  }

  /** An instance for a preview, with other settings or another state. It is never started. */
  under(changes: Partial<Pick<RetentionOptions, 'config' | 'expiryTime' | 'view'>>): Retention {
    return new Retention({ ...this.#options, ...changes })
  }

  /** What rounds would delete under `config` at log time `now`. It changes nothing. */
  async forecast(config: RetentionConfig, now: Millis): Promise<Forecast> {
    const { view, log, retained, reader, logger } = this.#options
    const other = this.under({ config, expiryTime: () => now })
    await other.keptBytes.measure()
    const floor = view.floors.position
    const position = (await other.#ownTarget(floor)) as LogPosition
    const bytes = position - Math.max(floor, retained.span.start)
    const since = millis(Math.max(0, now - other.#retentionMs))
    const trimmer = new QueueTrimmer(view, log, reader, logger, other.kept)
    let trims: Trim['queues'] = []
    if (bytes > 0) trims = (await trimmer.plan(await this.#markAt(position), since)).queues
    else if (this.#hasCompacted) trims = await trimmer.planCompacted(await this.#markAt(floor), since)
    const aged = await this.#agedMark(since)
    if (aged !== undefined) trims = [...trims, ...(await trimmer.plan(aged, since)).queues]
    const ascending = trims.toSorted((one, next) => one.minOffset - next.minOffset)
    const [minOffsets, gapEnds] = [new Map<QueueNumber, number>(), new Map<QueueNumber, number>()]
    for (const { queue, minOffset, asGap = false } of ascending)
      (asGap ? gapEnds : minOffsets).set(queue, minOffset)
    return { bytes, minOffsets, gapEnds }
  }

  async #round(): Promise<void> {
    const { view, log, reader, logger, expiryTime } = this.#options
    const since = millis(Math.max(0, expiryTime() - this.#retentionMs))
    const trimmer = new QueueTrimmer(view, log, reader, logger, this.kept)
    await this.#steps.run(() => new TransactionMover(view, log, reader).expireParked(since, logger))
    try {
      for (let rise = 0; rise < RISES_MAX; rise++) {
        const oldestEntry = view.lowestPinned('ledgers')
        await this.#raiseFloor(trimmer, since)
        if (oldestEntry >= view.floors.position) break
      }
    } finally {
      // Messages expire even while the floor cannot rise, which reduces the copies that have no room.
      await this.#steps.run(async () => {
        if (this.#hasCompacted) await trimmer.trimCompacted(await this.#markAt(view.compactedTo), since)
        await this.#trimAged(trimmer, since)
        await trimmer.trimTopics(expiryTime())
        await trimmer.dropPages()
      })
    }
  }

  /** The target can lie beyond an unfinished rise, because expiry reduces the copies for which that rise lacks room. */
  async #raiseFloor(trimmer: QueueTrimmer, since: Millis): Promise<void> {
    const { view } = this.#options
    const { target, expiry } = await this.#steps.run(
      async (): Promise<{ target: LogPosition; expiry?: Expiry }> => {
        const { position: floor, rising } = view.floors
        const position = await this.#target(rising)
        if (view.isCompacting && position > rising) await trimmer.trim(await this.#markAt(position), since)
        if (view.isCompacting) return { target: rising }
        if (position <= floor) return { target: floor }
        const budget = { bytes: this.limit.budgetBytes, count: STRANDED_MAX }
        return { target: position, expiry: { mark: await this.#markAt(position), since, budget } }
      },
    )
    await this.#raiser.raise(target, expiry)
  }

  /** Trims the expired messages of segments that stay, such as the newest one, which a quiet group never fills. */
  async #trimAged(trimmer: QueueTrimmer, since: Millis): Promise<void> {
    const slackMs = Math.min(AGED_SLACK_MS_MAX, this.#retentionMs * AGED_SLACK_SHARE)
    if (Math.abs(since - this.#agedSince) < slackMs) return
    const mark = await this.#agedMark(since)
    if (mark !== undefined) await trimmer.trim(mark, since)
    this.#agedSince = since
  }

  /** The end of the entries from before `since`; `undefined` if there is none above the floor. */
  async #agedMark(since: Millis): Promise<FloorMark | undefined> {
    const { retained } = this.#options
    const start = this.#raiser.start as LogPosition
    const inLast = await positionByTime((position) => retained.bodiesFrom(position), start, since)
    const last = inLast > start ? await retained.bodyAround(inLast) : undefined
    if (last === undefined) return undefined
    const position = (last.position + last.body.byteLength) as LogPosition
    const { setBackMs } = this.#options.view
    const stampMs = await earliestStamp(retained.bodiesFrom(position), { now: since, setBackMs })
    return { position, stampMs: millis(Math.min(since, stampMs)), isByAge: true }
  }

  async #markAt(position: LogPosition): Promise<FloorMark> {
    const { retained, view } = this.#options
    return { position, stampMs: await earliestStamp(retained.bodiesFrom(position), view) }
  }

  /** The floor last rose by a compaction. What that moved is older than the whole log, so the next rise expires it. */
  get #hasCompacted(): boolean {
    const { compactedTo, floors } = this.#options.view
    return compactedTo > 0 && compactedTo === floors.position
  }

  /** Logs for each group what it has lost since the counts in `before`. */
  #logLosses(before: ReadonlyMap<GroupId, Losses>): void {
    const { view, logger } = this.#options
    for (const [id, losses] of view.losses()) {
      const known = before.get(id) ?? NO_LOSSES
      if (losses === known) continue
      const counts = {
        undelivered: losses.undelivered - known.undelivered,
        unacknowledged: losses.unacknowledged - known.unacknowledged,
        deadLetters: losses.deadLetters - known.deadLetters,
      }
      if (id === ALL_GROUPS) logger.warn(counts, PHRASES.retentionLoss)
      else
        logger.warn(
          { consumerGroup: view.groupById(id)?.name, ...counts },
          'a consumer group lost messages to retention',
        )
    }
  }

  get #retentionMs(): number {
    return this.#options.config.hours * HOUR_MS
  }

  /** The longest best-effort retention of a topic with messages, and at least the retention of the log. */
  get #bestEffortMs(): number {
    const { view } = this.#options
    let longestMs = this.#retentionMs
    for (const topic of view.topics())
      if (isBestEffort(topic) && topic.retentionMs > longestMs && view.storedBytes(topic.id) > 0)
        longestMs = topic.retentionMs
    return longestMs
  }

  /** The start of the first retained segment. The newest segment is always retained. */
  async #target(floor: LogPosition): Promise<LogPosition> {
    return this.limit.sparingLagging(await this.#ownTarget(floor), floor) as LogPosition
  }

  /** As `#target`, ignoring lagging members. */
  async #ownTarget(floor: LogPosition): Promise<number> {
    const { retained: kept, expiryTime, config, hasSpace, diskBytes } = this.#options
    const { start, end, segmentBytes } = kept.span
    const newest = kept.appliedEnd - segmentBytes
    const bySize = this.limit.target(floor)
    // Segments wait for a best-effort retention while there is room. `#trimAged` expires the other topics on time.
    const roomBytes = hasSpace() ? (config.bytes ?? diskBytes() / 2) : 0
    const bestEffortMs = this.#bestEffortMs
    const exceedsRetention = async (position: number): Promise<boolean> => {
      if (position < bySize) return true
      const stamp = await this.#stampFrom(position + segmentBytes)
      const retentionMs = end - position <= roomBytes ? bestEffortMs : this.#retentionMs
      return stamp !== undefined && expiryTime() - stamp >= retentionMs
    }
    let target: number = Math.max(floor, start)
    while (target < newest && (await exceedsRetention(target))) target += segmentBytes
    return target
  }

  /** The log time of the first timestamped entry at or after a position. All earlier entries are at least as old. */
  async #stampFrom(position: number): Promise<Millis | undefined> {
    for await (const body of this.#options.retained.bodiesFrom(position as LogPosition)) {
      const stamp = timesOf(body)?.stampMs
      if (stamp !== undefined) return stamp
    }
    return undefined
  }
}

/**
 * A lower bound on the stamps in `bodies`, the entries from some position to the end of the log. Stamps are not
 * monotonic where log time was set back.
 */
async function earliestStamp(
  bodies: AsyncIterable<Uint8Array>,
  view: Pick<MachineView, 'now' | 'setBackMs'>,
): Promise<Millis> {
  for await (const body of bodies) {
    const times = timesOf(body)
    if (times !== undefined) return millis(Math.max(0, times.stampMs - (view.setBackMs - times.setBackMs)))
  }
  return view.now
}
