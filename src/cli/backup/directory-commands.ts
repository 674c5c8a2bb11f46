/** `snapshot backup|list|prune`: incremental backups of every broker group of a cluster in a directory. */
import { basename } from 'node:path'
import type { Command } from 'commander'
import type { Pruned } from '../../backup/backup-directory.ts'
import { timeRanges } from '../../backup/backup-reader.ts'
import type { AddedBackup } from '../../backup/backup-writer.ts'
import { parseList } from '../../base/text/human-input.ts'
import { type ScopeOptions, scopeOf } from '../clients/cluster-scope.ts'
import { EXIT, UsageError } from '../../ops/exit-codes.ts'
import { endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { durationMs } from '../options/duration-option.ts'
import { timeText } from '../output/client-facts.ts'
import { sentenceOf } from '../output/error-text.ts'
import { bytesText, countText } from '../../ops/format.ts'
import { note, say, terminalWidth } from '../output/terminal.ts'
import { type Column, tableText } from '../output/text-table.ts'
import { readDirectories } from '../../ops/backup/backup-io.ts'
import type { StoreOptions } from '../../ops/backup/store-options.ts'
import { withStoreOptions } from './backup-flags.ts'
import { backUpGroups, type GroupBackup } from '../../ops/backup/back-up-groups.ts'
import { pruneBackups } from '../../ops/backup/prune-backups.ts'
import { backupTerminal } from './backup-terminal.ts'

const KEEP_HELP = 'delete what is not needed to restore this long before the newest backup, such as 7d'

interface BackupOptions extends ScopeOptions, StoreOptions {
  readonly keep?: number
  readonly full?: true
}

interface DirectoryOptions extends StoreOptions {
  readonly json?: true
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

async function backUp(root: string, options: BackupOptions): Promise<void> {
  if (root === '' || root === '-')
    throw new UsageError('give a directory; "snapshot save -" writes to standard output')
  const { keep: keepMs, full: isFull, json, s3Config, backupKeyFile } = options
  const { addresses } = endpointsOf(options)
  const request = { root, addresses, ...scopeOf(options), keepMs, isFull, s3Config, backupKeyFile }
  const results = await backUpGroups(request, backupTerminal(options), {
    added(added) {
      if (json !== true) say(addedText(added))
    },
    pruned(group, pruned) {
      if (json !== true && pruned.backups > 0) say(prunedText(group, pruned))
    },
    failed(group, error) {
      note(`error: group ${group}: ${sentenceOf(error)}`)
      process.exitCode = EXIT.failed
    },
  })
  if (json === true) say(JSON.stringify({ groups: results.map(resultJson) }))
}

function resultJson({ group, added, pruned, failure }: GroupBackup): object {
  return {
    group,
    id: added?.backup.id,
    savedAtMs: added?.backup.savedAtMs,
    lastIndex: added?.backup.last.index,
    copiedBytes: added?.copiedBytes,
    fullReason: added?.fullReason,
    recorded: added?.recorded,
    pruned,
    error: failure && sentenceOf(failure.error),
  }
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
        restoredBytes: backup.state.bytes + directory.logBytes(backup),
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
  for await (const { group, pruned } of pruneBackups(root, { ...options, keepMs: options.keep })) {
    groups.push({ group, pruned })
    if (options.json !== true) say(prunedText(group, pruned))
  }
  if (options.json === true) say(JSON.stringify({ groups }))
}

function prunedText(group: string, { backups, bytes }: Pruned): string {
  return `Group ${group}: pruned ${countText(backups, 'backup')} and ${bytesText(bytes)}.`
}
