/**
 * The rows of the message index (index-rows.ts) in a `Kv`, verified on every read. Each value ends with the CRC-32 of its
 * key and content. That finds a changed row; a missing or stale one is found as follows.
 *
 * - The summary row is written with every batch. It holds the sum of the checksums of all progress and run rows, which
 *   `open` reads.
 * - Every run has all its word rows, which never change, and run numbers are not reused. So a scan knows its rows.
 */
import { BytesError, uint32At, Writer } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Kv, KvRows, KvWrite } from '../../base/ports.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { laneA, rowCrc } from '../machine/rows/digest.ts'
import {
  decodeNumber,
  decodeRun,
  decodeSummary,
  encodeNumber,
  encodeSummary,
  type IndexSummary,
  PROGRESS_RANGE,
  progressKey,
  type QueueEnds,
  queueOfProgress,
  RUN_RANGE,
  runKey,
  runOf,
  SUMMARY_KEY,
  WORD_ROWS,
  wordsKey,
  wordsRange,
} from './index-rows.ts'
import type { WordRun } from './word-run.ts'

const CRC_BYTES = 4

/** The index is damaged or of another version, and must be deleted and rebuilt. */
export class IndexDamaged extends BrokerError {
  constructor(reason: string, cause?: unknown) {
    super('DATA_DAMAGED', `The message index is damaged or of another version: ${reason}.`, { cause })
  }
}

/** Every method rejects with `IndexDamaged` when it finds damage. Writes must not overlap. */
export class IndexStore {
  readonly #kv: Kv
  /** The stored offset before which each queue is indexed. */
  readonly #progress = new Map<QueueNumber, number>()
  /** Each run row's term in the summary's sum. Rule: in ascending order of runs. */
  #runs = new Map<number, number>()
  /** The run that is being deleted: scans no longer expect it. */
  #deleting: number | undefined
  #summary: IndexSummary = { reach: 0, lastRun: 0, sum: 0 }

  private constructor(kv: Kv) {
    this.#kv = kv
  }

  static async open(kv: Kv): Promise<IndexStore> {
    const store = new IndexStore(kv)
    await store.#load().catch(rethrow)
    return store
  }

  get progress(): ReadonlyMap<QueueNumber, number> {
    return this.#progress
  }

  /** The applied index of the member when words were last stored. */
  get reach(): number {
    return this.#summary.reach
  }

  /** The rows that may hold words with this hash, the newest run first. */
  async *words(hash: number): AsyncGenerator<Uint8Array> {
    for await (const [, value] of this.#ofEachRun(this.#kv.scan(...wordsRange(hash)))) yield value
  }

  /** Each run, with the end offsets of the queues that it covers. */
  async *runs(): AsyncGenerator<readonly [run: number, ends: QueueEnds]> {
    for await (const [run, value] of this.#ofEachRun(this.#kv.scan(...RUN_RANGE))) {
      yield [run, known(decodeRun(value))]
    }
  }

  /** Stores words as a new run, atomically with the corresponding progress. */
  async append(words: WordRun, progress: ReadonlyMap<QueueNumber, number>, reach: number): Promise<void> {
    const lastRun = this.#summary.lastRun + 1
    const writes = words.size === 0 ? [] : words.writes(lastRun)
    const [runRow] = writes
    const runSum = runRow === undefined ? undefined : sumOf(runRow.key, runRow.value)
    let sum = this.#summary.sum + (runSum ?? 0)
    for (const [queue, next] of progress) {
      writes.push({ key: progressKey(queue), value: encodeNumber(next) })
      sum += progressSum(queue, next) - progressSum(queue, this.#progress.get(queue))
    }
    await this.#write(writes, { reach, lastRun, sum: sum >>> 0 })
    if (runSum !== undefined) this.#runs.set(lastRun, runSum)
    for (const [queue, next] of progress) this.#progress.set(queue, next)
  }

  async deleteRun(run: number): Promise<void> {
    const writes: KvWrite[] = [{ key: runKey(run), value: null }]
    for (let row = 0; row < WORD_ROWS; row++) writes.push({ key: wordsKey(row, run), value: null })
    this.#deleting = run
    await this.#write(writes, this.#summaryWithout(this.#runs.get(run) ?? 0))
    this.#runs.delete(run)
  }

  async deleteProgress(queue: QueueNumber): Promise<void> {
    const sum = progressSum(queue, this.#progress.get(queue))
    await this.#write([{ key: progressKey(queue), value: null }], this.#summaryWithout(sum))
    this.#progress.delete(queue)
  }

  #summaryWithout(sum: number): IndexSummary {
    return { ...this.#summary, sum: (this.#summary.sum - sum) >>> 0 }
  }

  async #write(writes: readonly KvWrite[], summary: IndexSummary): Promise<void> {
    const all = [...writes, { key: SUMMARY_KEY, value: encodeSummary(summary) }]
    await this.#kv
      .batch(all.map(({ key, value }) => ({ key, value: value && sealed(key, value) })))
      .catch(rethrow)
    this.#summary = summary
  }

  async #load(): Promise<void> {
    let sum = 0
    for await (const rows of this.#kv.scan(...PROGRESS_RANGE)) {
      for (const [key, stored] of rows) {
        const value = unsealed(key, stored)
        this.#progress.set(queueOfProgress(key), known(decodeNumber(value)))
        sum = (sum + sumOf(key, value)) >>> 0
      }
    }
    const runs: [number, number][] = []
    for await (const rows of this.#kv.scan(...RUN_RANGE)) {
      for (const [key, stored] of rows) {
        const runSum = sumOf(key, unsealed(key, stored))
        runs.push([runOf(key), runSum])
        sum = (sum + runSum) >>> 0
      }
    }
    this.#runs = new Map(runs.reverse())
    const summary = await this.#kv.get(SUMMARY_KEY)
    if (summary !== undefined) this.#summary = known(decodeSummary(unsealed(SUMMARY_KEY, summary)))
    if (sum !== this.#summary.sum) throw new IndexDamaged('rows are missing or stale')
  }

  /** Verifies that a scan, which must not have started, has one row of each run, the newest first. */
  async *#ofEachRun(chunks: KvRows): AsyncGenerator<readonly [run: number, value: Uint8Array]> {
    const expected = [...this.#runs.keys()]
    const passRunsAbove = (run: number): void => {
      while ((expected.at(-1) ?? 0) > run) {
        const skipped = expected.pop() ?? 0
        const isKept = this.#runs.has(skipped) && skipped !== this.#deleting
        if (isKept) throw new IndexDamaged(`a row of run ${skipped} is missing`)
      }
    }
    try {
      for await (const rows of chunks) {
        for (const [key, stored] of rows) {
          const value = unsealed(key, stored)
          const run = runOf(key)
          passRunsAbove(run)
          if (expected.at(-1) !== run) continue
          expected.pop()
          yield [run, value]
        }
      }
    } catch (error) {
      rethrow(error)
    }
    passRunsAbove(0)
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

function progressSum(queue: QueueNumber, next: number | undefined): number {
  return next === undefined ? 0 : sumOf(progressKey(queue), encodeNumber(next))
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
