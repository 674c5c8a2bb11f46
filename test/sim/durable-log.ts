/** What a loss of power would leave of a member's log: looked at from outside, behind the member's back. */
import { type LogIndex, logIndex } from '../../src/base/brand.ts'
import type { Prng } from '../../src/base/prng.ts'
import { LOG_BASE_PATH, decodeLogBase } from '../../src/dledger/log/log-base.ts'
import type { LogStore } from '../../src/dledger/log/log-store.ts'
import { parseHeader, RECORD_HEADER_BYTES } from '../../src/dledger/log/files/record-codec.ts'
import { LOG_FOLDER, segmentPath, segmentStart } from '../../src/dledger/log/files/segment.ts'
import { SIDE_ENDING } from '../../src/dledger/snapshot/side-files.ts'
import type { SimDisk } from '../support/sim-disk.ts'

const BASE_BYTES_MAX = 65_536
/** These are there while a state is taken and not in its place yet. */
const STATE_MARKS = ['taken', 'moving'].map((step) => `${LOG_FOLDER}/state.${step}`)
const OWN = ['']
const OWN_AND_SIDE = ['', SIDE_ENDING]

/** One member's log over all its lives. */
export class DurableLog {
  readonly #disk: SimDisk
  readonly #segmentBytes: number
  /** Where committed entries stand. The entry of index i is at i - 1. */
  readonly #positions: readonly number[]
  /** The newest log that was opened: it knows where its records stand, also when its life is over. */
  log: LogStore | null = null
  /** Entries that were durable when something rotted, and their terms. */
  readonly #rotten = new Map<number, number>()

  constructor(disk: SimDisk, segmentBytes: number, positions: readonly number[]) {
    this.#disk = disk
    this.#segmentBytes = segmentBytes
    this.#positions = positions
  }

  /** What was on the disk has rotted once. */
  get isRotten(): boolean {
    return this.#rotten.size > 0
  }

  /** Would the disk hold the entry of this term after a loss of power, or what stands for it? */
  holds(index: number, entryTerm: number): boolean {
    return index === 0 || this.#isGone(index) || this.#termAt(index) === entryTerm
  }

  /** Was the entry of this term made durable and kept, even if it has rotted since? */
  held(index: number, entryTerm: number): boolean {
    if (this.#isGone(index)) return true
    return this.#termAt(index) === entryTerm || this.#rotten.get(index) === entryTerm
  }

  /** Changes a bit, or loses a sector, of what is on the disk. Returns whether there is any. */
  rot(prng: Prng): boolean {
    const { log } = this
    const paths = this.#disk.paths().filter((path) => path.endsWith('.segment'))
    if (log === null || paths.length === 0) return false
    // What is in one piece now may be found damaged, and what follows it be cut in doubt.
    for (let index = log.base.index + 1; index <= log.lastIndex; index++) {
      const durableTerm = this.#termAt(index)
      if (durableTerm > 0) this.#rotten.set(index, durableTerm)
    }
    return this.#disk.rot(prng.pick(paths), prng)
  }

  #termAt(index: number): number {
    const position = this.#positionOf(index)
    if (position === undefined) return this.#rotten.get(index) ?? 0
    const start = segmentStart(position, this.#segmentBytes)
    for (const ending of this.#endings()) {
      const path = segmentPath(start) + ending
      const parsed = parseHeader(this.#disk.durableBytes(path, position - start, RECORD_HEADER_BYTES))
      if (parsed.type === 'ok' && parsed.header.index === index) return parsed.header.term
    }
    return this.#rotten.get(index) ?? 0
  }

  #positionOf(index: number): number | undefined {
    const { log } = this
    // An entry whose index page has left memory is committed.
    const isOwn = log !== null && index <= log.lastIndex && log.isIndexInMemory(logIndex(index))
    return isOwn ? log.positionOf(logIndex(index)) : this.#positions[index - 1]
  }

  /** What is gone below a base that is on the disk was applied, and the tables are on the disk, too. */
  #isGone(index: number): boolean {
    return this.#endings().some((ending) => this.#baseIndex(ending) >= index)
  }

  /** Everything up to this index is gone, and in the tables; 0 when nothing is. */
  #baseIndex(ending: string): LogIndex | 0 {
    const bytes = this.#disk.durableBytes(LOG_BASE_PATH + ending, 0, BASE_BYTES_MAX)
    return bytes.byteLength === 0 ? 0 : (decodeLogBase(bytes)?.index ?? 0)
  }

  /** What the names end with of files that count: also those of a state that is taken and not in its place yet. */
  #endings(): readonly string[] {
    const isTaken = STATE_MARKS.some((path) => this.#disk.durableBytes(path, 0, 1).byteLength > 0)
    return isTaken ? OWN_AND_SIDE : OWN
  }
}
