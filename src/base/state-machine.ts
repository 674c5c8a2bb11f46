/**
 * The contract between the replicated log and its state machine. The log orders the entries and the machine interprets
 * them. The same log yields the same state, bit for bit, on every member.
 */
import type { LogIndex, LogPosition, Millis } from './brand.ts'
import type { KvWrite } from './ports.ts'
import type { RowAudit } from './row-audit.ts'

/** The location of an entry. `position` is the byte position of `data[0]` in the log. */
export interface EntryMeta {
  readonly index: LogIndex
  readonly position: LogPosition
}

/**
 * A deterministic state machine. `apply` is synchronous and total: any committed bytes yield a reply or a typed
 * refusal. It throws only `UnknownVersionError`, for bytes of a newer version, which stops the node.
 */
export interface StateMachine<Reply> {
  /** The index of the last entry applied, 0 at the start. */
  readonly appliedIndex: LogIndex
  /** The machine no longer reads the log below this position. Starts at 0 and never decreases. */
  readonly floor: LogPosition
  /** Asks for an early `drain`: many rows have changed, and a later, larger write would block the event loop. */
  readonly isDrainDue?: boolean
  /** Verifies rows that are read back from the table store. Needed by every machine whose rows are read at run time. */
  readonly audit?: RowAudit
  /** `drain` has more writes to return, even if nothing is applied. They do not affect the digest. */
  readonly hasDeferredWrites?: boolean
  /** Applies the next entry. Returns one reply for each command in it, in order; none for an empty entry. */
  apply(meta: EntryMeta, data: Uint8Array): readonly Reply[]
  /**
   * Returns the table rows that changed since the last call, at most one write per key, and updates the digest. The
   * caller writes them in one batch with the applied index.
   */
  drain(): KvWrite[]
  /** The digest of the whole state at the last multiple of 1,024 entries, and at the applied index. */
  digests(): MachineDigests
}

export interface MachineDigests {
  /** Digest of every row at `appliedIndex`: 16 hexadecimal characters. */
  readonly applied: { readonly index: LogIndex; readonly digest: string }
  /** Digests at the latest multiples of 1,024, newest last, so that members can compare equal indexes. */
  readonly samples: readonly { readonly index: LogIndex; readonly digest: string }[]
}

/** The reply to a command of a `MachinePart`. `part` names the part. */
export interface PartReply {
  readonly part: string
}

/**
 * A deterministic state machine embedded in another one. It has its own command kinds and tables, and shares the log
 * entries, log time, the applied index, the rows and their digest.
 */
export interface MachinePart {
  /** Whether the part handles this command kind and version. */
  knows(kind: number, version: number): boolean
  /**
   * An entry begins; `now` is its log time. Ages are measured against `expiryTime`: `now`, or 0 in the grace period of an older level.
   * `level` is the format level before the entry. Leases use `timeWithLeader`. `setBackMs` is the sum of all steps back of log time.
   */
  begin(now: Millis, expiryTime: Millis, level: number, timeWithLeader: number, setBackMs: number): void
  /**
   * Applies one of the part's commands, whose body is `[start, end)` of an entry. `position` is the log position of the
   * entry's first byte.
   */
  apply(kind: number, entry: DataView, start: number, end: number, position: LogPosition): PartReply
  /** All changed rows were drained and can now be read from the table store. */
  drained(): void
  ownsTable(table: number): boolean
  /** Loads a row of one of the part's tables, in any order. Throws `BytesError` and `UnknownVersionError`. */
  addRow(table: number, key: Uint8Array, value: Uint8Array): void
  /** For a row that is read at run time: its term in the first sum of the digest; `undefined` if there is none. */
  rowSum(key: Uint8Array): number | undefined
  /** Called after the last `addRow`. Returns a sentence for each inconsistency. */
  finishRows(): readonly string[]
  /** The lowest log position whose bytes the part still needs; `undefined` when it needs none. */
  neededFrom(): LogPosition | undefined
  /** The approximate number of log bytes that the part needs, at any position. */
  readonly retainedBytes: number
  /** An estimate of the memory that grows with the data of the part. */
  readonly memoryBytes: number
  /** A sentence for each violated invariant. */
  faults(): readonly string[]
}

/** A command or format has a version that this binary does not know. The node stops; it never skips an entry. */
export class UnknownVersionError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'UnknownVersionError'
  }
}
