/** Implements `DeployedCluster` on the simulated members. It follows `connect-cluster.ts` and `member-changes.ts`. */
import { BrokerError } from '../../../src/base/errors.ts'
import { judgeCluster } from '../../../src/health/status/cluster/cluster-verdict.ts'
import type { GroupVerdict } from '../../../src/health/status/status-facts.ts'
import { gather } from '../../../src/health/status/status-gather.ts'
import { type DeployedCluster, leaderAddresses } from '../../../src/ops/deploy/deployed-cluster.ts'
import type { Admission } from '../../../src/ops/deploy/plan/steps.ts'
import type { Deployment } from '../../../src/ops/deployment/deployment.ts'
import { endpointOf, endpointsOf } from '../../../src/ops/deployment/host-set.ts'
import type { MemberList } from '../../../src/rpc/generated/members-types.ts'
import { addressOf, statusOf } from './member-status.ts'
import {
  append,
  changeSeats,
  joinedGroupOf,
  joinedOf,
  type Leader,
  type Member,
  membershipOf,
  membersIn,
  peerAt,
  settle,
} from './replication.ts'
import type { Immediate, Session } from './session.ts'
import { answers, type Seat, type World } from './world.ts'
import { answersList, callFailureOn } from './refusals.ts'
import { type MemberPorts, probeMember, SilenceError } from '../../../src/ops/probe.ts'

export const NO_ANSWER = new BrokerError('CLOSED', 'connect ECONNREFUSED')

export function simulatedCluster(session: Session, { sets }: Deployment): DeployedCluster & Disposable {
  const { world } = session
  const targets = sets.flatMap((set) =>
    set.groups.map((group) => ({ ...group, addresses: endpointsOf(set, group) })),
  )
  const leaderOf = (group: GroupVerdict): Leader | undefined =>
    settle(world).find((one) => leaderAddresses(group).some((address) => isAt(one, address)))
  const change = (group: GroupVerdict, work: string): Leader => {
    session.point(`${work} in ${group.group}`)
    return leaderOf(group) ?? refuse(`${group.group} has no leader`)
  }
  const edit = (leader: Leader, id: number, changes: Partial<Seat>): void =>
    changeSeats(leader, (seats) => seats.map((seat) => (seat.id === id ? { ...seat, ...changes } : seat)))
  const cluster: Immediate<DeployedCluster> = {
    check: () =>
      verdictsFrom(
        world,
        targets.flatMap(({ addresses }) => addresses),
      ),
    probe: (host, { ports }) =>
      probeMember(
        { client: endpointOf(host, ports.client), peer: endpointOf(host, ports.peer) },
        memberPorts(world),
      ),
    list(group) {
      const leader = leaderOf(group)
      return leader && answersList(leader.host) ? listOf(leader) : undefined
    },
    transfer(group, to) {
      const leader = change(group, 'transfer')
      const successor = leader.followers.find(({ data }) => data.memberId === to) ?? refuse('no such voter')
      leader.process.isLeader = false
      successor.process.isLeader = true
    },
    admit: (group, admission) => admit(world, change(group, `admit ${admission.id}`), admission),
    place: (group, { id, site }) => edit(change(group, `place ${id}`), id, { site }),
    readdress({ clusterId }, { group, id, peerEndpoint: peer, clientEndpoint: client }) {
      session.point(`readdress ${id} in ${group}`)
      const leader =
        settle(world).find(({ data, host }) => data.clusterId === clusterId && answers(host)) ??
        refuse(`${group} has no leader`)
      if (!membersIn(world).some((one) => one.data.memberId === id && isAt(one, client)))
        refuse(`member ${id} does not answer the leader at ${peer}`)
      edit(leader, id, { peer, client })
    },
    promote: (group, id) => edit(change(group, `promote ${id}`), id, { goal: 'voter' }),
    remove: (group, id) =>
      changeSeats(change(group, `remove ${id}`), (seats) => seats.filter((one) => one.id !== id)),
    join(groups) {
      const old = targets.filter(({ name }) => !groups.includes(name)).slice(0, 1)
      const named = [...old, ...targets.filter(({ name }) => groups.includes(name))]
      return join(
        session,
        named.map(({ addresses }) => addresses),
      )
    },
    rejoin: (groups) => ({ changes: [], warnings: join(session, groups) }),
  }
  return { ...(session.guard(cluster) as DeployedCluster), [Symbol.dispose]() {} }
}

/** What `dledger-cli status` finds from the workstation. */
export async function verdictsFrom(world: World, endpoints: readonly string[]): Promise<GroupVerdict[]> {
  return judgeCluster(
    await gather(endpoints, { ...memberPorts(world), describeCluster: () => Promise.reject(NO_ANSWER) }),
  )
}

export function memberPorts(world: World): MemberPorts {
  const [leaders, all] = [settle(world), membersIn(world)]
  return {
    async describeMember(address) {
      const member = all.find((one) => isAt(one, address))
      if (member === undefined) throw NO_ANSWER
      const failure = callFailureOn(member.host)
      if (failure !== undefined) throw failure
      return statusOf(member, all, leaders)
    },
    async tryPort(peer) {
      if (
        !all.some(
          ({ host, address }) => answers(host) && !host.refuses?.includes('ports') && address.peer === peer,
        )
      )
        throw new SilenceError('connect ECONNREFUSED')
    },
  }
}

export function isAt({ host, address }: Member, endpoint: string): boolean {
  return address.client === endpoint && answers(host)
}

export function listOf(leader: Leader): MemberList {
  const { clusterId, group, memberId: leaderId, term, log } = leader.data
  const { seats, highestId } = membershipOf(leader)
  const members = seats.map((seat) => ({
    ...addressOf(seat),
    connected: leader.followers.some(({ data }) => data.memberId === seat.id),
    matchIndex: leader.followers.some(({ data }) => data.memberId === seat.id) ? log.length : 0,
    refusal: '',
    needsState: false,
  }))
  const progress = { lastIndex: log.length, index: 0, committed: true, ownTransfer: null }
  return {
    clusterId,
    group,
    leaderId,
    term,
    members,
    nextId: highestId + 1,
    supportsSites: true,
    ...progress,
  }
}

function admit(world: World, leader: Leader, admission: Admission): void {
  const { id, oldId: replaces, peerEndpoint: peer, clientEndpoint: client, standbySite } = admission
  const { seats, highestId } = membershipOf(leader)
  const old = seats.find((seat) => seat.id === replaces)
  if (id <= highestId) refuse(`id ${id} was already used and cannot be reused`)
  if (replaces !== 0 && old?.isVoter !== true && old?.goal !== 'standby')
    refuse(`member ${replaces} is not a voter or a standby, so it cannot be replaced`)
  const taken = seats.find((seat) => seat !== old && seat.peer === peer)
  if (taken !== undefined) refuse(`member ${taken.id} already uses one of these addresses`)
  const { folderId } =
    peerAt(leader, { id, peer }, membersIn(world))?.data ?? refuse(`member ${id} does not answer at ${peer}`)
  const goal = (old === undefined ? standbySite !== undefined : old.goal === 'standby') ? 'standby' : 'voter'
  const site = old?.site ?? standbySite ?? seats.find(({ isVoter }) => isVoter)?.site
  changeSeats(leader, () => [...seats, { id, peer, client, isVoter: false, goal, replaces, site, folderId }])
}

/** Each of the named groups, and each group that they record, must have a leader. All then record each other. */
export function join(session: Session, targets: readonly (readonly string[])[]): string[] {
  const leaders = settle(session.world)
  const leaderAt = (addresses: readonly string[]): Leader =>
    addresses.flatMap((address) =>
      leaders.filter(({ host, followers }) => answers(host) && followers.some((one) => isAt(one, address))),
    )[0] ?? refuse(`${addresses.join(', ')}: no leader answers`)
  const groups = targets.map(leaderAt)
  for (const { name, clusterId, members } of groups.flatMap(({ data }) => joinedOf(data))) {
    const named = groups.find(({ data }) => data.group === name)?.data
    if (named === undefined) groups.push(leaderAt(members.map(({ client }) => client)))
    else if (
      named.clusterId !== clusterId &&
      leaders.some((one) => one.data.clusterId === clusterId && answers(one.host))
    )
      refuse(
        `${name} still runs with cluster id ${clusterId}: stop its members for good before ${named.clusterId} replaces it`,
      )
  }
  const joined = groups.map(joinedGroupOf)
  for (const leader of groups) {
    if (JSON.stringify(joinedOf(leader.data)) === JSON.stringify(joined)) continue
    session.point(`record the groups in ${leader.data.group}`)
    append(leader, { joined })
  }
  return []
}

function refuse(reason: string): never {
  throw new BrokerError('ILLEGAL_OPERATION', reason)
}
