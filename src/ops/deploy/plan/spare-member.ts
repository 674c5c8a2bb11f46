/** Decides whether a group keeps serving while one of its voters restarts. Pure. */
import { committedBy, LAG_ENTRIES_MAX, lagOf, type MemberFacts } from '../../../health/status/status-facts.ts'
import { canElect, majorityOf, quorumOf } from '../../../health/status/verdict/status-quorum.ts'
import { digestFault } from '../../../health/status/verdict/status-verdict.ts'
import { isOnHosts } from '../absent-hosts.ts'

/**
 * Rule: a voter on which the group can depend stops only while every other voter has caught up. An impaired voter adds
 * nothing to the majority, so it stops whenever the others serve without it. Its restart may be the remedy.
 */
export function canSpare(
  members: readonly MemberFacts[],
  own: MemberFacts,
  absentHosts: readonly string[],
): boolean {
  const fault = digestFault(members)
  if (fault?.differing.some((member) => member !== own) === true) return false
  const { voters, replicating } = quorumOf(members)
  const areOthersCurrent = voters.every(
    (member) =>
      member === own ||
      isOnHosts(absentHosts, member.endpoint) ||
      (replicating.includes(member) && hasCaughtUp(member, members)),
  )
  return servingWithout(members, own.id).length > 0
    ? areOthersCurrent || impairedVoters(members).includes(own)
    : areOthersCurrent && !replicating.includes(own)
}

/** The other voters on which the group can depend. Empty unless they can elect a leader and commit by themselves. */
export function servingWithout(members: readonly MemberFacts[], id: number): MemberFacts[] {
  const { voters, dependable, brokenLinks, impairedLinks } = quorumOf(members)
  const others = dependable.filter((member) => member.id !== id && hasCaughtUp(member, members))
  return canElect(others, majorityOf(voters.length), [...brokenLinks, ...impairedLinks]) ? others : []
}

/** The voters that do not replicate, lag, lack their disk reserve or have a log in doubt. */
export function impairedVoters(members: readonly MemberFacts[]): MemberFacts[] {
  const { voters, dependable } = quorumOf(members)
  return voters.filter(
    (member) =>
      !dependable.includes(member) || (member.status !== undefined && !hasCaughtUp(member, members)),
  )
}

function hasCaughtUp(member: MemberFacts, members: readonly MemberFacts[]): boolean {
  return (lagOf(member, committedBy(members)) ?? Infinity) <= LAG_ENTRIES_MAX
}
