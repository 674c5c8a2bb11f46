/** Decides whether `member recover` may run on a survivor, by what the other members answer. Pure. */
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import type { KnownMember } from '../../dledger/membership/known-members.ts'
import { majorityOf } from '../../raft/quorum.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'

export interface Survivor {
  readonly id: number
  readonly clusterId: string
  readonly group: string
  readonly lastIndex: number
  /** Its newest configuration, itself included. */
  readonly members: readonly Pick<KnownMember, 'id' | 'role'>[]
}

/** Why the recovery is refused, with the remedy; `undefined` when it may run. `answers` are those of the other members. */
export function recoveryRefusal(survivor: Survivor, answers: readonly MemberStatus[]): string | undefined {
  const { id, clusterId, group, lastIndex, members } = survivor
  if (lastIndex === 0 || members.length === 0) {
    return `member ${id} has no log of the group: recover another member, or restore a backup`
  }
  const voters: readonly number[] = members
    .filter(({ role }) => role !== 'learner')
    .map((member) => member.id)
  if (voters.length === 1 && voters[0] === id) {
    return `member ${id} is already the only voter of cluster ${clusterId}: start it`
  }
  const ofGroup = answers.filter((answer) => answer.group === group)
  const successor = ofGroup.find((answer) => supersedes(answer.clusterId, clusterId))
  if (successor !== undefined) {
    return `the group was already recovered: member ${successor.id} runs cluster ${successor.clusterId}`
  }
  const running = ofGroup.filter(
    (answer) => answer.clusterId === clusterId && answer.role !== 'refused' && answer.lastIndex > 0,
  )
  const votes = voters.filter((one) => one === id || running.some((answer) => answer.id === one)).length
  if (votes >= majorityOf(voters.length) || running.some(({ role }) => role === 'leader')) {
    const ids = running.map((answer) => answer.id).join(', ')
    return `the majority is not lost, because these members answer: ${ids}. Start member ${id} and follow "status". If they run on emptied data directories, stop them first`
  }
  const [other] = running
  if (other !== undefined) {
    return `member ${other.id} survived too. Stop it, run this command without --accept-data-loss on every survivor, and recover the one whose log ends in the highest term, then at the highest entry`
  }
  return undefined
}
