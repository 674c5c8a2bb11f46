/** Completes the observed facts for the planner: stand-ins for absent hosts, and hosts without their outdated data. Pure. */
import { rootOf } from '../../../dledger/membership/cluster-lineage.ts'
import {
  atSite,
  brokerUnitOf,
  endpointOf,
  type Group,
  type HostSet,
  memberConfigPathOf,
} from '../../deployment/host-set.ts'
import { configuredHost } from '../installed-members.ts'
import type { HostFacts, MemberIdentity } from '../observe.ts'
import { installedConfig, refuse, refuseTwoClusters } from './plan-group.ts'
import type { Desired, Facts, SetAside } from './steps.ts'

/**
 * The steps for hosts that missed a restore, and the facts after them. Rule: data is outdated only while the cluster that
 * replaced it has a leader, so an operator who has put the old data back by hand keeps it.
 */
export function withoutOutdatedData(
  { deployment, release }: Desired,
  facts: Facts,
): { readonly steps: SetAside[]; readonly facts: Facts } {
  const isReplaced = (clusterId: string): boolean => facts.replacedClusterIds.includes(rootOf(clusterId))
  const hosts = new Map(facts.hosts)
  const steps = deployment.sets.flatMap((set) =>
    set.groups.flatMap(({ name: group }) =>
      set.hosts.flatMap((host): SetAside[] => {
        const [found, clusterId] = [hosts.get(host), facts.groups.get(group)?.list?.clusterId]
        const heldId = found?.identities.get(group)?.clusterId
        if (found === undefined || heldId === undefined || clusterId === undefined) return []
        if (!isReplaced(heldId) || isReplaced(clusterId)) return []
        const identities = new Map([...found.identities].filter(([name]) => name !== group))
        const active = new Set([...found.active].filter((unit) => unit !== brokerUnitOf(set, group)))
        const files = new Map(found.files)
        // The host has missed a change of its address too, and its new member needs none of the former one.
        if (configuredHost(set, group, found) !== host) files.delete(memberConfigPathOf(set, group))
        hosts.set(host, { ...found, identities, active, files })
        return [{ type: 'setAside', host, set, group, program: release.program, clusterId }]
      }),
    ),
  )
  return { steps, facts: { ...facts, hosts } }
}

/** Rule: a cluster that a restore has replaced returns to service on `started` only if no site can have its successor. */
export function checkReplacedData(set: HostSet, started: readonly string[], facts: Facts): void {
  const absent = set.sites?.find(({ name }) => atSite(set, name).hosts.length === 0)
  for (const { name } of set.groups) {
    const idsOn = (hosts: readonly string[]): string[] =>
      hosts.flatMap((host) => facts.hosts.get(host)?.identities.get(name)?.clusterId ?? [])
    const replaced = idsOn(started).find((id) => facts.replacedClusterIds.includes(rootOf(id)))
    if (replaced === undefined) continue
    const other = idsOn(set.hosts).find((id) => rootOf(id) !== rootOf(replaced))
    if (other !== undefined) refuseTwoClusters(set, name, replaced, other)
    if (absent !== undefined)
      refuse(
        `a restore has replaced ${replaced}, and the restored ${name} may run on the hosts at ${absent.name}. Bring them back, or take that site out of the file if it is lost.`,
      )
  }
}

/** An absent host is taken to have the members that its groups list for it. */
export function withAbsentHosts({ deployment, absentHosts }: Desired, facts: Facts): Facts {
  const standIns = deployment.sets.flatMap((set) =>
    set.hosts
      .filter((host) => absentHosts.includes(host))
      .map((host): [string, HostFacts] => [
        host,
        {
          ...NO_FACTS,
          identities: new Map(
            set.groups.map((group) => [group.name, listedIdentity(set, group, host, facts)]),
          ),
        },
      ]),
  )
  return { ...facts, hosts: new Map([...facts.hosts, ...standIns]) }
}

const NO_FACTS: HostFacts = {
  program: '',
  version: '',
  files: new Map(),
  firstUserHash: undefined,
  identities: new Map(),
  damaged: new Set(),
  mounts: new Map(),
  lacksGroupsDisk: false,
  failoverFaults: [],
  active: new Set(),
  enabled: new Set(),
  masked: new Set(),
  pending: new Set(),
}

function listedIdentity(set: HostSet, { name, ports }: Group, host: string, facts: Facts): MemberIdentity {
  const endpoint = endpointOf(host, ports.client)
  const others = set.hosts.flatMap((other) => facts.hosts.get(other) ?? [])
  const list = facts.groups.get(name)?.list
  const configured = others.flatMap(
    ({ files }) => installedConfig(files.get(memberConfigPathOf(set, name)))?.members ?? [],
  )
  const ids =
    list === undefined
      ? configured.filter(({ client }) => client === endpoint).map(({ id }) => id)
      : list.members.filter(({ clientEndpoint }) => clientEndpoint === endpoint).map(({ id }) => id)
  const clusterId =
    list?.clusterId ?? others.flatMap(({ identities }) => identities.get(name) ?? [])[0]?.clusterId
  const isAddition = facts.founded.size > 0 && !facts.founded.has(name) && clusterId === undefined
  if (ids.length === 0 || clusterId === undefined)
    refuse(
      `${name} has no member on ${host} yet, so --without-host cannot leave that host out${isAddition ? '. Deploy first without that edit.' : ''}`,
    )
  return { clusterId, group: name, memberId: Math.max(...ids), startCount: 2, members: [] }
}
