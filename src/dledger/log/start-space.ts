/**
 * The disk space that a start needs, for the lock and for LevelDB's recovery. A running member sets it aside in the file
 * `ballast`, on each of its file systems. A start on a full disk deletes that file, and then, as far as necessary, the files
 * on that disk that hold no data of their own.
 */
import { randomBytes } from 'node:crypto'
import { rethrowInvariant } from '../../base/assert.ts'
import { messageOf } from '../../base/errors.ts'
import { fileSystemsOf, spaceOf, STORE_FOLDERS } from '../../base/file-systems.ts'
import type { Clock, Disk, Logger } from '../../base/ports.ts'
import { readFully } from '../../store/read-fully.ts'
import { FailStop } from './fail-stop.ts'
import { META_PATH } from './files/meta-store.ts'
import { parseHeader, RECORD_HEADER_BYTES } from './files/record-codec.ts'
import { LOG_FOLDER, segmentPath, segmentStartOf } from './files/segment.ts'
import { SyncedMark } from './files/synced-mark.ts'

const BALLAST = 'ballast'
/** LevelDB's write buffer, which its recovery writes to a table file. */
const START_BYTES = 4 * 1024 * 1024
const BALLAST_BYTES = 2 * START_BYTES
/** Enough to take the lock of the data directory. */
const LOCK_BYTES = 64 * 1024
const RETRY_MS = 10_000

export interface BallastOptions {
  readonly disk: Disk
  readonly reserveBytes: number
  readonly clock: Clock
  readonly logger: Logger
}

/** Writes the ballast as soon as it fits beside the reserve. Resolves when it exists or the signal aborts. */
export async function keepBallast(options: BallastOptions, signal: AbortSignal): Promise<void> {
  const { disk, reserveBytes, clock, logger } = options
  while (!signal.aborted) {
    try {
      const all = fileSystemsOf(await disk.space())
      const roomy = all.filter(({ freeBytes }) => freeBytes >= reserveBytes + 2 * BALLAST_BYTES)
      for (const { folders } of roomy) await writeBallast(disk, folders[0])
      if (roomy.length === all.length) return
    } catch (error) {
      rethrowInvariant(error)
      logger.warn({ error: messageOf(error) }, 'ballast not written')
    }
    await clock.sleep(RETRY_MS, signal).catch(rethrowInvariant)
  }
}

/** Runs before the directory is locked, so it deletes only files that a running member can lose. */
export async function makeRoomForLock(disk: Disk): Promise<void> {
  if (!(await isFullDirectory(disk, BALLAST_BYTES))) return
  for (const folder of ['.', ...STORE_FOLDERS]) {
    if ((await disk.list(folder)).includes(BALLAST) && (await lacks(disk, folder, BALLAST_BYTES)))
      await disk.remove(ballastPath(folder))
  }
  await removeSegmentIndexes(disk, LOCK_BYTES)
}

/** Runs with the lock, before any store is opened. */
export async function makeRoomForStart(
  { disk, clock, logger }: Omit<BallastOptions, 'reserveBytes'>,
  removeMessageIndex: () => Promise<void>,
): Promise<void> {
  if (!(await isFullDirectory(disk, START_BYTES))) return
  if (await lacks(disk, 'index', START_BYTES)) await removeMessageIndex()
  await cutUnfinishedRecord(disk, clock)
  await removeSegmentIndexes(disk, START_BYTES)
  logger.warn({ ...(await disk.space()) }, 'the disk is full: indexes were deleted and will be rebuilt')
}

/** Nothing is deleted from a directory that no member has used. */
async function isFullDirectory(disk: Disk, neededBytes: number): Promise<boolean> {
  if (!(await disk.list('.')).includes(META_PATH)) return false
  return fileSystemsOf(await disk.space()).some(({ freeBytes }) => freeBytes < neededBytes)
}

async function lacks(disk: Disk, folder: string, bytes: number): Promise<boolean> {
  return spaceOf(await disk.space(), folder).freeBytes < bytes
}

function ballastPath(folder: string): string {
  return folder === '.' ? BALLAST : `${folder}/${BALLAST}`
}

async function writeBallast(disk: Disk, folder: string): Promise<void> {
  const file = await disk.open(ballastPath(folder), { create: true })
  try {
    // Random bytes take their full size on a file system that compresses.
    if ((await file.size()) < BALLAST_BYTES) await file.write([randomBytes(BALLAST_BYTES)], 0)
  } finally {
    await file.close()
  }
}

/** Deletes no more files than necessary, because the start must scan each segment that has none. */
async function removeSegmentIndexes(disk: Disk, neededBytes: number): Promise<void> {
  for (const name of await disk.list(LOG_FOLDER)) {
    if (!name.endsWith('.index')) continue
    if (!(await lacks(disk, LOG_FOLDER, neededBytes))) return
    await disk.remove(`${LOG_FOLDER}/${name}`)
  }
}

/** A write that fills the disk leaves the start of a record. Recovery cuts it too, but only after the tables are open. */
async function cutUnfinishedRecord(disk: Disk, clock: Clock): Promise<void> {
  const start = (await disk.list(LOG_FOLDER)).flatMap((name) => segmentStartOf(name) ?? []).at(-1)
  if (start === undefined) return
  const mark = await SyncedMark.open(disk, clock, new FailStop('the log'))
  await mark.close()
  const file = await disk.open(segmentPath(start), { create: false })
  try {
    const size = await file.size()
    for (let at = Math.max(0, mark.position - start); at < size;) {
      const parsed = parseHeader(await readFully(file, new Uint8Array(RECORD_HEADER_BYTES), at))
      if (parsed.type !== 'ok' || parsed.header.position !== start + at) return
      if (at + parsed.header.length > size) await file.truncate(at)
      at += parsed.header.length
    }
  } finally {
    await file.close()
  }
}
