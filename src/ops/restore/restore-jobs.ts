/** Decides which backup each group gets, and which hosts still need it. */
import { messageOf } from '../../base/errors.ts'
import { rootOf } from '../../dledger/membership/cluster-lineage.ts'
import { majorityOf } from '../../health/status/verdict/status-quorum.ts'
import type { HostAgent } from '../deploy/host-agent.ts'
import { removedSettings } from '../deploy/installed-members.ts'
import type { HostFacts, MemberIdentity } from '../deploy/observe.ts'
import type { Situation } from '../../health/advice/situation.ts'
import { type Intent, reject } from '../situation/admit.ts'
import { newClusterId } from '../deployment/groups.ts'
import type { Group } from '../deployment/host-set.ts'
import { onAll } from '../hosts/hosts.ts'
import { type BackupSource, POINT } from './backup-point.ts'
import { type Journal, journalFlags } from './restore-journal.ts'
import type { Job } from './restore-members.ts'
import { planRestore, type Survey, type Target } from './restore-plan.ts'
import { optionsText, type RestoreRequest } from './restore-request.ts'
import { memberOf } from '../situation/places.ts'
import type { Deployment } from '../deployment/deployment.ts'

export interface JobInputs {
  readonly intent: Intent
  readonly deployment: Deployment
  readonly request: RestoreRequest
  readonly agent: HostAgent
  readonly source: BackupSource
  readonly release: { readonly version: string }
  /** The hosts that take part. */
  readonly facts: ReadonlyMap<string, HostFacts>
  readonly unfinished: Journal | undefined
  readonly report: (line: string) => void
  /** Observes the groups that have no leader. */
  readonly leaderless: () => Promise<readonly Situation[]>
}

/** A repeat keeps the backups and the cluster ids of the unfinished restore. All else follows from the hosts as they are now. */
export async function planJobs(targets: readonly Target[], inputs: JobInputs): Promise<Job[]> {
  const { intent, request, agent, source, unfinished } = inputs
  const left = unfinished?.groups.find((plan) => !targets.some(({ group }) => group.name === plan.group))
  if (unfinished !== undefined && left !== undefined) {
    const restore = { ...journalFlags(unfinished), ...intent.absences }
    reject(intent, {
      journal: { is: 'other-restore', fact: `the restore of ${left.group} is unfinished`, restore },
    })
  }
  const continued = (unfinished?.options === optionsText(request) ? unfinished.groups : []).filter((plan) =>
    targets.some((one) => one.group.name === plan.group && canFinish(one, plan.clusterId, inputs.facts)),
  )
  if (continued.length > 0) inputs.report('Continuing an unfinished restore.')
  else if (unfinished !== undefined)
    inputs.report(
      `This replaces the unfinished restore with ${unfinished.options}, whose data is set aside too.`,
    )
  for (const { group } of continued.length > 0 ? (unfinished?.groups ?? []) : [])
    if (!continued.some((plan) => plan.group === group))
      inputs.report(
        `The restore of ${group} starts over, because most of its members have lost the restored data.`,
      )
  const surveys: (Survey & Pick<Job, 'restoredHosts'>)[] = []
  for (const target of targets) {
    const { name } = target.group
    const earlier = continued.find(({ group }) => group === name)
    const clusterId = earlier?.clusterId ?? newClusterId(name)
    const point = earlier
      ? POINT.parse(earlier)
      : await source
          .find(name, request)
          .catch(async (error: unknown) =>
            reject(intent, await withoutBackup(name, messageOf(error), targets, inputs)),
          )
    const { pending, restoredHosts } = hostsOf(target, clusterId, inputs.facts)
    const rooms = await onAll(
      pending,
      async (host) => [host, await agent.measure({ ...target, host })] as const,
    )
    surveys.push({ ...target, point, clusterId, restoredHosts, rooms: new Map(rooms) })
  }
  return surveys.map((survey) => ({
    ...survey,
    group: forInstalledPrograms(survey, inputs),
    plan: planRestore(intent, survey, surveys, request.deletePresentData === true),
  }))
}

/** A restore does not upgrade a host, so a host of 1.2.0 keeps the keys that only that release reads. */
function forInstalledPrograms({ set, group }: Target, { facts, release }: JobInputs): Group {
  const earlier = [...facts].filter(([, { version }]) => version !== release.version)
  const settings = earlier.map(([host, found]) => [
    host,
    [...(group.settings?.[host] ?? []), removedSettings(set, group.name, found)],
  ])
  return { ...group, settings: { ...group.settings, ...Object.fromEntries(settings) } }
}

/** The other groups can be restored one at a time, unless an unfinished restore of them already waits for a leader of `group`. */
async function withoutBackup(
  group: string,
  fact: string,
  targets: readonly Target[],
  { unfinished, leaderless, facts, deployment }: JobInputs,
): Promise<Situation> {
  const isAwaited = unfinished?.groups.every((plan) => plan.group !== group) === true
  const other = targets.find((one) => one.group.name !== group)?.group.name
  const { quorum } = (await leaderless()).find((one) => one.quorum?.group === group) ?? {}
  const [survivors, own] = [quorum?.survivors, targets.find((one) => one.group.name === group)]
  const flags = other === undefined || isAwaited ? undefined : { 'broker-group': other }
  const isLost = quorum !== undefined || !facts.values().some(({ identities }) => identities.has(group))
  const hasOthers = deployment.sets.flatMap(({ groups }) => groups).length > 1
  const [hosts, member] =
    own && isLost ? [[...own.set.hosts, ...own.standbyHosts], memberOf(own.set, group)] : []
  return { plan: { is: 'no-backup', fact, group, hosts: hasOthers ? hosts : [], flags, survivors, member } }
}

/** A restored group that has lost the data of most members elects no leader. A host that is off may still have its data. */
function canFinish(target: Target, clusterId: string, facts: JobInputs['facts']): boolean {
  const { hosts } = target.set
  const absent = hosts.filter((host) => !facts.has(host))
  return hostsOf(target, clusterId, facts).restoredHosts.length + absent.length >= majorityOf(hosts.length)
}

/**
 * Rule: once a restored member has run, no further one is restored. It would return under an id that may have voted and
 * acknowledged entries since. `deploy` replaces such a member.
 */
function hostsOf(
  { set, group, standbyHosts }: Target,
  clusterId: string,
  facts: JobInputs['facts'],
): { readonly pending: string[]; readonly restoredHosts: string[] } {
  const identityOn = (host: string): MemberIdentity | undefined => facts.get(host)?.identities.get(group.name)
  const isRestored = (host: string): boolean => rootOf(identityOn(host)?.clusterId ?? '') === clusterId
  const present = set.hosts.filter((host) => facts.has(host))
  const hasRun = present.some((host) => isRestored(host) && (identityOn(host)?.startCount ?? 0) > 1)
  if (hasRun) return { pending: [], restoredHosts: present.filter(isRestored) }
  const pending = [...present, ...standbyHosts.filter((host) => facts.has(host))].filter(
    (host) => !isRestored(host),
  )
  return { pending, restoredHosts: present }
}
