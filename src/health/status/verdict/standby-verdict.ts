/** Judges the standbys of a broker group apart from the group, whose service does not depend on them. */
import type { MemberAddress, MemberStatus, PeerStatus } from '../../../rpc/generated/admin-types.ts'
import type { StandbySite, StandbyStatus } from '../../../rpc/generated/monitor-types.ts'
import { adviceOf, type Finding, type ReportedFinding, textsOf } from '../../findings/finding.ts'
import { type MemberFacts, subjectOf } from '../status-facts.ts'

/** A failover continues from the longest log of a site, so the site is as far behind as its most advanced member. */
export function standbySites(
  listed: readonly Pick<MemberAddress, 'id' | 'site' | 'standby'>[],
  peers: readonly Pick<PeerStatus, 'id' | 'behindMs'>[],
): StandbySite[] {
  const standbys = listed.filter(({ standby }) => standby === true)
  return [...new Set(standbys.map(({ site }) => site))].map((name) => {
    const memberIds = standbys.filter(({ site }) => site === name).map(({ id }) => id)
    const known = peers.flatMap(({ id, behindMs }) => (memberIds.includes(id) ? (behindMs ?? []) : []))
    return { name: name ?? '', memberIds, ...(known.length > 0 && { recoveryPointMs: Math.min(...known) }) }
  })
}

/** The findings about the recovery point of each site. `leader` is `undefined` if no leader answers. */
export function recoveryFindings(
  listed: readonly MemberAddress[],
  standbys: readonly MemberFacts[],
  leader: MemberStatus | undefined,
): Finding[] {
  const objectiveMs = objectiveMsOf(standbys, leader)
  return standbySites(listed, leader?.peers ?? []).flatMap(
    ({ name: site, memberIds, recoveryPointMs }): Finding[] => {
      const own = standbys.filter(({ id }) => memberIds.includes(id))
      if (leader === undefined) {
        const logTimeMs = Math.max(0, ...own.map(({ status }) => status?.logTimeMs ?? 0))
        return [{ code: 'site-without-leader', site, logTimeMs }]
      }
      if (recoveryPointMs === undefined) return [{ code: 'site-absent', site }]
      if (recoveryPointMs > objectiveMs) return [{ code: 'site-behind', site, recoveryPointMs, objectiveMs }]
      return own.flatMap((member): Finding[] => {
        const behindMs = leader.peers.find(({ id }) => id === member.id)?.behindMs
        if (member.status === undefined || (behindMs ?? Infinity) <= objectiveMs) return []
        return [{ code: 'standby-behind', ...subjectOf(member), behindMs }]
      })
    },
  )
}

/** `findings` are those that concern only standbys. */
export function judgeStandby(
  listed: readonly MemberAddress[],
  standbys: readonly MemberFacts[],
  leader: MemberStatus | undefined,
  findings: readonly ReportedFinding[],
): StandbyStatus {
  return {
    verdict: findings.length === 0 ? 'healthy' : 'degraded',
    activeSites: [...new Set(listed.flatMap(({ role, site }) => (role === 'voter' && site ? site : [])))],
    sites: standbySites(listed, leader?.peers ?? []),
    objectiveMs: objectiveMsOf(standbys, leader),
    reasons: textsOf(findings, 'standby'),
    advice: adviceOf(findings),
  }
}

function objectiveMsOf(standbys: readonly MemberFacts[], leader: MemberStatus | undefined): number {
  return (leader ?? standbys.find(({ status }) => status)?.status)?.recoveryPointMsMax ?? 0
}
