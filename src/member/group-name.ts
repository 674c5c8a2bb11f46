/** Settles the name of a group whose members have a broker.conf (config/broker-conf-group.ts). */
import { nodeId } from '../base/brand.ts'
import { implicitClusterId } from '../config/broker-conf-group.ts'
import type { BrokerConfig } from '../config/config.ts'
import { IdentityStore } from '../dledger/membership/identity-store.ts'
import type { GroupIdentity } from '../dledger/peers/api.ts'
import { FolderLock } from '../store/folder-lock.ts'
import { NodeDisk } from '../store/node-disk.ts'

/** The reason to refuse another member, in the terms of broker.conf. `undefined` if the files do not explain it. */
export function confMismatch(own: GroupIdentity, other: GroupIdentity): string | undefined {
  if (own.name !== other.name) {
    return `The members have different names, "${own.name}" and "${other.name}": give their broker.conf files the same brokerName or the same dLegerGroup, and check dLegerPeers`
  }
  const [ours, theirs] = [own, other].map(({ name, clusterId }) =>
    clusterId.startsWith(`${name}-`) ? clusterId.slice(name.length + 1) : undefined,
  )
  if (ours === undefined || theirs === undefined || ours === theirs) return undefined
  return `The members were first started with different values of brokerClusterName, "${ours}" and "${theirs}": correct it, empty the storePathRootDir of a member that never had data, and check dLegerPeers`
}

/** Renames the group in the directory of a closed member whose log is empty, and returns its new configuration. */
export async function adoptGroupName(config: BrokerConfig, group: string): Promise<BrokerConfig> {
  const lock = await FolderLock.take(config.dataFolder)
  try {
    const disk = new NodeDisk(config.dataFolder)
    const expected = { group: config.group, memberId: nodeId(config.id), members: [], clusterId: undefined }
    const identity = await IdentityStore.read(disk, expected)
    if (identity !== undefined) {
      const isImplicit = identity.clusterId === implicitClusterId(config)
      const clusterId = isImplicit ? implicitClusterId({ ...config, group }) : identity.clusterId
      await IdentityStore.rename(disk, identity, { group, clusterId })
    }
  } finally {
    await lock.release()
  }
  return { ...config, group, bootstrap: undefined, fallbackGroup: undefined }
}
