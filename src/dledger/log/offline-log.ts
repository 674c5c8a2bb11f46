/** Reads the log of a stopped member without repairing or truncating it, for backup and disaster recovery. */
import { term } from '../../base/brand.ts'
import type { Clock, Disk } from '../../base/ports.ts'
import { DoubtFile } from '../repair/doubt-file.ts'
import { FailStop } from './fail-stop.ts'
import { readLogBase } from './log-base.ts'
import { RecordIndex } from './log-index.ts'
import { LogScan, type ScanFault } from './log-scan.ts'
import { type LogShape, SegmentFiles } from './files/segment.ts'
import { SyncedMark } from './files/synced-mark.ts'

export interface OfflineLog {
  /** The caller closes them. */
  readonly files: SegmentFiles
  /** The intact prefix of the log. Every record in it was read and checked. */
  readonly index: RecordIndex
  readonly shape: LogShape
  /** Why durable records after the prefix are unreadable; `undefined` when at most a torn write follows it. */
  readonly damage: string | undefined
  /** Entries that the member acknowledged may be missing from the prefix. Rule: true whenever there is damage. */
  readonly inDoubt: boolean
}

/** Scans the whole log. Throws DATA_DAMAGED when its base or its synced mark is unreadable. */
export async function openOfflineLog(
  disk: Disk,
  clock: Clock,
  limits: Omit<LogShape, 'segmentBytes'>,
): Promise<OfflineLog> {
  const mark = await SyncedMark.open(disk, clock, new FailStop('the log'))
  await mark.close()
  const shape = { ...limits, segmentBytes: mark.segmentBytes }
  const base = await readLogBase(disk)
  const doubt = await DoubtFile.open(disk, term(0))
  const files = await SegmentFiles.open(disk, shape, base.position)
  try {
    const index = new RecordIndex(shape.segmentBytes, base)
    // This log is never truncated, so no page has to stay in memory.
    index.settle(Number.MAX_SAFE_INTEGER)
    const fault = await new LogScan(files, index, shape, () => Promise.resolve(undefined)).toFault()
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
