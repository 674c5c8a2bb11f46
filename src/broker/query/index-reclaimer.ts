/**
 * Keeps the size of the message index proportional to the retained messages: rewrites sparse runs without the words of
 * deleted messages, merges small runs, and compacts the store so that its files shrink.
 *
 * The scheduler limits the reclaimer's share of the thread. Lookups and appends wait only for the one batch that replaces
 * a group of runs.
 *
 * A run mixes all topics, so a few long-lived messages would keep the words of all others.
 */
import type { Clock } from '../../base/ports.ts'
import { ITEM_UNITS, jobOwner, type Scheduler } from '../../base/scheduler.ts'
import { MIB, SECOND_MS } from '../../base/units.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { retainedWords, runBytes, WORD_ROWS, wordCount } from './index-rows.ts'
import type { IndexStore } from './index-store.ts'
import { estimateOf, groupsToRewrite, type IsRetained, profileOf, type RunEstimate } from './run-profile.ts'

const OWNER = jobOwner('index')
/** The runs without a profile that one pass reads. Only versions before 1.0 write such runs. */
const SURVEYS_MAX = 16
/** A pass estimates every run, so it ends with a rest of one second for each this many runs. */
const RUNS_PER_SECOND = 4_096
/** Before a further slice of a compaction, the reclaimer rests for this multiple of the time that the last one took. */
const REST_FACTOR = 1 / 4
/**
 * Every run has rows all over the key space, so a compaction rewrites the whole store. It is due when the replaced rows
 * reach this share of the current ones, and the minimum.
 */
const GARBAGE_SHARE = 1 / 4
const GARBAGE_BYTES_MIN = MIB
const SLICE_BYTES = 32 * MIB
/** About the output of one step of a LevelDB compaction, which exists beside its input. A failed write stops the store. */
const STEP_BYTES = 16 * MIB
/** The share of the free space that rewritten runs may take before a compaction removes their predecessors. */
const REWRITTEN_FREE_SHARE = 1 / 4

export interface IndexReclaimerOptions {
  readonly store: IndexStore
  readonly isRetained: IsRetained
  /** The end of a queue's retained offsets before `end`; 0 if there is none. */
  readonly retainedEnd: (queue: QueueNumber, end: number) => number
  /** Runs a change of the store while no other is in progress. */
  readonly exclusively: (change: () => Promise<void>) => Promise<void>
  /** The free space of the disk, including its reserve. */
  readonly freeBytes: () => number
  /** Frees even small shares of the runs and the store, at the cost of rewriting the rest. */
  readonly isThorough: boolean
  /** The most words of an appended run. */
  readonly runWords: number
  readonly scheduler: Scheduler
  readonly clock: Clock
}

export class IndexReclaimer {
  readonly #options: IndexReclaimerOptions

  constructor(options: IndexReclaimerOptions) {
    this.#options = options
  }

  /** Does the work that is due. Rejects if the store fails or the signal aborts. Passes must not overlap. */
  async pass(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    await this.#survey(signal)
    await this.#reclaim(await this.#estimates(signal), signal)
    const restMs = Math.floor(store.runs.size / RUNS_PER_SECOND) * SECOND_MS
    if (restMs > 0) await clock.sleep(restMs, signal)
  }

  async #reclaim(estimates: readonly (RunEstimate | undefined)[], signal: AbortSignal): Promise<void> {
    const { store, freeBytes, runWords, isThorough } = this.#options
    const retainedBytes = estimates.reduce((sum, one) => sum + runBytes(one?.retainedEntries ?? runWords), 0)
    const retainedEntries = estimates.reduce((sum, one) => sum + (one?.retainedEntries ?? runWords), 0)
    const hasRoom = (): boolean => freeBytes() >= Math.min(STEP_BYTES, runBytes(retainedEntries))
    let rewrittenBytes = 0
    // A run is appended with a quarter of `runWords` or more, so the runs of a steady flow are not merged.
    for (const group of groupsToRewrite(estimates, runWords / 2)) {
      if (!hasRoom()) return
      signal.throwIfAborted()
      rewrittenBytes += await this.#rewrite(group, signal)
      if (rewrittenBytes <= REWRITTEN_FREE_SHARE * freeBytes()) continue
      await this.#compact(retainedBytes, hasRoom, signal)
      rewrittenBytes = 0
    }
    if (store.garbageBytes >= Math.max(GARBAGE_BYTES_MIN, isThorough ? 0 : GARBAGE_SHARE * retainedBytes))
      await this.#compact(retainedBytes, hasRoom, signal)
  }

  async #survey(signal: AbortSignal): Promise<void> {
    const { store } = this.#options
    let surveys = 0
    for (const [run, { profile }] of store.runs) {
      if (profile !== undefined) continue
      if (surveys++ === SURVEYS_MAX) return
      const rows: Uint8Array[] = []
      for await (const values of store.wordsRows([run])) rows.push(...values)
      const [ends = new Map<QueueNumber, number>()] = await store.ends([run])
      await store.addProfile(run, profileOf({ ends, rows }, 0))
      await this.#charge(WORD_ROWS * ITEM_UNITS, signal)
    }
  }

  async #estimates(signal: AbortSignal): Promise<(RunEstimate | undefined)[]> {
    const { store, isRetained, isThorough } = this.#options
    const estimates: (RunEstimate | undefined)[] = []
    for (const [run, { profile }] of store.runs) {
      estimates.push(profile && estimateOf(run, profile, isRetained, isThorough))
      await this.#charge(profile?.samples.length ?? 1, signal)
    }
    return estimates
  }

  /** Returns the size of the run that replaces the group. */
  async #rewrite(group: readonly RunEstimate[], signal: AbortSignal): Promise<number> {
    const { store, isRetained, retainedEnd, exclusively } = this.#options
    const runs = group.map(({ run }) => run)
    const ends = new Map<QueueNumber, number>()
    const newestFirst: number[] = []
    for (const [at, runEnds] of (await store.ends(runs)).entries()) {
      // The profile samples the ends too, so an end behind a deleted message could leave the new run sparse forever.
      const retained = [...runEnds]
        .map(([queue, end]) => [queue, retainedEnd(queue, end)] as const)
        .filter(([, end]) => end > 0)
      for (const [queue, end] of retained) ends.set(queue, end)
      if (retained.length > 0) newestFirst.unshift(runs[at] ?? 0)
    }
    const rows: Uint8Array[] = []
    for await (const parts of ends.size > 0 ? store.wordsRows(newestFirst) : []) {
      rows.push(retainedWords(parts, isRetained))
      await this.#charge(
        parts.reduce((units, part) => units + ITEM_UNITS + wordCount(part), 0),
        signal,
      )
    }
    await exclusively(() => store.replace(runs, { ends, rows }))
    return runBytes(rows.reduce((sum, row) => sum + wordCount(row), ends.size))
  }

  /** Works in slices, because the tables share LevelDB's one background thread, and a shutdown waits for a slice. */
  async #compact(retainedBytes: number, hasRoom: () => boolean, signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    const sliceRows = Math.ceil(WORD_ROWS / Math.ceil((retainedBytes + store.garbageBytes) / SLICE_BYTES))
    let restMs = 0
    for (let row = 0; row < WORD_ROWS; row += sliceRows) {
      if (restMs > 0) await clock.sleep(restMs, signal)
      signal.throwIfAborted()
      if (!hasRoom()) return
      const startedMono = clock.mono()
      await store.compact(row, Math.min(WORD_ROWS, row + sliceRows))
      restMs = Math.floor(REST_FACTOR * (clock.mono() - startedMono))
    }
    await store.forgetGarbage()
  }

  async #charge(units: number, signal: AbortSignal): Promise<void> {
    const { scheduler } = this.#options
    scheduler.charge(units)
    if (scheduler.mustWait(OWNER)) await scheduler.wait(OWNER)
    signal.throwIfAborted()
  }
}
