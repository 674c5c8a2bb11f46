/** `snapshot`: backups of a running or stopped member, their verification, and new data directories from them. */
import { type Command, Option } from 'commander'
import { UsageError } from '../../ops/exit-codes.ts'
import { type BackupManifest, tailOf } from '../../dledger/snapshot/backup-frames.ts'
import { verifyBackup } from '../../backup/backup-verify.ts'
import { loadBrokerConfig } from '../../config/config-file.ts'
import { openSource, type SourceOptions, STANDARD_STREAM } from '../../ops/backup/backup-io.ts'
import { withoutSecretsOption, withSourceOptions } from './backup-flags.ts'
import { addDirectoryCommands } from './directory-commands.ts'
import { addRestoreCheck } from './restore-check-command.ts'
import {
  addNameServerOptions,
  endpointsOf,
  locateMembers,
  type LocateOptions,
  nameServersOf,
} from '../options/cli-options.ts'
import { bytesText, countText, listText } from '../../ops/format.ts'
import { clusterIdOption } from '../options/cluster-id-option.ts'
import { note, say } from '../output/terminal.ts'
import { exportBackup, saveRunningMember, saveStoppedMember } from '../../ops/backup/save-backup.ts'
import { blankSecretsText, restoreDirectory } from '../../ops/backup/restore-directory.ts'
import { expiryWarning } from '../../ops/backup/expiry-warning.ts'
import { memberSecurity } from '../../ops/clients/connections.ts'
import { backupTerminal } from './backup-terminal.ts'

const EXAMPLES = `Examples:
  npm run cli -- snapshot backup backups --keep 7d       back up every group, copying only what is new
  npm run cli -- snapshot verify backups                 prove that the newest backups restore
  npm run cli -- snapshot save orders.dls -e HOST:PORT   back up a running member to one file
  npm run cli -- snapshot save orders.dls -c n2.yaml     back up a stopped member
  npm run cli -- snapshot restore backups -c new1.yaml --cluster-id prod-2 --time 2026-11-01T12:00:00Z

Run "snapshot restore" once for each member of the new group, then start the members.
`

interface SaveOptions extends LocateOptions {
  readonly endpoint?: string
  readonly config?: string
  readonly allowIncomplete?: true
  readonly record?: true
}

interface OutputOptions {
  readonly json?: true
}

interface ConfigOptions extends OutputOptions {
  readonly config: string
}

/** Adds the command with its verbs. */
export function addSnapshotCommand(program: Command): void {
  const snapshot = program
    .command('snapshot')
    .description('back up broker groups to a directory or a file, and restore them as new groups')
  snapshot.addHelpText('before', EXAMPLES)
  addDirectoryCommands(snapshot)
  const saveCommand = snapshot
    .command('save <FILE>')
    .description('write the log and tables of a member to a backup file; - is standard output')
    .option(
      '-e, --endpoint <HOST:PORT>',
      'client address of a running member; of a list, the first that answers is saved (default: the profile or DLEDGER_ENDPOINTS)',
    )
    .option('-c, --config <FILE>', 'YAML configuration of a stopped member')
    .option('--allow-incomplete', 'with --config: save a corrupt log up to the corruption')
    .addOption(
      new Option('--record', 'count the file as the last backup in status and metrics').conflicts('config'),
    )
    .option('--json', 'print the result as JSON')
    .action(save)
  addNameServerOptions(saveCommand)
  withSourceOptions(snapshot.command('export <DIR> <FILE>'))
    .description('write one point of a backup directory to a backup file; - is standard output')
    .action(exportPoint)
  withSourceOptions(snapshot.command('inspect <FILE>'))
    .description('check the checksums of a backup file or directory, and describe the backup')
    .action(inspect)
  addRestoreCheck(snapshot)
  withSourceOptions(snapshot.command('restore <FILE>'))
    .description(
      'create the data directory of a member of a new group from a backup file or directory; - is standard input',
    )
    .requiredOption('-c, --config <FILE>', 'YAML configuration of the new member')
    .option(
      '--cluster-id <ID>',
      'new cluster id, the same for all members (default: "bootstrap" in the configuration)',
      clusterIdOption,
    )
    .addOption(withoutSecretsOption())
    .action(restore)
}

async function save(path: string, options: SaveOptions): Promise<void> {
  const { endpoint, config } = options
  if (config !== undefined && endpoint === undefined && options.namesrv === undefined) {
    return saveStopped(path, { ...options, config })
  }
  const isNamed = endpoint === undefined ? endpointsOf(options).given : endpoint !== ''
  if (config !== undefined || (!isNamed && nameServersOf(options) === undefined)) {
    throw new UsageError('give either --endpoint of a running member or --config of a stopped one')
  }
  if (path === STANDARD_STREAM && options.record === true) {
    throw new UsageError('--record needs a file: this command cannot know that its output is stored')
  }
  const [address = ''] = await locateMembers(
    endpoint === undefined ? options : { ...options, endpoints: endpoint },
  )
  return saveRunning(path, address, options)
}

async function saveRunning(path: string, address: string, options: SaveOptions): Promise<void> {
  const request = { path, address, isRecorded: options.record === true }
  const manifest = await saveRunningMember(request, backupTerminal(options))
  report(path, describe('Saved', manifest, options, true))
}

async function saveStopped(path: string, options: SaveOptions & ConfigOptions): Promise<void> {
  const config = loadBrokerConfig(options.config)
  const allowIncomplete = options.allowIncomplete === true
  const manifest = await saveStoppedMember({ path, config, allowIncomplete }, backupTerminal(options))
  report(path, describe('Saved', manifest, options, true))
}

async function exportPoint(
  directory: string,
  path: string,
  options: SourceOptions & OutputOptions,
): Promise<void> {
  const manifest = await exportBackup(directory, path, options, backupTerminal(options))
  report(path, describe('Exported', manifest, options, false))
}

async function inspect(path: string, options: SourceOptions & OutputOptions): Promise<void> {
  const { frames, point } = await openSource(path, options, backupTerminal(options))
  say(
    describe(
      'Verified:',
      await verifyBackup(frames('Verifying')),
      options,
      point === undefined ? undefined : false,
    ),
  )
}

async function restore(
  path: string,
  options: SourceOptions & ConfigOptions & { readonly clusterId?: string; readonly withoutSecrets?: true },
): Promise<void> {
  const config = loadBrokerConfig(options.config)
  const request = {
    ...options,
    config,
    configFile: options.config,
    credentials: memberSecurity().credentials,
  }
  const { manifest, identity, steps, isFromDirectory, usersWithoutSecret } = await restoreDirectory(
    path,
    request,
    backupTerminal(options),
  )
  say(describe('Restored', manifest, options, isFromDirectory ? false : undefined))
  const ids = listText(identity.members.map(String))
  for (const step of steps) note(`WARNING: ${step}`)
  if (usersWithoutSecret.length > 0) note(`WARNING: ${blankSecretsText(manifest.group, usersWithoutSecret)}`)
  const expiry = expiryWarning(manifest, config.retention, "every member's configuration", Date.now())
  if (expiry !== undefined) note(`WARNING: ${expiry}`)
  if (options.json === true) return
  if (identity.known === undefined && listText(manifest.members.map(String)) !== ids) {
    say(`The new group has the members ${ids}: the configuration of each must list exactly these.`)
  }
  say(
    `It is member ${identity.memberId} of the new cluster ${identity.clusterId}: ${steps.length > 0 ? 'follow the warning, then ' : ''}start it. If the group had joined other broker groups, then run "cluster join" with one member of each.`,
  )
}

/** Standard output may hold the backup itself. */
function report(path: string, text: string): void {
  if (path === STANDARD_STREAM) note(text)
  else say(text)
}

/** A file of version 1 does not record whether a log tail was omitted; only its writer knows `isComplete`. */
function describe(
  done: string,
  manifest: BackupManifest,
  options: OutputOptions,
  isComplete = manifest.formatVersion > 1,
): string {
  const tail = tailOf(manifest)
  if (options.json === true) return JSON.stringify({ ...manifest, tail })
  const { group, clusterId, members, appliedIndex, digest, base, end, savedAtMs } = manifest
  const unapplied = tail.lastIndex - appliedIndex
  const commits =
    unapplied === 0
      ? ''
      : ` A restored group commits the ${countText(unapplied, 'entry', 'entries')} after that state.`
  const lines = [
    `${done} group ${group} of cluster ${clusterId} (members ${listText(members.map(String))}).`,
    `State at entry ${appliedIndex}, digest ${digest}, ${bytesText(end - base.position)} of log.`,
    `The log ends at entry ${tail.lastIndex} of term ${tail.lastTerm}.${commits}`,
  ]
  if (tail.inDoubt) {
    lines.push(
      'WARNING: the end of this log was damaged, so acknowledged entries may be missing. Prefer a backup of another member.',
    )
  } else if (isComplete) {
    lines.push(
      'It holds everything that the member had, but nothing that the group committed without that member.',
    )
  }
  return [...lines, `Saved ${new Date(savedAtMs).toISOString()}.`].join('\n')
}
