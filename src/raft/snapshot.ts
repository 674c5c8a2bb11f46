/**
 * Snapshots for peers that need compacted entries (thesis 5). The core decides which peer needs one and whether a
 * received one is installed; the shell transfers the bytes.
 */
import { logIndex, type LogIndex, type NodeId } from '../base/brand.ts'
import type { Core } from './core.ts'
import { contradicts, diverge } from './divergence.ts'
import { leaveLostTerm } from './doubt.ts'
import { follow, leaveBrokenTerm, verifyCommitted } from './follower.ts'
import { isWhole } from './membership.ts'
import type { Progress } from './progress.ts'
import type { InstallSnapshot } from './types.ts'

/** Requests a snapshot transfer, once, if the peer needs one. Any snapshot at or after the mark is sufficient. */
export function offerSnapshot(core: Core, progress: Progress): void {
  const index = neededSnapshot(core, progress)
  if (index === 0 || !progress.mustRestore(index)) return
  const mark = { index, term: core.log.termAt(index), configuration: core.membership.at(index) }
  core.out.send(progress.peer, { type: 'installSnapshot', term: core.term, mark })
}

/**
 * The lowest snapshot index that helps the peer, or 0 if it needs none. A peer that needs compacted entries needs the
 * base. If the log is long, any snapshot helps an empty peer, which would otherwise apply every entry.
 * A learner that joins a restored group must skip the saved group's configurations in one step. If it stopped at one, it
 * could vote under a reused id, and would refuse the present members.
 */
function neededSnapshot(
  { log, commitIndex, options, membership }: Core,
  { peer, nextIndex }: Progress,
): LogIndex {
  const lacksRestoredLog = options.voters.length > 0 && nextIndex <= (options.recovered.foundedAt ?? 0)
  if (lacksRestoredLog && membership.current.learners.includes(peer))
    return logIndex(Math.max(log.base.index, membership.latest.index))
  if (nextIndex <= log.base.index) return log.base.index
  const isLong = commitIndex > (options.emptyPeerEntriesMax ?? Number.POSITIVE_INFINITY)
  return logIndex(nextIndex === 1 && isLong ? 1 : 0)
}

/** A snapshot transfer has succeeded or failed. */
export function onSnapshotReported(core: Core, peer: NodeId, index: LogIndex, ok: boolean): void {
  if (index <= core.log.lastIndex) core.leading?.progress.get(peer)?.restored(index, ok)
}

/** Whether the message is well formed. */
export function isPossible({ term, mark }: InstallSnapshot): boolean {
  return mark.index >= 1 && mark.term >= 1 && mark.term <= term && isWhole(mark.configuration)
}

/**
 * Handles a fully received snapshot. One at or below the commit index is only acknowledged. If the log contains its
 * last entry, that entry is committed and later entries are kept. Otherwise the snapshot replaces the log: entries
 * after a conflict were never committed (thesis 5.3).
 */
export function onInstallSnapshot(core: Core, from: NodeId, { term, mark }: InstallSnapshot): void {
  leaveLostTerm(core, { term })
  if (term < core.term) return
  if (!follow(core, from)) return
  if (contradicts(core, core.commitIndex, mark.index, mark.term)) return diverge(core, from)
  const { following } = core
  if (mark.index > core.commitIndex) {
    if (core.log.matches(mark.index, mark.term)) core.commitTo(mark.index)
    else if (mark.index <= following.verifiedIndex) return leaveBrokenTerm(core)
    else core.restore(mark)
  }
  verifyCommitted(core, mark.index)
  following.ackDue = true
}
