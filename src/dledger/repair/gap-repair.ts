/**
 * Fills a gap in the log with a peer's records during recovery. The original content is unknown, so the records are
 * accepted only with one of these proofs:
 *
 * - The next local record continues them. Its chain is the checksum of the whole history before it.
 * - The peer knows that they are committed.
 * - The peer's log ends in this member's term or a later one. Up to its end, that log then contains every entry that
 *   was committed with this member's acknowledgement (docs/decisions/corruption.md).
 * - No intact record follows locally, and all other members of the newest known configuration have reported their last
 *   terms. The log with the latest term then contains every committed entry of which an intact copy remains. If that
 *   log ends before the gap, the gap held nothing that counts.
 *
 * In all but the first case the local log may have continued past these records, so the member durably records that it
 * is in doubt before writing them.
 *
 * Records of another history never replace entries that this member knows to be committed. If most voters have such a
 * history, the record counts as deleted, so that the member sets its log aside for a snapshot.
 *
 * This file never truncates. It reports to the caller if the committed log diverges from the last local record, or if
 * the peers have deleted the record.
 */
import type { LogIndex, NodeId, Term } from '../../base/brand.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import { REPAIR_BYTES_MAX } from '../../base/limits.ts'
import type { Clock, DiskFile, Logger } from '../../base/ports.ts'
import type { EntryMark } from '../../raft/index.ts'
import { readIfReadable } from '../../store/read-fully.ts'
import type { RecordIndex } from '../log/log-index.ts'
import type { FetchedLog, LogSource } from './repair-codec.ts'
import { type LogRecord, parseHeader, RECORD_HEADER_BYTES } from '../log/files/record-codec.ts'
import { splitRecords } from '../replication/record-run.ts'
import {
  committedMarks,
  type History,
  marksConflict,
  mostConflict,
  withApplied,
} from '../rollback/history.ts'
import { RecordsGone } from './records-gone.ts'
import { type LogShape, type SegmentFiles, segmentStart } from '../log/files/segment.ts'
import { intactSuffix } from './intact-suffix.ts'

const PAUSE_MS = 200
const SMALL_FETCH_BYTES = 64 * 1024
/** The interval between warnings that the member is waiting. */
const WARN_INTERVAL_MS = 10_000
/** Data counts as lost only after being unreadable for this long, because a fault such as a bad cable may pass. */
const UNREADABLE_MS = 60_000

/** `otherHistory`: the authoritative log has a different record before the gap, or ends there. */
export type Filled = 'filled' | 'otherHistory'

export interface GapRepairOptions {
  readonly files: SegmentFiles
  /** The intact prefix; the gap starts after it. */
  readonly index: RecordIndex
  readonly shape: LogShape
  /** The tables prove that everything up to here is committed. */
  readonly committedIndex: LogIndex
  readonly source: LogSource
  /** The term on this member's disk. */
  readonly term: Term
  /** Called before writing records that no local record continues. */
  readonly raiseDoubt: () => Promise<void>
  readonly clock: Clock
  readonly logger: Logger
  readonly signal: AbortSignal
}

export class GapRepair {
  readonly #options: GapRepairOptions
  /** The fetch size. It is small if intact records closely followed the last repair. */
  #bytesMax = SMALL_FETCH_BYTES
  #lastFilled = 0
  #history: History | undefined

  constructor(options: GapRepairOptions) {
    this.#options = options
  }

  /** The last record that was repaired, 0 for none. */
  get lastFilled(): number {
    return this.#lastFilled
  }

  /**
   * Durably repairs at least one record after the last intact one, polling all peers for as long as necessary. Rejects
   * with `RecordsGone`, and when the signal aborts or the disk fails.
   */
  async fill(): Promise<Filled> {
    const { source, clock, logger, signal, index } = this.#options
    this.#history ??= await this.#ownHistory()
    const first = (index.lastIndex + 1) as LogIndex
    const begunAt = clock.mono()
    let warnedAt = begunAt
    for (;;) {
      let isGone = false
      const replies: { readonly peer: NodeId; readonly fetched: FetchedLog }[] = []
      for (const peer of source.peers) {
        signal.throwIfAborted()
        const fetched = await this.#fetch(peer, first)
        // The peer committed the record and has since deleted it.
        if (fetched?.records.byteLength === 0 && fetched.commitIndex >= first) isGone = true
        const filled = fetched === undefined ? undefined : await this.#take(peer, first, fetched)
        if (filled !== undefined) return filled
        if (fetched !== undefined && fetched.lastTerm > 0) replies.push({ peer, fetched })
      }
      // A peer may have reported a newer membership meanwhile.
      const { peers } = source
      if (peers.length === 0) throw noPeerHasRecords(index.lastIndex)
      const counting = replies.filter(({ peer }) => peers.includes(peer))
      const active = peers.filter((peer) => source.isStandby?.(peer) !== true)
      const histories = active.map((peer) => source.historyOf?.(peer))
      isGone ||= this.#history !== undefined && mostConflict(this.#history, histories)
      // Only the standbys of a single voter can report that a switch has made them the voters.
      const needed = active.length > 0 ? active : peers
      const allReplied = needed.every((id) => counting.some(({ peer }) => peer === id))
      if (!isGone && allReplied && (await this.#isEnd(begunAt))) {
        const filled = await this.#takeFromNewestLog(first, counting)
        if (filled !== undefined) return filled
      }
      if (clock.mono() - warnedAt >= WARN_INTERVAL_MS) {
        warnedAt = clock.mono()
        if (isGone) {
          logger.warn({ index: first }, 'the others have removed the damaged record')
          throw new RecordsGone(first, this.#applied())
        }
        logger.warn({ index: first }, 'repair waits for a peer that has the record')
      }
      await clock.sleep(PAUSE_MS, signal)
    }
  }

  /** See `RecordsGone.applied`. */
  #applied(): EntryMark {
    const { committedIndex, index } = this.#options
    const term = index.termOf(Math.max(index.base.index, Math.min(committedIndex, index.lastIndex)))
    return { index: committedIndex, term }
  }

  /** The term of the last applied entry is certain only if this member has entered no later term. */
  async #ownHistory(): Promise<History | undefined> {
    const { source, files, term } = this.#options
    const saved = await source.ownHistory?.(files.disk)
    const extended = saved && withApplied(saved, this.#applied())
    return extended?.committed?.term === term ? extended : saved
  }

  async #fetch(peer: NodeId, first: LogIndex): Promise<FetchedLog | undefined> {
    try {
      return await this.#options.source.fetch(peer, first, this.#bytesMax)
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof BytesError)) throw error
      this.#options.logger.debug({ peer, index: first, error: messageOf(error) }, 'repair was not answered')
      return undefined
    }
  }

  /** Whether no intact record follows the gap. */
  async #isEnd(begunAt: number): Promise<boolean> {
    const { files, shape, index, clock } = this.#options
    const rest = await intactSuffix(files, shape, index)
    return rest === 'nothing' || (rest === 'unreadable' && clock.mono() - begunAt >= UNREADABLE_MS)
  }

  /** All peers have reported their last terms, so the log with the latest one is authoritative. */
  async #takeFromNewestLog(
    first: LogIndex,
    replies: readonly { readonly peer: NodeId; readonly fetched: FetchedLog }[],
  ): Promise<Filled | undefined> {
    const newest = Math.max(...replies.map(({ fetched }) => fetched.lastTerm))
    const holder = replies.find(
      ({ fetched }) => fetched.lastTerm === newest && fetched.records.byteLength > 0,
    )
    if (holder !== undefined) return this.#take(holder.peer, first, holder.fetched, true)
    return first > this.#options.committedIndex ? 'otherHistory' : undefined
  }

  /** `isRight`: its records need no other proof. */
  async #take(
    peer: NodeId,
    first: LogIndex,
    fetched: FetchedLog,
    isRight = false,
  ): Promise<Filled | undefined> {
    const { index, shape, logger } = this.#options
    const before = {
      index: index.lastIndex,
      end: index.end,
      chain: index.lastCrc,
      term: index.termOf(index.lastIndex),
    }
    const ownMarks = this.#history === undefined ? [] : committedMarks(this.#history)
    const keptIndex = Math.max(
      this.#options.committedIndex,
      Math.min(ownMarks.at(-1)?.index ?? 0, fetched.commitIndex),
    )
    const accepted = splitRecords(fetched.records, before.term, shape, () => before)
    if (accepted.type === 'refused') {
      const alone = splitRecords(fetched.records, before.term, shape, () => undefined)
      const head = alone.type === 'ok' ? alone.records[0] : undefined
      const counts = first > keptIndex && (isRight || first <= fetched.commitIndex)
      const isOther = head?.index === first && head.chain !== before.chain && counts
      if (!isOther) logger.warn({ peer, index: first, reason: accepted.reason }, 'repair was refused')
      return isOther ? 'otherHistory' : undefined
    }
    const joining = await this.#joining(accepted.records)
    const records = joining ?? (isRight ? accepted.records : this.#provenRecords(accepted.records, fetched))
    this.#bytesMax = joining === undefined ? REPAIR_BYTES_MAX : SMALL_FETCH_BYTES
    if (joining === undefined && records.length === 0) return undefined
    const replacing = records
      .filter((one) => one.index <= keptIndex)
      .map((one) => ({ index: one.index, term: one.term, crc: one.headerCrc }))
    if (joining === undefined && marksConflict(ownMarks, replacing)) {
      logger.warn({ peer, index: first, reason: 'the peer has another history' }, 'repair was refused')
      return undefined
    }
    if (joining === undefined) await this.#options.raiseDoubt()
    // If the next record starts a new segment, the current segment must end with the last intact record.
    if (accepted.records[0]?.position !== index.end) await this.#options.files.trim(index.end)
    await this.#write(records)
    this.#lastFilled = records.at(-1)?.index ?? this.#lastFilled
    logger.info({ peer, firstIndex: first, count: records.length }, PHRASES.logRepaired)
    return 'filled'
  }

  /** The records up to the first one that exists intact locally, or through one that a local record continues. */
  async #joining(records: readonly LogRecord[]): Promise<readonly LogRecord[] | undefined> {
    for (const [at, record] of records.entries()) {
      if (await this.#isHere(record)) return records.slice(0, at)
      if (await this.#hasSuccessor(record)) return records.slice(0, at + 1)
    }
    return undefined
  }

  /** The records that the peer's last term or commit index proves correct. */
  #provenRecords(records: readonly LogRecord[], { commitIndex, lastTerm }: FetchedLog): readonly LogRecord[] {
    if (lastTerm > 0 && lastTerm >= this.#options.term) return records
    return records.filter((record) => record.index <= commitIndex)
  }

  async #isHere({ position, size, bytes }: LogRecord): Promise<boolean> {
    const { files, shape } = this.#options
    const file = files.at(position)
    if (file === undefined) return false
    const found = await bytesAt(file, position % shape.segmentBytes, size)
    return found !== undefined && Buffer.compare(found, bytes) === 0
  }

  /** Does the disk hold a record that continues this one? */
  async #hasSuccessor(record: LogRecord): Promise<boolean> {
    const { segmentBytes } = this.#options.shape
    const end = record.position + record.size
    const next = segmentStart(end, segmentBytes) + segmentBytes
    for (const position of [end, next]) {
      const file = this.#options.files.at(position)
      if (file === undefined) continue
      const bytes = await bytesAt(file, position % segmentBytes, RECORD_HEADER_BYTES)
      const parsed = bytes === undefined ? undefined : parseHeader(bytes)
      if (parsed?.type !== 'ok' || parsed.header.position !== position) continue
      if (parsed.header.index === record.index + 1 && parsed.header.chain === record.headerCrc) return true
    }
    return false
  }

  async #write(records: readonly LogRecord[]): Promise<void> {
    const { files } = this.#options
    for (let at = 0; at < records.length;) {
      const start = records[at]?.position ?? 0
      const run = runFrom(records, at, this.#options.shape)
      await files.overwrite(Buffer.concat(run.map((record) => record.bytes)), start)
      at += run.length
    }
  }
}

/** No peer remains that could have the missing records. The log is not truncated. */
function noPeerHasRecords(lastIndex: LogIndex): BrokerError {
  const message = `The log is damaged after index ${lastIndex}, and no other member belongs to the group.`
  return new BrokerError('DATA_DAMAGED', message)
}

/** `undefined` when they are not all there or cannot be read. */
async function bytesAt(file: DiskFile, offset: number, size: number): Promise<Uint8Array | undefined> {
  const bytes = await readIfReadable(file, new Uint8Array(size), offset)
  return bytes?.byteLength === size ? bytes : undefined
}

/** The contiguous records from `at` within one segment. */
function runFrom(records: readonly LogRecord[], at: number, { segmentBytes }: LogShape): LogRecord[] {
  const run = [records[at] as LogRecord]
  for (const record of records.slice(at + 1)) {
    const before = run.at(-1) as LogRecord
    if (record.position % segmentBytes === 0 || record.position !== before.position + before.size) break
    run.push(record)
  }
  return run
}
