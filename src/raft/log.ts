/**
 * The core's view of the log: its length, each entry's term and the sizes of recent records, but no payload bytes.
 * Indexes start at 1, after a sentinel entry 0 of term 0 that all logs share. A compacted log starts after its base,
 * an entry of which only the index and term are known.
 */
import { assert } from '../base/assert.ts'
import { logIndex, term, type LogIndex, type Term } from '../base/brand.ts'
import { RecordSizes } from './record-sizes.ts'
import { TermRuns } from './term-runs.ts'
import type { Entry, EntryMark, TermRun } from './types.ts'

/** The entries of one append, up to and including `last`. */
export interface Batch {
  readonly last: LogIndex
  readonly count: number
  readonly bytes: number
}

/** The log as recovered from disk. */
export interface RecoveredLog {
  readonly base?: EntryMark
  readonly lastIndex: LogIndex
  readonly termRuns: readonly TermRun[]
  readonly sizeOf: (index: LogIndex) => number
}

/** The number of entries whose sizes are kept, far more than one step appends. Older sizes come from storage. */
const SIZES_RETAINED = 1 << 16

/** The base of an uncompacted log. */
const LOG_START: EntryMark = { index: logIndex(0), term: term(0) }

/** Sizes are in bytes. */
export class Log {
  #runs: TermRuns
  #sizes: RecordSizes
  readonly #storedSizeOf: (index: LogIndex) => number
  #lastIndex: LogIndex

  constructor(recovered: RecoveredLog) {
    const { base = LOG_START, lastIndex, termRuns } = recovered
    const firstIndex = base.index + 1
    assert(lastIndex >= base.index, 'a log ends at its base or after it')
    const begins = lastIndex === base.index ? termRuns.length === 0 : termRuns[0]?.first === firstIndex
    assert(begins, 'the first run begins the log')
    assert((termRuns.at(-1)?.first ?? 0) <= lastIndex, 'the last run is inside the log')
    this.#runs = new TermRuns(base, termRuns)
    this.#sizes = new RecordSizes(lastIndex)
    this.#storedSizeOf = recovered.sizeOf
    this.#lastIndex = lastIndex
  }

  /** The entry before the first one in the log. */
  get base(): EntryMark {
    return this.#runs.base
  }

  get lastIndex(): LogIndex {
    return this.#lastIndex
  }

  get lastTerm(): Term {
    return this.#runs.lastTerm
  }

  /** The term of an entry that the log holds, or of its base. */
  termAt(index: LogIndex): Term {
    assert(index <= this.#lastIndex, 'the log reaches the index', { index, last: this.#lastIndex })
    return this.#runs.termAt(index)
  }

  /**
   * The consistency check (thesis 3.5): whether the entry at `index` exists and has this term. Compacted entries always
   * match, because they are committed.
   */
  matches(index: LogIndex, entryTerm: Term): boolean {
    if (index < this.base.index) return true
    return index <= this.#lastIndex && this.#runs.termAt(index) === entryTerm
  }

  /** Whether a log with this last entry is at least as up to date as this one (thesis 3.6.1). */
  isUpToDate(lastIndex: LogIndex, lastTerm: Term): boolean {
    if (lastTerm !== this.lastTerm) return lastTerm > this.lastTerm
    return lastIndex >= this.#lastIndex
  }

  /** As `TermRuns.lastAtMost`, and never beyond the end of the log. */
  lastAtMost(index: LogIndex, limit: Term): LogIndex {
    return this.#runs.lastAtMost(index < this.#lastIndex ? index : this.#lastIndex, limit)
  }

  append(entry: Entry): void {
    assert(entry.index === this.#lastIndex + 1, 'entries follow without a gap', { index: entry.index })
    this.#runs.extend(entry.index, entry.term)
    this.#sizes.push(entry.payload.size)
    if (entry.index - this.#sizes.start >= 2 * SIZES_RETAINED)
      this.#sizes.forgetTo(entry.index - SIZES_RETAINED)
    this.#lastIndex = entry.index
  }

  /** Removes the entry at `index` and all after it. */
  truncateFrom(index: LogIndex): void {
    assert(index > this.base.index && index <= this.#lastIndex, 'a truncation removes at least one entry', {
      index,
    })
    this.#runs.truncateFrom(index)
    if (index > this.#sizes.start) this.#sizes.truncate(index - 1)
    else this.#sizes = new RecordSizes(index - 1)
    this.#lastIndex = logIndex(index - 1)
  }

  /** Compacts the log up to and including `index`. */
  forgetTo(index: LogIndex): void {
    assert(index <= this.#lastIndex, 'only held entries are discarded', { index })
    this.#runs.forgetTo(index)
  }

  /** Empties the log, which then continues after `base`. */
  reset(base: EntryMark): void {
    this.#runs = new TermRuns(base, [])
    this.#sizes = new RecordSizes(base.index)
    this.#lastIndex = base.index
  }

  /** The longest run from `first` on within both limits. One entry always fits. */
  batch(first: LogIndex, entriesMax: number, bytesMax: number): Batch {
    assert(first > this.base.index && first <= this.#lastIndex, 'a batch holds an entry', { first })
    const end = Math.min(this.#lastIndex, first + entriesMax - 1)
    let last: number = first
    let bytes = this.#sizeOf(first)
    while (last < end) {
      const size = this.#sizeOf(last + 1)
      if (bytes + size > bytesMax) break
      bytes += size
      last++
    }
    return { last: logIndex(last), count: last - first + 1, bytes }
  }

  #sizeOf(index: number): number {
    return index > this.#sizes.start ? this.#sizes.at(index - 1) : this.#storedSizeOf(logIndex(index))
  }
}
