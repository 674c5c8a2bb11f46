/** `topic restore`: copies one topic from a backup into a running cluster, one broker group at a time. */
import { tmpdir } from 'node:os'
import type { ReplayedState } from '../../backup/backup-replay.ts'
import { BrokerError } from '../../base/errors.ts'
import type { TopicView } from '../../broker/machine/view.ts'
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import { failed, openSources, type SourceOptions } from '../backup/backup-io.ts'
import { listBackupGroups } from '../clients/snapshot-client.ts'
import { replayIn } from '../backup/verify-backup.ts'
import { AdminClient } from '../clients/admin-client.ts'
import { type ScopeOptions, scopeOf } from '../../cli/clients/cluster-scope.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { endpointsOf } from '../../cli/options/cli-options.ts'
import { countText } from '../format.ts'
import { progressFor } from '../../cli/output/progress.ts'
import { note, say } from '../../cli/output/terminal.ts'
import { type CopyCounts, type Copying, copyMissing } from './copy-missing.ts'
import { savedMessages } from '../../backup/saved-topic.ts'
import { resuming } from './resuming.ts'
import { prepareTarget } from './target-topic.ts'

const CALL = { timeoutMs: 65_000 }
const NOT_RESTORED =
  'Not restored: offsets, store times, consumer positions, retries, open transactions, forwards, quotas, policies, and MQTT and JMS subscriptions.'

export interface RestoreOptions extends ScopeOptions, SourceOptions {
  readonly from: string
  readonly as?: string
  readonly unfinishedBy?: string
  readonly into?: string
  readonly scratch?: string
  readonly dryRun?: true
}

interface GroupResult extends CopyCounts {
  readonly group: string
  readonly into: string
  readonly savedAtMs: number
  readonly created: boolean
  readonly openTransactions: number
  readonly warnings: readonly string[]
}

export async function restoreTopic(name: string, options: RestoreOptions): Promise<void> {
  const { from, as = name, scratch = tmpdir(), dryRun = false } = options
  const { brokerGroups: selected } = scopeOf(options)
  const sources = selected.length === 0 ? await openSources(from, options) : []
  for (const brokerGroup of selected) sources.push(...(await openSources(from, { ...options, brokerGroup })))
  const clusterGroups = (await listBackupGroups(endpointsOf(options).addresses)).map((group) => group.name)
  const groups: GroupResult[] = []
  const unread = new Set(clusterGroups.length > 1 && selected.length === 0 ? clusterGroups : [])
  for (const source of sources) {
    await replayIn(scratch, source, async (state) => {
      unread.delete(state.manifest.group)
      const topic = state.view.topic(name)
      if (topic === undefined) return
      const result = await restoreGroup(state, topic, clusterGroups, options)
      groups.push(result)
      for (const warning of result.warnings) note(`warning: group ${result.into}: ${warning}`)
      if (options.json !== true) say(resultText(result, as, dryRun))
    }).catch(failed(scratch, 'written'))
  }
  for (const group of unread) note(`warning: no backup of broker group ${group} was read`)
  if (groups.length === 0)
    throw new BrokerError(
      'BAD_REQUEST',
      `the backup has no topic "${name}": choose a point before its deletion with --time or --backup`,
    )
  if (groups.every(({ restored, present }) => restored + present === 0))
    note('warning: the backup has no message to restore; --time or --backup chooses an earlier point')
  say(options.json === true ? JSON.stringify({ topic: name, as, dryRun, groups }) : NOT_RESTORED)
}

async function restoreGroup(
  state: ReplayedState,
  topic: TopicView,
  clusterGroups: readonly string[],
  options: RestoreOptions,
): Promise<GroupResult> {
  const { group, savedAtMs } = state.manifest
  const { as: name = topic.name, into = group, unfinishedBy, dryRun = false } = options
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
  const { addresses } = endpointsOf(options)
  const brokerGroups = clusterGroups.length > 1 ? [into] : []
  using admin = new AdminClient(addresses)
  using storage = openFailoverClient<StorageCalls>(addresses, 'dledger.v1.Storage')
  using progress = progressFor(options)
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
  const counts = await resuming((onStored) =>
    copyMissing(savedMessages(state, topic, reader), copying(onStored)),
  )
  const openTransactions = state.view.transactionsByTopic.get(topic.id) ?? 0
  return { group, into, savedAtMs, created, ...counts, openTransactions, warnings }
}

export function leaderOf(
  storage: ReturnType<typeof openFailoverClient<StorageCalls>>,
  brokerGroups: readonly string[],
  onStored: () => void,
): Copying['leader'] {
  return {
    scan: (scan) => storage.call('ScanTopic', { ...scan, brokerGroups }, CALL),
    append: (batch) => storage.call('RestoreMessages', { ...batch, brokerGroups }, CALL).then(onStored),
  }
}

function resultText(result: GroupResult, name: string, dryRun: boolean): string {
  const { into, savedAtMs, created, restored, delayed, present, expired, openTransactions } = result
  const omitted =
    expired + openTransactions === 0
      ? ''
      : ` Left out: ${expired} expired, ${countText(openTransactions, 'open transaction')}.`
  return `Group ${into}: ${dryRun ? 'would restore' : 'restored'} ${countText(restored, 'message')} (${delayed} delayed) as of ${new Date(savedAtMs).toISOString()} to ${created ? 'the new ' : ''}topic ${name}; ${present} already present.${omitted}`
}
