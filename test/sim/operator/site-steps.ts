/** `dledger-cli site step` on a simulated member. It follows `failover-member.ts`, and uses the real comparison of logs. */
import { supersededReason } from '../../../src/dledger/membership/cluster-lineage.ts'
import { FAILOVER_HISTORY, type Failover } from '../../../src/dledger/membership/failover-history.ts'
import { divergenceOf, isListed } from '../../../src/dledger/membership/divergence.ts'
import { survivingPeers } from '../../../src/dledger/membership/failover-member.ts'
import { MEMBER_SURVEY, type MemberSurvey } from '../../../src/dledger/membership/member-survey.ts'
import { lostAfter, SURVIVOR, type Survivor } from '../../../src/ops/sites/survivor.ts'
import { memberDataIn, messagesIn } from './messages.ts'
import type { HostAgent, HostMember } from '../../../src/ops/deploy/host-agent.ts'
import { brokerUnitOf, memberConfigPathOf } from '../../../src/ops/deployment/host-set.ts'
import { type Member, membershipOf, quorumsOf } from './replication.ts'
import { fail, type Session } from './session.ts'
import { configIn } from './units.ts'
import { type Data, type Host, type Seat, setAside, Violation, visibleOn, type World } from './world.ts'

type Stopped = Pick<Member, 'host' | 'config' | 'data'>

export function runSiteStep(
  session: Session,
  host: Host,
  { set, group }: HostMember,
  [noun, , step]: readonly string[],
  { input = '', output }: Parameters<HostAgent['runCli']>[2] = {},
): string {
  const path = memberConfigPathOf(set, group.name)
  const config = configIn(host.files[path] ?? fail(host, `${path} does not exist`))
  const data = visibleOn(host)[config.data]?.data ?? fail(host, `${config.data} contains no member data.`)
  if (data.memberId !== config.id)
    fail(host, `The data folder belongs to member ${data.memberId}, not to member ${config.id}.`)
  if (step === 'history')
    return JSON.stringify({ clusterId: data.clusterId, version: 1, failovers: data.failovers })
  if (brokerUnitOf(set, group.name) in host.running) fail(host, `${config.data} is in use`)
  if (noun === 'data') {
    session.point(`set aside ${group.name}`, host)
    return JSON.stringify({ path: setAside(session.world, host, config.data) })
  }
  const member = { host, config, data }
  if (step === 'survey') return JSON.stringify(surveyOf(member))
  if (step === 'follow') follow(session, member, FAILOVER_HISTORY.parse(JSON.parse(input)).failovers)
  else output?.end(exportText(session.world, member, SURVIVOR.parse(JSON.parse(input))))
  return ''
}

/** Throws `Violation` if a known fork is placed too early, because the operator would then send a message twice. */
function exportText(world: World, member: Stopped, survivor: Survivor): string {
  const afterIndex = lostAfter(surveyOf(member), survivor)
  const messages = messagesIn(member.data.log.slice(afterIndex))
  const kept = memberDataIn(world).flatMap(({ clusterId, log }) =>
    clusterId === survivor.clusterId ? messagesIn(log) : [],
  )
  if (afterIndex !== undefined && messages.some((message) => kept.includes(message)))
    throw new Violation(`the return saves a message of ${member.data.group} that the cluster has`)
  const lines = [...messages.map((message) => ({ message })), { messages: messages.length, warnings: [] }]
  return lines.map((line) => `${JSON.stringify(line)}\n`).join('')
}

function surveyOf(member: Stopped): MemberSurvey {
  const { memberId: id, clusterId, folderId, fenced, term, log, failovers } = member.data
  const membership = membershipOf(member)
  const { seats, highestId } = membership
  const logged = {
    highestId,
    members: seats.map((seat) => ({ ...seat, folderId: String(seat.folderId ?? '') })),
  }
  const details = seats.length > 0 ? logged : (failovers.at(-1)?.details ?? logged)
  const runs = log.flatMap((entry, at) =>
    entry.term === log[at - 1]?.term ? [] : { first: at + 1, term: entry.term },
  )
  const hasLog = log.length > 0 && details.members.some((one) => one.id === id)
  const hasSites = details.members.some(({ site }) => site !== undefined)
  return MEMBER_SURVEY.parse({
    id,
    clusterId,
    folderId: String(folderId),
    fenced,
    term,
    log: { runs: [{ first: 0, term: 0 }, ...runs], lastIndex: log.length },
    startPosition: 0,
    appliedIndex: member.data.commitIndex ?? log.length,
    defect: hasLog
      ? hasSites
        ? undefined
        : 'belongs to a group without sites'
      : 'has not copied the log yet',
    quorums: seats.length === 0 ? [] : quorumsOf(membership),
    details,
    failovers,
  })
}

/** A real member also sets the cut entries aside. This one drops them, so that the file of the return must have them. */
function follow(session: Session, member: Stopped, failovers: readonly Failover[]): void {
  const { host, data } = member
  const last = failovers.at(-1) ?? fail(host, 'there is no failover to follow')
  const { members, highestId } = last.details
  if (data.clusterId !== last.clusterId) {
    const survey = surveyOf(member)
    const divergence = divergenceOf(survey, failovers)
    if (divergence === undefined || !isListed(survey, failovers))
      fail(
        host,
        `member ${data.memberId} of cluster ${data.clusterId} is not part of the failovers that led to ${last.clusterId}`,
      )
    session.point(`fence ${data.group}`, host)
    data.fenced ??= supersededReason(last.clusterId, data.clusterId)
    data.log = data.log.slice(0, divergence.commonIndex)
    data.commitIndex &&= Math.min(data.commitIndex, data.log.length)
    session.point(`follow ${data.group}`, host)
    const { clusterId, term } = last
    Object.assign(data, {
      clusterId,
      term,
      failovers,
      members: [],
      known: members.map(({ id, client, peer }) => ({ id, client, peer })),
      foundedAt: last.log.lastIndex,
      fenced: undefined,
      commitIndex: undefined,
      peers: keptPeers(data, last),
    })
  }
  if (data.memberId !== last.sourceId || data.log.length !== last.log.lastIndex) return
  session.point(`configure ${data.group}`, host)
  const seats = members.map(
    ({ id, client, peer, goal, site, folderId }): Seat => ({
      id,
      client,
      peer,
      goal,
      site,
      isVoter: goal !== 'standby',
      replaces: 0,
      folderId: folderId === '' ? undefined : Number(folderId),
    }),
  )
  data.log = [...data.log, { term: last.term, membership: { seats, highestId } }]
}

function keptPeers({ peers }: Data, failover: Failover): Data['peers'] {
  const starts = Object.entries(peers).map(
    ([id, folderId]) => [id, { folderId: String(folderId), startCount: 1, processId: '' }] as const,
  )
  const kept = survivingPeers({ peers: Object.fromEntries(starts) }, failover)
  return Object.fromEntries(Object.entries(peers).filter(([id]) => id in kept))
}
