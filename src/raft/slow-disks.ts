/**
 * The rules that keep a group available when a durable write takes longer than an election timeout. They change only
 * when a node campaigns, grants a pre-vote or steps down, so safety does not depend on them. With fast disks they have
 * no effect (docs/decisions/replication.md#slow-disks-and-impaired-links).
 *
 * An election takes four to six syncs in sequence, two for each write of term and vote. On a throttled volume, that
 * exceeds the election timeout. Term and vote are nevertheless always durable before a message depends on them.
 * Requesting votes earlier would save two syncs, but would add a case to the safety argument.
 */
import type { NodeId } from '../base/brand.ts'
import type { Core, Leading } from './core.ts'
import { quorumReached } from './quorum.ts'

/** An election takes up to three writes in sequence: the candidate's vote, a voter's term and that voter's vote. */
const ELECTION_WRITES = 3
/** The longest extension of an election timeout, in units of `electionTicksMax`. */
const EXTENSION_TIMEOUTS_MAX = 6
/** A leader steps down when its write takes this many times as long as the writes of a majority without it. */
const SLOWER_FACTOR = 8
/** A leader steps down after a write of this many times `electionTicksMax`, whatever the other disks do. */
const HUNG_TIMEOUTS = 16
/** An idle group takes no samples, so a sample this old (in `electionTicksMax`) no longer prevents a transfer. */
const STALE_TIMEOUTS = 5

/**
 * Term and vote became durable. If that was slow, the other nodes are probably as slow, so this node allows the
 * election time for their writes.
 */
export function extendSlowElection(core: Core): void {
  const { electionTicksMin, electionTicksMax } = core.options
  const writeTicks = core.ticks - core.hardStateChangedTick
  if (core.leader !== 0 || ELECTION_WRITES * writeTicks < electionTicksMin) return
  core.extendElection(Math.min((ELECTION_WRITES - 1) * writeTicks, EXTENSION_TIMEOUTS_MAX * electionTicksMax))
}

/** Is the election of this term still waiting for disks? A new term would discard the writes made for it. */
export function isElectionPending(core: Core): boolean {
  if (core.votedFor !== 0 && !core.hardStateDurable) return true
  return core.isElectionExtended && core.electionElapsed < core.electionTicks
}

/** Should the leader step down because of its disk? Only if the others would do better, or if the disk is hung. */
export function isLeaderDiskTooSlow(core: Core, leading: Leading): boolean {
  const { electionTicksMax } = core.options
  if (leading.progress.size === 0 || !core.isDiskStalled(electionTicksMax)) return false
  const hungTicks = HUNG_TIMEOUTS * electionTicksMax
  // Each voter's margin over a hung disk: `quorumReached` finds the largest value that a majority reaches.
  const lead = quorumReached(core.membership.current, (voter) =>
    Math.max(0, hungTicks - SLOWER_FACTOR * ackTicksOf(leading, voter)),
  )
  return core.isDiskStalled(hungTicks - lead)
}

/** Could this voter persist its vote before the leader abandons a transfer to it? */
export function isFastEnoughToLead(core: Core, leading: Leading, voter: NodeId): boolean {
  const { electionTicksMin, electionTicksMax } = core.options
  const idleTicks = leading.progress.get(voter)?.ackLatency.idleTicks(leading.rounds.ticks) ?? 0
  if (idleTicks >= STALE_TIMEOUTS * electionTicksMax) return true
  return ELECTION_WRITES * ackTicksOf(leading, voter) < electionTicksMin
}

/** A peer's acknowledgement latency. Infinite for the leader itself and for a peer that is not replicating. */
function ackTicksOf({ progress, rounds }: Leading, voter: NodeId): number {
  const peer = progress.get(voter)
  if (peer?.state !== 'replicate' || !rounds.isRecent(peer.heardRound)) return Infinity
  return peer.ackLatency.ticks(rounds.ticks)
}
