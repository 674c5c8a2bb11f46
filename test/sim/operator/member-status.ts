/** What a simulated member reports about itself. The real `gather` and the real judge make the verdicts from it. */
import { logIndex, nodeId } from '../../../src/base/brand.ts'
import { rejoinReasonOf } from '../../../src/broker/groups/directory-watch.ts'
import { storedSuccessor } from '../../../src/dledger/membership/cluster-lineage.ts'
import { siteSwitchState } from '../../../src/health/status/verdict/interrupted-switch.ts'
import type { Configuration } from '../../../src/raft/types.ts'
import type { MemberAddress, MemberStatus, SiteSwitchState } from '../../../src/rpc/generated/admin-types.ts'
import { state, reporting } from '../../cli/made-up.ts'
import {
  awaitsRejoin,
  joinedOf,
  type Leader,
  type Member,
  membershipOf,
  peerAt,
  quorumsOf,
} from './replication.ts'
import type { Membership, Seat } from './world.ts'
import { reportOf } from './revoked-keys.ts'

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
    lastTerm: log.at(-1)?.term ?? 0,
    durableIndex: index,
    commitIndex,
    appliedIndex: commitIndex,
    recoveryPointMsMax: RECOVERY_POINT_MS_MAX,
    digests: [],
    ...(member.config.tls && { peerTlsMode: 'required', ...reportOf(member.host) }),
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
    ...(seats.some(({ site }) => site) && { siteSwitch: switchOf(member) }),
    ...reporting(
      ...(fenced === undefined
        ? []
        : [{ code: storedSuccessor(fenced) === undefined ? 'other' : 'superseded', text: fenced } as const]),
      ...(awaitsRejoin(member.data)
        ? [{ code: 'rejoin-pending', text: rejoinReasonOf(group) } as const]
        : []),
    ),
    brokerGroups: joinedOf(member.data).map((one) => ({
      name: one.name,
      clusterId: one.clusterId,
      state: 'active',
      available: leaders.some(({ data }) => data.clusterId === one.clusterId),
      members: one.members.map((at) => ({ id: at.id, clientEndpoint: at.client, peerEndpoint: at.peer })),
    })),
  })
}

function switchOf(member: Member): SiteSwitchState {
  const { log, commitIndex = log.length } = member.data
  const configurationOf = (membership: Membership): Configuration => {
    const [voters = [], outgoing = []] = quorumsOf(membership)
    return { voters: voters.map(nodeId), votersOutgoing: outgoing.map(nodeId), learners: [] }
  }
  const latest = membershipOf(member)
  const committed = membershipOf({ ...member, data: { ...member.data, log: log.slice(0, commitIndex) } })
  const index = logIndex(log.findLastIndex(({ membership }) => membership) + 1)
  return siteSwitchState(
    { latest: { index, configuration: configurationOf(latest) }, committed: configurationOf(committed) },
    latest.seats.map(addressOf),
  )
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
