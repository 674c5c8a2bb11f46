/**
 * Tracks which entries and which hard state are durable. The disk is treated as a peer: writes are issued in order and
 * complete later, and the log may be truncated and rewritten in between. Each write therefore records the last index
 * that it will confirm, and a truncation lowers that index. A late completion never confirms a rewritten entry, even
 * one with the same index and term, because the disk has yet to truncate and rewrite it.
 */
import { assert } from '../base/assert.ts'
import type { LogIndex, Term } from '../base/brand.ts'

interface PendingWrite {
  readonly id: number
  /** The version of the hard state that is durable once this write is. */
  readonly hardVersion: number
  readonly issuedTick: number
  /** The last entry that the completion confirms, and its term. */
  confirms: LogIndex
  confirmsTerm: Term
}

export class Durability {
  // Rule: ids increase; `confirms` never decreases along the list.
  readonly #pending: PendingWrite[] = []
  #durableIndex: LogIndex
  #hardVersion: number
  #issuedId = 0

  /** Everything up to `durableIndex` and the hard state of version `hardVersion` is durable at the start. */
  constructor(durableIndex: LogIndex, hardVersion: number) {
    this.#durableIndex = durableIndex
    this.#hardVersion = hardVersion
  }

  /** Every entry up to here is on disk, and no pending write removes it. */
  get durableIndex(): LogIndex {
    return this.#durableIndex
  }

  /** The version of the newest hard state that is on the disk. */
  get hardVersion(): number {
    return this.#hardVersion
  }

  /** The id for the next write. */
  get nextId(): number {
    return this.#issuedId + 1
  }

  /** The tick at which the oldest pending write was issued; `undefined` when the disk is idle. */
  get oldestTick(): number | undefined {
    return this.#pending[0]?.issuedTick
  }

  /** Records an issued write, after which the log ends at (`lastIndex`, `lastTerm`). */
  issue(id: number, lastIndex: LogIndex, lastTerm: Term, hardVersion: number, tick: number): void {
    assert(id === this.nextId, 'writes are numbered without a gap', { id })
    assert(hardVersion >= this.#hardVersion, 'hard states are written in order')
    this.#issuedId = id
    this.#pending.push({ id, hardVersion, issuedTick: tick, confirms: lastIndex, confirmsTerm: lastTerm })
  }

  /** Records a truncation to (`lastIndex`, `lastTerm`). Later entries no longer count as durable. */
  cut(lastIndex: LogIndex, lastTerm: Term): void {
    if (this.#durableIndex > lastIndex) this.#durableIndex = lastIndex
    for (const write of this.#pending) {
      if (write.confirms <= lastIndex) continue
      write.confirms = lastIndex
      write.confirmsTerm = lastTerm
    }
  }

  /**
   * A snapshot will replace everything after `floor`. Pending writes confirm no further entries; the next write issued
   * confirms the snapshot.
   */
  restore(floor: LogIndex): void {
    assert(floor <= this.#durableIndex, 'durable entries that count stay durable', { floor })
    this.#durableIndex = floor
    for (const write of this.#pending) write.confirms = floor
  }

  /**
   * Completes write `id` and all earlier ones; a duplicate has no effect. `termAt` must return the written term for the
   * confirmed index.
   */
  complete(id: number, termAt: (index: LogIndex) => Term): void {
    assert(id <= this.#issuedId, 'only an issued write completes', { id, issued: this.#issuedId })
    while (this.#pending.length > 0) {
      const write = this.#pending[0]
      if (write === undefined || write.id > id) return
      assert(write.confirms >= this.#durableIndex, 'the durable index grows by completions', { id })
      if (write.confirms > this.#durableIndex) {
        const isSame = termAt(write.confirms) === write.confirmsTerm
        assert(isSame, 'a confirmed entry was not overwritten', { id })
        this.#durableIndex = write.confirms
      }
      this.#hardVersion = write.hardVersion
      this.#pending.shift()
    }
  }
}
