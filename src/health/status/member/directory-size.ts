/** Reports the parts of a member's data directory, and what keeps it above `retention.bytes`. */
import type { Broker } from '../../../broker/api/lifecycle.ts'
import { isDefeatedByOtherFiles } from '../../../broker/api/state.ts'
import type { Family } from '../../../observe/prometheus.ts'
import type { DirectorySize } from '../../../rpc/generated/admin-types.ts'

export function directorySize({
  directory,
  settings,
}: Pick<Broker, 'directory' | 'settings'>): DirectorySize {
  const { bytes } = settings.retention
  return { ...directory.parts, ...(bytes !== undefined && { limitBytes: bytes }) }
}

export function sizeLimitWarnings({ directory, settings, pacer }: Broker): string[] {
  const warnings: string[] = []
  if (isDefeatedByOtherFiles(settings.retention.bytes ?? Number.POSITIVE_INFINITY, directory.size)) {
    warnings.push(
      'the data directory stays above retention.bytes, because its tables, index and checkpoint take more than half of that: raise retention.bytes, or keep fewer messages',
    )
  }
  if (pacer.isPacing) {
    warnings.push(
      `sends are ${pacer.isRefusing ? 'refused' : 'slowed'}, because retention copies old messages too slowly for retention.bytes: keep fewer messages, raise retention.bytes, or give the members more CPU and disk bandwidth`,
    )
  }
  return warnings
}

export function directoryMetrics({ directory, pacer }: Broker): Family[] {
  const { logBytes, tableBytes, indexBytes, checkpointBytes, otherBytes } = directory.parts
  const parts = {
    log: logBytes,
    tables: tableBytes,
    index: indexBytes,
    checkpoint: checkpointBytes,
    other: otherBytes,
  }
  return [
    {
      type: 'gauge',
      name: 'rocketmq_dledger_directory_bytes',
      help: 'The size of each part of the data directory, without set-aside data.',
      samples: Object.entries(parts).map(([part, value]) => ({ labels: { part }, value })),
    },
    {
      type: 'gauge',
      name: 'rocketmq_dledger_retention_slows_sends',
      help: '1 while this leader slows sends until retention catches up with retention.bytes.',
      samples: [{ value: pacer.isPacing ? 1 : 0 }],
    },
  ]
}
