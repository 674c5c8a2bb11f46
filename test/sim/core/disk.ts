/**
 * The simulated disk of one node: a durable image and a queue of pending writes. A crash may lose these writes,
 * or persist them fully or partly without confirming them.
 */
import { assert } from '../../../src/base/assert.ts'
import { logIndex, term, type LogIndex, type Term } from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import type {
  ConfigurationAt,
  Entry,
  HardState,
  SnapshotMark,
  TermRun,
  Write,
} from '../../../src/raft/index.ts'

export class SimDisk {
  hardState: HardState = { term: term(0), votedFor: 0 }
  /** Entries acknowledged in terms up to this one may have been lost with a damaged tail. */
  doubtTerm: Term | null = null
  /** The snapshot that precedes the log, or `null` if the log starts at entry 1. */
  base: SnapshotMark | null = null
  /** The byte position of the first entry after the base. */
  basePosition = 0
  /** The durable entries after the base. */
  readonly entries: Entry[] = []
  /** Called when a snapshot has replaced the log. The tables and `basePosition` must change atomically with it. */
  onRestore: (mark: SnapshotMark) => void = () => undefined
  readonly #pending: Write[] = []
  /** Durable entries that were damaged, by `index/term`. */
  readonly #damaged = new Set<string>()

  get pendingCount(): number {
    return this.#pending.length
  }

  enqueue(write: Write): void {
    this.#pending.push(write)
  }

  /** Finishes the oldest write and returns its id. */
  completeNext(): number {
    const write = this.#pending.shift()
    assert(write !== undefined, 'a write is under way')
    if (write.hardState !== null) this.hardState = write.hardState
    this.#writeLog(write, write.entries.length)
    return write.id
  }

  /**
   * Simulates power loss. A prefix of the pending writes may reach the log, the last of them partly. Each write stores
   * term and vote first, so these are at least as new as the log. If `prng` is null, all pending writes are lost.
   */
  crash(prng: Prng | null): void {
    const pending = this.#pending.splice(0)
    if (prng === null) return
    const done = prng.below(pending.length + 1)
    const hardDone = prng.below(pending.length + 1, done)
    pending.forEach((write, at) => {
      if (at < hardDone && write.hardState !== null) this.hardState = write.hardState
      if (at < done) this.#writeLog(write, write.entries.length)
    })
    const torn = pending[done]
    if (torn === undefined || hardDone === done || prng.chance(0.3)) return
    this.#writeLog(torn, prng.below(torn.entries.length + 1))
  }

  /**
   * Drops the last `count` entries as a damaged tail. Recovery cannot distinguish a torn write from
   * corruption of durable entries.
   */
  damageTail(count: number): void {
    for (const entry of this.entries.splice(this.entries.length - count)) {
      this.#damaged.add(`${entry.index}/${entry.term}`)
    }
    this.doubtTerm = this.hardState.term
  }

  /** Whether the entry was durable here, even if it has been corrupted since. */
  held(index: LogIndex, entryTerm: number): boolean {
    return this.holds(index, entryTerm) || this.#damaged.has(`${index}/${entryTerm}`)
  }

  get baseIndex(): number {
    return this.base?.index ?? 0
  }

  /** Whether the image holds the entry with this index and term, or a snapshot that covers it. */
  holds(index: LogIndex, entryTerm: number): boolean {
    return index <= this.baseIndex || this.termAt(index) === entryTerm
  }

  /** The term of the base or of a later entry. */
  termAt(index: number): number | undefined {
    return index === this.base?.index ? this.base.term : this.entries[index - this.baseIndex - 1]?.term
  }

  /** Compacts the log up to and including `base`. */
  forgetTo(base: SnapshotMark): void {
    const gone = this.entries.splice(0, base.index - this.baseIndex)
    for (const { payload } of gone) this.basePosition += payload.size
    this.base = base
  }

  termRuns(): TermRun[] {
    const runs: TermRun[] = []
    for (const entry of this.entries) {
      if (runs.at(-1)?.term !== entry.term) runs.push({ first: entry.index, term: entry.term })
    }
    return runs
  }

  configurations(): ConfigurationAt[] {
    const found: ConfigurationAt[] = this.base === null ? [] : [this.base]
    for (const { index, payload } of this.entries) {
      if (payload.configuration !== undefined) found.push({ index, configuration: payload.configuration })
    }
    return found
  }

  lastIndex(): LogIndex {
    return logIndex(this.baseIndex + this.entries.length)
  }

  #writeLog(write: Write, count: number): void {
    if (write.restore !== null) {
      this.base = write.restore
      this.entries.length = 0
      this.onRestore(write.restore)
    }
    if (write.truncateFrom !== null) this.entries.length = write.truncateFrom - 1 - this.baseIndex
    for (const entry of write.entries.slice(0, count)) {
      assert(entry.index === this.lastIndex() + 1, 'the disk is written without a gap', {
        index: entry.index,
        last: this.lastIndex(),
      })
      this.entries.push(entry)
    }
  }
}
