/**
 * Where messages stand that have an id or a key: RocketMQ's Index. Each member derives it from its own committed
 * queues, in a folder of its own that may be deleted at any time: it is then made again. Nothing of it is in the
 * log or in the digest.
 *
 * Promises: it works beside everything else, a part of a second in ten at most, unless somebody waits for it; memory
 * is a few bytes a queue and the words that wait to be stored; what retention took away is not found. An entry may
 * be wrong (two words with one hash), so whoever looks something up compares the message itself. A crash loses the
 * words that waited: their messages are read again.
 */
import type { LogIndex, QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { JobHealth } from '../../base/job-health.ts'
import { INDEX_CANDIDATES_MAX } from '../../base/limits.ts'
import type { Clock, Kv, KvWrite, Logger } from '../../base/ports.ts'
import type { QueueNumber, TopicId } from '../machine/commands.ts'
import type { MachineView, QueueView } from '../machine/view.ts'
import type { MessageReader } from '../message-reader.ts'
import {
  decodeNumber,
  decodeRun,
  encodeNumber,
  placesIn,
  PROGRESS_RANGE,
  progressKey,
  queueOfProgress,
  type QueueEnds,
  REACH_KEY,
  RUN_RANGE,
  runKey,
  runOf,
  WORD_ROWS,
  wordsKey,
  wordsRange,
} from './index-rows.ts'
import { allQueuesOf } from '../topic-queues.ts'
import type { MessagePlace } from './message-place.ts'
import { messageWords, topicHash } from './message-words.ts'
import { WordRun } from './word-run.ts'

/** How long it rests when nothing is left to do. */
const IDLE_MS = 200
/** It rests at least so long after it went through the queues, while nobody waits: each time costs something. */
const APART_MS = 20
/** It works so long at a time, and then rests so many times as long, while nobody waits. */
const SLICE_MS = 1
const REST_FACTOR = 9
/** After so many places a look lets others run. */
const SLICE_PLACES = 2_048
/** How often somebody who waits looks again. */
const LOOK_MS = 5
/** Messages of one queue that are indexed before it is the next one's turn. */
const BLOCK_MESSAGES_MAX = 32
const BLOCK_BYTES_MAX = 1024 * 1024
/** Words that are gathered before they are stored. */
const RUN_WORDS = 16_384

export interface MessageIndexOptions {
  readonly kv: Kv
  readonly view: MachineView
  readonly reader: MessageReader
  /** What this member has applied. */
  readonly applied: () => LogIndex
  readonly clock: Clock
  readonly logger: Logger
  /** Words that are gathered before they are stored, at least the most of one message; RUN_WORDS if not given. */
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
  #lastRun: number
  /** Before it, the queues of this member are older than what is indexed: its log is still being applied. */
  readonly #reach: number
  /** Tells whether a queue came, went or was trimmed since runs were last looked through. */
  #floors = ''
  #waiting = 0
  #wake: () => void = () => undefined
  #sliceBegan = 0

  private constructor(
    options: MessageIndexOptions,
    stored: { readonly progress: Map<QueueNumber, number>; readonly lastRun: number; readonly reach: number },
  ) {
    this.#options = options
    this.health = new JobHealth(
      'message_index',
      'the message index could not go on with a queue or its runs',
      options,
    )
    this.#progress = stored.progress
    this.#lastRun = stored.lastRun
    this.#reach = stored.reach
    this.#words = new WordRun(options.runWords ?? RUN_WORDS)
  }

  /** Goes on with what `kv` holds. Throws DATA_DAMAGED for rows of another version: delete the folder then. */
  static async open(options: MessageIndexOptions): Promise<MessageIndex> {
    const { kv } = options
    const progress = new Map<QueueNumber, number>()
    for await (const rows of kv.scan(...PROGRESS_RANGE)) {
      for (const [key, value] of rows) progress.set(queueOfProgress(key), known(decodeNumber(value)))
    }
    const reach = await kv.get(REACH_KEY)
    return new MessageIndex(options, {
      progress,
      lastRun: await lastRunOf(kv),
      reach: reach === undefined ? 0 : known(decodeNumber(reach)),
    })
  }

  /** Messages of all queues that are not indexed yet. */
  get behind(): number {
    let messages = 0
    for (const queue of this.#queues()) messages += queue.nextOffset - this.#nextOf(queue)
    return messages
  }

  /** Indexes what is committed until the signal aborts, and stores what waits then. What does not work is tried again. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#options
    while (!signal.aborted) {
      this.#sliceBegan = clock.mono()
      const { failuresTotal } = this.health
      const did = await this.#pass(signal)
      if (this.health.failuresTotal === failuresTotal) this.health.clear()
      await this.#rest(did ? this.#restAfter(APART_MS) : IDLE_MS, signal)
    }
    await this.#tried('runs', () => this.#store())
  }

  /** How long to rest after what was done since the slice began. */
  #restAfter(leastMs: number): number {
    if (this.#waiting > 0) return 0
    return Math.max(leastMs, REST_FACTOR * (this.#options.clock.mono() - this.#sliceBegan))
  }

  /** Rests so long, or until somebody waits. */
  async #rest(restMs: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return
    let cancel = (): void => undefined
    await new Promise<void>((resolve) => {
      cancel = this.#options.clock.timer(restMs, resolve)
      this.#wake = resolve
      signal.addEventListener('abort', this.#wake, { once: true })
    })
    signal.removeEventListener('abort', this.#wake)
    cancel()
    this.#sliceBegan = this.#options.clock.mono()
  }

  /** Resolves when everything is indexed that the queues hold now. Throws BUSY when the signal aborts before. */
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
      while (!queues.every(isDone)) await clock.sleep(LOOK_MS, signal)
    } catch (error) {
      if (!signal.aborted) throw error
      throw new BrokerError('BUSY', `the index is ${this.behind} messages behind; try again`, {
        cause: error,
      })
    } finally {
      this.#waiting--
    }
  }

  /** Messages that may have this id (`topic` `null`) or key, by its hash. About INDEX_CANDIDATES_MAX, of the newest. */
  async find(topic: TopicId | null, wordHash: number): Promise<MessagePlace[]> {
    const places = new Map<string, MessagePlace>()
    for await (const found of this.runsWith(topic, wordHash)) {
      for (const place of found) places.set(`${place.queue}:${place.offset}`, place)
      if (places.size >= INDEX_CANDIDATES_MAX) break
    }
    return [...places.values()]
  }

  /**
   * As `find`, but all of them, run by run, those of each queue from its end backwards. The newest run may be stored
   * meanwhile: then its places come twice.
   */
  async *runsWith(topic: TopicId | null, wordHash: number): AsyncGenerator<readonly MessagePlace[]> {
    const { kv, clock } = this.#options
    const hash = topic === null ? wordHash : topicHash(topic, wordHash)
    yield this.#words.find(hash).filter((place) => this.#isThere(place))
    let inSlice = 0
    for await (const rows of kv.scan(...wordsRange(hash))) {
      for (const [, value] of rows) {
        const places = known(placesIn(value, hash))
        if (places.length > 0) yield places.filter((place) => this.#isThere(place))
        inSlice += places.length
        if (inSlice < SLICE_PLACES) continue
        inSlice = 0
        await new Promise<void>((resolve) => clock.timer(0, resolve))
      }
    }
  }

  #isThere({ queue, offset }: MessagePlace): boolean {
    const live = this.#options.view.queue(queue)
    return live !== undefined && offset >= live.minOffset
  }

  *#queues(): Generator<QueueView> {
    const { view } = this.#options
    for (const topic of view.topics()) {
      for (const number of allQueuesOf(view, topic)) {
        const queue = view.queue(number)
        if (queue !== undefined) yield queue
      }
    }
  }

  #nextOf(queue: QueueView): number {
    return Math.max(this.#progress.get(queue.queue) ?? 0, queue.minOffset)
  }

  /** A block of each queue that has something new, and runs that are over. False when there was nothing to do. */
  async #pass(signal: AbortSignal): Promise<boolean> {
    if (this.#options.applied() < this.#reach) return false
    let did = false
    let minOffsets = 0
    let queues = 0
    for (const queue of this.#queues()) {
      if (signal.aborted) return false
      minOffsets += queue.minOffset
      queues++
      if (this.#nextOf(queue) >= queue.nextOffset) continue
      if (await this.#tried(queue.queue, () => this.#addBlock(queue))) did = true
      const isSliceOver = this.#options.clock.mono() - this.#sliceBegan >= SLICE_MS
      if (isSliceOver) await this.#rest(this.#restAfter(0), signal)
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
      this.health.failed(error, { what })
      return false
    }
  }

  /** The words of the next messages. What retention took meanwhile has none. */
  async #addBlock(queue: QueueView): Promise<void> {
    const { reader } = this.#options
    const { queue: number, topicId } = queue
    const first = this.#nextOf(queue)
    const last = Math.min(queue.nextOffset, first + BLOCK_MESSAGES_MAX)
    let pointerOf = reader.cachedPointers()
    for (let bytes = 0, at = first; at < last && bytes < BLOCK_BYTES_MAX; at++) {
      const offset = at as QueueOffset
      const pointer = pointerOf(number, offset)
      let stored = pointer && reader.glance(pointer)
      if (stored === undefined) {
        stored = await reader.skim(number, offset, pointer)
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

  /** Stores the words that wait as a run, with the progress that they stand for. */
  async #store(): Promise<void> {
    if (this.#unstored.size === 0) return
    const run = this.#lastRun + 1
    const writes = this.#words.size === 0 ? [] : this.#words.writes(run)
    for (const queue of this.#unstored) {
      const next = this.#progress.get(queue)
      if (next !== undefined) writes.push({ key: progressKey(queue), value: encodeNumber(next) })
    }
    writes.push({ key: REACH_KEY, value: encodeNumber(this.#options.applied()) })
    await this.#options.kv.batch(writes)
    this.#lastRun = run
    this.#words.clear()
    this.#unstored.clear()
  }

  /** Takes out runs of which nothing is left, and the progress of queues that are gone, if anything changed. */
  async #trim(floors: string): Promise<void> {
    if (floors === this.#floors) return
    const isDone = await this.#tried('runs', async () => {
      for await (const rows of this.#options.kv.scan(...RUN_RANGE)) {
        for (const [key, value] of rows) {
          if (!this.#isNeeded(known(decodeRun(value)))) await this.#options.kv.batch(rowsOfRun(runOf(key)))
        }
      }
      for (const queue of this.#progress.keys()) {
        if (this.#options.view.queue(queue) !== undefined) continue
        await this.#options.kv.batch([{ key: progressKey(queue), value: null }])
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

/** Takes a run out. */
function rowsOfRun(run: number): KvWrite[] {
  const writes: KvWrite[] = [{ key: runKey(run), value: null }]
  for (let row = 0; row < WORD_ROWS; row++) writes.push({ key: wordsKey(row, run), value: null })
  return writes
}

async function lastRunOf(kv: Kv): Promise<number> {
  for await (const rows of kv.scan(...RUN_RANGE)) {
    const newest = rows[0]
    if (newest !== undefined) return runOf(newest[0])
  }
  return 0
}

function known<T>(row: T | undefined): T {
  if (row !== undefined) return row
  throw new BrokerError(
    'DATA_DAMAGED',
    'the message index is of another version; delete the folder "index" of the data folder',
  )
}
