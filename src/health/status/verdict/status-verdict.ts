/** Derives a broker group's verdict, reasons and advice from the statuses of its members. Pure. */
import type { MemberStatus } from '../../../rpc/generated/admin-types.ts'
import type { Commands } from '../../findings/declaration.ts'
import { adviceOf, type Finding, reported, sentencesOf, textsOf } from '../../findings/finding.ts'
import { withAdjustedAdvice } from './status-advice.ts'
import {
  committedBy,
  type GroupFacts,
  type GroupVerdict,
  LAG_ENTRIES_MAX,
  lagOf,
  type MemberFacts,
  subjectOf,
  type Verdict,
} from '../status-facts.ts'
import { availabilityFindings, unfencedFindings, warningsOf } from './status-findings.ts'
import { isDiskFull, majorityOf, type Quorum, quorumOf, replicationLagOf } from './status-quorum.ts'
import { securityNotesOf } from './status-security.ts'
import { judgeStandby, recoveryFindings } from './standby-verdict.ts'

/** The verdict over one group. */
export function judgeGroup(facts: GroupFacts, commands: Commands = { cli: 'dledger-cli' }): GroupVerdict {
  const answering = facts.members.filter((member) => member.status !== undefined)
  const quorum = quorumOf(facts.members)
  const { listed, standbys } = quorum
  const { failedEndpoints = [] } = facts
  const active = facts.members.filter((member) => !standbys.includes(member))
  const leader = answering.find(({ id }) => id === quorum.leaderId)?.status
  const faults =
    answering.length === 0
      ? [...nobody(facts), ...unfencedFindings(facts)]
      : [
          ...availabilityFindings({ ...facts, members: active }, quorum),
          ...laggards(active, quorum),
          ...digests(active),
          ...quotaFindings(leader),
        ]
  const own = withAdjustedAdvice(
    [...reported('fault', faults, commands), ...reported('warning', warningsOf(facts, quorum), commands)],
    facts.members,
  )
  const reasons = textsOf(own, 'fault')
  // A finding belongs to the standbys if it appears only when they are included. Sentences are compared, because the remedy of
  // the same fault may differ.
  const standbyFaults = (): Finding[] => [
    ...recoveryFindings(listed, standbys, leader),
    ...[...availabilityFindings(facts, quorum), ...digests(answering)].filter(
      (finding) => !reasons.includes(sentencesOf(finding, commands).text),
    ),
  ]
  const ofStandbys = withAdjustedAdvice(
    reported('standby', standbys.length > 0 ? standbyFaults() : [], commands),
    facts.members,
  )
  return {
    group: facts.group,
    clusterId: answering[0]?.status?.clusterId ?? '',
    verdict: verdictOf(answering, quorum, faults),
    summary: summaryOf(active, quorum),
    findings: [...own, ...ofStandbys],
    reasons,
    warnings: textsOf(own, 'warning'),
    securityNotes: securityNotesOf(facts.members, commands.cli),
    advice: adviceOf(own),
    ...(failedEndpoints.length > 0 && { failedEndpoints }),
    leaderId: quorum.leaderId,
    term: quorum.term,
    margin: quorum.margin,
    brokenLinks: quorum.brokenLinks,
    members: facts.members,
    ...(standbys.length > 0 && { standby: judgeStandby(listed, standbys, leader, ofStandbys) }),
  }
}

function verdictOf(answering: readonly MemberFacts[], quorum: Quorum, findings: readonly Finding[]): Verdict {
  if (answering.length === 0) return 'unreachable'
  if (quorum.missing !== undefined) return 'no leader'
  if (refusesSends(quorum)) return 'refusing sends'
  return findings.length === 0 ? 'healthy' : 'degraded'
}

/**
 * Whether the group refuses sends. The members' disks are checked too, because the leader may be unreachable.
 */
function refusesSends({ voters, leaderId, replicating }: Quorum): boolean {
  const leader = voters.find(({ id }) => id === leaderId)?.status
  if (leader?.sendRefusal !== undefined || isDiskFull(leader)) return true
  const storing = voters.filter((voter) => replicating.includes(voter) && !isDiskFull(voter.status))
  return voters.some(({ status }) => isDiskFull(status)) && storing.length < majorityOf(voters.length)
}

function nobody({ group, members }: GroupFacts): Finding[] {
  const causes = members.map((member): Finding => {
    const { denied, error } = member
    return denied === undefined
      ? { code: 'member-unreachable', ...subjectOf(member), error }
      : { code: 'access-denied', ...subjectOf(member), denied, error }
  })
  if (members.some(({ denied }) => denied !== undefined)) return causes
  return [{ code: 'no-member-answers', isGroupKnown: group !== '' }, ...causes]
}

function laggards(members: readonly MemberFacts[], quorum: Quorum): Finding[] {
  const committed = committedBy(members)
  const leader = members.find(({ id }) => id === quorum.leaderId)?.status
  return members.flatMap((member): Finding[] => {
    const isReplicating = quorum.replicating.includes(member)
    const lag = Math.max(
      lagOf(member, committed) ?? 0,
      isReplicating ? replicationLagOf(member.id, leader) : 0,
    )
    if (lag <= LAG_ENTRIES_MAX) return []
    return [{ code: 'member-lagging', ...subjectOf(member), lag, isReplicating }]
  })
}

function quotaFindings(leader: MemberStatus | undefined): Finding[] {
  return (leader?.retention?.quotaRefusals ?? []).map(({ owner, ...fields }) => ({
    code: 'kept-quota-exceeded',
    owner: owner === 'ledgers' || owner === 'mqtt' ? owner : 'topic',
    ...fields,
  }))
}

function digests(answering: readonly MemberFacts[]): Finding[] {
  const fault = digestFault(answering)
  if (fault === undefined) return []
  const { differing, index } = fault
  if (fault.majority)
    return differing.map((member) => ({ code: 'member-diverged', ...subjectOf(member), index }))
  const endpoints = differing.map(({ endpoint }) => endpoint)
  return [{ code: 'digests-differ', memberIds: differing.map(({ id }) => id), endpoints, index }]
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
  if (quorum.missing?.commitStallMs !== undefined) return `${answers}, the leader cannot commit`
  if (quorum.missing !== undefined) return `${answers}, no leader is known`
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
