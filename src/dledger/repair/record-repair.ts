/**
 * Repair while the log is in use: a durable record that the disk gives back wrong, short or not at all is
 * fetched from a peer, compared to what memory knows of it, written in its place, made durable and read again.
 * The header checksum that memory keeps stands for the record and all before it, so nothing else is ever taken.
 *
 * A record that is not committed may be cut meanwhile. So its write begins in the same turn in which it was compared for the
 * last time, and a cut of the files waits for that write (segment.ts).
 */
import type { LogIndex, NodeId } from '../../base/brand.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { FailStop } from '../log/fail-stop.ts'
import type { RecordIndex } from '../log/log-index.ts'
import { isDamage, type LogReader } from '../log/log-reader.ts'
import type { LogSource } from './repair-codec.ts'
import { checkRecord } from '../log/files/record-codec.ts'
import { type SegmentFiles, segmentPath, segmentStart } from '../log/files/segment.ts'

const PAUSE_MS = 200
/** Peers are asked so often before a read is told that its record is damaged. */
const ROUNDS_MAX = 25

export interface RecordRepairOptions {
  readonly files: SegmentFiles
  readonly index: RecordIndex
  readonly reader: LogReader
  readonly source: LogSource
  /** The last record that the disk should hold as memory knows it. Goes down as soon as a cut is decided. */
  readonly durableIndex: () => number
  readonly segmentBytes: number
  readonly failStop: FailStop
  readonly clock: Clock
  readonly logger: Logger
  readonly signal: AbortSignal
}

export class RecordRepair {
  readonly #options: RecordRepairOptions
  readonly #underWay = new Map<number, Promise<boolean>>()
  /** Records that could not be repaired when they were last read, each with its header checksum. */
  readonly #open = new Map<number, number>()
  #found = 0
  #repaired = 0

  constructor(options: RecordRepairOptions) {
    this.#options = options
  }

  /** How many records were found damaged; one that was not repaired and is found again counts once. */
  get found(): number {
    return this.#found
  }

  /** How many of those that could not be repaired are still in the log. */
  get open(): number {
    return [...this.#open.keys()].filter((index) => this.#isOpen(index)).length
  }

  get repaired(): number {
    return this.#repaired
  }

  /** Repairs what is damaged of `first` to `last`. True when all of it is sound now. */
  async mend(first: number, last: number): Promise<boolean> {
    let isSound = true
    for (let index = first; index <= last; index++) {
      // Where one record could not be had, the peers are not waited for again.
      isSound = (await this.#mendOne(index, isSound ? ROUNDS_MAX : 1)) && isSound
    }
    return isSound
  }

  /** Many readers may find the same record damaged: it is repaired once. */
  #mendOne(index: number, rounds: number): Promise<boolean> {
    const known = this.#underWay.get(index)
    if (known !== undefined) return known
    const work = this.#work(index, rounds).finally(() => this.#underWay.delete(index))
    this.#underWay.set(index, work)
    return work
  }

  /** The record stands below the start of the log, or was cut: nobody needs it. */
  #isGone(index: number): boolean {
    return index <= this.#options.index.base.index || index > this.#options.durableIndex()
  }

  #isOpen(index: number): boolean {
    return !this.#isGone(index) && this.#open.get(index) === this.#options.index.headerCrcOf(index)
  }

  async #work(index: number, rounds: number): Promise<boolean> {
    const { logger, segmentBytes } = this.#options
    if (this.#isGone(index)) return false
    const damage = await this.#damageOf(index)
    if (damage === undefined) {
      this.#open.delete(index)
      return true
    }
    if (this.#isGone(index)) return false
    const position = this.#options.index.positionOf(index)
    const file = segmentPath(segmentStart(position, segmentBytes))
    const headerCrc = this.#options.index.headerCrcOf(index)
    const isNew = !this.#isOpen(index)
    if (isNew) {
      this.#found++
      logger.warn({ index, file, offset: position % segmentBytes, reason: damage }, 'record damaged')
    }
    let isGoneThere = false
    for (let round = 0; round < rounds; round++) {
      if (this.#options.source.peers.length === 0 || this.#isGone(index)) break
      for (const peer of this.#options.source.peers) {
        const record = await this.#fetch(peer, index)
        if (record === 'gone') isGoneThere = true
        if (record === undefined || record === 'gone') continue
        if (!(await this.#write(record, index))) break
        this.#repaired++
        this.#open.delete(index)
        logger.info({ peer, firstIndex: index, count: 1 }, 'log repaired')
        return true
      }
      if (this.#options.signal.aborted) break
      await this.#options.clock.sleep(PAUSE_MS, this.#options.signal).catch(() => undefined)
    }
    if (isNew) logger.error({ index, file }, 'record not repaired')
    this.#open.set(index, headerCrc)
    if (isGoneThere) await this.#leaveToStart(position)
    return false
  }

  /**
   * The others have removed the record: a start that reads the segment takes a state of theirs (state/state-taker.ts).
   * In all other cases a start can do no more than this repair, and would serve nothing before it could.
   */
  async #leaveToStart(position: number): Promise<void> {
    const { files, failStop } = this.#options
    try {
      await files.dropIndex(position)
    } catch (error) {
      throw failStop.fail('removing an index file', error)
    }
  }

  /** What is wrong with a record on the disk; `undefined` when it is sound. */
  async #damageOf(index: number): Promise<string | undefined> {
    if (this.#isGone(index)) return undefined
    try {
      await this.#options.reader.readAsIs(index, index, Buffer.allocUnsafe(this.#options.index.sizeOf(index)))
      return undefined
    } catch (error) {
      if (!isDamage(error)) throw error
      return messageOf(error)
    }
  }

  /** `gone`: it was committed there, and the peer has removed it. */
  async #fetch(peer: NodeId, index: number): Promise<Uint8Array | 'gone' | undefined> {
    const { source, logger } = this.#options
    try {
      // Room for this record alone: the first one comes whole, whatever its size.
      const { records, commitIndex } = await source.fetch(peer, index as LogIndex, 1)
      if (records.byteLength === 0 && commitIndex >= index) return 'gone'
      if (this.#isRecord(records, index)) return records
      logger.debug({ peer, index, bytes: records.byteLength }, 'repair was refused')
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof BytesError)) throw error
      logger.debug({ peer, index, error: messageOf(error) }, 'repair was not answered')
    }
    return undefined
  }

  #isRecord(bytes: Uint8Array, index: number): boolean {
    const known = this.#options.index
    if (this.#isGone(index)) return false
    if (bytes.byteLength !== known.sizeOf(index)) return false
    const check = checkRecord(bytes, 0, {
      index,
      position: known.positionOf(index),
      chain: known.headerCrcOf(index - 1),
      termMin: known.termOf(index),
    })
    return check.type === 'ok' && check.header.headerCrc === known.headerCrcOf(index)
  }

  /** False when it was cut, or the disk still does not give the record back. */
  async #write(record: Uint8Array, index: number): Promise<boolean> {
    const { files, failStop } = this.#options
    failStop.check()
    if (!this.#isRecord(record, index)) return false
    try {
      await files.mend(record, this.#options.index.positionOf(index))
    } catch (error) {
      throw failStop.fail('a repair', error)
    }
    return (await this.#damageOf(index)) === undefined
  }
}
