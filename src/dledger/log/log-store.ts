/**
 * This member's log, on disk and in memory. The in-memory log changes immediately (`prepareRecord`, `adopt`), and the
 * disk follows through `write`, with one write in flight. Reads see the in-memory log, because the tail cache holds the
 * records that are not on disk yet.
 *
 * The first failed write or sync poisons the store: every later call fails with STORAGE_FAILED. Nothing is retried,
 * because the page cache no longer reflects the disk.
 */
import { assert, rethrowInvariant } from '../../base/assert.ts'
import { bufferPool } from '../../base/memory/buffer-pool.ts'
import { type LogIndex, logIndex, type LogPosition, logPosition, type Term, term } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { TAIL_CACHE_BYTES_MAX } from '../../base/limits.ts'
import type { Disk, Logger } from '../../base/ports.ts'
import type { Configuration, ConfigurationAt, EntryMark, TermRun } from '../../raft/types.ts'
import { DoubtFile } from '../repair/doubt-file.ts'
import { FailStop } from './fail-stop.ts'
import { ForeignRecords } from './foreign-records.ts'
import { DiskLog, type LogChange, type LogCut, mergeChanges } from './disk-log.ts'
import { readLogBase } from './log-base.ts'
import type { RecordIndex } from './log-index.ts'
import {
  checkReach,
  checkSegmentBytes,
  type LogStoreOptions,
  refuseExisting,
  shapeOf,
} from './log-options.ts'
import { LogBytes } from './log-bytes.ts'
import { LogIntegrity, recoveryRepair } from '../repair/log-integrity.ts'
import { LogReader } from './log-reader.ts'
import { LogStart } from './log-start.ts'
import { recoverLog } from './log-recovery.ts'
import { encodeHeader, type LogRecord, RECORD_HEADER_BYTES, RECORD_KIND } from './files/record-codec.ts'
import { type Acceptance, splitRecords } from '../replication/record-run.ts'
import { expectedPosition, type LogShape, placeRecord, type SegmentFiles } from './files/segment.ts'
import { SegmentIndexer } from './files/segment-indexer.ts'
import { SyncedMark } from './files/synced-mark.ts'
import { TailCache } from './cache/tail-cache.ts'

export type { LogChange, LogCut } from './disk-log.ts'
export type { LogRepair, LogStoreOptions } from './log-options.ts'
export type { Acceptance } from '../replication/record-run.ts'

const NO_COMMANDS = new Uint8Array(0)

interface OpenedLog {
  readonly disk: Disk
  readonly index: RecordIndex
  readonly files: SegmentFiles
  readonly diskLog: DiskLog
  readonly shape: LogShape
  readonly failStop: FailStop
  readonly doubt: DoubtFile
  readonly repaired: number
}

export class LogStore {
  readonly #index: RecordIndex
  readonly #diskLog: DiskLog
  readonly #reader: LogReader
  readonly #cache: TailCache
  readonly #failStop: FailStop
  readonly #shape: LogShape
  /** In-memory truncations not yet applied to the disk, oldest first. */
  readonly #cuts: LogCut[] = []
  /** Where the log begins. */
  readonly start: LogStart
  /** Reads byte ranges within records. */
  readonly bytes: LogBytes
  /** Writes index files, for the next startup. */
  readonly indexer: SegmentIndexer
  /** Doubt, damage and repair. */
  readonly integrity: LogIntegrity
  #writing: Promise<void> | undefined

  private constructor(opened: OpenedLog, options: LogStoreOptions, logger: Logger) {
    const { index, diskLog, files, shape, failStop } = opened
    this.#index = index
    this.#diskLog = diskLog
    this.#reader = new LogReader(files, index, shape.segmentBytes, options.readCacheBytesMax)
    this.#failStop = failStop
    this.#cache = new TailCache(options.tailCacheBytesMax ?? TAIL_CACHE_BYTES_MAX)
    this.#shape = shape
    this.start = new LogStart({ ...opened, reader: this.#reader, durableEnd: () => this.#safeEnd() })
    const safeEnd = (): number => this.#safeEnd()
    const { start } = this
    this.bytes = new LogBytes({ ...opened, start, cache: this.#cache, reader: this.#reader, safeEnd })
    const durableIndex = (): number => this.#durableIndex()
    const { clock } = options
    this.indexer = new SegmentIndexer({ files, index, reader: this.#reader, durableIndex, clock, logger })
    this.integrity = new LogIntegrity({ ...opened, reader: this.#reader, durableIndex }, options, logger)
  }

  /**
   * Recovers the log: verifies the records, truncates a torn tail, repairs other corruption and syncs the result.
   * Throws DATA_DAMAGED if the log is missing or durable records are corrupt, FOLDER_REFUSED if `create` finds a log,
   * CONFIG_INVALID for inconsistent sizes, and STORAGE_FAILED.
   */
  static async open(disk: Disk, options: LogStoreOptions, logger: Logger): Promise<LogStore> {
    const shape = shapeOf(options)
    const failStop = new FailStop('the log', options.onFailure)
    const opened: { close(): Promise<void> }[] = []
    try {
      if (options.create) await refuseExisting(disk)
      const mark = options.create
        ? await SyncedMark.create(disk, options.clock, failStop, shape.segmentBytes)
        : await SyncedMark.open(disk, options.clock, failStop)
      opened.push(mark)
      checkSegmentBytes(mark.segmentBytes, shape.segmentBytes)
      const base = await readLogBase(disk)
      checkReach(base, options.committedIndex)
      // The mark may lag: everything below the base was durable when the base was written.
      if (mark.position < base.position) await mark.set(base.position)
      const current = options.term ?? term(0)
      const committedIndex = options.committedIndex ?? logIndex(0)
      const doubt = await DoubtFile.open(disk, current)
      const repair = recoveryRepair(options.repair, shape, committedIndex)
      const { clock } = options
      const recovery = {
        disk,
        shape,
        indexLimits: options.indexLimits,
        clock,
        logger,
        base,
        mark,
        doubt,
        term: current,
        committedIndex,
        repair,
      }
      const { files, index, repaired } = await recoverLog(recovery)
      opened.push(files)
      await mark.set(index.end)
      const { lastIndex, end } = index
      logger.info({ lastIndex, end, segments: files.count, repaired, doubt: doubt.term }, 'log recovered')
      const diskLog = new DiskLog(files, mark, end, shape)
      return new LogStore({ disk, index, files, diskLog, shape, failStop, doubt, repaired }, options, logger)
    } catch (error) {
      const failure = error instanceof BrokerError ? error : failStop.fail('opening it', error)
      for (const part of opened) await part.close().catch(rethrowInvariant)
      throw failure
    }
  }

  /** The last index in memory, 0 for an empty log. */
  get lastIndex(): LogIndex {
    return this.#index.lastIndex
  }

  /** The end of the last record in memory. */
  get end(): LogPosition {
    return this.#index.end
  }

  /** The size of the records that are not durable yet. */
  get unwrittenBytes(): number {
    return Math.max(0, this.start.bytesFrom(this.#safeEnd()))
  }

  /** The record before the first one that is kept. */
  get base(): EntryMark {
    const { index, term: baseTerm } = this.#index.base
    return { index, term: baseTerm }
  }

  /** The runs of terms in memory, oldest first. A live list: copy it to keep it. */
  get termRuns(): readonly TermRun[] {
    return this.#index.termRuns
  }

  /**
   * The configuration in effect at the base (unless it is the initial one), then those in the in-memory log. A live
   * list: copy it to keep it.
   */
  get configurations(): readonly ConfigurationAt[] {
    return this.#index.configurations
  }

  /** Does the record hold a configuration instead of commands? `index` must be in the log. */
  isConfiguration(index: LogIndex): boolean {
    return this.#index.isConfiguration(index)
  }

  /** Bytes of memory that the index holds. */
  get indexBytes(): number {
    return this.#index.heldBytes
  }

  /** Whether `sizeOf` and `positionOf` may be called for the record. Always true for an unapplied record. */
  isIndexInMemory(index: LogIndex): boolean {
    return index > this.#index.base.index && this.#index.residentPage(index) !== undefined
  }

  /** The whole record's size in bytes. See `isIndexInMemory`. */
  sizeOf(index: LogIndex): number {
    return this.#index.sizeOf(index)
  }

  /** As `sizeOf` for any record up to the last one; the largest possible size where the index is not in memory. */
  sizeAtMost(index: LogIndex): number {
    return this.isIndexInMemory(index) ? this.sizeOf(index) : this.#shape.recordBytesMax
  }

  /** The position of the record's header. See `isIndexInMemory`. */
  positionOf(index: LogIndex): LogPosition {
    return this.#index.positionOf(index)
  }

  /** See `isIndexInMemory`. */
  headerCrcOf(index: LogIndex): number {
    return this.#index.headerCrcOf(index)
  }

  /** The record that contains `position`; `undefined` if none does or its index is not in memory. */
  indexAt(position: number): LogIndex | undefined {
    return this.#index.indexAt(position)
  }

  /** The last record in the segment of `index`, which must be in the log. */
  lastOfSegment(index: LogIndex): LogIndex {
    if (index <= this.#index.base.index) throw this.start.gone(`index ${index}`)
    return logIndex(this.#index.lastOfSegment(index))
  }

  /** 0 for index 0. `index` must not exceed the last index. */
  termOf(index: LogIndex): Term {
    return this.#index.termOf(index)
  }

  /** Whether the log has a record of this index and term with another header CRC. False where the index is not in memory. */
  differsAt(index: LogIndex, ofTerm: Term, headerCrc: number): boolean {
    if (index > this.lastIndex || (index !== this.#index.base.index && !this.isIndexInMemory(index)))
      return false
    return this.termOf(index) === ofTerm && this.#index.headerCrcOf(index) !== headerCrc
  }

  /**
   * Appends a leader's record to the in-memory log, with one buffer, one copy of `body` and one CRC pass. `index` must
   * be `lastIndex + 1`. The caller later passes the record to `write`. `configuration` is set if the body encodes one.
   * `startsSegment` is as in `EncodedCommand`.
   */
  prepareRecord(
    term: Term,
    index: LogIndex,
    body: readonly Uint8Array[],
    configuration?: Configuration,
    startsSegment = false,
  ): LogRecord {
    this.#failStop.check()
    assert(index === this.#index.lastIndex + 1, 'records are prepared in order', { index })
    let size = RECORD_HEADER_BYTES
    for (const chunk of body) size += chunk.length
    assert(size <= this.#shape.recordBytesMax, 'the record size is within the limit', { size })
    const bytes = bufferPool.take(size)
    let at = RECORD_HEADER_BYTES
    for (const chunk of body) {
      bytes.set(chunk, at)
      at += chunk.length
    }
    const position = logPosition(placeRecord(this.#index.end, size, this.#shape.segmentBytes, startsSegment))
    const chain = this.#index.lastCrc
    const kind = configuration === undefined ? RECORD_KIND.commands : RECORD_KIND.configuration
    const headerCrc = encodeHeader(bytes, { term, index, position, chain, kind })
    const plain: LogRecord = { index, term, position, size, headerCrc, chain, bytes }
    const record = configuration === undefined ? plain : { ...plain, configuration }
    this.#append(record)
    return record
  }

  /**
   * Splits and verifies records from a peer, without changing the log. They follow an entry of term `prevTerm` (0 at
   * the start of the log). If this log has that entry, the records must continue it exactly. Otherwise either Raft
   * rejects the append, or the entry is in an earlier append that is not adopted yet and `adopt` does the check. The
   * records are views of `bytes`, which must not change afterwards.
   */
  acceptRecords(bytes: Uint8Array, prevTerm: Term): Acceptance {
    return splitRecords(bytes, prevTerm, this.#shape, (firstIndex) => {
      const index = firstIndex - 1
      if (index < this.#index.base.index || index > this.#index.lastIndex) return undefined
      if (this.#index.termOf(index) !== prevTerm) return undefined
      // The entry is committed, so Raft skips these records or `adopt` checks them.
      if (index > this.#index.base.index && this.#index.residentPage(index) === undefined) return undefined
      return { index, end: this.#index.endOf(index), chain: this.#index.headerCrcOf(index), term: prevTerm }
    })
  }

  /**
   * Truncates the in-memory log at `truncateFrom`, unless that is `null`, and appends accepted records. Returns the
   * truncation for `write`. Throws DATA_DAMAGED, without effect, if the records do not continue this log.
   */
  adopt(records: readonly LogRecord[], truncateFrom: LogIndex | null): LogCut | null {
    this.#failStop.check()
    const keep = truncateFrom === null ? this.#index.lastIndex : truncateFrom - 1
    const { base, lastIndex } = this.#index
    assert(keep >= base.index && keep <= lastIndex, 'the truncation point is within the log', {
      truncateFrom,
    })
    checkContinues(this.#index, keep, records, this.#shape.segmentBytes)
    const cut = truncateFrom === null ? null : this.#cut(truncateFrom)
    for (const record of records) this.#append(record)
    return cut
  }

  /**
   * Persists changes of the in-memory log in order; a truncation is durable before the records after it. Calls must not
   * overlap, and must pass every change exactly once. A call costs one write and one fdatasync, plus one for each
   * WRITE_BYTES_MAX and each new segment, and a few for a truncation.
   */
  async write(changes: readonly LogChange[]): Promise<void> {
    this.#failStop.check()
    assert(this.#writing === undefined, 'at most one write is in progress')
    this.#writing = this.#execute(changes)
    try {
      await this.#writing
    } catch (error) {
      throw this.#failStop.fail('a write', error)
    } finally {
      this.#writing = undefined
    }
    this.#cache.shrink(this.#safeEnd())
  }

  /** Drops the cached records that are durable. Later reads get them from the disk. */
  dropCaches(): void {
    // During a write, `#safeEnd` does not yet reflect a truncation that it has taken on.
    if (this.#writing === undefined) this.#cache.drop(this.#safeEnd())
    this.#reader.dropCache()
  }

  /**
   * The concatenated raw records from `first` to `last` that fit `bytesMax`, at least one. Throws DATA_DAMAGED on
   * corruption, STORAGE_FAILED on an I/O error, and CANCELLED after a concurrent truncation.
   */
  async readRecords(first: LogIndex, last: LogIndex, bytesMax: number): Promise<Uint8Array> {
    this.#failStop.check()
    if (first <= this.#index.base.index) throw this.start.gone(`index ${first}`)
    const locating = this.#reader.locate(first, last, bytesMax)
    const { locations, end, bytes: size } = locating instanceof Promise ? await locating : locating
    this.#reader.checkHeld(locations)
    const bytes = Buffer.allocUnsafe(size)
    const cachedFirst = Math.max(first, Math.min(this.#cache.firstIndex ?? end, end))
    const split = this.#copyCached(cachedFirst, end, bytes)
    if (cachedFirst === first) return bytes
    const uncached = locations.slice(0, cachedFirst - first)
    const onDisk = this.#index.endAtLeast(cachedFirst - 1)
    assert(onDisk <= this.#safeEnd(), 'uncached bytes are on disk', { onDisk })
    await this.#reader.readInto(uncached, bytes.subarray(0, split))
    return bytes
  }

  /**
   * Read-only views of the raw records from `first` to `last`, if all are in memory. They are held for the caller, who
   * may release them to `bufferPool`.
   */
  cachedRecords(first: LogIndex, last: LogIndex): readonly Uint8Array[] | undefined {
    if (first <= this.#index.base.index) return undefined
    const records: Uint8Array[] = []
    for (let index = first as number; index <= last; index++) {
      const record = this.#cache.get(index)
      if (record === undefined) return undefined
      records.push(record.bytes)
    }
    records.forEach((record) => bufferPool.hold(record))
    return records
  }

  /** The verified commands of one record; empty for a configuration. Errors as in `readRecords`. */
  async readBody(index: LogIndex): Promise<Uint8Array> {
    if (this.isConfiguration(index)) return NO_COMMANDS
    return (await this.readRecords(index, index, 0)).subarray(RECORD_HEADER_BYTES)
  }

  /** Waits for the write in progress, syncs the mark and closes the files. */
  async close(): Promise<void> {
    await this.#writing?.catch(() => undefined)
    await this.indexer.drained()
    try {
      await this.#diskLog.close()
    } catch (error) {
      throw this.#failStop.fail('closing it', error)
    }
  }

  #append(record: LogRecord): void {
    const { term: ofTerm, position, size, headerCrc, configuration } = record
    this.#index.append(ofTerm, position, size, headerCrc, configuration)
    this.#cache.push(record)
  }

  #cut(truncateFrom: LogIndex): LogCut {
    const cut = { index: truncateFrom, position: this.#index.endOf(truncateFrom - 1) }
    this.#index.cut(truncateFrom)
    this.#cache.cut(truncateFrom)
    this.#reader.noteCut(truncateFrom)
    this.#cuts.push(cut)
    return cut
  }

  async #execute(changes: readonly LogChange[]): Promise<void> {
    const { cutAt, records } = mergeChanges(changes)
    const cutting = cutAt !== null && cutAt < this.#diskLog.end ? this.#diskLog.cut(cutAt) : undefined
    for (const change of changes) {
      if (change.cut !== null)
        assert(change.cut === this.#cuts.shift(), 'each truncation is written once, in order')
    }
    await cutting
    await this.#diskLog.append(records)
  }

  /** Below this position, the disk matches the in-memory log. */
  #safeEnd(): number {
    let end: number = this.#diskLog.end
    for (const cut of this.#cuts) end = Math.min(end, cut.position)
    return end
  }

  #durableIndex(): number {
    const end = this.#safeEnd()
    if (end === this.#index.end) return this.#index.lastIndex
    return this.#index.indexAt(end - 1) ?? this.#index.base.index
  }

  /** Copies cached records [first, end) to the end of `into`. Returns where they start in it. */
  #copyCached(first: number, end: number, into: Uint8Array): number {
    let at = into.byteLength
    for (let i = end - 1; i >= first; i--) {
      const record = this.#cache.get(i)
      assert(record !== undefined, 'the cache has no gap', { index: i })
      at -= record.size
      into.set(record.bytes, at)
    }
    return at
  }
}

/** Throws DATA_DAMAGED when `records` do not continue the record at index `keep`. */
function checkContinues(
  log: RecordIndex,
  keep: number,
  records: readonly LogRecord[],
  segmentBytes: number,
): void {
  let chain = log.headerCrcOf(keep)
  let end: number = log.endOf(keep)
  let index = keep
  for (const record of records) {
    index++
    assert(record.index === index, 'adopted records have no gap', { index, got: record.index })
    const position = expectedPosition(end, record.position, record.size, segmentBytes)
    if (record.chain !== chain || record.position !== position) {
      throw new ForeignRecords(record.index)
    }
    chain = record.headerCrc
    end = position + record.size
  }
}
