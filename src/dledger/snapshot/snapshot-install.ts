/**
 * Replaces the tables and the log with a committed snapshot at startup, before either is used. Each step is idempotent,
 * so the next startup resumes after a crash at any point:
 *
 * 1. If `log/state.taken` exists: replace and sync the tables; durably delete the old segments, index files, base and
 *    checkpoint; rename the marker to `log/state.moving`.
 * 2. If `log/state.moving` exists: durably give the received files their final names; delete the marker.
 *
 * Term, vote and doubt are unchanged.
 */
import { BrokerError } from '../../base/errors.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import type { Disk, Kv, KvWrite, Logger } from '../../base/ports.ts'
import { removeCheckpoint } from '../tables/checkpoint-file.ts'
import { LOG_FOLDER, segmentStartOf } from '../log/files/segment.ts'
import { IncomingSnapshot, TAKEN_PATH } from './incoming-snapshot.ts'
import { ALL_ROWS_END, ALL_ROWS_START } from './row-pages.ts'
import { RowsFile } from './rows-file.ts'
import { SIDE_ENDING, SideFiles } from './side-files.ts'

const MOVING_PATH = `${LOG_FOLDER}/state.moving`

/**
 * Completes an `IncomingSnapshot.commit`, or only deletes leftovers if there was none. Rejects with disk or table errors,
 * and with DATA_DAMAGED if the committed snapshot is corrupt.
 */
export async function installSnapshot(disk: Disk, kv: Kv, logger: Logger): Promise<void> {
  const names = await disk.list(LOG_FOLDER)
  if (names.includes('state.taken')) await makeRoom(disk, kv)
  else if (!names.includes('state.moving')) {
    // Side files without a head cannot be resumed: they are left over from a crash at the end of an installation.
    if (!names.includes(`state${SIDE_ENDING}`)) await IncomingSnapshot.discard(disk)
    return
  }
  await moveIn(disk)
  logger.info({}, PHRASES.snapshotInstalled)
}

/** Whether `installSnapshot` will replace the tables. */
export async function isSnapshotReceived(disk: Disk): Promise<boolean> {
  return (await disk.list(LOG_FOLDER)).includes('state.taken')
}

async function makeRoom(disk: Disk, kv: Kv): Promise<void> {
  await replaceRows(disk, kv)
  await removeCheckpoint(disk)
  for (const name of await disk.list(LOG_FOLDER)) {
    if (isOfLog(name) && name !== 'synced') await disk.remove(`${LOG_FOLDER}/${name}`)
  }
  await disk.syncFolder(LOG_FOLDER)
  await disk.rename(TAKEN_PATH, MOVING_PATH)
  await disk.syncFolder(LOG_FOLDER)
}

async function moveIn(disk: Disk): Promise<void> {
  for (const name of await new SideFiles(disk).list(LOG_FOLDER)) {
    if (isOfLog(name)) await disk.rename(`${LOG_FOLDER}/${name}${SIDE_ENDING}`, `${LOG_FOLDER}/${name}`)
  }
  await disk.syncFolder(LOG_FOLDER)
  await disk.remove(MOVING_PATH)
  await disk.syncFolder(LOG_FOLDER)
  await IncomingSnapshot.discard(disk)
}

function isOfLog(name: string): boolean {
  return (
    segmentStartOf(name) !== undefined || /^\d{20}\.index$/.test(name) || name === 'base' || name === 'synced'
  )
}

async function replaceRows(disk: Disk, kv: Kv): Promise<void> {
  const file = await RowsFile.open(new SideFiles(disk))
  try {
    if (!file.isComplete)
      throw new BrokerError('DATA_DAMAGED', 'The rows of the received snapshot are damaged.')
    for await (const rows of kv.scan(ALL_ROWS_START, ALL_ROWS_END)) {
      await kv.batch(rows.map(([key]): KvWrite => ({ key, value: null })))
    }
    for await (const rows of file.rows())
      await kv.batch(rows.map(([key, value]): KvWrite => ({ key, value })))
  } finally {
    await file.close()
  }
  await kv.sync()
}
