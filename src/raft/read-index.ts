/**
 * ReadIndex: linearizable reads without a log entry (thesis 6.4). The leader records its commit index and confirms its
 * leadership with a round of heartbeats. Any state machine that has applied that index may then serve the read.
 * Requests are batched, so that only one round is in progress at a time.
 */
import type { Core, Leading } from './core.ts'
import { quorumReached } from './quorum.ts'

/** Queues the requests, or refuses them on a non-leader. */
export function onReadIndex(core: Core, ids: readonly number[]): void {
  if (core.leading === null) core.out.refuseReads(ids)
  else core.leading.reads.waiting.push(...ids)
}

/**
 * Releases the reads whose round a majority has acknowledged, and starts the next round. Runs at the end of a step.
 * No round starts before an entry of this term commits, because the leader's commit index may be stale until then.
 */
export function advanceReads(core: Core, leading: Leading): void {
  allowAnswered(core, leading)
  const { reads, rounds } = leading
  if (reads.confirming !== null || reads.waiting.length === 0) return
  if (core.log.termAt(core.commitIndex) !== core.term) return
  reads.confirming = { ids: reads.waiting, round: rounds.begin(), index: core.commitIndex }
  reads.waiting = []
  leading.heartbeatDue = true
  // A sole voter needs no replies.
  allowAnswered(core, leading)
}

function allowAnswered(core: Core, { reads, rounds, progress }: Leading): void {
  const { confirming } = reads
  if (confirming === null) return
  const answered = quorumReached(core.membership.current, (voter) =>
    voter === core.id ? rounds.current : (progress.get(voter)?.heardRound ?? 0),
  )
  if (answered < confirming.round) return
  core.out.allowReads(confirming.ids, confirming.index)
  reads.confirming = null
}
