/** Reads from a member's data up to which time its group kept the log in a site failover or a forced recovery. */
import type { Disk } from '../../base/ports.ts'
import { readRestorePoint } from '../../broker/api/classic.ts'
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import { readFailovers } from '../../dledger/membership/failover-history.ts'
import type { Identity } from '../../dledger/membership/identity-store.ts'

/**
 * The log time of the last entry from before the group became outdated; 0 if this member cannot tell. `recordedId` is the
 * cluster id in the group's record of itself. Of several failovers without a rejoin the first counts, because the group
 * writes entries between them without learning what it has missed.
 */
export async function readForkTime(
  { disk, log }: { readonly disk: Disk; readonly log: Parameters<typeof readRestorePoint>[0] },
  { clusterId, foundedAt = 0 }: Pick<Identity, 'clusterId' | 'foundedAt'>,
  recordedId: string,
): Promise<number> {
  const first = (await readFailovers(disk, clusterId)).find((one) => supersedes(one.clusterId, recordedId))
  const lastIndex = Math.min(first?.log.lastIndex ?? foundedAt, foundedAt)
  return (await readRestorePoint(log, lastIndex))?.time ?? 0
}
