/** Derives a broker group's verdict, reasons and advice from the statuses of its members. Pure. */
import {
  committedBy,
  type Finding,
  type GroupFacts,
  type GroupVerdict,
  LAG_ENTRIES_MAX,
  lagOf,
  type MemberFacts,
  memberName,
  runbook,
  type Verdict,
} from './status-facts.ts'
import { availabilityFindings, warningsOf } from './status-findings.ts'
import { isDiskFull, majorityOf, type Quorum, quorumOf, replicationLagOf } from './status-quorum.ts'
import { denialFinding, securityNotesOf } from './status-security.ts'
import { judgeStandby } from './standby-verdict.ts'

/** The commands that advice names. */
export interface Commands {
  readonly cli: string
  /** Starts the development cluster. Set only when the user named no endpoints. */
  readonly dev?: string
}

/** The verdict over one group. */
export function judgeGroup(facts: GroupFacts, commands: Commands = { cli: 'dledger-cli' }): GroupVerdict {
  const answering = facts.members.filter((member) => member.status !== undefined)
  const quorum = quorumOf(facts.members)
  const { listed, standbys } = quorum
  const active = facts.members.filter((member) => !standbys.includes(member))
  const findings =
    answering.length === 0
      ? nobody(facts, commands)
      : [
          ...availabilityFindings({ ...facts, members: active }, quorum, commands.cli),
          ...laggards(active, quorum),
          ...digests(active),
        ]
  // A finding that appears only when the standbys are included is theirs.
  const standbyFaults = (): Finding[] =>
    [...availabilityFindings(facts, quorum, commands.cli), ...digests(answering)].filter(
      ({ reason }) => !findings.some((one) => one.reason === reason),
    )
  const leader = answering.find(({ id }) => id === quorum.leaderId)?.status
  const warnings = warningsOf(facts)
  return {
    group: facts.group,
    clusterId: answering[0]?.status?.clusterId ?? '',
    verdict: verdictOf(answering, quorum, findings),
    summary: summaryOf(active, quorum),
    reasons: findings.map((finding) => finding.reason),
    warnings: warnings.map((warning) => warning.reason),
    securityNotes: securityNotesOf(facts.members, commands.cli),
    advice: [...new Set([...findings, ...warnings].flatMap((finding) => finding.advice ?? []))],
    leaderId: quorum.leaderId,
    term: quorum.term,
    margin: quorum.margin,
    brokenLinks: quorum.brokenLinks,
    members: facts.members,
    ...(standbys.length > 0 && { standby: judgeStandby(listed, standbys, leader, standbyFaults()) }),
  }
}

function verdictOf(answering: readonly MemberFacts[], quorum: Quorum, findings: readonly Finding[]): Verdict {
  if (answering.length === 0) return 'unreachable'
  if (quorum.missing !== '') return 'no leader'
  if (refusesSends(quorum)) return 'refusing sends'
  return findings.length === 0 ? 'healthy' : 'degraded'
}

/**
 * Whether the group refuses sends. The members' disks are checked too, because the leader may be unreachable or too old to
 * report a refusal.
 */
function refusesSends({ voters, leaderId, replicating }: Quorum): boolean {
  const leader = voters.find(({ id }) => id === leaderId)?.status
  if (leader?.sendRefusal !== undefined || isDiskFull(leader)) return true
  const storing = voters.filter((voter) => replicating.includes(voter) && !isDiskFull(voter.status))
  return voters.some(({ status }) => isDiskFull(status)) && storing.length < majorityOf(voters.length)
}

function nobody(facts: GroupFacts, { dev }: Commands): Finding[] {
  const reasons = facts.members.map((member) =>
    member.denied === undefined
      ? { reason: `${memberName(member)}: ${member.error}` }
      : denialFinding(memberName(member), member.denied, member.error),
  )
  if (facts.members.some(({ denied }) => denied !== undefined)) return reasons
  const advice =
    dev !== undefined && facts.group === ''
      ? `name a member or a name server with --endpoints HOST:PORT or DLEDGER_ENDPOINTS. For a local development cluster, run: ${dev}`
      : `start the members, or check the addresses and the network from this host (${runbook('no-member-answers')})`
  return [{ reason: 'no member answers', advice }, ...reasons]
}

function laggards(members: readonly MemberFacts[], quorum: Quorum): Finding[] {
  const committed = committedBy(members)
  const leader = members.find(({ id }) => id === quorum.leaderId)?.status
  return members.flatMap((member) => {
    const isReplicating = quorum.replicating.includes(member)
    const lag = Math.max(
      lagOf(member, committed) ?? 0,
      isReplicating ? replicationLagOf(member.id, leader) : 0,
    )
    if (lag <= LAG_ENTRIES_MAX) return []
    const reason = `${memberName(member)} is ${lag} entries behind`
    const advice = `check again in a few seconds: a lag that does not shrink means a slow disk or network (${runbook('replication-lag')})`
    return [isReplicating ? { reason, advice } : { reason }]
  })
}

function digests(answering: readonly MemberFacts[]): Finding[] {
  const fault = digestFault(answering)
  if (fault === undefined) return []
  const names = fault.differing.map(memberName)
  if (!fault.majority) {
    const reason = `the digests of ${names.join(' and ')} differ at index ${fault.index}, and no majority tells which is right`
    return [{ reason, advice: 'bring the other members back: the majority tells which one is damaged' }]
  }
  return names.map((who) => ({
    reason: `the state of ${who} differs from the majority at index ${fault.index}: its data is damaged`,
    advice: `stop ${who} and move "tables" and "log/checkpoint" out of its data folder: at its next start it rebuilds them from its log or from another member. If it knows only format level 4 or lower, upgrade it before that start`,
  }))
}

function summaryOf(members: readonly MemberFacts[], quorum: Quorum): string {
  const answering = members.filter(({ status }) => status !== undefined).length
  const count = members.length
  const denied = members.filter((member) => member.denied !== undefined).length
  const ofAll = `of ${count} member${count === 1 ? '' : 's'}`
  if (answering === 0 && denied > 0)
    return `this command has no access to ${denied} ${ofAll}, so the state is unknown`
  const noAccess = denied === 0 ? '' : `, ${denied} den${denied === 1 ? 'ies' : 'y'} access`
  const answers = `${answering} ${ofAll} answer${answering === 1 ? 's' : ''}${noAccess}`
  if (quorum.missing !== '') return `${answers}, no leader is known`
  return `${answers}, ${quorum.margin} more may fail, member ${quorum.leaderId} leads in term ${quorum.term}`
}

/** A disagreement at one index. */
interface DigestFault {
  readonly index: number
  /** Members whose digest is not that of the majority; all of them when there is no majority. */
  readonly differing: readonly MemberFacts[]
  /** Whether more than half of those compared agree with each other. */
  readonly majority: boolean
}

/**
 * The newest index at which members disagree, or `undefined` when all comparable digests are equal. Two digests at
 * one index differ only if a member's state is damaged.
 */
export function digestFault(members: readonly MemberFacts[]): DigestFault | undefined {
  const byIndex = new Map<number, Map<MemberFacts, string>>()
  for (const member of members) {
    for (const { index, digest } of member.status?.digests ?? []) {
      const row = byIndex.get(index) ?? new Map<MemberFacts, string>()
      byIndex.set(index, row.set(member, digest))
    }
  }
  const indexes = [...byIndex.keys()].sort((a, b) => b - a)
  for (const index of indexes) {
    const fault = faultAt(index, byIndex.get(index) ?? new Map())
    if (fault !== undefined) return fault
  }
  return undefined
}

function faultAt(index: number, row: ReadonlyMap<MemberFacts, string>): DigestFault | undefined {
  const counts = new Map<string, number>()
  for (const digest of row.values()) counts.set(digest, (counts.get(digest) ?? 0) + 1)
  if (counts.size < 2) return undefined
  const [most] = [...counts].sort((a, b) => b[1] - a[1])
  const majority = most !== undefined && most[1] * 2 > row.size
  const differing = [...row].filter(([, digest]) => !majority || digest !== most[0]).map(([member]) => member)
  return { index, differing, majority }
}
