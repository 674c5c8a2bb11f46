/** `snapshot`: backups of a running or stopped member, their verification, and new data directories from them. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { type Command, Option } from 'commander'
import { nodeId } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import { type IdentityExpected, IdentityStore } from '../../dledger/membership/identity-store.ts'
import type { MemberAddresses } from '../../dledger/membership/member-details.ts'
import {
  type SavedPeer,
  BackupEncoder,
  type BackupFrame,
  type BackupManifest,
  tailOf,
} from '../../dledger/snapshot/backup-frames.ts'
import { configurationSteps, withSavedIds } from '../../backup/restored-members.ts'
import { restoreBackup } from '../../backup/backup-restore.ts'
import { saveBackup } from '../../backup/backup-save.ts'
import { verifyBackup } from '../../backup/backup-verify.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import { openCliClient } from '../../ops/clients/connections.ts'
import { LevelKv } from '../../store/level-kv.ts'
import type { BrokerConfig } from '../../config/config.ts'
import { loadBrokerConfig } from '../../config/config-file.ts'
import {
  openSource,
  type OutputOptions,
  type SourceOptions,
  STANDARD_STREAM,
  writeBackup,
} from '../../ops/backup/backup-io.ts'
import { withSourceOptions } from '../backup/backup-flags.ts'
import { addDirectoryCommands } from '../backup/directory-commands.ts'
import { pulled } from '../../ops/clients/pulled.ts'
import { receiveBackup, recordBackup } from '../../ops/clients/snapshot-client.ts'
import { addRestoreCheck } from '../../ops/backup/verify-backup.ts'
import {
  addNameServerOptions,
  endpointsOf,
  locateMembers,
  type LocateOptions,
  nameServersOf,
} from '../options/cli-options.ts'
import { bytesText, listText } from '../../ops/format.ts'
import {
  clusterIdOption,
  expectedIdentity,
  LOG_LIMITS,
  refuseSelfFounding,
  withDirectory,
  withStoppedMember,
  withTables,
} from '../../ops/member/offline-member.ts'
import { note, say } from '../output/terminal.ts'

const EXAMPLES = `Examples:
  npm run cli -- snapshot backup backups --keep 7d       back up every group, copying only what is new
  npm run cli -- snapshot verify backups                 prove that the newest backups restore
  npm run cli -- snapshot save orders.dls -e HOST:PORT   back up a running member to one file
  npm run cli -- snapshot save orders.dls -c n2.yaml     back up a stopped member
  npm run cli -- snapshot restore backups -c new1.yaml --cluster-id prod-2 --time 2026-11-01T12:00:00Z

Run "snapshot restore" once for each member of the new group, then start the members.
`

const DESCRIBE_MS_MAX = 30_000
/** Versions that know this format level include the log tail in a backup. */
const TAIL_SAVED_LEVEL = 5

interface SaveOptions extends LocateOptions {
  readonly endpoint?: string
  readonly config?: string
  readonly allowIncomplete?: true
  readonly record?: true
}

interface ConfigOptions {
  readonly config: string
  readonly json?: true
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
  const lastIndex = await lastIndexIfTailOmitted(address)
  const manifest = await writeBackup(path, options, receiveBackup(address, 'Save'))
  const omitted = lastIndex - tailOf(manifest).lastIndex
  if (options.record === true) await recordBackup(address, manifest)
  report(path, describe('Saved', manifest, options, omitted <= 0))
  if (omitted > 0) {
    note(
      `WARNING: this member runs an older version, which omits its log tail from a backup. The last ${omitted} entries are missing and may have been acknowledged. Stop the member and save it with --config.`,
    )
  }
}

/** The last log index of a member whose version saves only applied entries; 0 for any other member. */
async function lastIndexIfTailOmitted(address: string): Promise<number> {
  await using admin = openCliClient<AdminCalls>({ service: 'dledger.v1.Admin', address })
  try {
    const { formatLevelKnown, lastIndex } = await admin.call(
      'DescribeMember',
      {},
      { timeoutMs: DESCRIBE_MS_MAX },
    )
    return formatLevelKnown < TAIL_SAVED_LEVEL ? lastIndex : 0
  } catch (error) {
    // The user may have only the Backup action. A version with access control saves the tail.
    if (error instanceof BrokerError && error.code === 'FORBIDDEN') return 0
    throw error
  }
}

async function saveStopped(path: string, options: SaveOptions & ConfigOptions): Promise<void> {
  const config = loadBrokerConfig(options.config)
  const allowIncomplete = options.allowIncomplete === true
  const manifest = await withStoppedMember(config, (member) =>
    withTables(member, (kv) => {
      const chunks = pulled((write) =>
        saveBackup({ ...member, kv, limits: LOG_LIMITS, allowIncomplete }, (some) =>
          write(Buffer.concat(some)),
        ),
      )
      return writeBackup(path, options, chunks)
    }),
  )
  report(path, describe('Saved', manifest, options, true))
}

async function exportPoint(directory: string, path: string, options: SourceOptions): Promise<void> {
  const { frames, point } = await openSource(directory, options)
  if (point === undefined) throw new UsageError(`${directory} is not a backup directory`)
  async function* encoded(): AsyncGenerator<Uint8Array> {
    const encoder = new BackupEncoder()
    for await (const frame of frames('Reading')) {
      yield* frame.type === 'manifest' ? encoder.start(frame.manifest) : encoder.frame(frame)
    }
  }
  report(path, describe('Exported', await writeBackup(path, options, encoded()), options, false))
}

async function inspect(path: string, options: SourceOptions): Promise<void> {
  const { frames, point } = await openSource(path, options)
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
  options: SourceOptions & ConfigOptions & { readonly clusterId?: string },
): Promise<void> {
  const config = loadBrokerConfig(options.config)
  if (options.clusterId !== undefined) refuseSelfFounding(config)
  const clusterId = options.clusterId ?? config.bootstrap
  const source = await openSource(path, options, config.group)
  let peers: readonly SavedPeer[] = []
  async function* frames(): AsyncGenerator<BackupFrame> {
    for await (const frame of ofAnotherCluster(source.frames('Restoring'), clusterId)) {
      if (frame.type === 'end') peers = frame.peers ?? []
      yield frame
    }
  }
  const { manifest, identity } = await withDirectory(config, async (directory) => {
    const { disk } = directory
    if ((await disk.list('.')).includes(IDENTITY_PATH)) {
      throw new BrokerError(
        'FOLDER_REFUSED',
        `${config.dataFolder} already contains member data; give an empty directory.`,
      )
    }
    const shape = { ...LOG_LIMITS, segmentBytes: config.log.segmentBytes }
    const kv = await LevelKv.open(join(config.dataFolder, 'tables'))
    try {
      const restored = await restoreBackup(frames(), { ...directory, kv, shape })
      const founder = { ...restoredIdentity(config, clusterId, peers), foundedAt: tailOf(restored).lastIndex }
      await IdentityStore.create(disk, founder, randomUUID())
      return { manifest: restored, identity: founder }
    } finally {
      await kv.close()
    }
  })
  say(describe('Restored', manifest, options, source.point === undefined ? undefined : false))
  const ids = listText(identity.members.map(String))
  const steps = configurationSteps(addressesOf(config), config.id, peers, options.config)
  for (const step of steps) note(`WARNING: ${step}`)
  if (options.json === true) return
  if (identity.known === undefined && listText(manifest.members.map(String)) !== ids) {
    say(`The new group has the members ${ids}: the configuration of each must list exactly these.`)
  }
  say(
    `It is member ${identity.memberId} of the new cluster ${clusterId}: ${steps.length > 0 ? 'follow the warning, then ' : ''}start it. If the group had joined other broker groups, then run "cluster join" with one member of each.`,
  )
}

/** The identity that the configuration describes, with the saved ids if it has the saved addresses. */
function restoredIdentity(
  config: BrokerConfig,
  clusterId: string | undefined,
  peers: readonly SavedPeer[],
): IdentityExpected {
  const identity = expectedIdentity(config, clusterId)
  const file = addressesOf(config)
  const known = withSavedIds(file, peers)
  const own = known?.[file.findIndex(({ id }) => id === config.id)]
  if (known === undefined || own === undefined) return identity
  return { ...identity, memberId: own.id, members: known.map(({ id }) => id), known }
}

function addressesOf({ members }: BrokerConfig): MemberAddresses[] {
  return members.map(({ id, peer, client }) => ({ id: nodeId(id), peer, client }))
}

/** Members of the saved group must never meet those of the new one: a restored group is another cluster. */
async function* ofAnotherCluster(
  frames: AsyncIterable<BackupFrame>,
  clusterId: string | undefined,
): AsyncGenerator<BackupFrame> {
  for await (const frame of frames) {
    const saved = frame.type === 'manifest' ? frame.manifest.clusterId : undefined
    if (
      saved !== undefined &&
      (clusterId === undefined || clusterId === saved || supersedes(saved, clusterId))
    ) {
      const message = `a restored group is a new cluster: give --cluster-id, or "bootstrap", an id that is not ${saved} and was never used, the same for all its members`
      throw new BrokerError('CONFIG_INVALID', message)
    }
    yield frame
  }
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
    unapplied === 0 ? '' : ` A restored group commits the ${unapplied} entries after that state.`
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
