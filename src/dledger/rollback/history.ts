/**
 * An outline of a member's log that fits into a greeting and outlasts retention, and the comparison of two outlines. Raft
 * never lets two of them conflict, however old they are, so a conflict proves that a member lost data. Pure.
 */
import { type LogIndex, logIndex, type Term } from '../../base/brand.ts'
import type { EntryMark, TermRun } from '../../raft/index.ts'

/** The outline covers this many of the latest terms that are not known to be committed. */
const PENDING_TERMS_MAX = 4

export interface HistoryMark extends EntryMark {
  /** The header CRC, which identifies the whole log up to this entry. Absent if unknown. */
  readonly crc?: number | undefined
}

/** The first committed entry of a term. Version 1.0.0 knows only its index and term. */
export interface TermStart extends EntryMark {
  readonly previousTerm?: Term | undefined
  /** The header CRC of the term's second entry. The first is a no-op, which two leaders of one term write alike. */
  readonly secondCrc?: number | undefined
}

export interface CommitMark extends HistoryMark {
  /** The entry was committed in this term or earlier. Absent if unknown. */
  readonly byTerm?: Term | undefined
}

export interface History {
  /** The recent terms, including compacted ones. */
  readonly termStarts: readonly TermStart[]
  /** The last entry that is known to be committed. */
  readonly committed?: CommitMark | undefined
  /** Some of the later entries, ending with the last one. */
  readonly pending?: readonly HistoryMark[]
}

/** The part of `LogStore` that an outline is made from. */
export interface OutlinedLog {
  readonly base: EntryMark
  readonly lastIndex: LogIndex
  readonly termRuns: readonly TermRun[]
  termOf(index: LogIndex): Term
  isIndexInMemory(index: LogIndex): boolean
  headerCrcOf(index: LogIndex): number
}

/** Whether one member lacks an entry that the other has committed, and cannot get it from Raft. `log` refines `own`. */
export function conflicts(own: History, other: History, log?: OutlinedLog): boolean {
  const [ownMarks, otherMarks] = [committedMarks(own), committedMarks(other)]
  const [ownPending, otherPending] = [bindingPending(own, other), bindingPending(other, own)]
  for (const { index } of [...otherMarks, ...otherPending]) {
    const mark = log && markAt(log, index)
    if (mark === undefined) continue
    if (index <= (own.committed?.index ?? 0)) ownMarks.push(mark)
    else if (ownPending.length > 0) ownPending.push(mark)
  }
  return marksConflict([...ownMarks, ...ownPending], otherMarks) || marksConflict(ownMarks, otherPending)
}

/** Whether no log has the entries of both lists. */
export function marksConflict(some: readonly HistoryMark[], others: readonly HistoryMark[]): boolean {
  const crcs = new Map(some.flatMap(({ index, crc }) => (crc === undefined ? [] : [[index, crc] as const])))
  const equal = others.filter(({ index, crc }) => crc !== undefined && crc === crcs.get(index))
  const commonIndex = Math.max(0, ...equal.map(({ index }) => index))
  const later = others.filter(({ index }) => index >= commonIndex)
  return some.some((one) => one.index >= commonIndex && later.some((other) => excludes(one, other)))
}

/** Whether the committed entries of most of the `others` conflict with those of `own`. An unknown history conflicts with none. */
export function mostConflict(own: History, others: readonly (History | undefined)[]): boolean {
  const conflicting = others.filter(
    (other) => other && marksConflict(committedMarks(own), committedMarks(other)),
  )
  return 2 * conflicting.length > others.length
}

export function committedMarks({ termStarts, committed }: History): HistoryMark[] {
  const marks: HistoryMark[] = []
  for (const [at, { index, term, previousTerm, secondCrc }] of termStarts.entries()) {
    // Version 1.0.0 keeps the start of a term that it lost with a damaged tail.
    if (index === 0 || index >= (termStarts[at + 1]?.index ?? Infinity)) continue
    if (previousTerm !== undefined) marks.push({ index: logIndex(index - 1), term: previousTerm })
    marks.push({ index, term })
    if (secondCrc !== undefined) marks.push({ index: logIndex(index + 1), term, crc: secondCrc })
  }
  return committed === undefined ? marks : [...marks, committed]
}

/** After a crash, the tables can know later commits than the saved outline, which has every term but not its latest entries. */
export function withApplied(own: History, applied: EntryMark | undefined): History {
  const last = own.committed ?? own.termStarts.at(-1)
  if (last === undefined || applied === undefined || applied.index <= last.index) return own
  return {
    ...own,
    committed: { index: applied.index, term: last.term > applied.term ? last.term : applied.term },
  }
}

/** The `pending` entries of a log that is committed up to `commitIndex`. */
export function pendingMarks(log: OutlinedLog, commitIndex: number): HistoryMark[] {
  const around = log.termRuns.slice(-PENDING_TERMS_MAX).flatMap(({ first }) => [first - 1, first, first + 1])
  return [...around, log.lastIndex]
    .filter((index) => index > commitIndex)
    .flatMap((index) => markAt(log, logIndex(index)) ?? [])
}

/** `undefined` outside the log. */
export function markAt(log: OutlinedLog, index: LogIndex): HistoryMark | undefined {
  if (index < log.base.index || index > log.lastIndex) return undefined
  const hasCrc = index === log.base.index || log.isIndexInMemory(index)
  return { index, term: log.termOf(index), crc: hasCrc ? log.headerCrcOf(index) : undefined }
}

/** Whether no log has both entries. Terms never decrease along a log. */
export function excludes(one: HistoryMark, other: HistoryMark): boolean {
  if (one.index !== other.index)
    return one.index < other.index ? one.term > other.term : one.term < other.term
  return one.term !== other.term || (one.crc ?? other.crc) !== (other.crc ?? one.crc)
}

/**
 * The uncommitted entries that must agree with the committed ones of `other`. A leader has every entry that was committed
 * up to its term (thesis 3.6.3), whereas the entries of an earlier leader may differ.
 */
function bindingPending({ pending = [] }: History, other: History): HistoryMark[] {
  return (pending.at(-1)?.term ?? 0) >= (other.committed?.byTerm ?? Infinity) ? [...pending] : []
}
