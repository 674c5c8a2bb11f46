/**
 * Repairs records while the log is in use. A durable record that is corrupt, short or unreadable is fetched from a
 * peer, verified against the index, durably written in place and read back. The header CRC in the index identifies the
 * record and its whole history, so no other record is ever accepted.
 *
 * An uncommitted record may be truncated meanwhile. Its write therefore starts in the same event-loop turn as its last
 * check, and a truncation of the files waits for that write (segment.ts).
 *
 * If no peer supplies an uncommitted record, the leader steps down and pauses its candidacy, so that the next leader's
 * log replaces the record. Its votes still reflect its whole log, so no committed entry is at risk.
 */
import type { LogIndex, NodeId } from '../../base/brand.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { FailStop } from '../log/fail-stop.ts'
import type { RecordIndex, RecordLocation } from '../log/log-index.ts'
import { type ExpectedHeader, expectedHeaderAt } from '../log/page-loader.ts'
import { isDamage, type LogReader } from '../log/log-reader.ts'
import type { LogSource } from './repair-codec.ts'
import { checkRecord, type RecordHeader } from '../log/files/record-codec.ts'
import { type SegmentFiles, segmentPath, segmentStart } from '../log/files/segment.ts'

const PAUSE_MS = 200
/** The number of times that the peers are asked before the read fails. */
const ROUNDS_MAX = 25

export interface RecordRepairOptions {
  readonly files: SegmentFiles
  readonly index: RecordIndex
  readonly reader: LogReader
  readonly source: LogSource
  /** The last record that should be on disk. It decreases as soon as the in-memory log is truncated. */
  readonly durableIndex: () => number
  readonly segmentBytes: number
  readonly failStop: FailStop
  readonly clock: Clock
  readonly logger: Logger
  readonly signal: AbortSignal
}

export class RecordRepair {
  readonly #options: RecordRepairOptions
  readonly #inProgress = new Map<number, Promise<boolean>>()
  /** Records that could not be repaired when they were last read, each with its term. */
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
    return [...this.#open].filter(([index, term]) => !this.#isGone({ index, term })).length
  }

  get repaired(): number {
    return this.#repaired
  }

  /** Repairs the corrupt ones among these records. Returns whether all are now intact. */
  async repair(locations: readonly RecordLocation[]): Promise<boolean> {
    let isIntact = true
    for (const location of locations) {
      // After one record has failed, the peers are asked only once for each of the others.
      isIntact = (await this.#repairOne(location, isIntact ? ROUNDS_MAX : 1)) && isIntact
    }
    return isIntact
  }

  /**
   * A header that is damaged here, for an index page that is rebuilt from its segment. Nothing is written: once the
   * page is verified, the record is repaired like any other.
   */
  async fetchHeader(wanted: ExpectedHeader): Promise<RecordHeader | undefined> {
    let header: RecordHeader | undefined
    const asked = await this.#askPeers(wanted, ROUNDS_MAX, (record) => {
      header = expectedHeaderAt(record, 0, wanted)
      return Promise.resolve(header !== undefined)
    })
    if (asked.peer === undefined && !this.#isGone(wanted)) {
      await this.#giveUp(wanted, this.#noteDamage(wanted, 'its header is unreadable'), asked.isGoneThere)
    }
    return header
  }

  /** Many readers may find the same record damaged: it is repaired once. */
  #repairOne(location: RecordLocation, rounds: number): Promise<boolean> {
    const { index } = location
    const known = this.#inProgress.get(index)
    if (known !== undefined) return known
    const work = this.#work(location, rounds).finally(() => this.#inProgress.delete(index))
    this.#inProgress.set(index, work)
    return work
  }

  /** Whether the record was deleted by retention or truncated, so that it needs no repair. */
  #isGone(record: Pick<RecordLocation, 'index' | 'term'>): boolean {
    return !this.#options.index.holds(record) || record.index > this.#options.durableIndex()
  }

  async #work(location: RecordLocation, rounds: number): Promise<boolean> {
    const { index } = location
    if (this.#isGone(location)) return false
    const damage = await this.#damageOf(location)
    if (damage === undefined) {
      this.#open.delete(index)
      return true
    }
    if (this.#isGone(location)) return false
    const isNew = this.#noteDamage(location, damage)
    const { peer, isGoneThere } = await this.#askPeers(location, rounds, (record) =>
      this.#write(record, location),
    )
    if (peer === undefined) {
      await this.#giveUp(location, isNew, isGoneThere)
      return false
    }
    this.#repaired++
    this.#open.delete(index)
    this.#options.logger.info({ peer, firstIndex: index, count: 1 }, PHRASES.logRepaired)
    return true
  }

  /** Counts and logs damage unless it is known. Returns whether it is new. */
  #noteDamage({ index, term, position }: ExpectedHeader, reason: string): boolean {
    if (this.#open.get(index) === term) return false
    const offset = position % this.#options.segmentBytes
    this.#found++
    this.#options.logger.warn(
      { index, file: segmentPath(position - offset), offset, reason },
      PHRASES.recordDamaged,
    )
    return true
  }

  async #giveUp(
    { index, term, position }: ExpectedHeader,
    isNew: boolean,
    isGoneThere: boolean,
  ): Promise<void> {
    const file = segmentPath(segmentStart(position, this.#options.segmentBytes))
    if (isNew) this.#options.logger.error({ index, file }, PHRASES.recordNotRepaired)
    this.#open.set(index, term)
    if (isGoneThere) await this.#deferToStartup(position)
  }

  /** Asks the peers in turn for a record until `take` accepts one. `peer` is the one that supplied it. */
  async #askPeers(
    wanted: ExpectedHeader,
    rounds: number,
    take: (record: Uint8Array) => Promise<boolean>,
  ): Promise<{ readonly peer: NodeId | undefined; readonly isGoneThere: boolean }> {
    const { source, signal, clock, logger } = this.#options
    let isGoneThere = false
    for (let round = 0; round < rounds; round++) {
      if (source.peers.length === 0 || this.#isGone(wanted)) break
      for (const peer of source.peers) {
        const record = await this.#fetch(peer, wanted.index)
        if (record === 'gone') isGoneThere = true
        if (record === undefined || record === 'gone') continue
        if (await take(record)) return { peer, isGoneThere }
        logger.debug({ peer, index: wanted.index, bytes: record.byteLength }, 'repair was refused')
      }
      if (signal.aborted) break
      await clock.sleep(PAUSE_MS, signal).catch(() => undefined)
    }
    return { peer: undefined, isGoneThere }
  }

  /**
   * The peers have deleted the record. Dropping the index file makes the next startup scan the segment and fetch a
   * snapshot (snapshot/snapshot-fetcher.ts). In other cases startup could do no more than this repair, and would block on
   * it.
   */
  async #deferToStartup(position: number): Promise<void> {
    const { files, index, failStop } = this.#options
    index.withdrawIndexFile(position)
    try {
      await files.dropIndex(position)
    } catch (error) {
      throw failStop.fail('removing an index file', error)
    }
  }

  /** The fault of a record on disk; `undefined` if it is intact. */
  async #damageOf(location: RecordLocation): Promise<string | undefined> {
    if (this.#isGone(location)) return undefined
    try {
      await this.#options.reader.readAsIs([location], Buffer.allocUnsafe(location.size))
      return undefined
    } catch (error) {
      if (!isDamage(error)) throw error
      return messageOf(error)
    }
  }

  /** `gone`: the peer committed the record and has since deleted it. */
  async #fetch(peer: NodeId, index: number): Promise<Uint8Array | 'gone' | undefined> {
    const { source, logger } = this.#options
    try {
      // A limit of 1 byte fetches only this record, because the first record is always sent whole.
      const { records, commitIndex } = await source.fetch(peer, index as LogIndex, 1)
      return records.byteLength === 0 && commitIndex >= index ? 'gone' : records
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof BytesError)) throw error
      logger.debug({ peer, index, error: messageOf(error) }, 'repair was not answered')
    }
    return undefined
  }

  #isRecord(bytes: Uint8Array, location: RecordLocation): boolean {
    if (this.#isGone(location) || bytes.byteLength !== location.size) return false
    const check = checkRecord(bytes, 0, { ...location, termMin: location.term })
    return check.type === 'ok' && check.header.headerCrc === location.headerCrc
  }

  /** Returns false if the record does not match, was truncated, or is still unreadable after the write. */
  async #write(record: Uint8Array, location: RecordLocation): Promise<boolean> {
    const { files, failStop } = this.#options
    failStop.check()
    if (!this.#isRecord(record, location)) return false
    try {
      await files.overwrite(record, location.position)
    } catch (error) {
      throw failStop.fail('a repair', error)
    }
    return (await this.#damageOf(location)) === undefined
  }
}
