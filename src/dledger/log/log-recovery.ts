/**
 * Recovers the log at startup. Every record is verified in order: header and body CRC, chain, index, position and term.
 * Full, completely applied segments are loaded from their index files instead.
 *
 * A fault at position P is truncated as a torn write if all of these hold:
 *
 * 1. The intact log before P reaches the synced mark, below which everything was durable. The mark can lag by a second,
 *    so a file that is later shortened above the mark looks like a write that was never acknowledged.
 * 2. P is in the last segment, because a segment is durable before the next one is created.
 * 3. At most one write's bytes follow P. A write starts only after the previous one is durable, so any further bytes
 *    prove that P was durable.
 *
 * If the file ends inside the record at P, nothing is lost: each sync persists the file size, so the record was never
 * synced or acknowledged. Any other fault could also be later corruption of the last write. The member then durably
 * records that it is in doubt before truncating, and its vote has less weight until it regains what it may have lost
 * (doubt-file.ts, raft/doubt.ts).
 *
 * All other faults are in data that was durable, and are never truncated. They are repaired from a peer, however long
 * that takes; without peers, recovery fails with DATA_DAMAGED. The same applies to a log that ends below the mark or
 * the tables' applied index. One exception: if the committed log has a different record before the gap, the local
 * records from there on were never committed, and the log is truncated.
 *
 * Records above the mark are rewritten and synced before they count as durable, because a failed fsync leaves clean
 * pages in the page cache that are not on disk.
 */
import { broken } from '../../base/assert.ts'
import type { LogIndex, Term } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import type { Clock, Disk, DiskFile, Logger } from '../../base/ports.ts'
import { readFully } from '../../store/read-fully.ts'
import type { DoubtFile } from '../repair/doubt-file.ts'
import { GapRepair } from '../repair/gap-repair.ts'
import { type IndexLimits, RecordIndex } from './log-index.ts'
import type { LogBase } from './log-base.ts'
import { LogScan, type ScanFault } from './log-scan.ts'
import type { LogSource } from '../repair/repair-codec.ts'
import { readSegmentIndex } from './files/segment-index.ts'
import { LOG_FOLDER, type LogShape, SegmentFiles, segmentPath, segmentStart } from './files/segment.ts'
import type { SyncedMark } from './files/synced-mark.ts'

/** The buffer size for rewriting records above the mark. */
const COPY_BYTES = 4 * 1024 * 1024

/** All records in `index` are durable. */
export interface RecoveredLog {
  readonly files: SegmentFiles
  readonly index: RecordIndex
  /** Records that were repaired from a peer. */
  readonly repaired: number
}

/** The source for repairs during recovery. */
export interface RecoveryRepair {
  readonly source: LogSource
  /** Aborts the wait for a peer. */
  readonly signal: AbortSignal
  /** Called before the first repair with the intact prefix, which peers that are corrupt elsewhere may request. */
  readonly begins: (files: SegmentFiles, index: RecordIndex) => void
}

export interface RecoveryOptions {
  readonly disk: Disk
  readonly shape: LogShape
  readonly indexLimits?: IndexLimits | undefined
  readonly clock: Clock
  readonly logger: Logger
  /** Where the log begins. */
  readonly base: LogBase
  /** Rule: at or above the base. */
  readonly mark: SyncedMark
  readonly doubt: DoubtFile
  /** The term on this member's disk. */
  readonly term: Term
  /** The tables prove that everything up to here is committed. */
  readonly committedIndex: LogIndex
  /** If `undefined`, corruption fails the recovery. */
  readonly repair: RecoveryRepair | undefined
}

/** Throws DATA_DAMAGED, or the disk's error. */
export async function recoverLog(options: RecoveryOptions): Promise<RecoveredLog> {
  const files = await SegmentFiles.open(options.disk, options.shape, options.base.position)
  const recovery = new Recovery(options, files)
  try {
    return await recovery.run()
  } catch (error) {
    await files.close()
    throw error
  }
}

class Recovery {
  readonly #options: RecoveryOptions
  readonly #files: SegmentFiles
  readonly #index: RecordIndex
  readonly #scan: LogScan
  #filler: GapRepair | undefined
  #repaired = 0
  readonly #wasInDoubt: boolean

  constructor(options: RecoveryOptions, files: SegmentFiles) {
    this.#options = options
    this.#files = files
    const { segmentBytes, recordBytesMax } = options.shape
    this.#index = new RecordIndex(segmentBytes, options.base, options.indexLimits, recordBytesMax)
    this.#index.settle(options.committedIndex)
    const known = (start: number): ReturnType<typeof readSegmentIndex> =>
      readSegmentIndex(options.disk, start, this.#index.limits.pageRecords)
    this.#scan = new LogScan(files, this.#index, options.shape, known)
    this.#wasInDoubt = options.doubt.term !== null
  }

  async run(): Promise<RecoveredLog> {
    const { disk, mark, shape } = this.#options
    for (;;) {
      const fault = await this.#nextFault()
      if (fault === undefined) {
        await this.#settleDoubt()
        break
      }
      if ((await this.#damageOf(fault)) === undefined) {
        await this.#cutTail(fault)
        break
      }
      if ((await this.#repair(fault)) === 'filled') continue
      await this.#cut(fault, 'damaged log truncated where it diverges from the committed log')
      break
    }
    await this.#files.truncate(this.#index.end)
    await writeAgain(this.#files, mark.position, this.#index.end, shape.segmentBytes)
    await disk.syncFolder(LOG_FOLDER)
    return { files: this.#files, index: this.#index, repaired: this.#repaired }
  }

  /** Clears a doubt raised by this recovery if the log ends with local records rather than repaired ones. */
  async #settleDoubt(): Promise<void> {
    const isOwnEnd = this.#index.lastIndex > (this.#filler?.lastFilled ?? 0)
    if (isOwnEnd && !this.#wasInDoubt) await this.#options.doubt.clear()
  }

  /** The next fault: an invalid record, or a log that ends too early. */
  async #nextFault(): Promise<ScanFault | undefined> {
    const fault = await this.#scan.toFault()
    if (fault !== undefined) return fault
    const { mark, committedIndex } = this.#options
    const { end, lastIndex } = this.#index
    const isShort = end < mark.position || lastIndex < committedIndex
    return isShort ? { position: end, reason: 'the log ends there' } : undefined
  }

  /** Why the fault cannot be the torn tail of the last write; `undefined` when it can. */
  async #damageOf({ position }: ScanFault): Promise<string | undefined> {
    const { mark, shape, committedIndex } = this.#options
    if (this.#index.end < mark.position) return `the log was durable up to position ${mark.position}`
    if (this.#index.lastIndex < committedIndex) return `the tables know index ${committedIndex}`
    const segment = Math.floor(position / shape.segmentBytes)
    if (segment < this.#files.count - 1) return 'a later segment follows'
    const size = (await this.#files.at(position)?.size()) ?? 0
    const behind = size - (position % shape.segmentBytes)
    if (behind > shape.writeBytesMax) return `the ${behind} bytes after it are more than one write`
    return undefined
  }

  async #repair(fault: ScanFault): Promise<'filled' | 'otherHistory'> {
    const { repair, logger } = this.#options
    const damage = await this.#damageOf(fault)
    const facts = { ...this.#factsOf(fault), damage }
    if (repair === undefined || repair.source.peers.length === 0) {
      const { file, offset, index, reason } = facts
      const what = `${file} is damaged at offset ${offset}, where index ${index} is expected: ${reason}`
      throw new BrokerError('DATA_DAMAGED', `${what}; ${damage}.`)
    }
    logger.warn(facts, PHRASES.recordDamaged)
    if (this.#filler === undefined) {
      repair.begins(this.#files, this.#index)
      this.#filler = new GapRepair({
        ...this.#options,
        files: this.#files,
        index: this.#index,
        source: repair.source,
        signal: repair.signal,
        raiseDoubt: () => this.#options.doubt.raise(this.#options.term),
      })
    }
    const filled = await this.#filler.fill()
    if (filled === 'filled') this.#repaired++
    return filled
  }

  /** The caller then truncates the files. */
  async #cutTail(fault: ScanFault): Promise<void> {
    const phrase = 'torn tail of the log cut'
    if (fault.isUnfinished !== true) return this.#cut(fault, phrase)
    await this.#settleDoubt()
    this.#options.logger.warn({ ...this.#factsOf(fault), inDoubt: false }, phrase)
  }

  /** Durably records that entries may be lost. The caller then truncates the files. */
  async #cut(fault: ScanFault, phrase: string): Promise<void> {
    const { doubt, mark, logger, term } = this.#options
    await doubt.raise(term)
    if (this.#index.end < mark.position) await mark.set(this.#index.end)
    logger.warn({ ...this.#factsOf(fault), inDoubt: true }, phrase)
  }

  #factsOf({ position, reason }: ScanFault): {
    readonly file: string
    readonly offset: number
    readonly index: number
    readonly reason: string
  } {
    const { segmentBytes } = this.#options.shape
    return {
      file: segmentPath(segmentStart(position, segmentBytes)),
      offset: position % segmentBytes,
      index: this.#index.lastIndex + 1,
      reason,
    }
  }
}

/** Rewrites [start, end) in place and syncs it. The last segment is synced even if the range is empty. */
async function writeAgain(
  files: SegmentFiles,
  start: number,
  end: number,
  segmentBytes: number,
): Promise<void> {
  const buffer = new Uint8Array(Math.min(COPY_BYTES, Math.max(0, end - start)))
  let at = start
  while (at < end) {
    const file = fileAt(files, at)
    const size = await file.size()
    for (let offset = at % segmentBytes; offset < size;) {
      const bytes = await readFully(file, buffer.subarray(0, size - offset), offset)
      if (bytes.byteLength === 0) break
      await file.write([bytes], offset)
      offset += bytes.byteLength
    }
    await file.sync()
    at += segmentBytes - (at % segmentBytes)
  }
  if (start >= end) await files.at(end - 1)?.sync()
}

function fileAt(files: SegmentFiles, position: number): DiskFile {
  return files.at(position) ?? broken('a recovered log has all its segments', { position })
}
