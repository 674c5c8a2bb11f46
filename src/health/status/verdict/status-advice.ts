/** Adjusts the advice of a finding to what the members report beyond the finding's fields. No verdict depends on it. Pure. */
import type { MemberStatus } from '../../../rpc/generated/admin-types.ts'
import type { Finding, ReportedFinding } from '../../findings/finding.ts'
import type { MemberFacts } from '../status-facts.ts'
import { mayBeReconnecting } from './status-quorum.ts'

const RECONNECTING_ADVICE =
  'a member has just started: check again in a few seconds, when its links should be up'
const REVOKED_CAVEAT =
  'If the key of a host is revoked, replace that host instead (docs/operating/tls.md#after-a-host-is-stolen)'

export function withAdjustedAdvice(
  findings: readonly ReportedFinding[],
  members: readonly MemberFacts[],
): ReportedFinding[] {
  const states = members.flatMap(({ status }) => status ?? [])
  return findings.map((finding) =>
    finding.advice === undefined
      ? finding
      : { ...finding, advice: adjustedAdvice(finding, finding.advice, states) },
  )
}

/** `states` are those of the members that answer in the finding's broker group. */
export function adjustedAdvice(finding: Finding, advice: string, states: readonly MemberStatus[]): string {
  if (
    finding.code === 'link-down' &&
    finding.peerIds.every((to) => mayBeReconnecting({ from: finding.memberId, to }, states))
  )
    return RECONNECTING_ADVICE
  return bringsHostBack(finding) ? unlessRevoked(advice, states) : advice
}

/**
 * Qualifies advice to start a host or to restore its connections, because a host with a revoked key is never brought back.
 * Members report only how many keys are revoked, so a silent host may or may not have one of them.
 */
export function unlessRevoked(advice: string, states: readonly MemberStatus[]): string {
  if (!states.some(({ revokedKeyCount = 0 }) => revokedKeyCount > 0)) return advice
  return `${advice.replace(/\.$/, '')}. ${REVOKED_CAVEAT}`
}

/** Whether the advice is to start or reconnect a server that the members may refuse. */
function bringsHostBack(finding: Finding): boolean {
  if (finding.code === 'no-leader')
    return ['start-members', 'start-active-site', 'restore-network', 'clear-doubt'].includes(finding.remedy)
  if (finding.code === 'member-absent')
    return ['start-member', 'start-standby', 'stop-occupant', 'set-occupant-aside'].includes(finding.remedy)
  if (finding.code === 'switch-interrupted') return finding.remedy !== 'wait'
  return ['link-down', 'digests-differ', 'registration-failed', 'endpoint-unreachable'].includes(finding.code)
}
