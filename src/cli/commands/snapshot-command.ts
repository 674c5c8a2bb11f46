/** `snapshot save|inspect|restore`: a group in a file, from a member that runs or is stopped, and new data folders from it. */
import { randomUUID } from 'node:crypto'
import { createReadStream, rmSync } from 'node:fs'
import { open, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Command } from 'commander'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { UsageError } from '../exit-codes.ts'
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import { IDENTITY_PATH, IdentityStore } from '../../dledger/membership/identity-store.ts'
import {
  readSnapshot,
  type SnapshotFrame,
  type SnapshotManifest,
  tailOf,
} from '../../dledger/snapshot/snapshot-frames.ts'
import { restoreSnapshot } from '../../admin/backup/snapshot-restore.ts'
import { saveSnapshot } from '../../admin/backup/snapshot-save.ts'
import { verifySnapshot } from '../../admin/backup/snapshot-verify.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import { openCliClient } from '../clients/connections.ts'
import type { SnapshotCalls } from '../../rpc/generated/snapshot-types.ts'
import { renameDurably } from '../../store/durable-files.ts'
import { LevelKv } from '../../store/level-kv.ts'
import { loadBrokerConfig } from '../../config/config-file.ts'
import {
  addNameServerOptions,
  locateMembers,
  type LocateOptions,
  nameServersOf,
} from '../options/cli-options.ts'
import { bytesText, listText } from '../output/format.ts'
import {
  clusterIdOption,
  expectedIdentity,
  LOG_LIMITS,
  refuseSelfFounding,
  withDirectory,
  withStoppedMember,
  withTables,
} from './offline-member.ts'
import { bytesProgressText, progressFor } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'

const EXAMPLES = `Examples:
  npm run cli -- snapshot save orders.dls -e HOST:PORT   back up a running member
  npm run cli -- snapshot save orders.dls -c n2.yaml     back up a stopped member
  npm run cli -- snapshot inspect orders.dls             verify and describe the backup
  npm run cli -- snapshot restore orders.dls -c new1.yaml --cluster-id prod-2

Run "snapshot restore" once for each member of the new group, then start the members.
`

/** A backup may take long; a member lets go of what it holds for one when this is over. */
const SAVE_MS_MAX = 6 * 3600_000
const DESCRIBE_MS_MAX = 30_000
/** Versions that know this format level include the log tail in a backup. */
const TAIL_SAVED_LEVEL = 5

interface SaveOptions extends LocateOptions {
  readonly endpoint?: string
  readonly config?: string
  readonly allowIncomplete?: true
}

interface ConfigOptions {
  readonly config: string
  readonly json?: true
}

/** Adds the command with its three verbs. */
export function addSnapshotCommand(program: Command): void {
  const snapshot = program
    .command('snapshot')
    .description('back up a broker group to a file, and restore it as a new group')
  snapshot.addHelpText('before', EXAMPLES)
  const saveCommand = snapshot
    .command('save <FILE>')
    .description('write the log and tables of a member to a backup file')
    .option(
      '-e, --endpoint <HOST:PORT>',
      'client address of a running member; of a list, the first that answers is saved',
    )
    .option('-c, --config <FILE>', 'YAML configuration of a stopped member')
    .option('--allow-incomplete', 'with --config: save a corrupt log up to the corruption')
    .option('--json', 'print the result as JSON')
    .action(save)
  addNameServerOptions(saveCommand)
  snapshot
    .command('inspect <FILE>')
    .description('verify and describe a backup file')
    .option('--json', 'print the result as JSON')
    .action(inspect)
  snapshot
    .command('restore <FILE>')
    .description('create the data directory of a member of a new group from a backup')
    .requiredOption('-c, --config <FILE>', 'YAML configuration of the new member')
    .option(
      '--cluster-id <ID>',
      'new cluster id, the same for all members (default: "bootstrap" in the configuration)',
      clusterIdOption,
    )
    .option('--json', 'print the result as JSON')
    .action(restore)
}

async function save(path: string, options: SaveOptions): Promise<void> {
  const { endpoint, config } = options
  if (config !== undefined && endpoint === undefined && options.namesrv === undefined) {
    return saveStopped(path, { ...options, config })
  }
  if (config !== undefined || (!endpoint && nameServersOf(options) === undefined)) {
    throw new UsageError('give either --endpoint of a running member or --config of a stopped one')
  }
  const [address = ''] = await locateMembers(
    endpoint === undefined ? options : { ...options, endpoints: endpoint },
  )
  return saveRunning(path, address, options)
}

/** The parts come as they are; the file gets its name when every byte of it was read back and is right. */
async function saveRunning(path: string, address: string, options: { readonly json?: true }): Promise<void> {
  const client = openCliClient<SnapshotCalls>({ service: 'dledger.v1.Snapshots', address })
  try {
    const lastIndex = await lastIndexIfTailOmitted(address)
    const manifest = await writeWhole(path, options, (write) =>
      client.each('Save', {}, { timeoutMs: SAVE_MS_MAX }, ({ data }) => write([data])),
    )
    const omitted = lastIndex - tailOf(manifest).lastIndex
    tell('Saved', manifest, options, omitted <= 0)
    if (omitted > 0) {
      note(
        `WARNING: this member runs an older version, which omits its log tail from a backup. The last ${omitted} entries are missing and may have been acknowledged. Stop the member and save it with --config.`,
      )
    }
  } finally {
    client.close()
  }
}

/** The last log index of a member whose version saves only applied entries; 0 for any other member. */
async function lastIndexIfTailOmitted(address: string): Promise<number> {
  await using admin = openCliClient<AdminCalls>({ service: 'dledger.v1.Admin', address })
  const { formatLevelKnown, lastIndex } = await admin.call(
    'DescribeMember',
    {},
    { timeoutMs: DESCRIBE_MS_MAX },
  )
  return formatLevelKnown < TAIL_SAVED_LEVEL ? lastIndex : 0
}

async function saveStopped(path: string, options: SaveOptions & ConfigOptions): Promise<void> {
  const config = loadBrokerConfig(options.config)
  const allowIncomplete = options.allowIncomplete === true
  const manifest = await withStoppedMember(config, (member) =>
    withTables(member, (kv) =>
      writeWhole(path, options, (write) =>
        saveSnapshot({ ...member, kv, limits: LOG_LIMITS, allowIncomplete }, write),
      ),
    ),
  )
  tell('Saved', manifest, options, true)
}

async function inspect(path: string, options: { readonly json?: true }): Promise<void> {
  tell('Verified:', await verifySnapshot(framesOf(path, 'Verifying', options)), options)
}

async function restore(
  path: string,
  options: ConfigOptions & { readonly clusterId?: string },
): Promise<void> {
  const config = loadBrokerConfig(options.config)
  if (options.clusterId !== undefined) refuseSelfFounding(config)
  const clusterId = options.clusterId ?? config.bootstrap
  const manifest = await withDirectory(config, async (directory) => {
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
      const frames = ofAnotherCluster(framesOf(path, 'Restoring', options), clusterId)
      const restored = await restoreSnapshot(frames, { ...directory, kv, shape })
      const foundedAt = tailOf(restored).lastIndex
      await IdentityStore.create(disk, { ...expectedIdentity(config, clusterId), foundedAt }, randomUUID())
      return restored
    } finally {
      await kv.close()
    }
  })
  tell('Restored', manifest, options)
  if (options.json !== true)
    say(
      `It is member ${config.id} of the new cluster ${clusterId}: start it. If the group had joined other broker groups, then run "cluster join" with one member of each.`,
    )
}

/** Members of the saved group must never meet those of the new one: a restored group is another cluster. */
async function* ofAnotherCluster(
  frames: AsyncIterable<SnapshotFrame>,
  clusterId: string | undefined,
): AsyncGenerator<SnapshotFrame> {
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

/** Writes a file that is there whole, durable and checked, or not at all. */
async function writeWhole(
  path: string,
  options: { readonly json?: true },
  fill: (write: (chunks: readonly Uint8Array[]) => Promise<void>) => Promise<unknown>,
): Promise<SnapshotManifest> {
  const part = `${path}.part`
  // `--timeout` ends the process without unwinding this function.
  const removePart = (): void => rmSync(part, { force: true })
  process.once('exit', removePart)
  using progress = progressFor(options)
  let savedBytes = 0
  try {
    // An existing file would keep its mode and its owner, and a symbolic link would be followed.
    await rm(part, { force: true })
    const file = await open(part, 'wx', 0o600)
    try {
      await fill(async (chunks) => {
        for (const chunk of chunks) {
          await file.writeFile(chunk)
          savedBytes += chunk.byteLength
        }
        progress.update(`Saving: ${bytesProgressText(savedBytes)}`)
      })
      await file.sync()
    } finally {
      await file.close()
    }
    const checked = await verifySnapshot(framesOf(part, 'Verifying', options))
    await renameDurably(part, path)
    return checked
  } catch (error) {
    await rm(part, { force: true })
    if (error instanceof BrokerError) throw error
    throw new BrokerError('STORAGE_FAILED', `${path} could not be written: ${messageOf(error)}`, {
      cause: error,
    })
  } finally {
    process.off('exit', removePart)
  }
}

/** Reads a backup file and reports the progress under the name of the `activity`. */
async function* framesOf(
  path: string,
  activity: string,
  options: { readonly json?: true },
): AsyncGenerator<SnapshotFrame> {
  using progress = progressFor(options)
  try {
    const { size } = await stat(path)
    const file = createReadStream(path, { highWaterMark: 1024 * 1024 })
    for await (const frame of readSnapshot(file)) {
      progress.update(`${activity}: ${bytesProgressText(file.bytesRead, size)}`)
      yield frame
    }
  } catch (error) {
    if (error instanceof BrokerError) throw error
    throw new BrokerError('STORAGE_FAILED', `${path} could not be read: ${messageOf(error)}`, {
      cause: error,
    })
  }
}

/** A file of version 1 does not record whether a log tail was omitted; only its writer knows `isComplete`. */
function tell(
  done: string,
  manifest: SnapshotManifest,
  options: { readonly json?: true },
  isComplete = manifest.formatVersion > 1,
): void {
  const tail = tailOf(manifest)
  if (options.json === true) {
    say(JSON.stringify({ ...manifest, tail }))
    return
  }
  const { group, clusterId, members, appliedIndex, digest, base, end, savedAtMs } = manifest
  say(`${done} group ${group} of cluster ${clusterId} (members ${listText(members.map(String))}).`)
  say(`State at entry ${appliedIndex}, digest ${digest}, ${bytesText(end - base.position)} of log.`)
  const unapplied = tail.lastIndex - appliedIndex
  const commits =
    unapplied === 0 ? '' : ` A restored group commits the ${unapplied} entries after that state.`
  say(`The log ends at entry ${tail.lastIndex} of term ${tail.lastTerm}.${commits}`)
  if (tail.inDoubt) {
    say(
      'WARNING: the end of this log was damaged, so acknowledged entries may be missing. Prefer a backup of another member.',
    )
  } else if (isComplete) {
    say('It holds everything that the member had, but nothing that the group committed without that member.')
  }
  say(`Saved ${new Date(savedAtMs).toISOString()}.`)
}
