/** Decides which backup each group gets, and which hosts still need it. */
import { messageOf } from '../../base/errors.ts'
import { rootOf } from '../../dledger/membership/cluster-lineage.ts'
import { majorityOf } from '../../health/status/status-quorum.ts'
import type { HostAgent } from '../deploy/host-agent.ts'
import type { HostFacts, MemberIdentity } from '../deploy/observe.ts'
import { refuse } from '../deploy/plan/plan-group.ts'
import { newClusterId } from '../deployment/groups.ts'
import { onAll } from '../hosts/hosts.ts'
import { type BackupSource, POINT } from './backup-point.ts'
import type { Journal } from './restore-journal.ts'
import type { Job } from './restore-members.ts'
import { planRestore, type Survey, type Target } from './restore-plan.ts'
import { optionsText, type RestoreRequest } from './restore-request.ts'

export interface JobInputs {
  readonly request: RestoreRequest
  readonly agent: HostAgent
  readonly source: BackupSource
  /** The hosts that take part. */
  readonly facts: ReadonlyMap<string, HostFacts>
  readonly unfinished: Journal | undefined
  readonly report: (line: string) => void
}

/** A repeat keeps the backups and the cluster ids of the unfinished restore. All else follows from the hosts as they are now. */
export async function planJobs(targets: readonly Target[], inputs: JobInputs): Promise<Job[]> {
  const { request, agent, source, unfinished } = inputs
  const left = unfinished?.groups.find((plan) => !targets.some(({ group }) => group.name === plan.group))
  if (left !== undefined)
    refuse(`the restore of ${left.group} is unfinished: repeat it with ${unfinished?.options}`)
  const continued = (unfinished?.options === optionsText(request) ? unfinished.groups : []).filter((plan) =>
    targets.some((one) => one.group.name === plan.group && canFinish(one, plan.clusterId, inputs.facts)),
  )
  if (continued.length > 0) inputs.report('Continuing an unfinished restore.')
  else if (unfinished !== undefined)
    inputs.report(
      `This replaces the unfinished restore with ${unfinished.options}, whose data is set aside too.`,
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
          .catch((error: unknown) => refuse(messageOf(error) + hintFor(name, targets, unfinished)))
    const { pending, restoredHosts } = hostsOf(target, clusterId, inputs.facts)
    const rooms = await onAll(
      pending,
      async (host) => [host, await agent.measure({ ...target, host })] as const,
    )
    surveys.push({ ...target, point, clusterId, restoredHosts, rooms: new Map(rooms) })
  }
  return surveys.map((survey) => ({
    ...survey,
    plan: planRestore(survey, surveys, request.deletePresentData === true),
  }))
}

/** What to do if `group` has no usable backup. An unfinished restore of other groups waits for its leader. */
function hintFor(group: string, targets: readonly Target[], unfinished: Journal | undefined): string {
  if (targets.length === 1) return ''
  if (unfinished === undefined || unfinished.groups.some((plan) => plan.group === group))
    return '\nTo restore one group at a time, add --broker-group.'
  return `\nThe unfinished restore needs a leader of ${group}. If that group has no backup and has lost its majority, stop a member that has its data, and run "dledger-cli member recover -c CONFIG" there. Then repeat the restore with ${unfinished.options}.`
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
