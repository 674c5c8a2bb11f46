/** `topic restore`: copies one topic from a backup into a running cluster, one broker group at a time. */
import { tmpdir } from 'node:os'
import type { ReplayedState } from '../../backup/backup-replay.ts'
import { BrokerError } from '../../base/errors.ts'
import type { TopicView } from '../../broker/api/state.ts'
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import { failed, openSources, type SourceOptions, type BackupIo } from '../backup/backup-io.ts'
import { listBackupGroups } from '../clients/snapshot-client.ts'
import { replayIn } from '../backup/verify-backup.ts'
import { AdminClient, type CoverageListener } from '../clients/admin-client.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { type CopyCounts, type Copying, copyMissing } from './copy-missing.ts'
import { savedMessages } from '../../backup/saved-topic.ts'
import { resuming } from './resuming.ts'
import { prepareTarget } from './target-topic.ts'

const CALL = { timeoutMs: 65_000 }

export interface TopicRestoreRequest extends SourceOptions {
  readonly addresses: readonly string[]
  /** The groups of the backup to read; empty for all. */
  readonly brokerGroups: readonly string[]
  readonly from: string
  readonly as?: string
  readonly unfinishedBy?: string
  readonly into?: string
  readonly scratch?: string
  readonly dryRun?: true
}

export interface GroupResult extends CopyCounts {
  readonly group: string
  readonly into: string
  readonly savedAtMs: number
  readonly created: boolean
  readonly openTransactions: number
  readonly warnings: readonly string[]
}

export interface TopicRestoreIo extends BackupIo {
  readonly onCoverage: CoverageListener
  /** Receives the result of each group as soon as it is known. */
  onRestored(result: GroupResult): void
}

export async function restoreTopic(
  name: string,
  request: TopicRestoreRequest,
  io: TopicRestoreIo,
): Promise<GroupResult[]> {
  const { from, addresses, brokerGroups: selected, scratch = tmpdir() } = request
  const sources = selected.length === 0 ? await openSources(from, request, io) : []
  for (const brokerGroup of selected)
    sources.push(...(await openSources(from, { ...request, brokerGroup }, io)))
  const clusterGroups = (await listBackupGroups(addresses)).map((group) => group.name)
  const groups: GroupResult[] = []
  const unread = new Set(clusterGroups.length > 1 && selected.length === 0 ? clusterGroups : [])
  for (const source of sources) {
    await replayIn(scratch, source, async (state) => {
      unread.delete(state.manifest.group)
      const topic = state.view.topic(name)
      if (topic === undefined) return
      const result = await restoreGroup(state, topic, clusterGroups, request, io)
      groups.push(result)
      for (const warning of result.warnings) io.note(`warning: group ${result.into}: ${warning}`)
      io.onRestored(result)
    }).catch(failed(scratch, 'written'))
  }
  for (const group of unread) io.note(`warning: no backup of broker group ${group} was read`)
  if (groups.length === 0)
    throw new BrokerError(
      'BAD_REQUEST',
      `the backup has no topic "${name}": choose a point at which it existed with --time or --backup. If it is newer than the last backup, take one more first`,
    )
  if (groups.every(({ restored, present }) => restored + present === 0))
    io.note('warning: the backup has no message to restore; --time or --backup chooses an earlier point')
  return groups
}

async function restoreGroup(
  state: ReplayedState,
  topic: TopicView,
  clusterGroups: readonly string[],
  request: TopicRestoreRequest,
  io: TopicRestoreIo,
): Promise<GroupResult> {
  const { group, savedAtMs } = state.manifest
  const { addresses, as: name = topic.name, into = group, unfinishedBy, dryRun = false } = request
  if (!clusterGroups.includes(into))
    throw new BrokerError(
      'BAD_REQUEST',
      `the cluster has no broker group ${into}, only ${clusterGroups.join(', ')}: choose one with --into`,
    )
  const reader = unfinishedBy === undefined ? undefined : state.view.group(unfinishedBy)
  if (unfinishedBy !== undefined && reader === undefined)
    throw new BrokerError(
      'BAD_REQUEST',
      `the backup of ${group} has no consumer group "${unfinishedBy}": check the name, or restore this part with --broker-groups and without --unfinished-by`,
    )
  const brokerGroups = clusterGroups.length > 1 ? [into] : []
  using admin = new AdminClient(addresses, io.onCoverage)
  using storage = openFailoverClient<StorageCalls>(addresses, 'dledger.v1.Storage')
  using progress = io.startProgress()
  const { created, queues, warnings } = await prepareTarget(
    admin,
    topic,
    { name, brokerGroups },
    clusterGroups,
    dryRun,
  )
  const copying = (onStored: () => void): Copying => ({
    name,
    leader: leaderOf(storage, brokerGroups, onStored),
    target: queues,
    scratch: state.kv,
    savedAtMs,
    dryRun,
    onProgress: (text) => progress.update(`Group ${into}: ${text}`),
  })
  const counts = await resuming(
    (onStored) => copyMissing(savedMessages(state, topic, reader), copying(onStored)),
    io,
  )
  const openTransactions = state.view.transactionsByTopic.get(topic.id) ?? 0
  return { group, into, savedAtMs, created, ...counts, openTransactions, warnings }
}

function leaderOf(
  storage: ReturnType<typeof openFailoverClient<StorageCalls>>,
  brokerGroups: readonly string[],
  onStored: () => void,
): Copying['leader'] {
  return {
    scan: (scan) => storage.call('ScanTopic', { ...scan, brokerGroups }, CALL),
    append: (batch) => storage.call('RestoreMessages', { ...batch, brokerGroups }, CALL).then(onStored),
  }
}
