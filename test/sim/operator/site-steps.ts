/** `dledger-cli site step` on a simulated member. It follows `failover-member.ts`, and uses the real comparison of logs. */
import { supersededReason } from '../../../src/dledger/membership/cluster-lineage.ts'
import { FAILOVER_HISTORY, type Failover } from '../../../src/dledger/membership/failover-history.ts'
import {
  divergenceOf,
  MEMBER_SURVEY,
  type MemberSurvey,
} from '../../../src/dledger/membership/failover-plan.ts'
import type { HostAgent, HostMember } from '../../../src/ops/deploy/host-agent.ts'
import { brokerUnitOf, memberConfigPathOf } from '../../../src/ops/deployment/host-set.ts'
import { type Member, membershipOf, quorumsOf } from './replication.ts'
import { fail, type Session } from './session.ts'
import { configIn } from './units.ts'
import { type Host, type Seat, visibleOn } from './world.ts'

type Stopped = Pick<Member, 'host' | 'config' | 'data'>

export function runSiteStep(
  session: Session,
  host: Host,
  { set, group }: HostMember,
  [, , step]: readonly string[],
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
  const member = { host, config, data }
  if (step === 'survey') return JSON.stringify(surveyOf(member))
  const { failovers } = FAILOVER_HISTORY.parse(JSON.parse(input))
  if (step === 'follow') follow(session, member, failovers)
  else {
    const { commonIndex } =
      divergenceOf(surveyOf(member), failovers) ?? fail(host, `no failover superseded ${data.clusterId}`)
    const lines = data.log
      .slice(commonIndex)
      .flatMap(({ message }) => (message ? `{"message":${message}}\n` : []))
    output?.end(`${lines.join('')}${JSON.stringify({ messages: lines.length, warnings: [] })}\n`)
  }
  return ''
}

function surveyOf(member: Stopped): MemberSurvey {
  const { memberId: id, clusterId, fenced, term, log, failovers } = member.data
  const membership = membershipOf(member)
  const { seats, highestId } = membership
  const logged = { highestId, members: seats.map((seat) => ({ ...seat, folderId: '' })) }
  const details = seats.length > 0 ? logged : (failovers.at(-1)?.details ?? logged)
  const runs = log.flatMap((entry, at) =>
    entry.term === log[at - 1]?.term ? [] : { first: at + 1, term: entry.term },
  )
  const hasLog = log.length > 0 && details.members.some((one) => one.id === id)
  const hasSites = details.members.some(({ site }) => site !== undefined)
  return MEMBER_SURVEY.parse({
    id,
    clusterId,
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
    const divergence = divergenceOf(surveyOf(member), failovers)
    if (divergence === undefined || !members.some(({ id }) => id === data.memberId))
      fail(
        host,
        `member ${data.memberId} of cluster ${data.clusterId} is not part of the failovers that led to ${last.clusterId}: replace it with a new member`,
      )
    session.point(`fence ${data.group}`, host)
    data.fenced ??= supersededReason(last.clusterId, data.clusterId)
    data.log = data.log.slice(0, divergence.commonIndex)
    session.point(`follow ${data.group}`, host)
    const { clusterId, term } = last
    Object.assign(data, {
      clusterId,
      term,
      failovers,
      members: [],
      foundedAt: last.log.lastIndex,
      fenced: undefined,
      commitIndex: undefined,
    })
  }
  if (data.memberId !== last.sourceId || data.log.length !== last.log.lastIndex) return
  session.point(`configure ${data.group}`, host)
  const seats = members.map(
    ({ id, client, peer, goal, site }): Seat => ({
      id,
      client,
      peer,
      goal,
      site,
      isVoter: goal !== 'standby',
      replaces: 0,
    }),
  )
  data.log = [...data.log, { term: last.term, membership: { seats, highestId } }]
}
