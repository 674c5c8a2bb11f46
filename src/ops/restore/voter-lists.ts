/**
 * Finds the hosts on which a group could still elect a leader after a restore has stopped the hosts that it touches.
 *
 * A *voter list* has the hosts of the group's voters according to one source. No source is authoritative: the group may have no
 * leader to ask, the deployment directory may be an old copy, and a change of hosts may have been interrupted.
 *
 * Rule: every list counts as a configuration that some members may still have. Each list is judged alone, because a majority
 * exists only within one configuration. The result is the union of the untouched majorities, so one source can add hosts to the
 * result, but can never remove the hosts of another source.
 */
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { majorityOf, quorumOf } from '../../health/status/verdict/status-quorum.ts'
import type { HostAgent } from '../deploy/host-agent.ts'
import { installedConfig } from '../deploy/installed-members.ts'
import type { HostFacts } from '../deploy/observe.ts'
import { memberConfigPathOf, neighborsOf } from '../deployment/host-set.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import { probe } from '../probe.ts'
import type { DeploymentRecord } from '../record/deployment-record.ts'
import { deploymentIn } from '../record/own-record.ts'
import { deployedConfigs } from './former-hosts.ts'
import type { Target } from './restore-plan.ts'

export interface VoterSources {
  readonly directory: string
  readonly record: DeploymentRecord | undefined
  /** The *touched* hosts, which the restore stops. */
  readonly facts: ReadonlyMap<string, HostFacts>
  readonly verdicts: readonly GroupVerdict[]
  /** The hosts that the operator has declared unreachable, and that are not contacted over ssh. */
  readonly absent: readonly string[]
}

type VoterList = readonly string[]

/** The untouched hosts of every voter list in which the untouched hosts are a majority. */
export async function untouchedMajorities(
  target: Target,
  sources: VoterSources,
  agent: HostAgent,
): Promise<string[]> {
  const known = [
    ...reportedLists(target, sources.verdicts),
    ...recordedLists(target, sources.record),
    ...configuredLists(target, sources),
  ]
  const lists = [...known, ...(await listsOnUntouchedHosts(target, known.flat(), sources, agent))]
  const majorities = lists.flatMap((voters) => {
    const untouched = voters.filter((host) => !sources.facts.has(host))
    return untouched.length >= majorityOf(voters.length) ? untouched : []
  })
  return [...new Set(majorities)]
}

/** The voters that the running members report. */
function reportedLists({ group }: Target, verdicts: readonly GroupVerdict[]): VoterList[] {
  return verdicts
    .filter((verdict) => verdict.group === group.name)
    .map(({ members }) => quorumOf(members).voters.map(({ endpoint }) => hostOf(endpoint)))
}

/** The hosts in the record's deployment file, by site, and the voters that an unfinished deploy was replacing. */
function recordedLists({ group }: Target, record: DeploymentRecord | undefined): VoterList[] {
  if (record === undefined) return []
  const deployed = deploymentIn(record)
    .sets.filter(({ groups }) => groups.some(({ name }) => name === group.name))
    .flatMap((old) => old.hosts.map((host) => neighborsOf(old, host)))
  return [...deployed, record.unfinished.formerVoters?.[group.name] ?? []]
}

/** The members in the configuration files on the touched hosts, and in those that the directory last deployed. */
function configuredLists({ set, group }: Target, { directory, facts }: VoterSources): VoterList[] {
  const installed = [...facts.values()].flatMap(
    ({ files }) => installedConfig(files.get(memberConfigPathOf(set, group.name))) ?? [],
  )
  // The groups of a set share their hosts, and an older copy of the directory may know only some of the groups.
  return [...installed, ...deployedConfigs(directory)]
    .filter((config) => set.groups.some(({ name }) => name === config.group))
    .map(({ members }) => members.map(({ client }) => hostOf(client)))
}

/**
 * The members in the configuration files on the untouched hosts among `hosts`. After an interrupted replacement, only these
 * files name the voters.
 */
async function listsOnUntouchedHosts(
  { set, group }: Target,
  hosts: readonly string[],
  { facts, absent }: VoterSources,
  agent: HostAgent,
): Promise<VoterList[]> {
  const listOn = async (host: string): Promise<VoterList> => {
    const result = await probe(host, () => agent.observe(set, host))
    const files = result.type === 'answers' ? result.answer.files : undefined
    const config = installedConfig(files?.get(memberConfigPathOf(set, group.name)))
    return config?.group === group.name ? config.members.map(({ client }) => hostOf(client)) : []
  }
  const untouched = [...new Set(hosts)].filter((host) => !facts.has(host) && !absent.includes(host))
  return Promise.all(untouched.map(listOn))
}
