/**
 * Decides on the leader what has expired, and how far the floor rises: past the segments that exceed the retention time
 * or the retention size. This is RocketMQ's fileReservedTime, decided once for all members.
 *
 * Rule: a message is due only when the floor's target passes the point at which it entered its queue, or when a retention
 * time expires. It is then removed, unless it is kept (`kept-messages.ts`) or overdue (`overdue-messages.ts`).
 */
import { type LogPosition, millis, type Millis } from '../../base/brand.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { BrokerContext } from '../context.ts'
import type { RetentionConfig } from '../../config/config.ts'
import { RETENTION_CHECK_MS } from '../../base/limits.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import { endGrace, recordRetentionKinds, UnreadableSearch } from './legacy.ts'
import type { SubscriptionSync } from '../subscription/subscription-sync.ts'
import type { SubscriptionUses } from '../subscription/subscription-uses.ts'
import { Compaction } from './floor/compaction.ts'
import { type Expiry, FloorRaiser } from './floor/floor-raiser.ts'
import type { IsBarred } from '../machine/retention/keeping.ts'
import { KeptBytes } from './keeping/kept-bytes.ts'
import { KeptMessages } from './keeping/kept-messages.ts'
import { LeaderJob } from '../leader-job.ts'
import type { GroupId, QueueNumber, TopicId, Trim } from '../machine/commands.ts'
import { ALL_GROUPS, type Losses, NO_LOSSES } from '../machine/retention/losses.ts'
import type { TransactionView } from '../machine/view.ts'
import { LogLimit, type LogLimitOptions } from './space/log-limit.ts'
import { PageMerger } from './floor/page-merger.ts'
import { agedMark, markAt } from './floor/floor-marks.ts'
import { QueueTrimmer } from './floor/queue-trimmer.ts'
import { RisePlanner, type RisePlannerOptions } from './floor/rise-planner.ts'
import { SegmentCloser } from './segment-closer.ts'
import { TopicPurge } from './topic-purge.ts'
import { OverdueMessages } from './overdue/overdue-messages.ts'
import { endedTransactions, overdueTransactions, rollBackEnded } from './overdue/parked-transactions.ts'
import { SPARED_SEGMENT_SHARE } from './overdue/rise-plan.ts'
import { type PinMover, pinMovers } from './floor/pin-movers.ts'
import { endPastHardLimit, releaseConsumed } from './keeping/releaser.ts'
import { rulesOf } from './retention-kinds.ts'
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
  extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'clock' | 'now' | 'logger'>,
    Pick<LogLimitOptions, 'directory' | 'copies'>,
    RisePlannerOptions {
  readonly ledgers: PinMover
  /** Called after the floor has risen, to resume work that waited for it. */
  readonly passed: () => void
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
  readonly rolledBackTransactions: number
}

export class Retention extends LeaderJob {
  readonly purge: TopicPurge
  readonly compaction: Compaction
  readonly kept: KeptMessages
  readonly overdue: OverdueMessages
  readonly keptBytes: KeptBytes
  readonly limit: LogLimit
  /** The parked transactions that this member has rolled back since its start. */
  rolledBackTransactions = 0
  readonly #options: RetentionOptions
  readonly #raiser: FloorRaiser
  readonly #trimmer: QueueTrimmer
  readonly #planner: RisePlanner
  readonly #closer: SegmentCloser
  /** Held by each step of a round, a purge or a compaction. */
  readonly #steps = new Mutex()
  #isCatchingUp = false
  /** The start of the retention time when `#trimAged` last ran. */
  #agedSince = 0
  /** The settings under which `overdue` has learned which messages are due. */
  #rules = ''
  /** As in the latest `RisePlan`. */
  #isExhausted = false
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
    const overdue = new OverdueMessages(options)
    this.overdue = overdue
    this.#trimmer = new QueueTrimmer({ ...options, kept, overdue })
    this.keptBytes = new KeptBytes({
      ...options,
      kept,
      overdue,
      failed: (error) => this.health.failed(error),
    })
    this.limit = new LogLimit(options, this.keptBytes)
    this.#planner = new RisePlanner({ ...options, limit: this.limit, overdue, trimmer: this.#trimmer })
    this.#raiser = new FloorRaiser({
      ...options,
      kept,
      overdue,
      exclusively,
      movers: pinMovers(options, options.ledgers),
    })
    this.#closer = new SegmentCloser(options)
    this.compaction = new Compaction({ ...options, raiser: this.#raiser })
  }

  get overdueTransactions(): TransactionView[] {
    return overdueTransactions(this.#options)
  }

  /** Deletes what has expired, on the leader. It also runs periodically. */
  async deleteExpired(): Promise<void> {
    const { view, log, reader, logger, hasSpace } = this.#options
    const before = view.losses()
    const floorBefore = view.floors.position
    this.#isCatchingUp = false
    const mqttLostBefore = view.mqtt.counters.fields.lost
    try {
      // Another broker group may have a subscription that is owed the messages which came due during an outage.
      await this.#options.sync.caughtUp()
      await endGrace(this.#options)
      await this.#steps.run(() => new PageMerger(view, log, reader).mergeAll(hasSpace))
      await this.#unreadable.run(this.#options, this.#raiser.live.late)
      // A failed measurement must not prevent freeing space. The round then uses the previous figures.
      const [released] = await Promise.allSettled([releaseConsumed({ ...this.#options, kept: this.kept })])
      const [measured] = await Promise.allSettled([this.keptBytes.measure()])
      await this.#round()
      await this.#closer.closeIfDue()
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

  /** Call it after each measurement of the disk. Overdue messages must yield before a fast sender has used the headroom. */
  diskChecked(): void {
    const { retained, spareBytes } = this.#options
    const isLarge = this.overdue.account.bytes > SPARED_SEGMENT_SHARE * retained.span.segmentBytes
    if (isLarge && this.#isExhausted !== spareBytes() < 0) this.poke()
  }

  /** Whether the disk is short although no holder can yield, and a topic's progressing holders take at least a segment. */
  fillsDisk(topicId: TopicId): boolean {
    const bytes = this.overdue.account.chargedByTopic.get(topicId) ?? 0
    return this.#isExhausted && bytes >= this.#options.retained.span.segmentBytes
  }

  override stop(): void {
    this.#forgetOverdue()
    this.keptBytes.clear()
    this.#options.uses.clear()
    this.#options.sync.clear()
    super.stop()
  }

  /** An instance for a preview, with other settings or another state. It is never started. */
  under(changes: Partial<Pick<RetentionOptions, 'config' | 'now' | 'view'>>): Retention {
    return new Retention({ ...this.#options, ...changes })
  }

  /** What rounds would delete under `config` at log time `now`. It changes nothing. */
  async forecast(config: RetentionConfig, now: Millis): Promise<Forecast> {
    const { view, retained } = this.#options
    const other = this.under({ config, now: () => now })
    const floor = view.floors.position
    await other.keptBytes.measure()
    const { target, yielding } = await other.#planner.plan(floor)
    const bytes = retained.bytesBetween(Math.max(floor, retained.span.start), target)
    const [trimmer, since] = [other.#trimmer, other.#since]
    let trims: Trim['queues'] = []
    if (bytes > 0) trims = await trimmer.plan(await markAt(this.#options, target), yielding)
    else if (this.#hasCompacted)
      trims = await trimmer.planCompacted(await markAt(this.#options, floor), since)
    const aged = await agedMark(this.#options, this.#raiser.start, since)
    if (aged !== undefined) trims = [...trims, ...(await trimmer.plan(aged))]
    const ascending = trims.toSorted((one, next) => one.minOffset - next.minOffset)
    const [minOffsets, gapEnds] = [new Map<QueueNumber, number>(), new Map<QueueNumber, number>()]
    for (const { queue, minOffset, asGap = false } of ascending)
      (asGap ? gapEnds : minOffsets).set(queue, minOffset)
    return { bytes, minOffsets, gapEnds, rolledBackTransactions: endedTransactions(other.#options).length }
  }

  /** Measures the kept and the overdue messages as a round would. It changes nothing in the log. */
  async survey(): Promise<void> {
    await this.#planner.plan(this.#options.view.floors.position)
    await this.keptBytes.measure()
  }

  async #round(): Promise<void> {
    const { view, now } = this.#options
    const since = this.#since
    await this.#steps.run(() => rollBackEnded(this.#options, () => this.rolledBackTransactions++))
    try {
      for (let rise = 0; rise < RISES_MAX; rise++) {
        const oldestEntry = view.lowestPinned('ledgers')
        await this.#raiseFloor()
        if (oldestEntry >= view.floors.position) break
      }
    } finally {
      // Messages expire even while the floor cannot rise, which reduces the copies that have no room.
      await this.#steps.run(async () => {
        if (this.#hasCompacted)
          await this.#trimmer.trimCompacted(await markAt(this.#options, view.compactedTo), since)
        await this.#trimAged(since)
        await this.#trimmer.trimTopics(now())
        await endPastHardLimit(this.#options.log, this.overdue)
        await this.#trimmer.dropPages()
      })
    }
    await this.#recordReads()
  }

  /** The target can lie beyond an unfinished rise, because expiry reduces the copies for which that rise lacks room. */
  async #raiseFloor(): Promise<void> {
    const { view, config } = this.#options
    const { target, expiry } = await this.#steps.run(
      async (): Promise<{ target: LogPosition; expiry?: Expiry }> => {
        const { position: floor, rising } = view.floors
        if (this.#rules !== rulesOf(config)) this.#forgetOverdue()
        const { position, yielding, isExhausted } = await this.#planner.plan(rising)
        this.#isExhausted = isExhausted
        if (position <= floor) return { target: floor }
        const mark = await markAt(this.#options, position)
        if (view.isCompacting && position > rising) await this.#trimmer.trim(mark, yielding)
        return view.isCompacting ? { target: rising } : { target: position, expiry: { mark, yielding } }
      },
    )
    await this.#raiser.raise(target, expiry)
  }

  #forgetOverdue(): void {
    this.#planner.clear()
    this.#rules = rulesOf(this.#options.config)
    this.#agedSince = 0
    this.#isExhausted = false
  }

  /** A pull consumer that stores its own offsets seems to be owed everything, until the log records how far it has pulled. */
  async #recordReads(): Promise<void> {
    const { view, uses, hasSpace } = this.#options
    for (const { holder } of hasSpace() ? this.overdue.account.holdings : []) {
      const [topic, group] = [view.topicById(holder.topicId), view.group(holder.name)]
      if (holder.kind === 'subscription' && topic !== undefined && group !== undefined)
        await uses.recordReads(topic, [group], 'none')
    }
  }

  /** Trims the expired messages of segments that stay, such as the newest one, which a quiet group never fills. */
  async #trimAged(since: Millis): Promise<void> {
    const slackMs = Math.min(AGED_SLACK_MS_MAX, this.#retentionMs * AGED_SLACK_SHARE)
    if (Math.abs(since - this.#agedSince) < slackMs) return
    const mark = await agedMark(this.#options, this.#raiser.start, since)
    if (mark !== undefined) await this.#trimmer.trim(mark)
    this.#agedSince = since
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

  /** The start of the retention time. */
  get #since(): Millis {
    return millis(Math.max(0, this.#options.now() - this.#retentionMs))
  }
}
