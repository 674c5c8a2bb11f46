/** Where the `snapshot` commands read a backup from, and write one to: a file, a backup directory, or `-`. */
import { createReadStream, rmSync } from 'node:fs'
import { open, rm, stat } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { BackupDirectory, groupStore, groupStores, isBackupEntry } from '../../backup/backup-directory.ts'
import { choosePoint, framesAt, type PointChoice, type RestorePoint } from '../../backup/backup-reader.ts'
import { verifySaved } from '../../backup/backup-verify.ts'
import type { BackupStore } from '../../backup/storage/backup-store.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { readBackup, type BackupFrame, type BackupManifest } from '../../dledger/snapshot/backup-frames.ts'
import { renameDurably } from '../../store/durable-files.ts'
import { processUser } from '../../store/file-owners.ts'
import { UsageError } from '../exit-codes.ts'
import { giveFilesAtEnd, memberUser } from '../member/member-user.ts'
import { bytesProgressText } from '../format.ts'
import { isStoreUrl, openStore, type StoreOptions } from './store-options.ts'
import type { Operator } from '../operator.ts'

/** In place of a file: standard input or standard output. */
export const STANDARD_STREAM = '-'

/** The person who runs a backup procedure, and the streams that `-` stands for. */
export interface BackupIo extends Pick<Operator, 'note' | 'startProgress'> {
  openStandardInput(): AsyncIterable<Uint8Array>
  /** Throws `UsageError` if the stream is no place for a backup. */
  openStandardOutput(): BackupOutput
}

export interface BackupOutput {
  write(chunk: Uint8Array): Promise<void>
  /** Waits until all is written. Rule: it is called only after a whole, verified backup. */
  finish(): Promise<void>
}

export interface SourceOptions extends PointChoice, StoreOptions {
  readonly brokerGroup?: string
}

/** A backup that is ready to be read. */
export interface BackupSource {
  /** Reports its progress under the name of the `activity`. */
  readonly frames: (activity: string) => AsyncGenerator<BackupFrame>
  /** Only from a directory. */
  readonly point?: RestorePoint
}

/** One source for a file. For a directory, one for the selected group, else for `defaultGroup`, else for each. */
export async function openSources(
  path: string,
  options: SourceOptions,
  io: BackupIo,
  defaultGroup?: string,
): Promise<BackupSource[]> {
  const isDirectory =
    isStoreUrl(path) ||
    (path !== STANDARD_STREAM && (await stat(path).catch(failed(path, 'read'))).isDirectory())
  if (!isDirectory) {
    if (options.backupKeyFile !== undefined)
      throw new UsageError('--backup-key-file applies to a backup directory, not to a file')
    if ((options.brokerGroup ?? options.backup ?? options.time) !== undefined) {
      throw new UsageError('--broker-group, --backup and --time apply to a backup directory, not to a file')
    }
    return [{ frames: (activity) => fileFrames(path, activity, io) }]
  }
  const sources: BackupSource[] = []
  for (const directory of await readDirectories(path, options.brokerGroup ?? defaultGroup, options)) {
    const point = await choosePoint(directory, options).catch(failed(directory.path, 'read'))
    sources.push({ point, frames: (activity) => pointFrames(directory, point, activity, io) })
  }
  return sources
}

/** As `openSources`, for a command that needs exactly one. */
export async function openSource(
  path: string,
  options: SourceOptions,
  io: BackupIo,
  defaultGroup?: string,
): Promise<BackupSource> {
  const [source, ...others] = await openSources(path, options, io, defaultGroup)
  if (source !== undefined && others.length === 0) return source
  throw new UsageError(`${path} has backups of several broker groups: choose one with --broker-group`)
}

/** The directory of `group`, or those of all groups. Throws unless there is at least one. */
export async function readDirectories(
  root: string,
  group: string | undefined,
  options: StoreOptions,
): Promise<BackupDirectory[]> {
  const stores = await openGroupStores(root, group, options)
  return Promise.all(stores.map((one) => BackupDirectory.read(one).catch(failed(one.path, 'read'))))
}

/** As `readDirectories`, but reads no manifest. */
export async function openGroupStores(
  root: string,
  group: string | undefined,
  options: StoreOptions,
): Promise<BackupStore[]> {
  const store = await openStore(root, options)
  const all = await groupStores(store).catch(failed(root, 'read'))
  if (all.length === 0) {
    throw new BrokerError('BAD_REQUEST', `${root} has no backups: give the directory of "snapshot backup"`)
  }
  const stores = all.filter(({ path }) => group === undefined || path === groupStore(store, group).path)
  if (stores.length === 0) {
    const names = all.map(({ path }) => basename(path)).join(', ')
    throw new UsageError(
      `${root} has no backup of broker group ${group}, only of ${names}: see --broker-group`,
    )
  }
  return stores
}

/**
 * Runs `change` as the only writer of a group's directory. What root writes goes to the owner of that directory or of the
 * backup directory, whose scheduled backups could not read it otherwise.
 */
export function changeBackups<T>(store: BackupStore, change: () => Promise<T>): Promise<T> {
  const { path } = store
  if (isStoreUrl(path)) return store.withLock(change)
  return store.withLock(async () => {
    const owner = [path, dirname(path)].map(memberUser).find(({ uid }) => uid !== processUser().uid)
    using _ownership = owner && giveFilesAtEnd(path, owner, isBackupEntry)
    return await change()
  })
}

/** Writes a backup to standard output, or to a file that appears complete, durable and verified, or not at all. */
export function writeBackup(
  path: string,
  io: BackupIo,
  chunks: AsyncIterable<Uint8Array>,
): Promise<BackupManifest> {
  if (isStoreUrl(path)) throw new UsageError('give a file or -; only "snapshot backup" writes to a bucket')
  return path === STANDARD_STREAM ? writeOutput(io, chunks) : writeFile(path, io, chunks)
}

/** A rejection handler that names the path in an error of the file system. */
export function failed(path: string, verb: 'read' | 'written'): (error: unknown) => never {
  return (error) => {
    if (error instanceof BrokerError) throw error
    throw new BrokerError('STORAGE_FAILED', `${path} could not be ${verb}: ${messageOf(error)}`, {
      cause: error,
    })
  }
}

/** Passes the chunks on, and reports how many bytes they had. */
export async function* withProgress(
  chunks: AsyncIterable<Uint8Array>,
  activity: string,
  io: BackupIo,
  totalBytes?: number,
): AsyncGenerator<Uint8Array> {
  using progress = io.startProgress()
  let bytes = 0
  for await (const chunk of chunks) {
    bytes += chunk.byteLength
    progress.update(`${activity}: ${bytesProgressText(bytes, totalBytes)}`)
    yield chunk
  }
}

/** The backup is verified as it passes, so only the result tells whether the output is whole. */
async function writeOutput(io: BackupIo, chunks: AsyncIterable<Uint8Array>): Promise<BackupManifest> {
  const output = io.openStandardOutput()
  async function* written(): AsyncGenerator<Uint8Array> {
    for await (const chunk of withProgress(chunks, 'Saving', io)) {
      await output.write(chunk)
      yield chunk
    }
  }
  const manifest = await verifySaved(readBackup(written()))
  await output.finish()
  return manifest
}

async function writeFile(
  path: string,
  io: BackupIo,
  chunks: AsyncIterable<Uint8Array>,
): Promise<BackupManifest> {
  const part = `${path}.part`
  // `--timeout` ends the process without unwinding this function.
  const removePart = (): void => rmSync(part, { force: true })
  process.once('exit', removePart)
  try {
    // An existing file would keep its mode and its owner, and a symbolic link would be followed.
    await rm(part, { force: true })
    const file = await open(part, 'wx', 0o600)
    try {
      for await (const chunk of withProgress(chunks, 'Saving', io)) await file.writeFile(chunk)
      await file.sync()
    } finally {
      await file.close()
    }
    const checked = await verifySaved(fileFrames(part, 'Verifying', io))
    await renameDurably(part, path)
    return checked
  } catch (error) {
    await rm(part, { force: true })
    return failed(path, 'written')(error)
  } finally {
    process.off('exit', removePart)
  }
}

async function* fileFrames(path: string, activity: string, io: BackupIo): AsyncGenerator<BackupFrame> {
  try {
    const size = path === STANDARD_STREAM ? undefined : (await stat(path)).size
    const chunks =
      size === undefined ? io.openStandardInput() : createReadStream(path, { highWaterMark: 1024 * 1024 })
    yield* readBackup(withProgress(chunks, activity, io, size))
  } catch (error) {
    failed(path, 'read')(error)
  }
}

async function* pointFrames(
  directory: BackupDirectory,
  point: RestorePoint,
  activity: string,
  io: BackupIo,
): AsyncGenerator<BackupFrame> {
  using progress = io.startProgress()
  const totalBytes = Math.min(directory.logBytes(point.backup), point.last.end - point.backup.base.end)
  let doneBytes = 0
  try {
    for await (const frame of framesAt(directory, point)) {
      if (frame.type === 'log') {
        progress.update(`${activity}: ${bytesProgressText(doneBytes, totalBytes)}`)
        doneBytes += frame.bytes.byteLength
      }
      yield frame
    }
  } catch (error) {
    failed(directory.path, 'read')(error)
  }
}
