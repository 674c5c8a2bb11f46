/** `snapshot backup|list|prune`: incremental backups of every broker group of a cluster in a directory. */
import { basename } from 'node:path'
import type { Command } from 'commander'
import { BackupDirectory, groupStore, type Pruned } from '../../backup/backup-directory.ts'
import { timeRanges } from '../../backup/backup-reader.ts'
import { type AddedBackup, addBackup, type CopySource } from '../../backup/backup-writer.ts'
import { type BackupStore, StoreError } from '../../backup/storage/backup-store.ts'
import { BrokerError } from '../../base/errors.ts'
import { parseList } from '../../base/text/human-input.ts'
import { readBackup } from '../../dledger/snapshot/backup-frames.ts'
import type { BackupGroup } from '../../rpc/generated/snapshot-types.ts'
import { type ScopeOptions, scopeOf } from '../clients/cluster-scope.ts'
import { PROBES_MS_MAX, responsiveFirst } from '../../ops/clients/member-discovery.ts'
import { EXIT, UsageError } from '../../ops/exit-codes.ts'
import { endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { durationMs } from '../options/duration-option.ts'
import { timeText } from '../output/client-facts.ts'
import { sentenceOf } from '../output/error-text.ts'
import { bytesText, countText } from '../../ops/format.ts'
import { note, say, terminalWidth } from '../output/terminal.ts'
import { type Column, tableText } from '../output/text-table.ts'
import {
  changeBackups,
  failed,
  openGroupStores,
  type OutputOptions,
  readDirectories,
  withProgress,
} from '../../ops/backup/backup-io.ts'
import {
  explainOlderMember,
  listBackupGroups,
  receiveBackup,
  recordBackup,
} from '../../ops/clients/snapshot-client.ts'
import { openStore, type StoreOptions } from '../../ops/backup/store-options.ts'
import { withStoreOptions } from './backup-flags.ts'

const KEEP_HELP = 'delete what is not needed to restore this long before the newest backup, such as 7d'

interface BackupOptions extends ScopeOptions, StoreOptions {
  readonly keep?: number
  readonly full?: true
}

interface DirectoryOptions extends OutputOptions, StoreOptions {
  readonly brokerGroup?: string
}

/** Adds the verbs to the command `snapshot`. */
export function addDirectoryCommands(snapshot: Command): void {
  const keep = (text: string): number => durationMs(text)
  withCommonOptions(withStoreOptions(snapshot.command('backup <DIR>')))
    .description(
      'add an incremental backup of every broker group of the cluster to a directory or to s3://BUCKET/PREFIX',
    )
    .option('--keep <DURATION>', KEEP_HELP, keep)
    .option('--full', 'copy everything again, so that the backup depends on no earlier file')
    .option('--broker-groups <NAME,...>', 'broker groups to back up (default: all)', (text) =>
      parseList(text),
    )
    .action(backUp)
  const local = (name: string, description: string): Command =>
    withStoreOptions(snapshot.command(`${name} <DIR>`))
      .description(description)
      .option('--broker-group <NAME>', 'only this broker group')
      .option('--json', 'print the result as JSON')
  local('list', 'list the backups in a directory, and the times that they can restore').action(list)
  local('prune', 'delete old backups from a directory')
    .requiredOption('--keep <DURATION>', KEEP_HELP, keep)
    .action(prune)
}

/** A group that fails does not keep the others from being backed up. */
async function backUp(root: string, options: BackupOptions): Promise<void> {
  if (root === '' || root === '-')
    throw new UsageError('give a directory; "snapshot save -" writes to standard output')
  const rootStore = await openStore(root, options)
  const results: object[] = []
  for (const group of await selectedGroups(options)) {
    const store = groupStore(rootStore, group.name)
    const result = { group: group.name }
    results.push(result)
    try {
      await changeBackups(store, async () => {
        const added = await backUpGroup(store, group, options)
        const { id, savedAtMs, last } = added.backup
        const { copiedBytes, fullReason, recorded } = added
        Object.assign(result, { id, savedAtMs, lastIndex: last.index, copiedBytes, fullReason, recorded })
        if (options.json !== true) say(addedText(added))
        if (options.keep === undefined) return
        const { backups, bytes } = await (await BackupDirectory.readEnds(store, options.keep)).prune(
          options.keep,
        )
        const pruned = { backups: added.pruned.backups + backups, bytes: added.pruned.bytes + bytes }
        Object.assign(result, { pruned })
        if (options.json !== true && pruned.backups > 0) say(prunedText(group.name, pruned))
      }).catch(failed(store.path, 'written'))
    } catch (error) {
      Object.assign(result, { error: sentenceOf(error) })
      note(`error: group ${group.name}: ${sentenceOf(error)}`)
      process.exitCode = EXIT.failed
    }
  }
  if (options.json === true) say(JSON.stringify({ groups: results }))
}

async function selectedGroups(options: BackupOptions): Promise<readonly BackupGroup[]> {
  const { addresses } = endpointsOf(options)
  // Through a tunnel, only the given addresses reach the group.
  const groups = (await listBackupGroups(addresses)).map((group, at) =>
    at > 0 ? group : { ...group, endpoints: [...new Set([...addresses.slice(0, 1), ...group.endpoints])] },
  )
  const { brokerGroups: wanted } = scopeOf(options)
  const names = groups.map(({ name }) => name)
  const unknown = wanted.find((name) => !names.includes(name))
  if (unknown !== undefined) {
    throw new UsageError(`the cluster has no broker group "${unknown}", only ${names.join(', ')}`)
  }
  return groups.filter(({ name }) => wanted.length === 0 || wanted.includes(name))
}

/** Any member can serve a backup, so one that fails is replaced by the next. */
async function backUpGroup(
  store: BackupStore,
  { name, endpoints }: BackupGroup,
  options: BackupOptions,
): Promise<AddedBackup & { readonly recorded: boolean }> {
  let failure: unknown
  for (const address of await responsiveFirst(endpoints, PROBES_MS_MAX)) {
    const copy: CopySource = (after) => {
      const chunks = receiveBackup(address, 'Copy', { group: name, ...(after && { after }) })
      return readBackup(withProgress(chunks, `Copying ${name}`, options))
    }
    try {
      const added = await addBackup(store, copy, { isFull: options.full, keepMs: options.keep })
      return { ...added, recorded: await recordBackup(address, added.backup) }
    } catch (error) {
      // Another member cannot help if the storage has failed.
      if (error instanceof StoreError || !(error instanceof BrokerError)) throw error
      note(`warning: ${address} did not serve the backup: ${sentenceOf(explainOlderMember(error))}`)
      failure = error
    }
  }
  throw new BrokerError('CLOSED', 'no member served the backup', { cause: failure })
}

function addedText({ backup, copiedBytes, fullReason }: AddedBackup): string {
  const kind = fullReason === undefined ? 'incremental' : `full, because ${fullReason}`
  return `Group ${backup.group}: backup ${backup.id} up to entry ${backup.last.index}, ${bytesText(copiedBytes)} copied (${kind}).`
}

async function list(root: string, options: DirectoryOptions): Promise<void> {
  const groups = (await readDirectories(root, options.brokerGroup, options)).map((directory) => ({
    group: basename(directory.path),
    bytes: directory.bytes,
    times: timeRanges(directory),
    backups: directory.listed.map(({ id, backup, fault }) => ({
      id,
      ...(backup && {
        isFull: backup.chain === id,
        clusterId: backup.clusterId,
        savedAtMs: backup.savedAtMs,
        lastIndex: backup.last.index,
        restoredBytes: backup.state.bytes + backup.last.end - backup.base.end,
      }),
      fault,
    })),
  }))
  if (options.json === true) return say(JSON.stringify({ groups }))
  const columns: Column<(typeof groups)[number]['backups'][number]>[] = [
    { head: 'BACKUP', worth: 9, cell: ({ id }) => id },
    {
      head: 'KIND',
      worth: 3,
      cell: ({ isFull }) => (isFull === undefined ? '-' : isFull ? 'full' : 'incremental'),
    },
    { head: 'CLUSTER ID', worth: 2, cell: ({ clusterId }) => clusterId ?? '-' },
    { head: 'LAST ENTRY', worth: 4, right: true, cell: ({ lastIndex }) => String(lastIndex ?? '-') },
    { head: 'RESTORES', worth: 1, right: true, cell: ({ restoredBytes }) => bytesText(restoredBytes ?? 0) },
    { head: 'FILES', worth: 9, cell: ({ fault }) => fault ?? 'complete' },
  ]
  const texts = groups.map(({ group, bytes, times, backups }) =>
    [
      `Group ${group}: ${countText(backups.length, 'backup')} in ${bytesText(bytes)}.`,
      ...times.map(
        ({ firstMs, lastMs }) => `Restores any time from ${timeText(firstMs)} to ${timeText(lastMs)}.`,
      ),
      tableText(columns, backups, terminalWidth()),
    ].join('\n'),
  )
  say(texts.join('\n\n'))
}

async function prune(root: string, options: DirectoryOptions & { readonly keep: number }): Promise<void> {
  const groups: object[] = []
  for (const store of await openGroupStores(root, options.brokerGroup, options)) {
    const pruning = changeBackups(store, async () => (await BackupDirectory.read(store)).prune(options.keep))
    const pruned = await pruning.catch(failed(store.path, 'written'))
    groups.push({ group: basename(store.path), pruned })
    if (options.json !== true) say(prunedText(basename(store.path), pruned))
  }
  if (options.json === true) say(JSON.stringify({ groups }))
}

function prunedText(group: string, { backups, bytes }: Pruned): string {
  return `Group ${group}: pruned ${countText(backups, 'backup')} and ${bytesText(bytes)}.`
}
