/** What a simulated member reports about itself. The real `gather` and the real judge make the verdicts from it. */
import { rejoinReasonOf } from '../../../src/broker/groups/directory-watch.ts'
import type { MemberAddress, MemberStatus } from '../../../src/rpc/generated/admin-types.ts'
import { state } from '../../cli/made-up.ts'
import { awaitsRejoin, joinedOf, type Leader, type Member, membershipOf, peerAt } from './replication.ts'
import type { Seat } from './world.ts'

const RECOVERY_POINT_MS_MAX = 60_000

export function statusOf(member: Member, all: readonly Member[], leaders: readonly Leader[]): MemberStatus {
  const { memberId: id, clusterId, group, term, log, fenced } = member.data
  const leader = leaders.find(({ followers }) => followers.some(({ data }) => data === member.data))
  const { seats, outgoing = [] } = membershipOf(member)
  const index = log.length
  const { commitIndex = index } = member.data
  return state(id, {
    clusterId,
    group,
    term,
    role: fenced === undefined ? (member.process.isLeader ? 'leader' : 'follower') : 'refused',
    leaderId: leader?.data.memberId ?? 0,
    lastIndex: index,
    durableIndex: index,
    commitIndex,
    appliedIndex: commitIndex,
    recoveryPointMsMax: RECOVERY_POINT_MS_MAX,
    digests: [],
    version: member.process.program.split('/')[2] ?? '',
    members: seats.map((seat) => ({
      ...addressOf(seat),
      ...(!seat.isVoter && outgoing.includes(seat.id) && { role: 'leaving', standby: false }),
    })),
    peers: seats
      .filter((seat) => seat.id !== id)
      .map((seat) => ({
        id: seat.id,
        connected: fenced === undefined && peerAt(member, seat, all) !== undefined,
        refusal: '',
        ...(leader?.followers.some(({ data }) => data.memberId === seat.id) === true && { behindMs: 0 }),
      })),
    problems: [fenced ?? [], awaitsRejoin(member.data) ? rejoinReasonOf(group) : []].flat(),
    brokerGroups: joinedOf(member.data).map((one) => ({
      name: one.name,
      clusterId: one.clusterId,
      state: 'active',
      available: leaders.some(({ data }) => data.clusterId === one.clusterId),
      members: one.members.map((at) => ({ id: at.id, clientEndpoint: at.client, peerEndpoint: at.peer })),
    })),
  })
}

export function addressOf({
  id,
  client,
  peer,
  isVoter,
  goal,
  replaces,
  site,
}: Seat): Required<MemberAddress> {
  return {
    id,
    clientEndpoint: client,
    peerEndpoint: peer,
    role: isVoter ? 'voter' : 'learner',
    joining: goal === 'voter',
    standby: goal === 'standby',
    replaces,
    site: site ?? '',
  }
}
