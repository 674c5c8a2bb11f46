/** Reads ledger entries by index: pointers from a page, and bodies from the log or its cache. */
import { ledgerIndex, type LedgerIndex, type Millis } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { pointerAt, pointersIn } from '../machine/ledger/index.ts'
import type { LedgerId } from '../machine/ledger/commands.ts'
import type { LedgerPageView, LedgersView } from '../machine/ledger/view.ts'
import type { ReplicatedLog } from '../replicated-log.ts'

/** An entry with a copy of its bytes. */
export interface StoredEntry {
  readonly index: LedgerIndex
  readonly appendedAtMs: Millis
  readonly body: Uint8Array
}

const NOTHING = new Uint8Array(0)

/** The part of the log that a reader uses. */
export interface ReadableLog extends Pick<ReplicatedLog, 'cachedRow' | 'readRow'> {
  readonly bytes: Pick<ReplicatedLog['bytes'], 'cached' | 'read'>
}

export class EntryReader {
  readonly #view: LedgersView
  readonly #log: ReadableLog

  constructor(view: LedgersView, log: ReadableLog) {
    this.#view = view
    this.#log = log
  }

  /**
   * Reads entries from `from`, up to `last` and about `bytesMax` bytes. Returns at least one, unless `from` was deleted
   * or moved up in the meantime. Throws DATA_DAMAGED and STORAGE_FAILED.
   */
  async entries(id: LedgerId, from: number, last: number, bytesMax: number): Promise<StoredEntry[]> {
    const page = this.#view.pageAt(id, from)
    if (page === undefined) return []
    const { firstIndex } = page
    const end = Math.min(page.endIndex, last + 1)
    const pointers = await this.pointers(id, page)
    // Pointers to entries that were deleted during the read may be dangling.
    if (pointers === undefined || this.#view.pageAt(id, from) === undefined) return []
    const entries: StoredEntry[] = []
    let bytes = 0
    for (let index = from; index < end; index++) {
      const { position, size, stampMs } = pointerAt(pointers, index - firstIndex)
      if (entries.length > 0 && bytes + size > bytesMax) break
      const cached = size === 0 ? NOTHING : this.#log.bytes.cached(position, size)
      const body = cached ?? (await this.#read(id, index, position, size))
      if (body === undefined) break
      entries.push({ index: ledgerIndex(index), appendedAtMs: stampMs, body })
      bytes += size
    }
    return entries
  }

  /** Reads the concatenated entries from a byte offset. Returns nothing in the cases in which `entries` does. */
  async bytesAt(id: LedgerId, offset: number, bytesMax: number): Promise<Uint8Array> {
    const page = this.#view.pageAtByte(id, offset)
    const pointers = page && (await this.pointers(id, page))
    if (page === undefined || pointers === undefined) return NOTHING
    let skipped = offset - page.bytesBefore
    let slot = 0
    while (pointerAt(pointers, slot).size <= skipped) skipped -= pointerAt(pointers, slot++).size
    const entries = await this.entries(id, page.firstIndex + slot, page.endIndex - 1, bytesMax)
    return Buffer.concat(entries.map(({ body }) => body)).subarray(skipped)
  }

  /** `undefined` if the entry has been deleted or moved, in which case the caller must look it up again. */
  async #read(id: LedgerId, index: number, position: number, size: number): Promise<Uint8Array | undefined> {
    try {
      return await this.#log.bytes.read(position, size)
    } catch (error) {
      const page = this.#view.pageAt(id, index)
      if (page === undefined || page.lowestPosition > position) return undefined
      throw error
    }
  }

  /** When an entry was appended; `undefined` if the ledger does not hold it. */
  async timeOf(id: LedgerId, index: number): Promise<Millis | undefined> {
    return (await this.pointerOf(id, index))?.stampMs
  }

  /** `undefined` if the ledger does not hold the entry. */
  async pointerOf(id: LedgerId, index: number): Promise<ReturnType<typeof pointerAt> | undefined> {
    const page = this.#view.pageAt(id, index)
    if (page === undefined) return undefined
    const at = index - page.firstIndex
    const pointers = await this.pointers(id, page)
    return pointers && pointerAt(pointers, at)
  }

  /** The first index that was appended at or after a log time; the end of the ledger when there is none. */
  async indexAt(id: LedgerId, timeMs: number): Promise<LedgerIndex> {
    const ledger = this.#view.ledgerById(id)
    const page = this.#view.pageAtTime(id, timeMs)
    if (ledger === undefined || page === undefined) return ledger?.nextIndex ?? ledgerIndex(1)
    const { firstIndex, endIndex } = page
    const oldest = ledger.firstIndex
    const pointers = await this.pointers(id, page)
    if (pointers === undefined) return ledger.firstIndex
    for (let index: number = firstIndex; index < endIndex; index++) {
      if (pointerAt(pointers, index - firstIndex).stampMs >= timeMs)
        return ledgerIndex(Math.max(index, oldest))
    }
    return endIndex
  }

  /** The pointers of a page; `undefined` if it has been deleted. Throws DATA_DAMAGED and STORAGE_FAILED. */
  async pointers(id: LedgerId, page: LedgerPageView): Promise<Uint8Array | undefined> {
    if (page.pointers !== undefined) return page.pointers
    const row = this.#log.cachedRow(page.key) ?? (await this.#log.readRow(page.key))
    const pointers = row === null ? undefined : pointersIn(row)
    const isGone = this.#view.pageAt(id, page.endIndex - 1) === undefined
    if (pointers === undefined && !isGone)
      throw new BrokerError('DATA_DAMAGED', 'a page of a ledger is damaged')
    return pointers
  }
}
