/** Lets a member that returns after a site failover take a snapshot's log from its own segments, and only the rest from a peer. */
import { BrokerError } from '../../base/errors.ts'
import type { Clock, Disk } from '../../base/ports.ts'
import type { LogShape } from '../log/files/segment.ts'
import { LogReader } from '../log/log-reader.ts'
import { openOfflineLog } from '../log/offline-log.ts'
import type { LogSource } from '../repair/repair-codec.ts'
import { serveLog } from '../repair/repair-server.ts'

/** Calls `use` with a source that prefers the local records up to `foundedAt`, which every leader of the cluster has. */
export async function withOwnPrefix(
  own: {
    readonly disk: Disk
    readonly clock: Clock
    readonly source: LogSource
    readonly foundedAt?: number | undefined
  },
  shape: LogShape,
  use: (source: LogSource) => Promise<void>,
): Promise<void> {
  const { disk, clock, source, foundedAt = 0 } = own
  const log =
    foundedAt === 0
      ? undefined
      : await openOfflineLog(disk, clock, shape, { trustsIndexFiles: true }).catch(ignoreDamage)
  if (log === undefined) return use(source)
  const { files, index } = log
  const last = (): number => Math.min(foundedAt, index.lastIndex)
  const served = {
    index,
    reader: new LogReader(files, index, shape.segmentBytes),
    durableIndex: last,
    committedIndex: last,
  }
  try {
    await use({
      get peers() {
        return source.peers
      },
      async fetch(peer, first, bytesMax, timeoutMs) {
        const local = await serveLog(served, first, bytesMax).catch(ignoreDamage)
        return local?.records.byteLength ? local : source.fetch(peer, first, bytesMax, timeoutMs)
      },
    })
  } finally {
    await files.close()
  }
}

function ignoreDamage(error: unknown): undefined {
  if (error instanceof BrokerError && error.code === 'DATA_DAMAGED') return undefined
  throw error
}
