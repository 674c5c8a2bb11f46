/** Reads set-aside data of the simulated disk as `data export` does. */
import { withDirectoryState } from '../../../src/backup/directory-state.ts'
import { exportState, type StateCounts } from '../../../src/backup/export-state.ts'
import { sharedHistory } from '../../../src/backup/shared-history.ts'
import type { RunningCluster } from '../../../src/ops/resend/running-cluster.ts'
import type { LogShape } from '../../../src/dledger/log/files/segment.ts'
import { ManualClock, QuietLogger } from './manual-clock.ts'
import { SimDisk } from './sim-disk.ts'
import { SimKv } from './sim-kv.ts'

/** A disk of its own with the files of one copy. */
export async function copyOn(disk: SimDisk, name: string): Promise<SimDisk> {
  const copy = new SimDisk()
  for (const path of disk.paths().filter((one) => one.includes(`${name}/`))) {
    const file = await copy.open(path.replace(`${name}/`, ''), { create: true })
    await file.write([disk.bytesOf(path)], 0)
  }
  return copy
}

const EMPTY_CLUSTER = {
  forwards: [],
  histories: () => [],
  holds: async () => false,
  wereResent: async () => [],
  wereRecalled: async () => [],
  ledger: async () => undefined,
}

export interface SimExport extends StateCounts {
  readonly lines: string[]
  readonly warnings: readonly string[]
}

/** By default, the cluster has no message. */
export function exportOf(
  source: {
    disk: SimDisk
    kv: SimKv | undefined
    limits: Omit<LogShape, 'segmentBytes'>
    nowMs?: number
    skipsDeleted?: boolean
  },
  cluster: Pick<RunningCluster, keyof typeof EMPTY_CLUSTER> = EMPTY_CLUSTER,
): Promise<SimExport> {
  const own = { disk: source.disk.copy(), kv: source.kv?.copy(), spareKv: new SimKv() }
  return withDirectoryState(
    { ...source, ...own, clock: new ManualClock(), logger: new QuietLogger() },
    async (state) => {
      const lines: string[] = []
      const write = async (line: Uint8Array): Promise<void> => void lines.push(Buffer.from(line).toString())
      const counts = await exportState(state, {
        group: 'a',
        cluster,
        shared: await sharedHistory(state, cluster.histories()),
        skipsDeleted: source.skipsDeleted === true,
        scratch: new SimKv(),
        nowMs: source.nowMs ?? 0,
        write,
      })
      return { lines, ...counts, warnings: state.warnings }
    },
  )
}
