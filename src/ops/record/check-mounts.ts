/** Distinguishes a data disk that is not mounted from one that is empty. Pure. */
import type { HostFacts } from '../deploy/observe.ts'
import { refuse } from '../deploy/plan/plan-group.ts'
import { brokerUnitOf, dataDirectoryOf, type HostSet } from '../deployment/host-set.ts'
import type { DeploymentRecord } from './deployment-record.ts'

type Mounts = DeploymentRecord['mounts']
type Facts = ReadonlyMap<string, HostFacts>

/** Throws ILLEGAL_OPERATION if a data directory has left its file system. A new mount below that one is a new disk. */
export function checkMounts(sets: readonly HostSet[], facts: Facts, recorded: Mounts): void {
  const faults = sets.flatMap((set) =>
    set.groups.flatMap(({ name }) =>
      set.hosts.flatMap((host) => mountFault(set, name, host, facts, recorded) ?? []),
    ),
  )
  if (faults.length > 0)
    refuse(
      [
        'a data disk is missing.',
        ...faults,
        'Mount the disk, add it to /etc/fstab, and repeat the command. If the data is to stay on that file system, add --allow-new-mount.',
      ].join('\n'),
    )
}

/** Why the group's data directory on `host` is not on its disk; `undefined` if it is, as far as is known. */
export function mountFault(
  set: HostSet,
  group: string,
  host: string,
  facts: Facts,
  recorded: Mounts,
): string | undefined {
  const data = dataDirectoryOf(set, group)
  const found = facts.get(host)?.mounts.get(data)
  const expected = recorded[host]?.[data] ?? presumedMount(set, group, host, facts)
  if (found === undefined || expected === undefined || isWithin(found, expected)) return undefined
  return `${host}: ${expected} is not mounted, so ${data} is on the file system ${found}`
}

/** The mounts of `hosts`. A host that was not observed keeps those of `recorded`. */
export function mountsOf(hosts: readonly string[], facts: Facts, recorded: Mounts): Mounts {
  return Object.fromEntries(
    hosts.map((host) => [host, { ...recorded[host], ...Object.fromEntries(facts.get(host)?.mounts ?? []) }]),
  )
}

/** Without a record, a host whose member has run and has no data is presumed to have the disk that the other members have. */
function presumedMount(set: HostSet, group: string, host: string, facts: Facts): string | undefined {
  const own = facts.get(host)
  if (own === undefined || own.identities.has(group) || !own.enabled.has(brokerUnitOf(set, group)))
    return undefined
  const mounts = set.hosts
    .flatMap((other) => facts.get(other) ?? [])
    .filter(({ identities }) => identities.has(group))
    .map((other) => other.mounts.get(dataDirectoryOf(set, group)))
  return mounts.find((mount) => mount !== undefined && mount !== '/')
}

function isWithin(path: string, directory: string): boolean {
  return directory === '/' || path === directory || path.startsWith(`${directory}/`)
}
