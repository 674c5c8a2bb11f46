/** Inspects a member's disk directly to determine which log entries would survive a power loss. */
import { type LogIndex, logIndex } from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import { LOG_BASE_PATH, decodeLogBase } from '../../../src/dledger/log/log-base.ts'
import type { LogStore } from '../../../src/dledger/log/log-store.ts'
import { parseHeader, RECORD_HEADER_BYTES } from '../../../src/dledger/log/files/record-codec.ts'
import { LOG_FOLDER, segmentPath, segmentStart } from '../../../src/dledger/log/files/segment.ts'
import { SIDE_ENDING } from '../../../src/dledger/snapshot/side-files.ts'
import type { SimDisk } from '../../support/simulated/sim-disk.ts'

const BASE_BYTES_MAX = 65_536
/** Marker files that exist while a received state is not yet installed. */
const STATE_MARKS = ['taken', 'moving'].map((step) => `${LOG_FOLDER}/state.${step}`)
const OWN = ['']
const OWN_AND_SIDE = ['', SIDE_ENDING]

/** One member's log, across restarts. */
export class DurableLog {
  readonly #disk: SimDisk
  readonly #segmentBytes: number
  /** The positions of committed entries. Entry i is at i - 1. */
  readonly #positions: readonly number[]
  /** The most recently opened log. It still provides record positions after its process has ended. */
  log: LogStore | null = null
  /** The term of each entry that was durable when corruption was injected, by index. */
  readonly #corrupted = new Map<number, number>()

  constructor(disk: SimDisk, segmentBytes: number, positions: readonly number[]) {
    this.#disk = disk
    this.#segmentBytes = segmentBytes
    this.#positions = positions
  }

  /** Whether corruption was ever injected. */
  get isCorrupt(): boolean {
    return this.#corrupted.size > 0
  }

  /** Whether the entry, or a snapshot that covers it, would survive a power loss. */
  holds(index: number, entryTerm: number): boolean {
    return index === 0 || this.#isGone(index) || this.#termAt(index) === entryTerm
  }

  /** Whether the entry was made durable and not truncated, even if it has been corrupted since. */
  held(index: number, entryTerm: number): boolean {
    if (this.#isGone(index)) return true
    return this.#termAt(index) === entryTerm || this.#corrupted.get(index) === entryTerm
  }

  /** Flips a bit or loses a sector in a segment. Returns false if there is nothing to corrupt. */
  corrupt(prng: Prng): boolean {
    const { log } = this
    const paths = this.#disk.paths().filter((path) => path.endsWith('.segment'))
    if (log === null || paths.length === 0) return false
    // Any intact entry may now be found damaged, and the entries after it truncated, leaving the member in doubt.
    for (let index = log.base.index + 1; index <= log.lastIndex; index++) {
      const durableTerm = this.#termAt(index)
      if (durableTerm > 0) this.#corrupted.set(index, durableTerm)
    }
    return this.#disk.rot(prng.pick(paths), prng)
  }

  #termAt(index: number): number {
    const position = this.#positionOf(index)
    if (position === undefined) return this.#corrupted.get(index) ?? 0
    const start = segmentStart(position, this.#segmentBytes)
    for (const ending of this.#endings()) {
      const path = segmentPath(start) + ending
      const parsed = parseHeader(this.#disk.durableBytes(path, position - start, RECORD_HEADER_BYTES))
      if (parsed.type === 'ok' && parsed.header.index === index) return parsed.header.term
    }
    return this.#corrupted.get(index) ?? 0
  }

  #positionOf(index: number): number | undefined {
    const { log } = this
    // An entry whose index page has left memory is committed.
    const isOwn = log !== null && index <= log.lastIndex && log.isIndexInMemory(logIndex(index))
    return isOwn ? log.positionOf(logIndex(index)) : this.#positions[index - 1]
  }

  /** Whether a durable base covers the entry, in which case it was applied and the tables are durable too. */
  #isGone(index: number): boolean {
    return this.#endings().some((ending) => this.#baseIndex(ending) >= index)
  }

  /** The index up to which the log is compacted into the tables, or 0. */
  #baseIndex(ending: string): LogIndex | 0 {
    const bytes = this.#disk.durableBytes(LOG_BASE_PATH + ending, 0, BASE_BYTES_MAX)
    return bytes.byteLength === 0 ? 0 : (decodeLogBase(bytes)?.index ?? 0)
  }

  /** The suffixes of the files to inspect, including those of a received state that is not yet installed. */
  #endings(): readonly string[] {
    const isTaken = STATE_MARKS.some((path) => this.#disk.durableBytes(path, 0, 1).byteLength > 0)
    return isTaken ? OWN_AND_SIDE : OWN
  }
}
