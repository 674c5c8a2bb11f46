/**
 * Maps message ids and keys to queue offsets (RocketMQ: Index). Each member derives it from its own committed queues,
 * in a separate directory that can be deleted at any time and is then rebuilt. It is not part of the log or the digest.
 *
 * Messages are indexed right after they are applied, while their bytes are in memory, so the cost of the index limits
 * the send rate and the index cannot fall behind. A queue with a message that is no longer in memory *lags* until the
 * backfill has caught up with it (backfill.ts).
 *
 * Messages that retention deleted are not returned, and their words are removed later (index-reclaimer.ts).
 * Hashes can collide, so the caller must compare the message itself.
 * A crash loses the buffered words, whose messages are then indexed again. Damaged rows are never used: they cause a
 * rebuild.
 *
 * A background job with a share of the thread would fall behind at some send rate, and would then pay for disk reads
 * too.
 */
import type { LogIndex, QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { skipGap } from '../../base/gaps.ts'
import { JobHealth } from '../../base/health/job-health.ts'
import { INDEX_CANDIDATES_MAX } from '../../base/limits.ts'
import type { Kv } from '../../base/ports.ts'
import { QUERIES } from '../../base/scheduler.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import type { BrokerContext } from '../context.ts'
import type { Pointer, QueueNumber, TopicId } from '../machine/commands.ts'
import { isLightQueue } from '../machine/queue/light-queues.ts'
import type { QueueView } from '../machine/view.ts'
import { AppliedMessages, NUMBERS_PER_MESSAGE } from './applied-messages.ts'
import { backfillRound } from './backfill.ts'
import { IndexReclaimer } from './index-reclaimer.ts'
import { locationsWithHash } from './index-rows.ts'
import { IndexDamaged, IndexStore, known } from './index-store.ts'
import type { MessageLocation } from './message-location.ts'
import { topicHash, WordReader } from './message-words.ts'
import { RetainedOffsets } from './retained-offsets.ts'
import { WordRun } from './word-run.ts'
import { sharedPauseMs, SLOW_ROUND_MS } from '../shared-rounds.ts'

/** Applied messages are indexed together once they have this many bytes. It is far less than the log's tail cache. */
const APPLIED_BYTES_MAX = 256 * 1024
/** The interval of maintenance, and of retries after a failure. An index with nothing to do waits for the slow round. */
const IDLE_MS = 1_000
/** The sleep between rounds of the backfill unless a query is waiting. */
const ROUND_INTERVAL_MS = 20
/** How often a waiting query checks the progress. */
const POLL_INTERVAL_MS = 5
/**
 * Words that are buffered before they are stored as a run. Large runs cost less per word, but a crash loses more. So a
 * run also ends at `RUN_BYTES_MAX` of messages, and at a quarter of its words if it is older than `RUN_MS`.
 */
const RUN_WORDS = 65_536
const RUN_BYTES_MAX = 256 * 1024 * 1024
const RUN_MS = 5_000
/** The pause between rebuilds doubles while damage recurs, so that a failing disk is not rewritten in a loop. */
const REBUILD_PAUSE_MS_MIN = 1_000
const REBUILD_PAUSE_MS_MAX = 3_600_000

export interface MessageIndexOptions
  extends Pick<BrokerContext, 'view' | 'reader' | 'clock' | 'logger' | 'scheduler'> {
  readonly kv: Kv
  /** Closes and deletes the store in use, and opens an empty one. */
  readonly recreate: (reason: string) => Promise<Kv>
  /** This member's applied index. */
  readonly applied: () => LogIndex
  /** The backfill waits while this is true. */
  readonly isDiskScarce?: () => boolean
  /** The free space of the disk, including its reserve. Unlimited by default. */
  readonly freeBytes?: () => number
  /** Overrides `RUN_WORDS`. Must be at least the maximum number of words of one message. */
  readonly runWords?: number
}

export class MessageIndex {
  readonly health: JobHealth
  readonly retained: RetainedOffsets
  readonly #options: MessageIndexOptions
  /** The offset before which a queue is indexed. */
  readonly #progress: Map<QueueNumber, number>
  /** Applied messages that are not indexed yet, in log order. */
  #applied = new AppliedMessages()
  /** Queues that need the backfill, in the order of their turns. */
  readonly #lagging = new Set<QueueNumber>()
  /** Lagging queues that could not be read, and when to try again. They do not hold up the others. */
  readonly #retryMono = new Map<QueueNumber, number>()
  /** The run that takes new words. */
  #open: WordRun
  #openBytes = 0
  #openedMono: number
  /** The run before it until that is stored, and then empty. */
  #closed: WordRun
  readonly #writes = new Mutex()
  #rows: IndexStore
  /** Damage that was found. Until the store is replaced, nothing is indexed or looked up. */
  #damage: IndexDamaged | undefined
  #rebuiltMono = Number.NEGATIVE_INFINITY
  #rebuildPauseMs = REBUILD_PAUSE_MS_MIN
  #maintainedMono = Number.NEGATIVE_INFINITY
  /** `health.failuresTotal` at that time. */
  #failuresSeen = 0
  /** The pass of the reclaimer that is in progress. Never rejects. */
  #reclaiming: Promise<void> | undefined
  /** `view.compactedTo` at the start of the last complete pass. The pass after a compaction of the log is thorough. */
  #compactedTo: number
  #waiting = 0
  /** The loop waits for the slow round. */
  #isResting = false
  #wake: () => void = () => undefined
  /** Shortens the pause of a resting loop to the usual interval. */
  #endRest: () => void = () => undefined

  private constructor(options: MessageIndexOptions, rows: IndexStore, progress: Map<QueueNumber, number>) {
    this.#options = options
    this.health = new JobHealth(
      'message_index',
      'the message index could not process a queue or its runs',
      options,
    )
    this.retained = new RetainedOffsets(options.view)
    this.#rows = rows
    this.#progress = progress
    this.#compactedTo = options.view.compactedTo
    this.#open = new WordRun(options.runWords ?? RUN_WORDS)
    this.#closed = new WordRun(options.runWords ?? RUN_WORDS)
    this.#openedMono = options.clock.mono()
  }

  /** Resumes from the rows in `kv`. Throws DATA_DAMAGED for rows that are damaged or of another version. */
  static async open(options: MessageIndexOptions): Promise<MessageIndex> {
    const { store, progress } = await IndexStore.open(options.kv)
    return new MessageIndex(options, store, progress)
  }

  /** Messages of all queues that are not indexed yet. Visits every queue. */
  get behind(): number {
    let messages = 0
    for (const queue of this.#options.view.queues()) {
      if (!isLightQueue(queue)) messages += Math.max(0, this.retained.countFrom(queue, this.#nextOf(queue)))
    }
    return messages
  }

  get isBackfilling(): boolean {
    return this.#lagging.size > 0 || this.#damage !== undefined
  }

  /** Indexes committed messages until the signal aborts, then stores the buffered words. Failures are retried. */
  async run(signal: AbortSignal): Promise<void> {
    const { view, clock } = this.#options
    const unwatch = view.watchAppends((queue, offset, pointer) => this.#appended(queue, offset, pointer))
    this.#findLagging(view.queues())
    while (!signal.aborted) {
      if (this.#damage !== undefined) await this.#rebuild(this.#damage)
      const hadMessages = this.#applied.bytes > 0
      this.#indexApplied()
      const isWorking = this.#damage === undefined && (await this.#backfill())
      await this.#maintain(signal)
      const busyMs = this.#waiting > 0 ? 0 : ROUND_INTERVAL_MS
      const isRest = !hadMessages && !this.#hasWork()
      const idleMs = sharedPauseMs(clock, isRest ? SLOW_ROUND_MS : IDLE_MS)
      await this.#pause(isWorking && this.#isBackfillDue ? busyMs : idleMs, isRest, signal)
    }
    unwatch()
    await this.#reclaiming
    this.#indexApplied()
    await this.#storeClosed()
    this.#closeRun()
    await this.#storeClosed()
  }

  #hasWork(): boolean {
    const isFailing = this.health.failuresTotal !== this.#failuresSeen
    return this.#applied.bytes > 0 || this.isBackfilling || !this.#closed.isEmpty || isFailing
  }

  /** Runs inside `apply`, so it only takes note. The microtask runs when the committed entries are applied. */
  #appended(queue: QueueNumber, offset: QueueOffset, pointer: Pointer): void {
    const wasDue = this.#applied.bytes >= APPLIED_BYTES_MAX
    this.#applied.add(queue, offset, pointer)
    if (this.#isResting) this.#endRest()
    if (!wasDue && this.#applied.bytes >= APPLIED_BYTES_MAX) queueMicrotask(() => this.#indexApplied())
  }

  /** Indexes the applied messages from memory, and leaves the others to the backfill. */
  #indexApplied(): void {
    const { view, reader } = this.#options
    const { spans, numbers } = this.#applied
    this.#applied = new AppliedMessages()
    const wasDue = this.#isBackfillDue
    let at = 0
    for (const span of spans) {
      const bytes = reader.cachedNoCopy(span)
      const words = bytes && new WordReader(bytes)
      for (let i = 0, end = 0; i < span.count; i++, at += NUMBERS_PER_MESSAGE) {
        const queue = view.queue(numbers[at] as QueueNumber)
        const offset = numbers[at + 1] as QueueOffset
        const size = numbers[at + 2] as number
        end += size
        if (queue === undefined) continue
        const next = this.#nextOf(queue)
        if (offset < next) continue
        const isAdded =
          offset === next &&
          words !== undefined &&
          this.#add(queue.queue, offset, size, words.hashes, words.read(end - size, end, queue.topicId))
        if (!isAdded) this.#lagging.add(queue.queue)
      }
    }
    if (!wasDue && this.#isBackfillDue) this.#wake()
  }

  get #isBackfillDue(): boolean {
    return this.#damage === undefined && this.#lagging.size > this.#retryMono.size
  }

  /** Adds the next message of a queue, with the first `count` of `words`. False if both runs are full. */
  #add(
    queue: QueueNumber,
    offset: QueueOffset,
    size: number,
    words: readonly number[],
    count: number,
  ): boolean {
    const isFull = !this.#open.hasRoom(count) || this.#openBytes >= RUN_BYTES_MAX
    if (isFull) {
      if (!this.#closeRun()) return false
      void this.#storeClosed()
    }
    this.#open.add(words, queue, offset, count)
    this.#openBytes += size
    this.#progress.set(queue, offset + 1)
    return true
  }

  /** Starts a new run. False if the one before is not stored yet. */
  #closeRun(): boolean {
    const spare = this.#closed
    if (!spare.isEmpty) return false
    this.#closed = this.#open
    this.#open = spare
    this.#openBytes = 0
    this.#openedMono = this.#options.clock.mono()
    return true
  }

  #storeClosed(): Promise<boolean> {
    return this.#write(async () => {
      if (this.#closed.isEmpty || this.#damage !== undefined) return
      await this.#rows.append(this.#closed, this.#options.applied())
      this.#closed.clear()
    })
  }

  /** Changes the store after all earlier changes. False if that failed. */
  async #write(change: () => Promise<void>): Promise<boolean> {
    try {
      await this.#writes.run(change)
      return true
    } catch (error) {
      this.#failed(error)
      return false
    }
  }

  #failed(error: unknown): void {
    if (error instanceof IndexDamaged) this.#damage = error
    this.health.failed(error, { what: 'runs' })
    if (this.#isResting) this.#wake()
  }

  #findLagging(queues: Iterable<QueueView>): void {
    for (const queue of queues)
      if (!isLightQueue(queue) && this.#nextOf(queue) < queue.nextOffset) this.#lagging.add(queue.queue)
  }

  /** Indexes one round of the lagging queues. False if its words could not be stored. */
  async #backfill(): Promise<boolean> {
    const { reader, clock } = this.#options
    if (this.#options.isDiskScarce?.() === true) return false
    const queues = this.#dueQueues()
    if (queues.length === 0) return true
    const startedMono = clock.mono()
    const nextOf = (queue: QueueView): number => this.#nextOf(queue)
    const failed = ({ queue }: QueueView, error: unknown): void => {
      this.#retryMono.set(queue, clock.mono() + IDLE_MS)
      this.health.failed(error, { what: queue })
    }
    const served = new Set<QueueNumber>()
    const round = await backfillRound(queues, { reader, retained: this.retained, nextOf, failed })
    for (const { queue, offset, pointer, words } of round) {
      served.add(queue.queue)
      if (words === undefined) continue
      while (offset === nextOf(queue) && !this.#add(queue.queue, offset, pointer.size, words, words.length)) {
        if (!(await this.#storeClosed()) || this.#damage !== undefined) return false
      }
    }
    for (const queue of served) {
      if ((this.#retryMono.get(queue) ?? 0) <= startedMono) this.#retryMono.delete(queue)
      this.#lagging.delete(queue)
      this.#lagging.add(queue)
    }
    return true
  }

  /** The lagging queues that can be read now. Forgets those that have caught up or were deleted. */
  #dueQueues(): QueueView[] {
    const mono = this.#options.clock.mono()
    const due: QueueView[] = []
    for (const number of this.#lagging) {
      const queue = this.#options.view.queue(number)
      if (queue === undefined || this.#nextOf(queue) >= queue.nextOffset) {
        this.#lagging.delete(number)
        this.#retryMono.delete(number)
      } else if ((this.#retryMono.get(number) ?? 0) <= mono) due.push(queue)
    }
    return due
  }

  /** Stores a run that is old or whose write failed, and forgets what retention has deleted. */
  async #maintain(signal: AbortSignal): Promise<void> {
    const { view, clock, applied, runWords = RUN_WORDS } = this.#options
    // Half the interval, because a shared wake-up can come early.
    if (this.#damage !== undefined || clock.mono() - this.#maintainedMono < IDLE_MS / 2) return
    this.#maintainedMono = clock.mono()
    if (this.health.failuresTotal === this.#failuresSeen && this.#retryMono.size === 0) this.health.clear()
    this.#failuresSeen = this.health.failuresTotal
    if (clock.mono() - this.#openedMono >= RUN_MS && this.#open.size >= runWords / 4) this.#closeRun()
    await this.#storeClosed()
    // While the member replays its log, it lacks queues that the index already has.
    if (applied() < this.#rows.indexedUpTo) return
    for (const queue of this.#progress.keys())
      if (view.queue(queue) === undefined) this.#progress.delete(queue)
    this.#reclaiming ??= this.#reclaim(signal).finally(() => (this.#reclaiming = undefined))
  }

  /** Runs beside the indexing, which a long pass must not delay. */
  async #reclaim(signal: AbortSignal): Promise<void> {
    const {
      view,
      applied,
      scheduler,
      clock,
      runWords = RUN_WORDS,
      freeBytes = () => Infinity,
    } = this.#options
    const store = this.#rows
    const awaitsReplay = (queue: QueueNumber): boolean =>
      applied() < store.indexedUpTo && view.queue(queue) === undefined
    const isRetained = (queue: QueueNumber, offset: number): boolean =>
      this.retained.has(queue, offset) || awaitsReplay(queue)
    const retainedEnd = (queue: QueueNumber, end: number): number =>
      awaitsReplay(queue) ? end : this.retained.endBefore(queue, end)
    const exclusively = (change: () => Promise<void>): Promise<void> => this.#writes.run(change)
    const { compactedTo } = view
    const isThorough = compactedTo !== this.#compactedTo
    const options = { store, exclusively, freeBytes, isThorough, runWords, scheduler, clock }
    try {
      await new IndexReclaimer({ ...options, isRetained, retainedEnd }).pass(signal)
      this.#compactedTo = compactedTo
    } catch (error) {
      // A rebuild closes the store under the pass.
      if (signal.aborted || store !== this.#rows || this.#damage !== undefined) return
      this.#failed(error)
    }
  }

  /** Starts again from an empty store, unless the last rebuild is too recent. */
  async #rebuild(damage: IndexDamaged): Promise<void> {
    const { clock, recreate } = this.#options
    const sinceMs = clock.mono() - this.#rebuiltMono
    if (sinceMs < this.#rebuildPauseMs) return this.health.failed(damage)
    const isRepeat = sinceMs < 2 * REBUILD_PAUSE_MS_MAX
    this.#rebuildPauseMs = isRepeat
      ? Math.min(2 * this.#rebuildPauseMs, REBUILD_PAUSE_MS_MAX)
      : REBUILD_PAUSE_MS_MIN
    this.#rebuiltMono = clock.mono()
    await this.#write(async () => {
      this.#rows = (await IndexStore.open(await recreate(damage.message))).store
      this.#progress.clear()
      this.#open.clear()
      this.#closed.clear()
      this.#findLagging(this.#options.view.queues())
      this.#damage = undefined
    })
  }

  /** Sleeps for `pauseMs`, or until a query starts waiting or a queue starts to lag. */
  async #pause(pauseMs: number, isRest: boolean, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return
    this.#isResting = isRest
    let cancel = (): void => undefined
    await new Promise<void>((resolve) => {
      const { clock } = this.#options
      cancel = clock.timer(pauseMs, resolve)
      this.#endRest = () => {
        this.#isResting = false
        cancel()
        cancel = clock.timer(sharedPauseMs(clock, IDLE_MS), resolve)
      }
      this.#wake = resolve
      signal.addEventListener('abort', this.#wake, { once: true })
    })
    this.#isResting = false
    signal.removeEventListener('abort', this.#wake)
    cancel()
  }

  /** Resolves when the current content of the queues is indexed. Throws BUSY if the signal aborts first. */
  async caughtUp(queues: readonly QueueNumber[], signal: AbortSignal): Promise<void> {
    const { view, clock } = this.#options
    this.#indexApplied()
    const ends = queues.map((queue) => view.queue(queue)?.nextOffset ?? 0)
    const isDone = (queue: QueueNumber, i: number): boolean => {
      const live = view.queue(queue)
      return live === undefined || this.#nextOf(live) >= (ends[i] ?? 0)
    }
    if (this.#damage === undefined && queues.every(isDone)) return
    this.#waiting++
    this.#wake()
    try {
      while (this.#damage !== undefined || !queues.every(isDone)) await clock.sleep(POLL_INTERVAL_MS, signal)
    } catch (error) {
      if (!signal.aborted) throw error
      throw new BrokerError('BUSY', `the index is ${this.behind} messages behind; try again`, {
        cause: error,
      })
    } finally {
      this.#waiting--
    }
  }

  /** Candidates for an id (`topic` is `null`) or a key, by hash: about the newest `INDEX_CANDIDATES_MAX`. */
  async find(topic: TopicId | null, wordHash: number): Promise<MessageLocation[]> {
    const locations = new Map<string, MessageLocation>()
    for await (const found of this.runsWith(topic, wordHash)) {
      for (const location of found) locations.set(`${location.queue}:${location.offset}`, location)
      if (locations.size >= INDEX_CANDIDATES_MAX) break
    }
    return [...locations.values()]
  }

  /**
   * As `find`, but yields all candidates, run by run, in descending offset order per queue. If a buffered run is
   * stored meanwhile, its candidates appear twice.
   */
  async *runsWith(topic: TopicId | null, wordHash: number): AsyncGenerator<readonly MessageLocation[]> {
    const { scheduler } = this.#options
    const rows = this.#rows
    const hash = topic === null ? wordHash : topicHash(topic, wordHash)
    try {
      if (this.#damage !== undefined) throw this.#damage
      const buffered = [...this.#open.find(hash), ...this.#closed.find(hash)]
      yield buffered.filter((location) => this.#isRetained(location))
      for await (const value of rows.words(hash)) {
        const locations = known(locationsWithHash(value, hash))
        if (locations.length > 0) yield locations.filter((location) => this.#isRetained(location))
        scheduler.charge(locations.length)
        if (scheduler.mustWait(QUERIES)) await scheduler.wait(QUERIES)
      }
    } catch (error) {
      if (rows === this.#rows && error instanceof IndexDamaged) this.#damage = error
      if (this.#isResting) this.#wake()
      // A rebuild closes the store under every lookup.
      if (rows === this.#rows && this.#damage === undefined) throw error
      throw new BrokerError('BUSY', 'the message index was damaged and is being rebuilt; try again', {
        cause: error,
      })
    }
  }

  #isRetained({ queue, offset }: MessageLocation): boolean {
    return this.retained.has(queue, offset)
  }

  #nextOf(queue: QueueView): number {
    const end = this.#progress.get(queue.queue) ?? 0
    return end >= queue.minOffset ? skipGap(queue.gaps, end) : this.retained.firstFrom(queue.queue, end)
  }
}
