/** Counts the members that share each file system of a host, for `log.diskSharedBy`. Pure. */
import { STORE_FOLDERS } from '../../base/file-systems.ts'
import type { Deployment } from '../deployment/deployment.ts'
import { dataDirectoryOf, type HostSet } from '../deployment/host-set.ts'
import type { HostFacts } from './observe.ts'

export function withDiskShares(deployment: Deployment, hosts: ReadonlyMap<string, HostFacts>): Deployment {
  const counted = (set: HostSet): HostSet => ({
    ...set,
    diskSharedBy: Object.fromEntries(set.hosts.map((host) => [host, sharesOn(set, hosts.get(host))])),
  })
  const [first, ...others] = deployment.sets
  return { ...deployment, sets: [counted(first), ...others.map(counted)] }
}

/** The key applies to every disk of a member, so the disk with the most members decides. Empty unless all disks are known. */
function sharesOn(set: HostSet, facts: HostFacts | undefined): Record<string, number> {
  const members = set.groups.map(({ name }) => {
    const data = dataDirectoryOf(set, name)
    const paths = [data, ...STORE_FOLDERS.map((folder) => `${data}/${folder}`)]
    return { name, disks: paths.map((path) => facts?.fileSystems?.get(path) ?? '') }
  })
  if (members.some(({ disks }) => disks.includes(''))) return {}
  const countOn = (disk: string): number => members.filter(({ disks }) => disks.includes(disk)).length
  return Object.fromEntries(members.map(({ name, disks }) => [name, Math.max(...disks.map(countOn))]))
}
