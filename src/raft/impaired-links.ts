/**
 * The rules that move the leadership away from a node whose links carry heartbeats but too little data. They change
 * only when a node asks for or grants votes, so safety does not depend on them
 * (docs/decisions/replication.md#slow-disks-and-impaired-links).
 *
 * A leader could abdicate when its commits stall, as TigerBeetle's primary does. But a leader whose link drops the
 * forwarded sends has nothing to commit, and a stall does not distinguish a bad link from overload.
 *
 * The followers therefore decide, and only they know whether they would do better. A follower challenges the leader
 * with a pre-vote, and keeps replicating meanwhile. A challenge that no majority supports thus costs nothing, and one
 * bad link deposes no leader.
 */
import type { NodeId } from '../base/brand.ts'
import type { Core } from './core.ts'

/** A voter on probation may be the only electable one, so it is refused for only this many of the longest timeouts. */
const REFUSAL_TIMEOUTS = 3

/** Whether the node's link is impaired now, and a majority without it has much better ones. */
export function isBehindBadLink({ links }: Core, node: NodeId | 0): boolean {
  return (
    node !== 0 && links !== undefined && links.impaired.includes(node) && links.onProbation.includes(node)
  )
}

/** Whether the node has yet to prove that its link works. */
export function hasUnprovenLink({ links }: Core, node: NodeId): boolean {
  return links !== undefined && (links.impaired.includes(node) || links.onProbation.includes(node))
}

export function refusesCandidate(core: Core, candidate: NodeId): boolean {
  if (core.links?.onProbation.includes(candidate) !== true) return false
  return core.leaderlessTicks < REFUSAL_TIMEOUTS * core.options.electionTicksMax
}
