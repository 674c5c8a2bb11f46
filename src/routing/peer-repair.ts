/** The peers as a source of log entries and snapshots, for a member whose own data is damaged or outdated. */
import { nodeId, type NodeId } from '../base/brand.ts'
import type { LogRepair } from '../dledger/log/log-store.ts'
import type { KnownMembers } from '../dledger/membership/known-members.ts'
import type { History } from '../dledger/rollback/history.ts'
import { WitnessFile } from '../dledger/rollback/witness-file.ts'
import type { SnapshotOptions } from '../dledger/snapshot/snapshot-transfer.ts'
import type { Calls } from './calls/calls.ts'
import { FETCH_LOG_CALL, SNAPSHOT_CALL } from './replication-calls.ts'

/** A new data directory asks for its sources before the link is open, so the properties are read only when they are used. */
export interface RepairLink {
  readonly members: KnownMembers
  readonly calls: Calls
  readonly clusterId: string
  historyOf(peer: NodeId): History | undefined
  /** Every fetch calls it first, because a repair can precede the normal start of the link. */
  start(): Promise<void>
}

export function repairSource(link: RepairLink, ownId: number): LogRepair['source'] {
  const isStandby = (id: NodeId): boolean => link.members.hasStandby(id)
  // The standbys are at one site and the other members at the other.
  const distance = (id: NodeId): number => Number(isStandby(id) !== isStandby(nodeId(ownId)))
  return {
    isStandby,
    ownHistory: async (disk) => (await WitnessFile.open(disk, link.clusterId)).content,
    historyOf: (peer) => link.historyOf(peer),
    /** The peers at this member's site come first. */
    get peers() {
      const ids = link.members.holders.map(({ id }) => id)
      return ids.filter((id) => id !== ownId).sort((a, b) => distance(a) - distance(b))
    },
    fetch: async (peer, first, bytesMax, timeoutMs = FETCH_LOG_CALL.timeoutMs) => {
      await link.start()
      return link.calls.toMember(FETCH_LOG_CALL, peer, { first, bytesMax }, { timeoutMs })
    },
  }
}

export function snapshotLink(link: RepairLink): SnapshotOptions['link'] {
  return {
    call: async (to, request) => {
      await link.start()
      return link.calls.toMember(SNAPSHOT_CALL, to, request)
    },
  }
}
