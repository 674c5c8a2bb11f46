/**
 * Decides what the leader sends at the end of a step: new entries within each peer's window, heartbeats, and the
 * commit index if no append will carry it soon. A heartbeat refers to the last entry sent, so a peer that missed an
 * append rejects it. A loss is thus detected within one round, without a retransmission timer.
 *
 * That heartbeat may be queued after megabytes of entries. A second heartbeat therefore bypasses the queue and refers
 * only to acknowledged entries. It maintains the peer's election timer and the leader's quorum under any load.
 *
 * The commit index of a lazy entry waits for the next append or heartbeat, which saves a message to each peer. With few
 * clients, each client message is an entry, and waking a peer's process costs more than that message does. An entry is
 * lazy if only the leader needs its results, as for most sends, claims and acknowledgements. The cost is that followers
 * apply the entry that much later.
 *
 * Every follower still receives each entry at once. Batching entries for a follower that the commit does not need saves
 * no measurable CPU time, and leaves that follower unable to win an election.
 */
import { logIndex, type LogIndex } from '../base/brand.ts'
import type { Core, Leading } from './core.ts'
import type { Log } from './log.ts'
import type { Progress } from './progress.ts'
import { offerSnapshot } from './snapshot.ts'
import type { AppendOut, AppendReply } from './types.ts'

/** Sends each peer whatever its flow control allows. */
export function replicate(core: Core, leading: Leading, isProposalDue: boolean): void {
  for (const progress of leading.progress.values()) {
    offerSnapshot(core, progress)
    if (leading.heartbeatDue && progress.inflightCount > 0) sendBeat(core, leading, progress)
    sendEntries(core, leading, progress)
    if (leading.heartbeatDue || (!isProposalDue && isCommitUnsent(core, leading, progress))) {
      sendAppend(core, leading, progress, logIndex(progress.nextIndex - 1))
    }
  }
  leading.heartbeatDue = false
}

/**
 * The last index at which a rejecting peer's log can match this one. It is before the rejected index, not after the
 * hint, and not in a term above the hint's, because the peer has no such entry up to the hint.
 */
export function probableMatchIndex(log: Log, refusal: AppendReply): LogIndex {
  const before = logIndex(refusal.index - 1)
  return log.lastAtMost(refusal.hintIndex < before ? refusal.hintIndex : before, refusal.hintTerm)
}

/**
 * Whether the peer has the whole log but does not know that an eager entry is committed. Reporting this promptly allows
 * followers to apply and serve recent writes. Under load it is false, and the next append carries the commit index.
 */
function isCommitUnsent(core: Core, leading: Leading, progress: Progress): boolean {
  const { lastIndex } = core.log
  const allDone = core.commitIndex === lastIndex && progress.matchIndex === lastIndex
  return allDone && progress.commitSent < leading.eagerIndex
}

function sendEntries(core: Core, leading: Leading, progress: Progress): void {
  const { log, options } = core
  const last = Math.min(log.lastIndex, core.sendLimits?.get(progress.peer) ?? log.lastIndex)
  while (progress.nextIndex <= last) {
    const entriesMax = Math.min(options.appendEntriesMax, last - progress.nextIndex + 1)
    const batch = log.batch(progress.nextIndex, entriesMax, options.appendBytesMax)
    if (!progress.maySend(batch.bytes)) return
    sendAppend(core, leading, progress, batch.last)
    progress.sent(batch.last, batch.bytes)
    progress.ackLatency.sent(batch.last, leading.rounds.ticks)
  }
}

/** A heartbeat that may overtake in-flight appends. */
function sendBeat(core: Core, leading: Leading, progress: Progress): void {
  const prevIndex = progress.matchIndex
  if (prevIndex < core.log.base.index) return
  core.out.send(progress.peer, append(core, leading, { prevIndex, last: prevIndex, mayOvertake: true }))
}

/** Sends the entries `nextIndex..last`; an empty range is a heartbeat. */
function sendAppend(core: Core, leading: Leading, progress: Progress, last: LogIndex): void {
  const prevIndex = logIndex(progress.nextIndex - 1)
  progress.sentCommit(core.commitIndex)
  core.out.send(progress.peer, append(core, leading, { prevIndex, last, mayOvertake: false }))
}

function append(
  core: Core,
  leading: Leading,
  { prevIndex, last, mayOvertake }: Pick<AppendOut, 'prevIndex' | 'last' | 'mayOvertake'>,
): AppendOut {
  return {
    type: 'append',
    term: core.term,
    prevIndex,
    prevTerm: core.log.termAt(prevIndex),
    commitIndex: core.commitIndex,
    round: leading.rounds.current,
    first: logIndex(prevIndex + 1),
    last,
    mayOvertake,
  }
}
