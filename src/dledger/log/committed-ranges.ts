/**
 * Reads byte ranges that another member knows to be committed, before this member has learned of the commit. The ranges
 * come with a committed entry at or after them. A log that has this entry is identical up to it (thesis 3.5, Log Matching).
 */
import { type LogIndex, logIndex, term } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Signal } from '../../base/signal.ts'
import type { FailStopBoundary, LogReads } from '../fail-stop-boundary.ts'
import { AppliedWaiters } from '../replication/applied-waiters.ts'
import type { LogStore } from './log-store.ts'

/** Bytes within one record. */
export interface LogRange {
  readonly position: number
  readonly size: number
}

/** A committed entry. The CRC tells apart two histories that a rollback has given the same index and term. */
export interface Anchor {
  readonly index: number
  readonly term: number
  readonly headerCrc: number
}

/** Rule: no range lies after the anchor's record. */
export interface AnchoredRanges {
  readonly anchor: Anchor
  readonly ranges: readonly LogRange[]
}

export interface CommittedRangesOptions {
  readonly log: LogStore
  readonly machine: { readonly appliedIndex: LogIndex; readonly floor: number }
  readonly boundary: FailStopBoundary
  /** False while the member is stopped, refused by its group or receiving a snapshot. */
  readonly isReplicating: () => boolean
}

export class CommittedRanges {
  readonly #options: CommittedRangesOptions
  readonly #bytes: LogReads
  readonly #isInRecord: (range: LogRange) => Promise<boolean>
  readonly #waiters = new AppliedWaiters()

  constructor(options: CommittedRangesOptions) {
    const { log, boundary } = options
    this.#options = options
    this.#bytes = boundary.reads(log.bytes)
    this.#isInRecord = boundary.guard(({ position, size }) => log.bytes.isInRecord(position, size))
  }

  get isReadable(): boolean {
    return this.#options.isReplicating() && this.#options.log.integrity.doubtTerm === null
  }

  get lastIndex(): LogIndex {
    return this.#options.log.lastIndex
  }

  /**
   * Anchors ranges of applied entries; `undefined` if one is below the floor. The anchor is the entry of the last range
   * where the index is in memory, so that a member that lags can still read a backlog.
   */
  anchor(ranges: readonly LogRange[]): AnchoredRanges | undefined {
    const { log, machine } = this.#options
    if (!this.#areRetained(ranges)) return undefined
    let last = 0
    for (const { position } of ranges) last = Math.max(last, position)
    const index = log.indexAt(last) ?? machine.appliedIndex
    if (index > machine.appliedIndex || !log.isIndexInMemory(index)) return undefined
    return { anchor: { index, term: log.termOf(index), headerCrc: log.headerCrcOf(index) }, ranges }
  }

  /** Call it after the in-memory log has grown. */
  appended(): void {
    this.#waiters.advanced(this.lastIndex)
  }

  /** Resolves when the log reaches the anchor's index. Rejects with TIMEOUT when the signal aborts. */
  async waitFor({ index }: Anchor, signal: Signal): Promise<void> {
    if (this.lastIndex < index) await this.#waiters.wait(logIndex(index), signal)
  }

  /** The bytes, if this log has them all in memory. They are valid only until the caller yields. */
  cachedNoCopy({ anchor, ranges }: AnchoredRanges): Uint8Array[] | undefined {
    if (!this.#holds(anchor) || !this.#areRetained(ranges)) return undefined
    const found: Uint8Array[] = []
    for (const { position, size } of ranges) {
      const bytes = this.#bytes.cachedNoCopy(position, size)
      if (bytes === undefined) return undefined
      found.push(bytes)
    }
    return found
  }

  /** Copies of the bytes. Throws CANCELLED if this log does not provably have them, and the errors of `LogReader`. */
  async read({ anchor, ranges }: AnchoredRanges, signal: Signal): Promise<Uint8Array[]> {
    const found: Uint8Array[] = []
    for (const range of ranges) {
      const cached = this.#bytes.cached(range.position, range.size)
      const isInLog = cached !== undefined || (await this.#isInRecord(range))
      const isHeld = isInLog && this.#holds(anchor) && this.#areRetained([range])
      if (!isHeld || signal.aborted)
        throw new BrokerError('CANCELLED', `this member cannot read log position ${range.position}`)
      found.push(cached ?? (await this.#bytes.read(range.position, range.size)))
    }
    return found
  }

  #holds(anchor: Anchor): boolean {
    const { log } = this.#options
    const index = logIndex(anchor.index)
    if (!this.isReadable || index <= log.base.index || index > log.lastIndex) return false
    return log.termOf(index) === anchor.term && !log.differsAt(index, term(anchor.term), anchor.headerCrc)
  }

  #areRetained(ranges: readonly LogRange[]): boolean {
    const { floor } = this.#options.machine
    for (const { position } of ranges) if (position < floor) return false
    return true
  }
}
