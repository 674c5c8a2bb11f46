/** Reads the log of a stopped member without repairing it, and cuts it on request, for backup and disaster recovery. */
import { type LogIndex, logPosition, term } from '../../base/brand.ts'
import type { Clock, Disk } from '../../base/ports.ts'
import { DoubtFile } from '../repair/doubt-file.ts'
import { FailStop } from './fail-stop.ts'
import { LOG_BASE_PATH, readLogBase } from './log-base.ts'
import { LogReader } from './log-reader.ts'
import { setPartial } from './partial-marker.ts'
import { readSegmentIndex } from './files/segment-index.ts'
import { RecordIndex } from './log-index.ts'
import { LogScan, type ScanFault } from './log-scan.ts'
import { LOG_FOLDER, type LogShape, SegmentFiles } from './files/segment.ts'
import { SyncedMark } from './files/synced-mark.ts'

export interface OfflineLog {
  /** The caller closes them. */
  readonly files: SegmentFiles
  /** The intact prefix of the log. */
  readonly index: RecordIndex
  readonly shape: LogShape
  /** Why durable records after the prefix are unreadable; `undefined` when at most a torn write follows it. */
  readonly damage: string | undefined
  /** Entries that the member acknowledged may be missing from the prefix. Rule: true whenever there is damage. */
  readonly inDoubt: boolean
}

/** Scans the whole log, or as at a start only the segments without an index file. Throws DATA_DAMAGED when its base or its synced mark is unreadable. */
export async function openOfflineLog(
  disk: Disk,
  clock: Clock,
  limits: Omit<LogShape, 'segmentBytes'>,
  { trustsIndexFiles = false } = {},
): Promise<OfflineLog> {
  const mark = await SyncedMark.open(disk, clock, new FailStop('the log'))
  await mark.close()
  const shape = { ...limits, segmentBytes: mark.segmentBytes }
  const base = await readLogBase(disk)
  const doubt = await DoubtFile.open(disk, term(0))
  const files = await SegmentFiles.open(disk, shape, base.position)
  try {
    const index = new RecordIndex(shape.segmentBytes, base)
    // This index is never truncated, so no page has to stay in memory.
    index.settle(Number.MAX_SAFE_INTEGER)
    const known = async (start: number): ReturnType<typeof readSegmentIndex> =>
      trustsIndexFiles ? readSegmentIndex(disk, start, index.limits.pageRecords) : undefined
    const fault = await new LogScan(files, index, shape, known).toFault()
    const isDamaged =
      index.end < mark.position || (fault !== undefined && !(await isInLastWrite(fault, files, shape)))
    const damage = isDamaged ? (fault?.reason ?? 'it ends before its synced mark') : undefined
    const inDoubt = isDamaged || doubt.term !== null || (fault !== undefined && fault.isUnfinished !== true)
    return { files, index, shape, damage, inDoubt }
  } catch (error) {
    await files.close()
    throw error
  }
}

/**
 * Durably deletes everything after entry `last`, even applied entries. If `last` is below the base, the log starts again
 * at entry 1. A crash leaves a log that is cut less. The index of `log` is outdated afterwards.
 */
export async function cutOfflineLog(
  { files, index, shape }: OfflineLog,
  clock: Clock,
  last: LogIndex,
): Promise<void> {
  const { disk } = files
  const { base } = index
  const { segmentBytes } = shape
  const end =
    last <= base.index
      ? base.position
      : (await new LogReader(files, index, segmentBytes).pageOf(last)).endOf(last)
  for (let segment = files.count - 1; (segment + 1) * segmentBytes >= Math.max(end, 1); segment--)
    await files.dropIndex(segment * segmentBytes)
  const mark = await SyncedMark.open(disk, clock, new FailStop('the log'))
  try {
    await mark.set(logPosition(last < base.index ? 0 : Math.min(end, mark.position)))
  } finally {
    await mark.close()
  }
  await files.truncate(end)
  if (last < base.index) {
    await setPartial(disk, false)
    await disk.remove(LOG_BASE_PATH)
  }
  await disk.syncFolder(LOG_FOLDER)
}

/** Conditions 2 and 3 of a torn tail in log-recovery.ts. */
async function isInLastWrite(
  { position }: ScanFault,
  files: SegmentFiles,
  shape: LogShape,
): Promise<boolean> {
  if (Math.floor(position / shape.segmentBytes) < files.count - 1) return false
  const size = (await files.at(position)?.size()) ?? 0
  return size - (position % shape.segmentBytes) <= shape.writeBytesMax
}
