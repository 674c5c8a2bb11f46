/** Judges gathered facts for one caller, as `dledger-cli status` would with that caller's permissions. Pure. */
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import type {
  BrokerGroupStatus,
  ClusterStatus,
  MemberLink,
  StatusFinding,
} from '../../rpc/generated/monitor-types.ts'
import type { ReportedFinding } from '../findings/finding.ts'
import { judgeCluster } from '../status/cluster/cluster-verdict.ts'
import {
  committedBy,
  type GroupFacts,
  type GroupVerdict,
  lagOf,
  type MemberFacts,
  worstOf,
} from '../status/status-facts.ts'

/** `visible` removes from a member's status what the caller may not see. */
export function statusReport(
  facts: readonly GroupFacts[],
  visible: (status: MemberStatus) => MemberStatus,
): Pick<ClusterStatus, 'verdict' | 'groups'> {
  const verdicts = judgeCluster(
    facts.map((group) => ({
      ...group,
      members: group.members.map((member) => ({
        ...member,
        status: member.status && visible(member.status),
      })),
    })),
  )
  return { verdict: worstOf(verdicts.map(({ verdict }) => verdict)), groups: verdicts.map(groupStatus) }
}

function groupStatus(group: GroupVerdict): BrokerGroupStatus {
  const { members, brokenLinks: _brokenLinks, state = '', ...verdict } = group
  const committed = committedBy(members)
  return {
    ...verdict,
    state,
    findings: group.findings.map(statusFinding),
    members: members.map((member) => {
      const { id, endpoint, error, status } = member
      const lag = lagOf(member, committed)
      if (status === undefined || lag === undefined) return { id, endpoint, error }
      return { id, endpoint, error, lag, status: { ...status, catalog: null } }
    }),
    links: members.flatMap((from) => members.filter((to) => to !== from).map(({ id }) => linkOf(from, id))),
  }
}

function statusFinding({
  code,
  severity,
  text,
  advice = '',
  next: _next,
  ...fields
}: ReportedFinding): StatusFinding {
  const present = Object.entries(fields).filter(([, value]) => value !== undefined)
  return {
    code,
    severity,
    fields: Object.fromEntries(present.map(([name, value]) => [name, String(value)])),
    text,
    advice,
  }
}

function linkOf({ id: from, status }: MemberFacts, to: number): MemberLink {
  const peer = status?.peers.find(({ id }) => id === to)
  if (peer === undefined) return { from, to, state: 'unknown', reason: '' }
  if (peer.connected) return { from, to, state: 'up', reason: '' }
  return { from, to, state: 'down', reason: peer.refusal || (peer.tlsError ?? '') }
}
