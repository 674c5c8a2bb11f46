/** Finds the points at which restores, recoveries and site failovers have forked this broker group's log. */
import { millis } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Disk } from '../../base/ports.ts'
import type { LogStore } from '../../dledger/log/log-store.ts'
import { type Failover, readFailovers } from '../../dledger/membership/failover-history.ts'
import type { Fork } from '../machine/consume/claims/fork-table.ts'
import { readRestorePoint } from './restore-point.ts'

/** A fork as a founder of the successor cluster finds it in its data directory. */
export interface LocalFork extends Omit<Fork, 'otherSiteUntil'> {
  readonly isFailover: boolean
}

interface ForkSource {
  readonly log: Pick<LogStore, 'base' | 'readBody' | 'configurations'>
  readonly disk: Disk
  readonly clusterId?: string | undefined
  readonly foundedAt?: number | undefined
}

/** Oldest first, without the forks that retention has deleted from the log. */
export async function readForks({
  log,
  disk,
  clusterId = '',
  foundedAt = 0,
}: ForkSource): Promise<LocalFork[]> {
  if (foundedAt === 0) return []
  const failovers = await readFailovers(disk, clusterId).catch(ignoreDamage)
  // A restore or a recovery has no record of failovers.
  const places = failovers?.length
    ? failovers.map((failover) => ({
        index: Math.min(failover.log.lastIndex, foundedAt),
        mayHaveEarlierBranch: wasVoter(log, failover),
      }))
    : [{ index: foundedAt, mayHaveEarlierBranch: failovers === undefined }]
  const forks: LocalFork[] = []
  for (const { index, mayHaveEarlierBranch } of places) {
    const point = await readRestorePoint(log, index)
    if (point === undefined) continue
    // If the active site failed over to itself, the other site left earlier, but not before the previous failover's branch.
    const earliest = forks.at(-1)?.branchTime ?? millis(0)
    const branchTime = mayHaveEarlierBranch ? earliest : point.time
    forks.push({ ...point, index, branchTime, isFailover: failovers?.length !== 0 })
  }
  return forks
}

/** Whether the source of the failover voted before it. Without a configuration in the log, the founders vote. */
function wasVoter({ configurations }: ForkSource['log'], { sourceId, log }: Failover): boolean {
  const former = configurations.findLast(({ index }) => index <= log.lastIndex)?.configuration
  return former === undefined || [...former.voters, ...former.votersOutgoing].includes(sourceId)
}

function ignoreDamage(error: unknown): undefined {
  if (error instanceof BrokerError && error.code === 'DATA_DAMAGED') return undefined
  throw error
}
