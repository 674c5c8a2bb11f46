/**
 * Pages of pointers from a ledger's entries into the log. Each page is one table row. A page is full at 256 pointers,
 * or earlier if its entries are large, so that retention, which deletes whole pages, stays fine-grained. A page's
 * summary stays in memory; its pointers stay only until it is full and its row has been drained to the tables.
 *
 * Page row:                                     Pointer, 24 bytes:
 *   0  u8   version, 1                            0  u64  position of the entry's first byte in the log
 *   1  u8   0                                     8  u32  size of the entry
 *   2  u16  pointer count                        12  u32  0
 *   4  u32  0                                    16  u64  log time at which it was appended
 *   8  u64  bytes of the ledger's entries before it
 *  16       pointers
 */
import { assert, broken } from '../../../base/assert.ts'
import { ledgerIndex, type LedgerIndex, type LogPosition, type Millis } from '../../../base/brand.ts'
import { BytesError, getUint64, putUint32, putUint64, viewOf, type Writer } from '../../../base/bytes.ts'
import { LEDGER_PAGE_POINTERS, LEDGER_POINTER_BYTES } from '../../../base/limits.ts'
import { Row } from '../rows/rows.ts'
import { ROW_VERSION, startKey } from '../rows/tables.ts'
import { ledgerPageKey, TABLE_LEDGER_PAGE } from './tables.ts'

const PAGE_HEADER_BYTES = 16
const POINTERS_AT_FIRST = 32

/** An entry's location in the log and its append time. */
export interface EntryPointer {
  readonly position: LogPosition
  readonly size: number
  readonly stampMs: Millis
}

/** One page. Rule: its entries are `firstIndex` to `endIndex` - 1. */
export class LedgerPage extends Row {
  readonly ledgerId: number
  readonly firstIndex: LedgerIndex
  /** The total size of the ledger's entries before this page, including deleted ones. */
  readonly bytesBefore: number
  /** The lowest log position of the page's entries. */
  lowestPosition = Number.MAX_SAFE_INTEGER as LogPosition
  count = 0
  bytes = 0
  lastStampMs = 0 as Millis
  #pointers: Uint8Array | undefined = new Uint8Array(POINTERS_AT_FIRST * LEDGER_POINTER_BYTES)

  constructor(ledgerId: number, firstIndex: LedgerIndex, bytesBefore: number) {
    super()
    this.ledgerId = ledgerId
    this.firstIndex = firstIndex
    this.bytesBefore = bytesBefore
  }

  /** Decodes a page row, including its pointers. Throws `BytesError`. */
  static read(ledgerId: number, firstIndex: LedgerIndex, row: Uint8Array): LedgerPage {
    const pointers = pointersIn(row)
    if (pointers === undefined || pointers.byteLength === 0) {
      throw new BytesError('the length of a ledger page does not match its pointer count')
    }
    const page = new LedgerPage(ledgerId, firstIndex, getUint64(viewOf(row), 8))
    page.#addAll(pointers)
    return page
  }

  get endIndex(): LedgerIndex {
    return ledgerIndex(this.firstIndex + this.count)
  }

  get bytesEnd(): number {
    return this.bytesBefore + this.bytes
  }

  add(position: number, size: number, stampMs: Millis): void {
    assert(this.count < LEDGER_PAGE_POINTERS, 'a page of a ledger has room')
    const at = this.count * LEDGER_POINTER_BYTES
    if (at === this.#pointers?.byteLength) this.#grow(this.#pointers)
    assert(this.#pointers !== undefined, 'the page to append to is in memory')
    if (position < this.lowestPosition) this.lowestPosition = position as LogPosition
    putUint64(this.#pointers, at, position)
    putUint32(this.#pointers, at + 8, size)
    putUint64(this.#pointers, at + 16, stampMs)
    this.count++
    this.bytes += size
    this.lastStampMs = stampMs
  }

  /** The size of the first `count` entries; `undefined` if there are fewer, or if a proper prefix is not in memory. */
  bytesOfFirst(count: number): number | undefined {
    if (count === this.count) return this.bytes
    const pointers = this.pointers
    if (count > this.count || pointers === undefined) return undefined
    let bytes = 0
    for (let slot = 0; slot < count; slot++) bytes += pointerAt(pointers, slot).size
    return bytes
  }

  #addAll(pointers: Uint8Array): void {
    const view = viewOf(pointers)
    for (let at = 0; at < pointers.byteLength; at += LEDGER_POINTER_BYTES) {
      this.add(getUint64(view, at), view.getUint32(at + 8), getUint64(view, at + 16) as Millis)
    }
  }

  /**
   * Replaces the pointers after a move: all of them, or a prefix if the rest is in memory. Sizes and times are
   * unchanged.
   */
  relocate(pointers: Uint8Array): void {
    const [count, bytes] = [this.count, this.bytes]
    const isWhole = pointers.byteLength === count * LEDGER_POINTER_BYTES
    const rest = isWhole ? undefined : this.pointers?.slice(pointers.byteLength)
    assert(isWhole || rest !== undefined, 'the page to append to is in memory')
    this.count = 0
    this.bytes = 0
    this.lowestPosition = Number.MAX_SAFE_INTEGER as LogPosition
    this.#pointers = new Uint8Array(LEDGER_PAGE_POINTERS * LEDGER_POINTER_BYTES)
    this.#addAll(pointers)
    if (rest !== undefined) this.#addAll(rest)
    assert(this.count === count && this.bytes === bytes, 'a moved page keeps its entry count and size')
  }

  #grow(pointers: Uint8Array): void {
    const larger = new Uint8Array(LEDGER_PAGE_POINTERS * LEDGER_POINTER_BYTES)
    larger.set(pointers)
    this.#pointers = larger
  }

  /** Evicts the pointers of a full page whose row has been drained. They are read from the table from then on. */
  release(): void {
    this.#pointers = undefined
  }

  /** The pointers, `LEDGER_POINTER_BYTES` each, while they are in memory. */
  get pointers(): Uint8Array | undefined {
    return this.#pointers?.subarray(0, this.count * LEDGER_POINTER_BYTES)
  }

  get key(): Uint8Array {
    return ledgerPageKey(this.ledgerId, this.firstIndex)
  }

  override sizeHint(): number {
    return 14 + PAGE_HEADER_BYTES + this.count * LEDGER_POINTER_BYTES
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_LEDGER_PAGE).uint32(this.ledgerId).uint64(this.firstIndex)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint8(0).uint16(this.count).uint32(0).uint64(this.bytesBefore)
    into.raw(this.pointers ?? broken('a modified page is in memory'))
  }
}

/** The pointers in a page row; `undefined` if the row is malformed. */
export function pointersIn(row: Uint8Array): Uint8Array | undefined {
  if (row.byteLength < PAGE_HEADER_BYTES || row[0] !== ROW_VERSION) return undefined
  const count = viewOf(row).getUint16(2)
  const pointers = row.subarray(PAGE_HEADER_BYTES)
  const fits = count <= LEDGER_PAGE_POINTERS && pointers.byteLength === count * LEDGER_POINTER_BYTES
  return fits ? pointers : undefined
}

/** Decodes the pointer in `slot`. Throws `BytesError` if it is out of range. */
export function pointerAt(pointers: Uint8Array, slot: number): EntryPointer {
  const view = viewOf(pointers)
  const at = slot * LEDGER_POINTER_BYTES
  if (slot < 0 || at + LEDGER_POINTER_BYTES > pointers.byteLength) {
    throw new BytesError('a page of a ledger lacks a pointer')
  }
  return {
    position: getUint64(view, at) as LogPosition,
    size: view.getUint32(at + 8),
    stampMs: getUint64(view, at + 16) as Millis,
  }
}
