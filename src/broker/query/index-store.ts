/**
 * The rows of the message index (index-rows.ts) in a `Kv`, verified on every read. Each value ends with the CRC-32 of its
 * key and content. That finds a changed row; a missing or stale one is found as follows.
 *
 * - The summary row is written with every batch. It holds the sum of the checksums of all progress and run rows, which
 *   `open` reads.
 * - Every run has all its word rows, which never change, and run numbers are not reused. So a scan knows its rows.
 */
import { queueOffset } from '../../base/brand.ts'
import { BytesError, uint32At, Writer } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Kv, KvWrite } from '../../base/ports.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { laneA, rowCrc } from '../machine/rows/digest.ts'
import {
  decodeRun,
  decodeSummary,
  encodeSummary,
  type IndexSummary,
  PROGRESS_RANGE,
  RUN_RANGE,
  runKey,
  runOf,
  SUMMARY_KEY,
  WORD_ROWS,
  wordsKey,
  wordsRange,
} from './index-rows.ts'
import type { MessageLocation } from './message-location.ts'
import type { WordRun } from './word-run.ts'

const CRC_BYTES = 4
/** Runs that one trim examines. New runs wait for it. */
const TRIM_RUNS_MAX = 16

/** The index is damaged or of another version, and must be deleted and rebuilt. */
export class IndexDamaged extends BrokerError {
  constructor(reason: string, cause?: unknown) {
    super('DATA_DAMAGED', `The message index is damaged or of another version: ${reason}.`, { cause })
  }
}

interface Run {
  /** Its row's term in the summary's sum. */
  readonly sum: number
  /** One of its messages that was retained at the last trim. The row is not read again while it still is. */
  witness: MessageLocation | undefined
}

/** Every method rejects with `IndexDamaged` when it finds damage. Writes must not overlap. */
export class IndexStore {
  readonly #kv: Kv
  // Rule: in ascending order.
  #runs = new Map<number, Run>()
  /** The run that is being deleted: scans no longer expect it. */
  #deleting: number | undefined
  #summary: IndexSummary = { reach: 0, lastRun: 0, sum: 0 }

  private constructor(kv: Kv) {
    this.#kv = kv
  }

  /** `progress` is the offset before which each queue is indexed. */
  static async open(
    kv: Kv,
  ): Promise<{ readonly store: IndexStore; readonly progress: Map<QueueNumber, number> }> {
    const store = new IndexStore(kv)
    return { store, progress: await store.#load().catch(rethrow) }
  }

  /** The applied index of the member when words were last stored. */
  get reach(): number {
    return this.#summary.reach
  }

  /** The rows that may hold words with this hash, the newest run first. Verifies that each run has one. */
  async *words(hash: number): AsyncGenerator<Uint8Array> {
    const expected = [...this.#runs.keys()]
    const passRunsAbove = (run: number): void => {
      while ((expected.at(-1) ?? 0) > run) {
        const skipped = expected.pop() ?? 0
        const isKept = this.#runs.has(skipped) && skipped !== this.#deleting
        if (isKept) throw new IndexDamaged(`a row of run ${skipped} is missing`)
      }
    }
    try {
      for await (const rows of this.#kv.scan(...wordsRange(hash))) {
        for (const [key, stored] of rows) {
          const value = unsealed(key, stored)
          const run = runOf(key)
          passRunsAbove(run)
          if (expected.at(-1) !== run) continue
          expected.pop()
          yield value
        }
      }
    } catch (error) {
      rethrow(error)
    }
    passRunsAbove(0)
  }

  /** Stores words as a new run. */
  async append(words: WordRun, applied: number): Promise<void> {
    const lastRun = this.#summary.lastRun + 1
    const writes = words.writes(lastRun)
    const sum = sumOf(runKey(lastRun), writes[0]?.value ?? null)
    const reach = Math.max(this.#summary.reach, applied)
    await this.#write(writes, { reach, lastRun, sum: (this.#summary.sum + sum) >>> 0 })
    this.#runs.set(lastRun, { sum, witness: undefined })
  }

  /** Deletes runs without a retained message. It reads a limited number of runs, and the next call continues. */
  async trim(isRetained: (location: MessageLocation) => boolean): Promise<void> {
    let reads = 0
    for (const [number, run] of this.#runs) {
      if (run.witness !== undefined && isRetained(run.witness)) continue
      if (reads++ === TRIM_RUNS_MAX) return
      run.witness = (await this.#lastMessages(number).catch(rethrow)).find(isRetained)
      if (run.witness === undefined) await this.#delete(number, run)
    }
  }

  /** The last message of each queue that a run covers. */
  async #lastMessages(run: number): Promise<MessageLocation[]> {
    const stored = await this.#kv.get(runKey(run))
    if (stored === undefined) throw new IndexDamaged(`the row of run ${run} is missing`)
    const ends = known(decodeRun(unsealed(runKey(run), stored)))
    return Array.from(ends, ([queue, end]) => ({ queue, offset: queueOffset(end - 1) }))
  }

  async #delete(run: number, { sum }: Run): Promise<void> {
    const writes: KvWrite[] = [{ key: runKey(run), value: null }]
    for (let row = 0; row < WORD_ROWS; row++) writes.push({ key: wordsKey(row, run), value: null })
    this.#deleting = run
    await this.#write(writes, { ...this.#summary, sum: (this.#summary.sum - sum) >>> 0 })
    this.#runs.delete(run)
  }

  async #write(writes: readonly KvWrite[], summary: IndexSummary): Promise<void> {
    const all = [...writes, { key: SUMMARY_KEY, value: encodeSummary(summary) }]
    await this.#kv
      .batch(all.map(({ key, value }) => ({ key, value: value && sealed(key, value) })))
      .catch(rethrow)
    this.#summary = summary
  }

  /** Returns the end of each queue's newest run. A queue whose runs were all deleted has no retained indexed message. */
  async #load(): Promise<Map<QueueNumber, number>> {
    let sum = 0
    for await (const rows of this.#kv.scan(...PROGRESS_RANGE)) {
      for (const [key, stored] of rows) sum = (sum + sumOf(key, unsealed(key, stored))) >>> 0
    }
    const progress = new Map<QueueNumber, number>()
    const runs: [number, Run][] = []
    for await (const rows of this.#kv.scan(...RUN_RANGE)) {
      for (const [key, stored] of rows) {
        const value = unsealed(key, stored)
        const run = { sum: sumOf(key, value), witness: undefined }
        for (const [queue, end] of known(decodeRun(value))) if (!progress.has(queue)) progress.set(queue, end)
        runs.push([runOf(key), run])
        sum = (sum + run.sum) >>> 0
      }
    }
    this.#runs = new Map(runs.reverse())
    const summary = await this.#kv.get(SUMMARY_KEY)
    if (summary !== undefined) this.#summary = known(decodeSummary(unsealed(SUMMARY_KEY, summary)))
    if (sum !== this.#summary.sum) throw new IndexDamaged('rows are missing or stale')
    return progress
  }
}

function sealed(key: Uint8Array, value: Uint8Array): Uint8Array {
  return new Writer(value.byteLength + CRC_BYTES).raw(value).uint32(rowCrc(key, value)).done()
}

function unsealed(key: Uint8Array, stored: Uint8Array): Uint8Array {
  const crcAt = stored.byteLength - CRC_BYTES
  const value = stored.subarray(0, crcAt)
  if (crcAt > 0 && uint32At(stored, crcAt) === rowCrc(key, value)) return value
  throw new IndexDamaged('a row does not match its checksum')
}

function sumOf(key: Uint8Array, value: Uint8Array | null): number {
  return value === null ? 0 : laneA(rowCrc(key, value))
}

/** Unwraps a decoded row. Throws `IndexDamaged` for a row of an unknown version. */
export function known<T>(row: T | undefined): T {
  if (row !== undefined) return row
  throw new IndexDamaged('a row has an unknown version')
}

function rethrow(error: unknown): never {
  const isCorrupt = error instanceof BrokerError && error.code === 'DATA_DAMAGED'
  if (error instanceof IndexDamaged || !(isCorrupt || error instanceof BytesError)) throw error
  throw new IndexDamaged(error.message, error)
}
