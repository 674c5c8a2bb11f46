/**
 * Maps message ids and keys to queue offsets (RocketMQ: Index). Each member derives it from its own committed queues,
 * in a separate directory that can be deleted at any time and is then rebuilt. It is not part of the log or the digest.
 *
 * Indexing uses at most 10% of the thread unless a query is waiting. It needs a few bytes of memory per queue, plus the
 * buffered words. Messages that retention deleted are not returned. Hashes can collide, so the caller must compare the
 * message itself. A crash loses the buffered words, whose messages are then indexed again. Damaged rows are never used:
 * they cause a rebuild.
 */
import type { LogIndex, QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { JobHealth } from '../../base/health/job-health.ts'
import { INDEX_CANDIDATES_MAX } from '../../base/limits.ts'
import type { Clock, Kv, Logger } from '../../base/ports.ts'
import type { QueueNumber, TopicId } from '../machine/commands.ts'
import type { MachineView, QueueView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import { placesIn, type QueueEnds } from './index-rows.ts'
import { IndexDamaged, IndexStore, known } from './index-store.ts'
import type { MessageLocation } from './message-location.ts'
import { messageWords, topicHash } from './message-words.ts'
import { WordRun } from './word-run.ts'

/** The sleep when there is nothing to index. */
const IDLE_MS = 200
/** The minimum sleep between passes unless a query is waiting, because each pass has a fixed cost. */
const PASS_INTERVAL_MS = 20
/** Unless a query is waiting, indexing works for one slice and then sleeps `PAUSE_FACTOR` times as long. */
const SLICE_MS = 1
const PAUSE_FACTOR = 9
/** A lookup yields to the event loop after this many candidates. */
const SLICE_LOCATIONS = 2_048
/** How often a waiting query checks the progress. */
const POLL_INTERVAL_MS = 5
/** Messages that are indexed per queue and pass. */
const BLOCK_MESSAGES_MAX = 32
const BLOCK_BYTES_MAX = 1024 * 1024
/** Words that are buffered before they are stored as a run. */
const RUN_WORDS = 16_384
/** The pause between rebuilds doubles while damage recurs, so that a failing disk is not rewritten in a loop. */
const REBUILD_PAUSE_MS_MIN = 1_000
const REBUILD_PAUSE_MS_MAX = 3_600_000

export interface MessageIndexOptions {
  readonly kv: Kv
  /** Closes and deletes the store in use, and opens an empty one. */
  readonly recreate: (reason: string) => Promise<Kv>
  readonly view: MachineView
  readonly reader: MessageReader
  /** This member's applied index. */
  readonly applied: () => LogIndex
  readonly clock: Clock
  readonly logger: Logger
  /** Overrides `RUN_WORDS`. Must be at least the maximum number of words of one message. */
  readonly runWords?: number
}

export class MessageIndex {
  readonly health: JobHealth
  readonly #options: MessageIndexOptions
  /** The offset before which a queue is indexed. */
  readonly #progress: Map<QueueNumber, number>
  /** Queues whose progress is not stored yet. */
  readonly #unstored = new Set<QueueNumber>()
  readonly #words: WordRun
  #rows: IndexStore
  /** Damage that was found. Until the store is replaced, nothing is indexed or looked up. */
  #damage: IndexDamaged | undefined
  #rebuiltMono = Number.NEGATIVE_INFINITY
  #rebuildPauseMs = REBUILD_PAUSE_MS_MIN
  /** Below this applied index the member is still replaying its log, and its queues are older than the index. */
  #reach: number
  /** A fingerprint that shows whether a queue was created, deleted or trimmed since the last `#trim`. */
  #floors = ''
  #waiting = 0
  #wake: () => void = () => undefined
  #sliceBegan = 0

  private constructor(options: MessageIndexOptions, rows: IndexStore) {
    this.#options = options
    this.health = new JobHealth(
      'message_index',
      'the message index could not process a queue or its runs',
      options,
    )
    this.#rows = rows
    this.#progress = new Map(rows.progress)
    this.#reach = rows.reach
    this.#words = new WordRun(options.runWords ?? RUN_WORDS)
  }

  /** Resumes from the rows in `kv`. Throws DATA_DAMAGED for rows that are damaged or of another version. */
  static async open(options: MessageIndexOptions): Promise<MessageIndex> {
    return new MessageIndex(options, await IndexStore.open(options.kv))
  }

  /** Messages of all queues that are not indexed yet. Visits every queue. */
  get behind(): number {
    let messages = 0
    for (const queue of this.#options.view.queues()) {
      if (queue.nextOffset > queue.minOffset) messages += queue.nextOffset - this.#nextOf(queue)
    }
    return messages
  }

  /** Indexes committed messages until the signal aborts, then stores the buffered words. Failures are retried. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#options
    while (!signal.aborted) {
      this.#sliceBegan = clock.mono()
      const { failuresTotal } = this.health
      if (this.#damage !== undefined) await this.#rebuild(this.#damage)
      const did = this.#damage === undefined && (await this.#pass(signal))
      if (this.health.failuresTotal === failuresTotal) this.health.clear()
      await this.#pause(did ? this.#pauseAfter(PASS_INTERVAL_MS) : IDLE_MS, signal)
    }
    if (this.#damage === undefined) await this.#tried('runs', () => this.#store())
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
    await this.#tried('runs', async () => {
      this.#rows = await IndexStore.open(await recreate(damage.message))
      this.#progress.clear()
      this.#unstored.clear()
      this.#words.clear()
      this.#reach = 0
      this.#damage = undefined
    })
  }

  /** The sleep time that the work of the current slice requires. */
  #pauseAfter(leastMs: number): number {
    if (this.#waiting > 0) return 0
    return Math.max(leastMs, PAUSE_FACTOR * (this.#options.clock.mono() - this.#sliceBegan))
  }

  /** Sleeps for `pauseMs`, or until a query starts waiting. */
  async #pause(pauseMs: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return
    let cancel = (): void => undefined
    await new Promise<void>((resolve) => {
      cancel = this.#options.clock.timer(pauseMs, resolve)
      this.#wake = resolve
      signal.addEventListener('abort', this.#wake, { once: true })
    })
    signal.removeEventListener('abort', this.#wake)
    cancel()
    this.#sliceBegan = this.#options.clock.mono()
  }

  /** Resolves when the current content of the queues is indexed. Throws BUSY if the signal aborts first. */
  async caughtUp(queues: readonly QueueNumber[], signal: AbortSignal): Promise<void> {
    const { view, clock } = this.#options
    const ends = queues.map((queue) => view.queue(queue)?.nextOffset ?? 0)
    const isDone = (queue: QueueNumber, i: number): boolean => {
      const live = view.queue(queue)
      return live === undefined || this.#nextOf(live) >= (ends[i] ?? 0)
    }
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
   * As `find`, but yields all candidates, run by run, in descending offset order per queue. If the buffered run is
   * stored meanwhile, its candidates appear twice.
   */
  async *runsWith(topic: TopicId | null, wordHash: number): AsyncGenerator<readonly MessageLocation[]> {
    const { clock } = this.#options
    const rows = this.#rows
    const hash = topic === null ? wordHash : topicHash(topic, wordHash)
    let inSlice = 0
    try {
      if (this.#damage !== undefined) throw this.#damage
      yield this.#words.find(hash).filter((location) => this.#isRetained(location))
      for await (const value of rows.words(hash)) {
        const locations = known(placesIn(value, hash))
        if (locations.length > 0) yield locations.filter((location) => this.#isRetained(location))
        inSlice += locations.length
        if (inSlice < SLICE_LOCATIONS) continue
        inSlice = 0
        await new Promise<void>((resolve) => clock.timer(0, resolve))
      }
    } catch (error) {
      if (rows === this.#rows && error instanceof IndexDamaged) this.#damage = error
      // A rebuild closes the store under every lookup.
      if (rows === this.#rows && this.#damage === undefined) throw error
      throw new BrokerError('BUSY', 'the message index was damaged and is being rebuilt; try again', {
        cause: error,
      })
    }
  }

  #isRetained({ queue, offset }: MessageLocation): boolean {
    const live = this.#options.view.queue(queue)
    return live !== undefined && offset >= live.minOffset
  }

  #nextOf(queue: QueueView): number {
    return Math.max(this.#progress.get(queue.queue) ?? 0, queue.minOffset)
  }

  /** Indexes a block of each queue with new messages, then deletes obsolete runs. False if nothing was indexed. */
  async #pass(signal: AbortSignal): Promise<boolean> {
    if (this.#options.applied() < this.#reach) return false
    let did = false
    let minOffsets = 0
    let queues = 0
    for (const queue of this.#options.view.queues()) {
      if (signal.aborted || this.#damage !== undefined) return false
      minOffsets += queue.minOffset
      queues++
      if (this.#nextOf(queue) >= queue.nextOffset) continue
      if (await this.#tried(queue.queue, () => this.#addBlock(queue))) did = true
      const isSliceOver = this.#options.clock.mono() - this.#sliceBegan >= SLICE_MS
      if (isSliceOver) await this.#pause(this.#pauseAfter(0), signal)
    }
    await this.#trim(`${minOffsets} in ${queues}`)
    return did
  }

  /** One queue that cannot be read does not hold up the others. */
  async #tried(what: QueueNumber | 'runs', work: () => Promise<void>): Promise<boolean> {
    try {
      await work()
      return true
    } catch (error) {
      if (error instanceof IndexDamaged) this.#damage = error
      this.health.failed(error, { what })
      return false
    }
  }

  /** Indexes the next messages of a queue. Those that retention deleted meanwhile contribute no words. */
  async #addBlock(queue: QueueView): Promise<void> {
    const { reader } = this.#options
    const { queue: number, topicId } = queue
    const first = this.#nextOf(queue)
    const last = Math.min(queue.nextOffset, first + BLOCK_MESSAGES_MAX)
    let pointerOf = reader.cachedPointers()
    for (let bytes = 0, at = first; at < last && bytes < BLOCK_BYTES_MAX; at++) {
      const offset = at as QueueOffset
      const pointer = pointerOf(number, offset)
      let stored = pointer && reader.cachedNoCopy(pointer)
      if (stored === undefined) {
        stored = await reader.readNoCopy(number, offset, pointer)
        pointerOf = reader.cachedPointers()
      }
      const words = stored === undefined ? [] : messageWords(stored, topicId)
      if (!this.#words.hasRoom(words.length)) {
        await this.#store()
        pointerOf = reader.cachedPointers()
      }
      for (const hash of words) this.#words.add(hash, number, at)
      this.#progress.set(number, at + 1)
      this.#unstored.add(number)
      bytes += stored?.byteLength ?? 0
    }
  }

  /** Stores the buffered words as a run, with the corresponding progress. */
  async #store(): Promise<void> {
    if (this.#unstored.size === 0) return
    const progress = new Map<QueueNumber, number>()
    for (const queue of this.#unstored) {
      const next = this.#progress.get(queue)
      if (next !== undefined) progress.set(queue, next)
    }
    await this.#rows.append(this.#words, progress, this.#options.applied())
    this.#words.clear()
    this.#unstored.clear()
  }

  /** If `floors` changed, deletes runs with no retained message, and the progress of deleted queues. */
  async #trim(floors: string): Promise<void> {
    if (floors === this.#floors) return
    const isDone = await this.#tried('runs', async () => {
      for await (const [run, ends] of this.#rows.runs()) {
        if (!this.#isNeeded(ends)) await this.#rows.deleteRun(run)
      }
      for (const queue of this.#progress.keys()) {
        if (this.#options.view.queue(queue) !== undefined) continue
        await this.#rows.deleteProgress(queue)
        this.#progress.delete(queue)
        this.#unstored.delete(queue)
      }
    })
    if (isDone) this.#floors = floors
  }

  #isNeeded(ends: QueueEnds): boolean {
    for (const [number, end] of ends) {
      const queue = this.#options.view.queue(number)
      if (queue !== undefined && end > queue.minOffset) return true
    }
    return false
  }
}
