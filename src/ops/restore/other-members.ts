/** Keeps a restore from leaving a second cluster, on hosts that it does not touch. */
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { majorityOf, quorumOf } from '../../health/status/status-quorum.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import type { HostAgent } from '../deploy/host-agent.ts'
import type { HostFacts } from '../deploy/observe.ts'
import { installedConfig, refuse } from '../deploy/plan/plan-group.ts'
import {
  brokerUnitOf,
  endpointOf,
  isShared,
  memberConfigPathOf,
  neighborsOf,
  TARGET_UNIT,
} from '../deployment/host-set.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import { deploymentIn, pullCommand } from '../record/check-directory.ts'
import type { DeploymentRecord } from '../record/deployment-record.ts'
import { deployedConfigs } from './former-hosts.ts'
import type { Target } from './restore-plan.ts'
import { probe, type Refusal, refusalsAmong, refusalsIn, stopAtRefusals } from '../probe.ts'

export interface Evidence {
  readonly directory: string
  readonly record: DeploymentRecord | undefined
  /** The hosts that the restore stops. */
  readonly facts: ReadonlyMap<string, HostFacts>
  readonly verdicts: readonly GroupVerdict[]
  /** The hosts that the operator has declared unreachable, and that are not contacted over ssh. */
  readonly absent: readonly string[]
  /** Asks the group's client port on hosts to which `verdicts` may not have led. */
  checkAt(hosts: readonly string[]): Promise<readonly GroupVerdict[]>
}

/**
 * Throws ILLEGAL_OPERATION if the untouched hosts have enough members of the group to elect a leader, and one of them is up.
 * A host that refuses counts as up. If none is up, the result is a warning.
 */
export async function checkOtherMembers(
  target: Target,
  evidence: Evidence,
  agent: HostAgent,
): Promise<string | undefined> {
  const { set, group } = target
  const lists = voterLists(target, evidence)
  const others = [
    ...new Set(
      [...lists, ...(await furtherLists(target, lists.flat(), evidence, agent))].flatMap((voters) => {
        const untouched = voters.filter((host) => !evidence.facts.has(host))
        return untouched.length >= majorityOf(voters.length) ? untouched : []
      }),
    ),
  ]
  if (others.length === 0) return undefined
  const verdicts = [...evidence.verdicts, ...(await evidence.checkAt(others))]
  // During a change of addresses, a member on a touched host is still listed at its former address.
  const isTouched = ({ clusterId, id }: MemberStatus): boolean =>
    [...evidence.facts.values()].some(({ identities, active }) => {
      const held = identities.get(group.name)
      return (
        held?.clusterId === clusterId && held.memberId === id && active.has(brokerUnitOf(set, group.name))
      )
    })
  const answering = verdicts
    .filter((verdict) => verdict.group === group.name)
    .flatMap(({ members }) => members.filter(({ status }) => status !== undefined && !isTouched(status)))
    .map(({ endpoint }) => hostOf(endpoint))
  const refusals: Refusal[] = refusalsIn(verdicts).filter(({ endpoint }) =>
    others.some((host) => endpoint === endpointOf(host, group.ports.client)),
  )
  const canStart = async (host: string): Promise<boolean> => {
    if (answering.includes(host)) return true
    if (evidence.absent.includes(host)) return false
    const result = await probe(host, () => agent.observe(set, host))
    refusals.push(...refusalsAmong([result]))
    const facts = result.type === 'answers' ? result.answer : undefined
    const unit = brokerUnitOf(set, group.name)
    return facts?.identities.has(group.name) === true && (facts.enabled.has(unit) || facts.active.has(unit))
  }
  const states = await Promise.all(others.map(canStart))
  const up = others.filter((_, at) => states[at])
  if (up.length === 0) {
    stopAtRefusals(
      refusals,
      `this restore may leave a second cluster of ${group.name}`,
      `Run "${disableCommand(target)}" on those hosts and correct the access to them, or shut them down. If an unrelated machine has the address of a former host, add --without-host with that name.`,
    )
    return `warning: ${group.name} also had members on ${others.join(', ')}. If those hosts return, they form a second cluster: keep clients away from them, and run "${disableCommand(target)}" on them.`
  }
  return refuse(
    `${group.name} has members on ${up.join(', ')}, which this restore would leave as a second cluster. If ${evidence.directory} is an older copy, run "${pullCommand(evidence.directory)}". Otherwise include these hosts, or run "${disableCommand(target)}" on them. For a separate cluster from these backups, use a new directory of "dledger init".`,
  )
}

/** The target would start the member at the next boot, and stopping the target would stop the host's other groups. */
function disableCommand({ set, group }: Target): string {
  const disable = `systemctl disable --now ${brokerUnitOf(set, group.name)}`
  return isShared(set) ? `${disable} && systemctl disable ${TARGET_UNIT}` : disable
}

/** The lists on the untouched ones of `hosts`. After an interrupted replacement, only these name the voters. */
async function furtherLists(
  { set, group }: Target,
  hosts: readonly string[],
  { facts, absent }: Evidence,
  agent: HostAgent,
): Promise<string[][]> {
  const listOn = async (host: string): Promise<string[]> => {
    const result = await probe(host, () => agent.observe(set, host))
    const files = result.type === 'answers' ? result.answer.files : undefined
    const config = installedConfig(files?.get(memberConfigPathOf(set, group.name)))
    return config?.group === group.name ? config.members.map(({ client }) => hostOf(client)) : []
  }
  const untouched = [...new Set(hosts)].filter((host) => !facts.has(host) && !absent.includes(host))
  return Promise.all(untouched.map(listOn))
}

/** Every list of voters' hosts that the running members, the record or a configuration has. */
function voterLists(
  { set, group }: Target,
  { directory, record, facts, verdicts }: Evidence,
): (readonly string[])[] {
  const live = verdicts
    .filter((verdict) => verdict.group === group.name)
    .map(({ members }) => quorumOf(members).voters.map(({ endpoint }) => hostOf(endpoint)))
  const recorded = (record === undefined ? [] : deploymentIn(record).sets)
    .filter(({ groups }) => groups.some(({ name }) => name === group.name))
    .flatMap((old) => old.hosts.map((host) => neighborsOf(old, host)))
  const installed = [...facts.values()].flatMap(
    ({ files }) => installedConfig(files.get(memberConfigPathOf(set, group.name))) ?? [],
  )
  const configured = [...installed, ...deployedConfigs(directory)]
    .filter((config) => config.group === group.name)
    .map(({ members }) => members.map(({ client }) => hostOf(client)))
  return [...live, ...recorded, record?.unfinished.formerVoters?.[group.name] ?? [], ...configured]
}
