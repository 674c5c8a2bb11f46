/** Reads the log of a stopped member by position, and traces its messages and ledger entries back to where they were first stored. */
import { MESSAGE_TYPE_TRANSACTION } from '../broker/api/catalog.ts'
import { headerOf } from '../broker/api/queries.ts'
import { copiesIn, type CopySource, messageOrigin, type Origin } from '../broker/api/resend.ts'
import { RECORD_HEADER_BYTES } from '../dledger/log/files/record-codec.ts'
import type { LogReader } from '../dledger/log/log-reader.ts'
import type { OfflineLog } from '../dledger/log/offline-log.ts'
import { hasCode } from '../store/has-code.ts'

/** Enough for a record and those from which its messages were moved. */
const CACHED_RECORDS_MAX = 64

export interface Extent {
  readonly position: number
  readonly size: number
}

export interface Provenance extends Omit<CopySource, 'movedFrom'> {
  /** The earliest position of the bytes that the log still names. */
  readonly firstPosition: number
}

/** `bytes` is valid only until the next read. */
interface SavedRecord {
  readonly position: number
  readonly isConfiguration: boolean
  readonly bytes: Uint8Array
}

/** Every read gives `undefined` for what is damaged or gone. */
export class SavedLog {
  readonly firstIndex: number
  readonly lastIndex: number
  readonly #index: OfflineLog['index']
  readonly #reader: LogReader
  readonly #copiesByRecord = new Map<number, ReadonlyMap<number, CopySource>>()

  constructor({ index }: OfflineLog, reader: LogReader) {
    this.firstIndex = index.base.index + 1
    this.lastIndex = index.lastIndex
    this.#index = index
    this.#reader = reader
  }

  async record(index: number): Promise<SavedRecord | undefined> {
    if (index < this.firstIndex || index > this.lastIndex) return undefined
    try {
      const location = this.#index.locationIn(await this.#reader.pageOf(index), index)
      return {
        position: location.position,
        isConfiguration: this.#index.isConfiguration(location.index),
        bytes: this.#reader.cached(index) ?? (await this.#reader.record(location)),
      }
    } catch (error) {
      return ignoreDamage(error)
    }
  }

  async bytes({ position, size }: Extent): Promise<Buffer | undefined> {
    if (size === 0) return Buffer.alloc(0)
    const record = await this.record(await this.#indexAt(position))
    return record && Buffer.from(record.bytes.subarray(position - record.position).subarray(0, size))
  }

  async provenance({ position, size }: Extent): Promise<Provenance> {
    const end = position + size
    const { movedFrom = position, ...source } =
      (await this.#copiesIn(await this.#indexAt(end - 1))).get(end) ?? {}
    return movedFrom < position
      ? this.provenance({ position: movedFrom, size })
      : { ...source, firstPosition: position }
  }

  async #copiesIn(index: number): Promise<ReadonlyMap<number, CopySource>> {
    const known = this.#copiesByRecord.get(index)
    if (known !== undefined) return known
    const record = await this.record(index)
    if (record === undefined) return new Map()
    const copies = copiesIn(record.bytes.subarray(RECORD_HEADER_BYTES), record.position + RECORD_HEADER_BYTES)
    if (this.#copiesByRecord.size === CACHED_RECORDS_MAX) this.#copiesByRecord.clear()
    this.#copiesByRecord.set(index, copies)
    return copies
  }

  /** 0 if no record has the position. */
  async #indexAt(position: number): Promise<number> {
    const first = position < this.#index.base.position ? undefined : this.#index.pageAt(position)
    if (first === undefined) return 0
    return (await this.#reader.pageOf(first).catch(ignoreDamage))?.indexAt(position) ?? 0
  }
}

/** The fields that identify a message in its line. A resent copy keeps the origin of its original, so a second disaster adds no duplicate. */
export function identityOf(
  stored: Uint8Array,
  { firstPosition, resent }: Provenance,
): { readonly origin: Origin; readonly transaction?: number } {
  const isHalf = headerOf(stored).messageType === MESSAGE_TYPE_TRANSACTION
  return {
    origin: resent ?? messageOrigin(stored, firstPosition),
    ...(isHalf && { transaction: firstPosition }),
  }
}

export function ignoreDamage(error: unknown): undefined {
  if (['DATA_DAMAGED', 'BAD_REQUEST', 'EIO'].some((code) => hasCode(error, code))) return undefined
  throw error
}
