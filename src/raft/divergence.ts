/**
 * Detects a leader whose log lacks an entry that this node knows to be committed. Raft excludes that only while every
 * node keeps its disk, and a rolled-back voter does not (docs/decisions/corruption.md#diverged-histories). This node may
 * then hold the last copy of acknowledged entries, so it keeps its log and ignores all further messages.
 */
import type { LogIndex, NodeId, Term } from '../base/brand.ts'
import type { Core } from './core.ts'
import type { AppendIn } from './types.ts'

/** Whether no log with an entry of `term` at `index` can contain the local entries up to `prefixIndex`. */
export function contradicts({ log }: Core, prefixIndex: LogIndex, index: LogIndex, term: Term): boolean {
  if (index < log.base.index) return term > log.base.term
  return index <= prefixIndex ? term !== log.termAt(index) : term < log.termAt(prefixIndex)
}

/** As `contradicts`, for all the entries that an append names. */
export function appendContradicts(core: Core, prefixIndex: LogIndex, message: AppendIn): boolean {
  if (contradicts(core, prefixIndex, message.prevIndex, message.prevTerm)) return true
  for (const { index, term } of message.entries) {
    if (index > prefixIndex) break
    if (contradicts(core, prefixIndex, index, term)) return true
  }
  return false
}

export function diverge(core: Core, leader: NodeId): void {
  core.conflict = { leader, index: core.commitIndex }
  core.campaignBlockedUntil = Number.POSITIVE_INFINITY
  core.becomeFollower(core.term, 0, 'diverged')
}
