/** Classifies the groups in which `site failover` or `site return` cannot continue. Pure. */
import type { Situation } from '../../health/advice/situation.ts'
import type { AbsentMember, GroupEvidence } from '../sites/site-members.ts'
import { epochsOf, quorumOf, rivalsOf, withoutLeader } from './classify-group.ts'

/** A return needs a leader in the newest cluster, because the old members may otherwise have the only usable copy. */
export function withoutSuccessor(
  { view: seen, member }: GroupEvidence,
  absent: readonly AbsentMember[],
): Situation {
  const view = { ...seen, leaderClusterId: seen.unreachedLeader?.clusterId }
  const [lineage, found] = [epochsOf(view), quorumOf(view)]
  const quorum = { ...found, member, fact: [found.fact, ...absent.map(({ reason }) => reason)].join('\n') }
  const isResumable = view.failoverSite !== undefined && quorum.failovers?.[0]?.['to'] === view.failoverSite
  return {
    lineage: lineage && { ...lineage, member },
    need: { is: 'leader', fact: `${view.name} has no reachable leader in its newest cluster` },
    journal: isResumable
      ? {
          ...quorum,
          is: 'failover',
          site: view.failoverSite,
          absent: [],
          fact: `the failover to ${view.failoverSite} is unfinished`,
        }
      : undefined,
    quorum,
  }
}

export function withUnrelatedClusters(
  { view, member }: GroupEvidence,
  clusterIds: readonly string[],
): Situation {
  const places = view.places.filter(({ clusterId = '' }) => clusterIds.includes(clusterId))
  const fact = `${view.name} has members of the unrelated clusters ${clusterIds.join(' and ')}`
  return { lineage: { ...rivalsOf(view, places), is: 'rivals', fact, member } }
}

/** `leaderless` are the groups that the failover to `to` could move alone. */
export function withLeaderElsewhere(
  { view, member }: GroupEvidence,
  { site, to }: { readonly site: string; readonly to: string },
  leaderless: readonly string[],
): Situation {
  const hosts = view.places.flatMap((one) => (one.site === site ? one.host : []))
  const [group] = leaderless
  return {
    quorum: {
      is: 'elsewhere',
      fact: `${view.name} still has a leader at site ${site}`,
      site: to,
      hosts: hosts.length > 0 ? hosts : [site.replace(/:\d+$/, '')],
      units: member && [member.unit],
      flags: group === undefined ? undefined : { 'broker-group': group },
    },
  }
}

/** No member at `to` can continue the group. The other site is not read over ssh, so a failover there may find no log either. */
export function withoutLog(
  { view }: GroupEvidence,
  to: string,
  fact: string,
  unread: readonly AbsentMember[],
): Situation {
  const own = view.places.filter(({ site }) => site === to)
  const { restore, failovers = [] } = withoutLeader(view)
  const absent = own.flatMap(({ host, state }) =>
    state !== 'empty' && unread.some((one) => one.host === host) ? host : [],
  )
  const empty = own.flatMap(({ host, state }) => (state === 'empty' ? host : []))
  const other = view.places.find(({ site, state }) => site !== to && state === 'unseen')?.site
  const known = failovers.filter((flags) => flags['to'] !== to)
  const guessed = other === undefined || view.lacksSites === true ? [] : [{ to: other }]
  return {
    quorum: { is: 'lost', fact, absent, empty, restore, failovers: known.length > 0 ? known : guessed },
  }
}
