/**
 * The rows of the message index (index-rows.ts) in a `Kv`, verified on every read. Each value ends with the CRC-32 of its
 * key and content. That finds a changed row; a missing or stale one is found as follows.
 *
 * - The summary row is written with every change of the runs. It holds the sum of the checksums of all progress and run rows, which
 *   `open` reads.
 * - Every run has all its word rows, and run numbers are not reused. A rewrite replaces all rows of a run, and marks
 *   them with the generation that its profile states. So a scan knows its rows.
 */
import { assert } from '../../base/assert.ts'
import { BytesError, uint32At, Writer } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Kv, KvWrite } from '../../base/ports.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { laneA, rowCrc } from '../machine/rows/digest.ts'
import {
  decodeGarbage,
  decodeProfile,
  decodeRun,
  decodeSummary,
  encodeGarbage,
  encodeProfile,
  encodeRun,
  encodeSummary,
  GARBAGE_KEY,
  generationOf,
  type IndexSummary,
  PROFILE_RANGE,
  profileKey,
  PROGRESS_RANGE,
  type QueueEnds,
  rowsRange,
  RUN_RANGE,
  runBytes,
  type RunContent,
  runKey,
  runOf,
  type RunProfile,
  SUMMARY_KEY,
  withGeneration,
  WORD_ROWS,
  wordsKey,
  wordsRange,
} from './index-rows.ts'
import { profileOf } from './run-profile.ts'
import type { WordRun } from './word-run.ts'

const CRC_BYTES = 4
/** The words rows of one read: about 1 MiB of full runs. */
const READ_KEYS = 256

/** The index is damaged or of another version, and must be deleted and rebuilt. */
export class IndexDamaged extends BrokerError {
  constructor(reason: string, cause?: unknown) {
    super('DATA_DAMAGED', `The message index is damaged or of another version: ${reason}.`, { cause })
  }
}

interface Run {
  /** Its row's term in the summary's sum. */
  readonly sum: number
  /** `undefined` if a version before 1.0 wrote the run. */
  readonly profile: RunProfile | undefined
}

/** Every method rejects with `IndexDamaged` when it finds damage. Calls of `append` and `replace` must not overlap. */
export class IndexStore {
  readonly #kv: Kv
  // Rule: in ascending order.
  #runs = new Map<number, Run>()
  /** Set while a batch replaces runs: a scan that started then could see the rows before or after it. Never rejects. */
  #replacing: Promise<unknown> | undefined
  /** The profiles of runs that an earlier version has deleted. */
  #orphans: number[] = []
  #garbageBytes = 0
  #summary: IndexSummary = { indexedUpTo: 0, lastRun: 0, sum: 0 }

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
  get indexedUpTo(): number {
    return this.#summary.indexedUpTo
  }

  /** By number, the oldest first. */
  get runs(): ReadonlyMap<number, Pick<Run, 'profile'>> {
    return this.#runs
  }

  /** The size of the rows that were deleted or replaced since `forgetGarbage`. */
  get garbageBytes(): number {
    return this.#garbageBytes
  }

  /** The rows that may hold words with this hash, the newest run first. Verifies that each run has one. */
  async *words(hash: number): AsyncGenerator<Uint8Array> {
    while (this.#replacing !== undefined) await this.#replacing
    // The scan sees the rows as of this moment, whatever replaces them later.
    const expected = [...this.#runs]
    const requireNoneAbove = (run: number): void => {
      const next = expected.at(-1)?.[0] ?? 0
      if (next > run) throw new IndexDamaged(`a row of run ${next} is missing`)
    }
    try {
      for await (const rows of this.#kv.scan(...wordsRange(hash))) {
        for (const [key, stored] of rows) {
          const value = unsealed(key, stored)
          const run = runOf(key)
          requireNoneAbove(run)
          if (expected.at(-1)?.[0] === run) yield current(value, expected.pop()?.[1])
        }
      }
    } catch (error) {
      rethrow(error)
    }
    requireNoneAbove(0)
  }

  /**
   * Yields each words row in turn, with its value in each of the runs. Must not overlap with `replace`. A busy member
   * completes few reads in a turn of its event loop, so each read has many rows.
   */
  async *wordsRows(runs: readonly number[]): AsyncGenerator<Uint8Array[]> {
    const rowsPerRead = Math.ceil(READ_KEYS / runs.length)
    for (let start = 0; start < WORD_ROWS; start += rowsPerRead) {
      const rows = Array.from({ length: Math.min(rowsPerRead, WORD_ROWS - start) }, (_, n) => start + n)
      const values = await this.#read(rows.flatMap((row) => runs.map((run) => wordsKey(row, run))))
      for (let at = 0; at < values.length; at += runs.length)
        yield values
          .slice(at, at + runs.length)
          .map((value, n) => current(value, this.#runs.get(runs[n] ?? 0)))
    }
  }

  async ends(runs: readonly number[]): Promise<QueueEnds[]> {
    return (await this.#read(runs.map(runKey))).map((value) => known(decodeRun(value)))
  }

  /** Stores words as a new run. */
  async append(words: WordRun, applied: number): Promise<void> {
    const lastRun = this.#summary.lastRun + 1
    const { run, writes } = encoded(lastRun, words.content(), 0)
    const indexedUpTo = Math.max(this.#summary.indexedUpTo, applied)
    await this.#write(writes, { indexedUpTo, lastRun, sum: (this.#summary.sum + run.sum) >>> 0 })
    this.#runs.set(lastRun, run)
  }

  async addProfile(number: number, profile: RunProfile): Promise<void> {
    const run = this.#runs.get(number)
    assert(run !== undefined, 'a profile belongs to a run')
    await this.#batch([{ key: profileKey(number), value: encodeProfile(profile) }])
    this.#runs.set(number, { sum: run.sum, profile })
  }

  /**
   * Replaces consecutive runs, given in ascending order, in one batch. The new run has the number of the last one. There is
   * no new run if `content` covers no queue.
   */
  async replace(numbers: readonly number[], content: RunContent): Promise<void> {
    const replaced = this.#replace(numbers, content)
    this.#replacing = Promise.allSettled([replaced]).then(() => (this.#replacing = undefined))
    await this.#replacing
    return replaced
  }

  /** Removes the garbage among these words rows from the disk. */
  async compact(startRow: number, endRow: number): Promise<void> {
    await this.#kv.compact?.(...rowsRange(startRow, endRow)).catch(rethrow)
  }

  /** Records that all rows were compacted. Must not overlap with `replace`. */
  async forgetGarbage(): Promise<void> {
    await this.#batch([{ key: GARBAGE_KEY, value: null }])
    this.#garbageBytes = 0
  }

  async #replace(numbers: readonly number[], content: RunContent): Promise<void> {
    let { sum } = this.#summary
    let garbageBytes = this.#garbageBytes
    let generation = 0
    for (const number of numbers) {
      const run = this.#runs.get(number)
      assert(run?.profile !== undefined, 'a replaced run has a profile')
      sum -= run.sum
      garbageBytes += runBytes(run.profile.entries)
      generation = run.profile.generation + 1
    }
    const last = numbers.at(-1) ?? 0
    const successor = content.ends.size > 0 ? encoded(last, content, generation) : undefined
    const deleted = successor === undefined ? numbers : numbers.slice(0, -1)
    const keys = [...deleted.flatMap(keysOf), ...this.#orphans.map(profileKey)]
    const writes = [
      ...keys.map((key) => ({ key, value: null })),
      ...(successor?.writes ?? []),
      { key: GARBAGE_KEY, value: encodeGarbage(garbageBytes) },
    ]
    await this.#write(writes, { ...this.#summary, sum: (sum + (successor?.run.sum ?? 0)) >>> 0 })
    for (const number of deleted) this.#runs.delete(number)
    if (successor !== undefined) this.#runs.set(last, successor.run)
    this.#garbageBytes = garbageBytes
    this.#orphans = []
  }

  async #read(keys: readonly Uint8Array[]): Promise<Uint8Array[]> {
    const kv = this.#kv
    const values = await (kv.getMany?.(keys) ?? Promise.all(keys.map((key) => kv.get(key)))).catch(rethrow)
    return keys.map((key, at) => {
      const stored = values[at]
      if (stored === undefined) throw new IndexDamaged(`a row of run ${runOf(key)} is missing`)
      return unsealed(key, stored)
    })
  }

  async #write(writes: readonly KvWrite[], summary: IndexSummary): Promise<void> {
    await this.#batch([...writes, { key: SUMMARY_KEY, value: encodeSummary(summary) }])
    this.#summary = summary
  }

  async #batch(writes: readonly KvWrite[]): Promise<void> {
    await this.#kv
      .batch(writes.map(({ key, value }) => ({ key, value: value && sealed(key, value) })))
      .catch(rethrow)
  }

  /** Returns the end of each queue's newest run. A queue that no run covers has no retained indexed message. */
  async #load(): Promise<Map<QueueNumber, number>> {
    let sum = 0
    for await (const rows of this.#kv.scan(...PROGRESS_RANGE)) {
      for (const [key, stored] of rows) sum = (sum + sumOf(key, unsealed(key, stored))) >>> 0
    }
    const profiles = new Map<number, RunProfile>()
    for await (const rows of this.#kv.scan(...PROFILE_RANGE)) {
      for (const [key, stored] of rows) profiles.set(runOf(key), known(decodeProfile(unsealed(key, stored))))
    }
    const progress = new Map<QueueNumber, number>()
    const runs: [number, Run][] = []
    for await (const rows of this.#kv.scan(...RUN_RANGE)) {
      for (const [key, stored] of rows) {
        const value = unsealed(key, stored)
        const run = { sum: sumOf(key, value), profile: profiles.get(runOf(key)) }
        for (const [queue, end] of known(decodeRun(value))) if (!progress.has(queue)) progress.set(queue, end)
        runs.push([runOf(key), run])
        sum = (sum + run.sum) >>> 0
      }
    }
    this.#runs = new Map(runs.reverse())
    this.#orphans = [...profiles.keys()].filter((run) => !this.#runs.has(run))
    const garbage = await this.#kv.get(GARBAGE_KEY)
    if (garbage !== undefined) this.#garbageBytes = known(decodeGarbage(unsealed(GARBAGE_KEY, garbage)))
    const summary = await this.#kv.get(SUMMARY_KEY)
    if (summary !== undefined) this.#summary = known(decodeSummary(unsealed(SUMMARY_KEY, summary)))
    if (sum !== this.#summary.sum) throw new IndexDamaged('rows are missing or stale')
    return progress
  }
}

function encoded(number: number, content: RunContent, generation: number): { run: Run; writes: KvWrite[] } {
  assert(content.rows.length === WORD_ROWS, 'a run has all its words rows')
  const ends = encodeRun(content.ends)
  const profile = profileOf(content, generation)
  const writes = [
    { key: runKey(number), value: ends },
    { key: profileKey(number), value: encodeProfile(profile) },
    ...content.rows.map((words, row) => ({
      key: wordsKey(row, number),
      value: generation === 0 ? words : withGeneration(words, generation),
    })),
  ]
  return { run: { sum: sumOf(runKey(number), ends), profile }, writes }
}

function keysOf(run: number): Uint8Array[] {
  return [runKey(run), profileKey(run), ...Array.from({ length: WORD_ROWS }, (_, row) => wordsKey(row, run))]
}

/** Returns a words row after checking its generation. An older row would lack the words of the runs merged since. */
function current(row: Uint8Array, run: Run | undefined): Uint8Array {
  if (known(generationOf(row)) === (run?.profile?.generation ?? 0)) return row
  throw new IndexDamaged('a row is stale')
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

function sumOf(key: Uint8Array, value: Uint8Array): number {
  return laneA(rowCrc(key, value))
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
