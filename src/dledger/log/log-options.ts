/** The options for opening a log, and the checks made while opening it. */
import { assert } from '../../base/assert.ts'
import type { LogIndex, Term } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { ENTRY_BYTES_MAX, SEGMENT_BYTES, WRITE_BYTES_MAX } from '../../base/limits.ts'
import type { Clock, Disk } from '../../base/ports.ts'
import type { LogBase } from './log-base.ts'
import type { IndexLimits } from './log-index.ts'
import type { FetchedLog, LogSource } from '../repair/repair-codec.ts'
import { RECORD_HEADER_BYTES } from './files/record-codec.ts'
import { LOG_FOLDER, type LogShape, segmentStartOf } from './files/segment.ts'

/** The source for repairing a corrupt log. */
export interface LogRepair {
  readonly source: LogSource
  /** Aborts the wait for a peer. */
  readonly signal: AbortSignal
  /**
   * Called before recovery waits for a peer, with a function that serves repair requests meanwhile (repair-server.ts):
   * a peer may be corrupt elsewhere and waiting for this member. After recovery, `LogIntegrity.serve` takes over.
   */
  readonly recovering: (serve: (first: LogIndex, bytesMax: number) => Promise<FetchedLog>) => void
}

/** Only tests set the sizes, which never change for a given log. */
export interface LogStoreOptions {
  readonly clock: Clock
  /** True creates an empty log, on a directory's first start. If false, a missing log is an error. */
  readonly create: boolean
  /** The term on this member's disk; 0 if not given. */
  readonly term?: Term
  /** The tables prove that everything up to here is committed. Default: 0. */
  readonly committedIndex?: LogIndex
  /** Without it, a corrupt log fails to open. */
  readonly repair?: LogRepair
  /** Called once, with STORAGE_FAILED, when the store is poisoned (also from its background work). */
  readonly onFailure?: (error: BrokerError) => void
  readonly segmentBytes?: number
  readonly recordBytesMax?: number
  readonly tailCacheBytesMax?: number
  readonly readCacheBytesMax?: number
  readonly writeBytesMax?: number
  readonly indexLimits?: IndexLimits
}

/** The sizes of the log. Throws CONFIG_INVALID if they are inconsistent. */
export function shapeOf(options: LogStoreOptions): LogShape {
  const shape = {
    segmentBytes: options.segmentBytes ?? SEGMENT_BYTES,
    recordBytesMax: options.recordBytesMax ?? ENTRY_BYTES_MAX + RECORD_HEADER_BYTES,
    writeBytesMax: options.writeBytesMax ?? WRITE_BYTES_MAX,
  }
  assert(shape.segmentBytes <= 0xffff_ffff, 'an offset in a segment fits 32 bits', shape)
  if (shape.segmentBytes < shape.recordBytesMax) {
    const message = `Log segments of ${shape.segmentBytes} bytes are too small for the largest record of ${shape.recordBytesMax} bytes.`
    throw new BrokerError('CONFIG_INVALID', message)
  }
  assert(shape.recordBytesMax < shape.writeBytesMax, 'a record fits a write', shape)
  return shape
}

/** Throws CONFIG_INVALID if the log was created with a different segment size. */
export function checkSegmentBytes(made: number, wanted: number): void {
  if (made === wanted) return
  const message = `The log was made with segments of ${made} bytes and cannot be used with ${wanted}.`
  throw new BrokerError('CONFIG_INVALID', message)
}

/** Throws DATA_DAMAGED if the log starts after the tables' applied index, so that the entries in between are lost. */
export function checkReach(base: LogBase, appliedIndex: LogIndex | undefined): void {
  if (appliedIndex === undefined || appliedIndex >= base.index) return
  const message = `The log begins after entry ${base.index} but the tables know only entry ${appliedIndex}: they are lost or an older copy.`
  throw new BrokerError('DATA_DAMAGED', message)
}

/** Creates the directory of a new log. Throws FOLDER_REFUSED if it already contains one. */
export async function refuseExisting(disk: Disk): Promise<void> {
  await disk.makeFolder(LOG_FOLDER)
  await disk.syncFolder('.')
  const names = await disk.list(LOG_FOLDER)
  if (names.every((name) => segmentStartOf(name) === undefined)) return
  throw new BrokerError('FOLDER_REFUSED', 'The data directory already holds a log, but no identity.')
}
