/**
 * Sets aside the end of a stopped member's log before it is cut. The copy has the tables, and the segments that an export
 * needs with them. It has no earlier segment, because those would hold their disk space until the copy is deleted. Each
 * step is durable before the next:
 *
 * 1. Create `before-*.cut`, and copy into it what the member keeps too, normally the segment of the fork.
 * 2. Write `cut.json`. Without this file, a repeat deletes the directory; with it, a repeat continues at step 3.
 * 3. Move the tables, and then the later segments, newest first.
 * 4. Remove the suffix.
 *
 * If the disk has no room for step 1, those segments are moved too, and the member fetches them from its leader again.
 *
 * A log that a snapshot replaces is moved whole. The snapshot is committed between steps 2 and 3, and installed after step 4.
 * If it was never committed, the directory is deleted.
 */
import { z } from 'zod'
import { type LogIndex, logPosition } from '../../base/brand.ts'
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import { spaceOf } from '../../base/file-systems.ts'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import type { Clock, Disk, FolderDisk, Logger } from '../../base/ports.ts'
import { readFully } from '../../store/read-fully.ts'
import { FailStop } from '../log/fail-stop.ts'
import {
  LOG_FOLDER,
  segmentIndexPath,
  segmentPath,
  segmentStart,
  segmentStartOf,
} from '../log/files/segment.ts'
import { SYNCED_MARK_PATH, SyncedMark } from '../log/files/synced-mark.ts'
import { LOG_BASE_PATH, type LogBase, readLogBase, writeLogBase } from '../log/log-base.ts'
import { LogReader } from '../log/log-reader.ts'
import type { OfflineLog } from '../log/offline-log.ts'
import { isPartial, PARTIAL_PATH } from '../log/partial-marker.ts'
import { makeRoomForLock } from '../log/start-space.ts'
import { WITNESS_PATH } from '../rollback/witness-file.ts'
import { isSnapshotReceived } from '../snapshot/snapshot-install.ts'
import { CHECKPOINT_PATH } from '../tables/checkpoint-file.ts'
import { usableCheckpoint } from '../tables/table-recovery.ts'
import { CUT_SUFFIX, copyNames, finalName } from './layout.ts'
import { makeFolder, moveFiles, moveFolder, syncFolders } from './move-files.ts'

const CUT_PATH = 'cut.json'
const CHUNK_BYTES = 1024 * 1024
/** Files are copied only if this multiple of their size is free, because the member needs room to catch up. */
const ROOM_FACTOR = 4

const POSITION = z.int().nonnegative()
const CUT = z.object({
  /** Version 2 is the cut for a snapshot, which a reader of version 1 would complete without that snapshot. */
  version: z.literal([1, 2]),
  /** The member kept the log up to here. */
  keptPosition: POSITION,
  /** The segments from here on are moved. */
  movedPosition: POSITION,
  movesCheckpoint: z.boolean(),
})
export type Cut = z.output<typeof CUT>

export interface CutMember {
  readonly disk: FolderDisk
  readonly clock: Clock
  readonly logger: Logger
  /** The last entry that the tables have applied; `undefined` if they are damaged. */
  readonly tablesIndex: LogIndex | undefined
}

/**
 * Leaves the copy `before-CLUSTER_ID` of the entries after `last`, unless it exists. The member then has no tables, and a log
 * that ends with a whole segment, before or after `last`. The caller opens that log again, and cuts the rest.
 */
export async function setAsideLogEnd(
  member: CutMember,
  log: OfflineLog,
  last: LogIndex,
  clusterId: string,
): Promise<void> {
  const { disk, clock } = member
  const name = `before-${clusterId}`
  if ((await copyNames(disk)).includes(name)) return
  await prepareCut(disk, name, await planCut(member, log, last))
  await finishCut(disk, clock)
}

/** Prepares the copy `name` of the tables and the whole log. `finishCut` moves them once a snapshot is committed. */
export async function prepareSnapshotCut(disk: FolderDisk, name: string): Promise<void> {
  const cut = { version: 2, keptPosition: 0, movedPosition: 0, movesCheckpoint: true } as const
  const shared = (await isPartial(disk)) ? [PARTIAL_PATH] : []
  await prepareCut(disk, name, { cut, base: await readLogBase(disk), shared })
}

async function prepareCut(disk: FolderDisk, name: string, { cut, base, shared }: CutPlan): Promise<void> {
  const copy = name + CUT_SUFFIX
  await makeRoomForLock(disk)
  await makeFolder(disk, copy)
  await makeFolder(disk, `${copy}/${LOG_FOLDER}`)
  for (const path of [IDENTITY_PATH, SYNCED_MARK_PATH, ...shared])
    await copyFile(disk, path, `${copy}/${path}`)
  if (base.position > 0) await writeLogBase(disk, base, `${copy}/${LOG_BASE_PATH}`)
  await syncFolders(disk, [`${copy}/${LOG_FOLDER}`, copy])
  await writeCut(disk, copy, cut)
  await disk.syncFolder(copy)
}

/** Completes or abandons a prepared cut. Call it before the tables or the log of a stopped member are opened. */
export async function finishCut(disk: FolderDisk, clock: Clock): Promise<void> {
  const names = await copyNames(disk)
  // A killed run may have completed a copy without a sync.
  if (names.length > 0) await disk.syncFolder('.')
  for (const copy of names.filter((name) => name.endsWith(CUT_SUFFIX))) {
    await disk.syncFolder(copy)
    const cut = await readCut(disk, copy)
    // A killed run may have committed the snapshot without a sync.
    if (cut?.version === 2) await disk.syncFolder(LOG_FOLDER)
    if (cut === undefined || (cut.version === 2 && !(await isSnapshotReceived(disk))))
      await removeCopies(disk, copy)
    else {
      for (const folder of ['index', 'tables']) await moveFolder(disk, copy, folder)
      await moveLogEnd(disk, clock, copy, cut)
      await disk.rename(copy, finalName(copy))
    }
    await disk.syncFolder('.')
  }
}

/** `undefined` unless `folder` holds the end of a log. Throws DATA_DAMAGED. */
export async function readCut(disk: Disk, folder = '.'): Promise<Cut | undefined> {
  if (!(await disk.list(folder)).includes(CUT_PATH)) return undefined
  const path = folder === '.' ? CUT_PATH : `${folder}/${CUT_PATH}`
  const file = await disk.open(path, { create: false })
  try {
    return CUT.parse(JSON.parse(utf8Text(await readFully(file, new Uint8Array(await file.size()), 0))))
  } catch (cause) {
    throw new BrokerError('DATA_DAMAGED', `The file ${path} is damaged, or of a newer version.`, { cause })
  } finally {
    await file.close()
  }
}

interface CutPlan {
  readonly cut: Cut
  /** The start of the copy's log. */
  readonly base: LogBase
  /** The files that both the member and the copy need. */
  readonly shared: readonly string[]
}

async function planCut(member: CutMember, log: OfflineLog, last: LogIndex): Promise<CutPlan> {
  const { disk, tablesIndex = -1 } = member
  const { files, index } = log
  const { segmentBytes } = log.shape
  const reader = new LogReader(files, index, segmentBytes)
  const endOf = async (at: number): Promise<number> =>
    at <= index.base.index ? index.base.position : (await reader.pageOf(at)).endOf(at)
  const hasTables = tablesIndex >= index.base.index
  const checkpoint = await usableCheckpoint(member, index.base.index)
  const neededEnd = await endOf(Math.min(last, hasTables ? tablesIndex : (checkpoint ?? 0)))
  const base =
    neededEnd === index.base.position ? index.base : index.baseAt(segmentStart(neededEnd - 1, segmentBytes))
  const forkPosition = await endOf(last)
  const isCheckpointCut = checkpoint !== undefined && checkpoint > last
  const needsCheckpoint = checkpoint !== undefined && !hasTables
  const shared = needsCheckpoint && !isCheckpointCut ? [CHECKPOINT_PATH] : []
  for (let start = base.position; start < forkPosition; start = logPosition(start + segmentBytes))
    shared.push(segmentPath(start))
  let bytes = 0
  for (const path of shared) bytes += await sizeOf(disk, path)
  if (spaceOf(await disk.space(), '.').freeBytes >= ROOM_FACTOR * bytes) {
    const movedPosition = Math.ceil(forkPosition / segmentBytes) * segmentBytes
    const cut = { keptPosition: forkPosition, movedPosition, movesCheckpoint: isCheckpointCut }
    return { cut: { version: 1, ...cut }, base, shared }
  }
  const movesCheckpoint = isCheckpointCut || needsCheckpoint
  const cut = { keptPosition: await endOf(base.index), movedPosition: base.position, movesCheckpoint }
  return { cut: { version: 1, ...cut }, base, shared: [] }
}

async function moveLogEnd(disk: FolderDisk, clock: Clock, copy: string, cut: Cut): Promise<void> {
  const mark = await SyncedMark.open(disk, clock, new FailStop('the log'))
  try {
    await mark.set(logPosition(Math.min(mark.position, cut.keptPosition)))
  } finally {
    await mark.close()
  }
  // A killed run may have moved the last file without a sync.
  await disk.syncFolder(LOG_FOLDER)
  const names = await disk.list(LOG_FOLDER)
  const move = (path: string): Promise<void> =>
    moveFiles(
      disk,
      copy,
      LOG_FOLDER,
      names.filter((name) => `${LOG_FOLDER}/${name}` === path),
    )
  // The evidence describes the history that is replaced.
  if (cut.version === 2) await move(WITNESS_PATH)
  if (cut.movesCheckpoint) await move(CHECKPOINT_PATH)
  const starts = names.flatMap((name) => segmentStartOf(name) ?? []).toReversed()
  // The last segment of a log has no index file.
  for (const start of starts.filter((one) => one >= cut.movedPosition - mark.segmentBytes))
    await move(segmentIndexPath(start))
  for (const start of starts.filter((one) => one >= cut.movedPosition)) await move(segmentPath(start))
}

/** Before step 3, the member still has every file of the directory. */
async function removeCopies(disk: FolderDisk, folder: string): Promise<void> {
  for (const name of await disk.listFolders(folder)) await removeCopies(disk, `${folder}/${name}`)
  for (const name of await disk.list(folder)) await disk.remove(`${folder}/${name}`)
  await disk.syncFolder(folder)
  await disk.removeFolder(folder)
}

async function writeCut(disk: Disk, copy: string, cut: Cut): Promise<void> {
  const path = `${copy}/${CUT_PATH}`
  const file = await disk.open(`${path}.new`, { create: true })
  try {
    await file.write([utf8(`${JSON.stringify(cut)}\n`)], 0)
    await file.sync()
  } finally {
    await file.close()
  }
  await disk.rename(`${path}.new`, path)
}

async function copyFile(disk: Disk, from: string, to: string): Promise<void> {
  const source = await disk.open(from, { create: false })
  try {
    const target = await disk.open(to, { create: true })
    try {
      const size = await source.size()
      const buffer = new Uint8Array(Math.min(size, CHUNK_BYTES))
      for (let at = 0; at < size; at += CHUNK_BYTES)
        await target.write([await readFully(source, buffer, at)], at)
      await target.sync()
    } finally {
      await target.close()
    }
  } finally {
    await source.close()
  }
}

async function sizeOf(disk: Disk, path: string): Promise<number> {
  const file = await disk.open(path, { create: false })
  try {
    return await file.size()
  } finally {
    await file.close()
  }
}
