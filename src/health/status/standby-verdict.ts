/** Judges the standbys of a broker group apart from the group, whose service does not depend on them. */
import type { MemberAddress, MemberStatus, PeerStatus } from '../../rpc/generated/admin-types.ts'
import type { StandbySite, StandbyStatus } from '../../rpc/generated/monitor-types.ts'
import { type Finding, type MemberFacts, memberName, runbook } from './status-facts.ts'

const LAG_ADVICE = `check the standbys' disks and the link between the sites (${runbook('standby-behind')})`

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

/** `faults` are the findings that concern only standbys. `leader` is `undefined` if no leader answers. */
export function judgeStandby(
  listed: readonly MemberAddress[],
  standbys: readonly MemberFacts[],
  leader: MemberStatus | undefined,
  faults: readonly Finding[],
): StandbyStatus {
  const sites = standbySites(listed, leader?.peers ?? [])
  const objectiveMs = (leader ?? standbys.find(({ status }) => status)?.status)?.recoveryPointMsMax ?? 0
  const lags = sites.flatMap(({ name, memberIds, recoveryPointMs }): Finding[] => {
    const subject = `the recovery point of site ${name}`
    const own = standbys.filter(({ id }) => memberIds.includes(id))
    if (leader === undefined)
      return [{ reason: `${subject} is unknown without the leader${lastEntryText(own)}` }]
    if (recoveryPointMs === undefined) {
      const reason = `${subject} is unknown: its members are absent, or have not caught up with the retained log`
      return [{ reason, advice: LAG_ADVICE }]
    }
    if (recoveryPointMs > objectiveMs) {
      const reason = `${subject} is ${secondsText(recoveryPointMs)}, above the objective of ${secondsText(objectiveMs)} (standby.recoveryPointMsMax)`
      return [{ reason, advice: LAG_ADVICE }]
    }
    return own.flatMap((member) => {
      const { behindMs = Infinity } = leader.peers.find(({ id }) => id === member.id) ?? {}
      if (member.status === undefined || behindMs <= objectiveMs) return []
      const lag = behindMs === Infinity ? 'catching up' : `${secondsText(behindMs)} behind`
      return [{ reason: `${memberName(member)} is ${lag}`, advice: LAG_ADVICE }]
    })
  })
  const findings = [...lags, ...faults]
  return {
    verdict: findings.length === 0 ? 'healthy' : 'degraded',
    activeSites: [...new Set(listed.flatMap(({ role, site }) => (role === 'voter' && site ? site : [])))],
    sites,
    objectiveMs,
    reasons: findings.map(({ reason }) => reason),
    advice: [...new Set(findings.flatMap(({ advice }) => advice ?? []))],
  }
}

export function secondsText(ms: number): string {
  return `${Math.ceil(ms / 100) / 10} s`
}

function lastEntryText(members: readonly MemberFacts[]): string {
  const lastMs = Math.max(0, ...members.map(({ status }) => status?.logTimeMs ?? 0))
  return lastMs === 0 ? '' : `; the site has the log up to ${new Date(lastMs).toISOString()}`
}
