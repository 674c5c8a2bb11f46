/** Reads from the hosts' data and configurations which member is where. Pure. */
import { type Group, type HostSet, memberConfigPathOf } from '../deployment/host-set.ts'
import { hostOf } from '../hosts/ssh-template.ts'
import type { HostFacts } from './observe.ts'
import { installedConfig } from './plan/plan-group.ts'

type Hosts = ReadonlyMap<string, HostFacts>

/** The host that the installed configuration of `group` gives its own member. */
export function configuredHost(set: HostSet, group: string, facts: HostFacts): string | undefined {
  const config = configOf(set, group, facts)
  const own = config?.members.find(({ id }) => id === config.id)
  return own && hostOf(own.client)
}

/** A host that is off has the id that the other hosts' configurations give it. `undefined` for a new host. */
export function installedId(set: HostSet, group: string, host: string, hosts: Hosts): number | undefined {
  const own = hosts.get(host)
  if (own !== undefined) return own.identities.get(group)?.memberId ?? configOf(set, group, own)?.id
  return set.hosts
    .flatMap((other) => configOf(set, group, hosts.get(other))?.members ?? [])
    .find(({ client }) => hostOf(client) === host)?.id
}

/** Gives the groups the ids that the hosts have. A new host gets the id of its position. */
export function withInstalledIds(set: HostSet, hosts: Hosts): HostSet {
  const withIds = (group: Group): Group => ({
    ...group,
    clusterId:
      set.hosts.flatMap((host) => hosts.get(host)?.identities.get(group.name)?.clusterId ?? [])[0] ??
      group.clusterId,
    memberIds: set.hosts.map((host, at) => installedId(set, group.name, host, hosts) ?? at + 1),
  })
  const [first, ...others] = set.groups
  return { ...set, groups: [withIds(first), ...others.map(withIds)] }
}

export function configOf(
  set: HostSet,
  group: string,
  facts: HostFacts | undefined,
): ReturnType<typeof installedConfig> {
  return installedConfig(facts?.files.get(memberConfigPathOf(set, group)))
}
