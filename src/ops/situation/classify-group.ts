/** Classifies the lineage and the quorum of one broker group, in the same way for `deploy`, `restore` and the site commands. Pure. */
import { rootOf, supersedes } from '../../dledger/membership/cluster-lineage.ts'
import type { Flags } from '../../health/advice/next-step.ts'
import type { Evidence, Observed } from '../../health/advice/situation.ts'
import { majorityOf } from '../../health/status/verdict/status-quorum.ts'
import type { UnreachedLeader } from '../deploy/plan/steps.ts'
import { hostsIn, type Place } from './places.ts'

export interface GroupView {
  readonly name: string
  readonly places: readonly Place[]
  /** The cluster of its leader, even if that is `unreachedLeader`; `undefined` without one. */
  readonly leaderClusterId: string | undefined
  readonly unreachedLeader?: UnreachedLeader | undefined
  /** The hosts of its voters, if a running member knows them. */
  readonly voters?: readonly string[] | undefined
  /** Whether a running member knows its members, and none has a site, as after a restore. No failover is possible then. */
  readonly lacksSites?: boolean | undefined
  /** The members that answer on hosts which the file lacks. */
  readonly strays?: readonly Place[] | undefined
  /** The hosts that its members are configured for, and that the file lacks. */
  readonly outsiders?: readonly string[] | undefined
  /** The root ids of the clusters that a restore has replaced, the oldest first. */
  readonly replacedClusterIds?: readonly string[] | undefined
  readonly recordedClusterId?: string | undefined
  /** The target of an interrupted switch, which may already accept messages. */
  readonly switchSite?: string | undefined
  /** The site of the failover that the record lists as unfinished. */
  readonly failoverSite?: string | undefined
  /** Whether the cluster has other groups, and each has a leader. A repair then spares them. */
  readonly isOnlyFault: boolean
  /** The flags that leave hosts out. */
  readonly absences: Flags
}

/** Whether hosts have data from before a failover. Without sites, no return can save its messages, so the clusters are rivals. */
export function epochsOf(view: GroupView): Observed<'lineage'> | undefined {
  const { name, places, leaderClusterId } = view
  // An interrupted failover leaves a fence that names a cluster without members. Only a leader proves that data to be a copy.
  const ids = [
    ...(leaderClusterId === undefined ? places.map(({ successorId }) => successorId) : [leaderClusterId]),
    ...places.map(({ clusterId }) => clusterId),
  ].filter((id) => id !== undefined)
  const isOld = (clusterId = ''): boolean => ids.some((id) => supersedes(id, clusterId))
  const old = places.filter(({ clusterId }) => isOld(clusterId))
  if (old[0] === undefined || sitesOf(places).length < 2) return undefined
  const { host, site = '' } = old[0]
  const fact = `${host} has the data of ${name} from before a failover, and may hold messages that no other host has`
  if (leaderClusterId !== undefined && !isOld(leaderClusterId))
    return { is: 'superseded', fact, hosts: old.map((one) => one.host), flags: { 'without-site': site } }
  const newest = places.filter(({ clusterId }) => clusterId !== undefined && !isOld(clusterId))

  const target = newest[0]?.site ?? view.failoverSite
  return {
    ...withoutLeader({ ...view, failoverSite: target }),
    is: 'unstarted',
    site: target,
    fact: `${name} has no reachable leader in its newest cluster, and ${fact}`,
    ...(newest.length > 0 && { absent: [] }),
  }
}

/**
 * Whether `places` have the data of more than one cluster. The evidence's `hosts` hold the outdated ones. Its `absent` are
 * outside the file and run a cluster that the record does not know, which may be another deployment's.
 */
export function rivalsOf(view: GroupView, places: readonly Place[]): Observed<'lineage'> | undefined {
  const { name, leaderClusterId, replacedClusterIds = [] } = view
  const ids = [...new Set([leaderClusterId, ...places.map(({ clusterId }) => clusterId)])].filter(
    (id) => id !== undefined,
  )
  if (ids.length < 2) return undefined
  const newest = newestOf(ids, view)
  const others = places.filter(({ clusterId = newest }) => clusterId !== newest)
  const isOwn = ({ host, clusterId = '' }: Place): boolean =>
    view.places.some((one) => one.host === host) ||
    [rootOf(newest), ...replacedClusterIds].includes(rootOf(clusterId))
  const holdersOf = (id: string): string =>
    `${id} on ${places.flatMap((one) => (one.clusterId === id ? one.host : [])).join(', ') || 'other hosts'}`
  return {
    is: 'rivals',
    fact: `the hosts of ${name} hold data of two clusters: ${ids.map(holdersOf).join(', and ')}. ${newest} is probably the current one`,
    hosts: others.filter(isOwn).map(({ host }) => host),
    absent: others.filter((one) => !isOwn(one)).map(({ host }) => host),
  }
}

/** Why no leader of a group answers. */
export function quorumOf(view: GroupView): Observed<'quorum'> {
  const { name, places, voters, outsiders = [], unreachedLeader } = view
  if (unreachedLeader !== undefined) {
    const { host, error } = unreachedLeader
    const fact = `the leader of ${name} on ${host} does not answer this command, although other members follow it: ${error}`
    return { is: 'unreached', absent: [host], fact }
  }
  const evidence = withoutLeader(view)
  const holders = currentHolders(view)
  const stopped = hostsIn(holders, 'stopped')
  if (stopped.length > 0)
    return {
      ...evidence,
      is: 'stopped',
      hosts: stopped,
      fact: `its members on ${stopped.join(', ')} are stopped`,
    }
  const isLost = (host: string): boolean =>
    places.some((one) => one.host === host && one.state !== 'unseen' && !holders.includes(one))
  const unlisted = (voters ?? outsiders).filter((host) => !places.some((one) => one.host === host))
  const absent = [...hostsIn(places, 'unseen').filter((host) => voters?.includes(host) ?? true), ...unlisted]
  const mayElect =
    voters === undefined
      ? absent.length > 0 || holders.some(({ logEnd }) => logEnd === undefined)
      : voters.filter((host) => !isLost(host)).length >= majorityOf(voters.length)
  if (mayElect) {
    const fact =
      absent.length > 0 ? `its members on ${absent.join(', ')} are absent` : 'its members elect none'
    return { ...evidence, is: 'absent', absent, fact }
  }
  const empty = hostsIn(places, 'empty')
  const fact =
    empty.length > 0
      ? `${name} has run before, but has no data on ${empty.join(', ')}`
      : `most voters of ${name} are lost`
  return { ...evidence, is: 'lost', fact }
}

/** The ways on for a group that cannot elect a leader. */
export function withoutLeader(view: GroupView): Omit<Evidence, 'fact'> {
  const { name, places, isOnlyFault, absences, failoverSite } = view
  const selection: Flags = isOnlyFault ? { 'broker-group': name } : {}
  const hasLog = ({ clusterId, logEnd }: Place): boolean => clusterId !== undefined && logEnd?.[1] !== 0
  const sites = sitesOf(places)
    .map((site) => {
      const own = places.filter((one) => one.site === site)
      const count = own.filter(hasLog).length
      const isMinority =
        own.filter(({ clusterId }) => clusterId !== undefined).length < majorityOf(own.length)
      return { site, count, isMinority, isSeen: own.some(({ state }) => state !== 'unseen') }
    })
    .toSorted(
      (a, b) => Number(b.site === failoverSite) - Number(a.site === failoverSite) || b.count - a.count,
    )
  const site =
    sites.length > 1 && !('without-site' in absences)
      ? (sites.find(({ isSeen }) => isSeen) ?? sites[0])
      : undefined
  const canFailOver = sites.length > 1 && view.lacksSites !== true
  const switched = sites.filter((one) => one.site === view.switchSite && (one.count > 0 || !one.isSeen))
  const targets = switched.length > 0 ? switched : sites.filter(({ count }) => count > 0)
  const byLog = ({ logEnd: a = [0, 0] }: Place, { logEnd: b = [0, 0] }: Place): number =>
    b[0] - a[0] || b[1] - a[1]
  const listed = currentHolders(view).filter(hasLog).toSorted(byLog)
  return {
    group: name,
    absent: hostsIn(places, 'unseen'),
    // With a record, a disk that is not mounted has a row of its own.
    empty: view.recordedClusterId === undefined ? hostsIn(places, 'empty') : [],
    failovers: (canFailOver ? targets : []).map(
      (one): Flags => ({
        to: one.site,
        ...selection,
        ...(one.isMinority && one.isSeen && { 'allow-minority': true }),
      }),
    ),
    // A member outside the file is only stopped, because no deploy would find it afterwards.
    survivors:
      canFailOver || listed.length === 0
        ? []
        : [...listed, ...(view.strays ?? []).filter(hasLog)].map(({ host }) => host),
    restore: { from: 'BACKUPS', ...selection, ...(site && { site: site.site }), ...absences },
  }
}

function currentHolders(view: GroupView): Place[] {
  const newest = newestOf(
    view.places.flatMap(({ clusterId }) => clusterId ?? []),
    view,
  )
  return view.places.filter(({ clusterId, successorId }) => clusterId === newest && successorId === undefined)
}

/** The current one of `ids`, in its latest epoch. The signs count in the order of `ranksOf`. */
function newestOf(ids: readonly string[], view: GroupView): string {
  const { places, leaderClusterId, recordedClusterId = '', replacedClusterIds: replaced = [] } = view
  const ranksOf = (id: string): number[] => {
    const holders = places.filter(({ clusterId }) => clusterId === id)
    return [
      replaced.includes(rootOf(id)) ? replaced.indexOf(rootOf(id)) : replaced.length,
      Number(rootOf(id) === rootOf(recordedClusterId)),
      Number(id === leaderClusterId && holders.length > 0),
      holders.length,
    ]
  }
  const compare = (a: number[], b: number[]): number =>
    b.map((rank, at) => rank - (a[at] ?? 0)).find((one) => one !== 0) ?? 0
  const latest = ids.filter((id) => !ids.some((other) => supersedes(other, id)))
  return latest.toSorted((a, b) => compare(ranksOf(a), ranksOf(b)))[0] ?? ''
}

function sitesOf(places: readonly Place[]): string[] {
  return [...new Set(places.flatMap(({ site }) => site ?? []))]
}
