/** Whether an open member can serve clients. Pure. */
import type { LeaderPlace } from './cluster.ts'

export interface ReadinessFacts {
  readonly place: LeaderPlace
  /** Why the group rejects this member permanently; `null` if it does not. */
  readonly refusal: string | null
  /** Whether the newest known configuration lists this member. */
  readonly isMember: boolean
  readonly isReceivingSnapshot: boolean
  /** Other members have much better links to the leader. */
  readonly hasBadLink?: boolean
  /** Access control holds calls back until this member has caught up. */
  readonly hasOutdatedUsers: boolean
  /** The other members that this one has no connection to. */
  readonly unreachable: readonly { readonly id: number; readonly peer: string }[]
}

/** Why the member cannot serve clients, in one line; `undefined` when it leads or can forward to the leader. */
export function unreadyReason(facts: ReadinessFacts): string | undefined {
  const { place, refusal, isMember, unreachable } = facts
  if (refusal !== null) return `the group rejects this member: ${refusal}`
  if (facts.isReceivingSnapshot) return 'this member is receiving a state transfer'
  if (facts.hasBadLink === true) return 'the link between this member and the leader is impaired'
  if (place === 'here' || place === 'elsewhere') {
    return facts.hasOutdatedUsers ? 'this member is catching up, and its users may be outdated' : undefined
  }
  if (!isMember) return 'this member is not in the group: run "dledger-cli member add" or "member replace"'
  const peers = unreachable.map(({ id, peer }) => `member ${id} at ${peer}`).join(', ')
  return peers === '' ? 'no leader is ready' : `no leader is ready; cannot reach ${peers}`
}
