/**
 * Compares a superseded member with the surviving cluster. Failovers form a tree, in which index and term identify an entry
 * only within one cluster. The comparison therefore goes up from the member to the common ancestor, and down from there. Pure.
 */
import { type LogIndex, logIndex } from '../../base/brand.ts'
import { supersedes } from './cluster-lineage.ts'
import type { Failover, LogTerms } from './failover-history.ts'
import type { MemberSurvey } from './member-survey.ts'

/** How a superseded member's log relates to that of the surviving cluster. */
export interface Divergence {
  /** The logs are identical up to here. Below the member's base if retention has deleted the fork there. */
  readonly commonIndex: LogIndex
  /** Only the entries after this one can be acknowledged and missing from the survivor. Rule: commonIndex <= lostAfter. */
  readonly lostAfter: LogIndex
  /** The member has entries after `lostAfter`. */
  readonly hasOwnEntries: boolean
  /** The member has deleted segments that the survivor's state may need. */
  readonly lacksSegments: boolean
}

/** `failovers` led to the surviving cluster. `undefined` unless that supersedes the member's, and a common ancestor is known. */
export function divergenceOf(survey: MemberSurvey, failovers: readonly Failover[]): Divergence | undefined {
  if (!supersedes(failovers.at(-1)?.clusterId ?? '', survey.clusterId)) return undefined
  const ancestors = [...survey.failovers.map((one) => one.formerClusterId), survey.clusterId]
  const first = failovers.findLastIndex((one) => ancestors.includes(one.formerClusterId))
  if (first === -1) return undefined
  const missed = failovers.slice(first)
  const own = survey.failovers.slice(ancestors.indexOf(missed[0]?.formerClusterId ?? ''))
  const inherited = inheritedPart(survey, own)
  let commonIndex: number = inherited.log.lastIndex
  let lostAfter = commonIndex
  // Each fork is compared with what the previous one left.
  for (const { log } of missed) {
    const committed = firstIndexOf(log)
    const kept =
      lastMatch({ ...inherited.log, lastIndex: logIndex(commonIndex) }, log) ??
      Math.min(commonIndex, inherited.committedIndex, committed)
    // The survivor has every acknowledged entry up to `committed`.
    if (kept < lostAfter) lostAfter = Math.min(lostAfter, Math.max(kept, committed))
    commonIndex = kept
  }
  return {
    commonIndex: logIndex(commonIndex),
    lostAfter: logIndex(lostAfter),
    hasOwnEntries: lostAfter < survey.log.lastIndex,
    lacksSegments: missed.some(({ floor }) => floor < survey.startPosition),
  }
}

/** Whether the last of `failovers` has this member. Two branches can give the same id to different data directories. */
export function isListed({ id, folderId }: MemberSurvey, failovers: readonly Failover[]): boolean {
  const listed = failovers.at(-1)?.details.members.find((one) => one.id === id)
  return listed !== undefined && (listed.folderId === '' || listed.folderId === (folderId ?? listed.folderId))
}

/** The part of the member's log that the common ancestor wrote, and how much of it is known to be committed there. */
function inheritedPart(
  { log, appliedIndex }: MemberSurvey,
  own: readonly Failover[],
): { readonly log: LogTerms; readonly committedIndex: number } {
  const [fork] = own
  if (fork === undefined) return { log, committedIndex: appliedIndex }
  const lastIndex = logIndex(Math.min(log.lastIndex, ...own.map((one) => one.log.lastIndex)))
  // Retention may have deleted the terms that the fork records.
  const { runs } = firstIndexOf(log) <= firstIndexOf(fork.log) ? log : fork.log
  // A failover commits its source's whole log, so the applied index proves nothing about the ancestor.
  return { log: { runs, lastIndex }, committedIndex: Math.min(appliedIndex, firstIndexOf(fork.log)) }
}

function firstIndexOf({ runs }: LogTerms): number {
  return runs[0]?.first ?? 0
}

/** The last entry that both logs list with the same term. */
export function lastMatch(one: LogTerms, other: LogTerms): number | undefined {
  const last = Math.min(one.lastIndex, other.lastIndex)
  return [last, ...[...one.runs, ...other.runs].map(({ first }) => first - 1).filter((end) => end < last)]
    .toSorted((a, b) => b - a)
    .find((index) => termAt(one, index) !== undefined && termAt(one, index) === termAt(other, index))
}

function termAt({ runs }: LogTerms, index: number): number | undefined {
  return runs.findLast(({ first }) => first <= index)?.term
}
