/**
 * The log format of a move, which re-appends entries that are still needed from below the next floor. It holds the new
 * pointers of their pages, followed by the concatenated entries.
 *
 *   0  u32  page count, and for each page:
 *           u32 ledger id, u64 index of its first entry, u64 lowest position of its entries before the move,
 *           u32 pointer count, pointers as in a page row, with positions relative to the start of the raw bytes
 *   .       raw bytes
 *
 * Leading entries that the ledger has already deleted have a pointer but no bytes.
 */
import { BytesError, getUint64, Reader, setUint64, viewOf } from '../../../base/bytes.ts'
import { LEDGER_PAGE_POINTERS, LEDGER_POINTER_BYTES } from '../../../base/limits.ts'
import { type EncodedCommand, finishCommand, FIRST_VERSION, startCommand } from '../codec/command-header.ts'
import type { LedgerId } from './commands.ts'

export const MOVE_KIND = 69
const PAGE_HEAD_BYTES = 24

/** A page whose entries were re-appended. */
export interface MovedPage {
  readonly ledgerId: LedgerId
  readonly firstIndex: number
  /** The page's lowest position before the move. A mismatch shows that it was moved in the meantime. */
  readonly lowestPosition: number
  /** `LEDGER_POINTER_BYTES` for each entry. */
  readonly pointers: Uint8Array
}

/** A page with the bytes of its entries. The pointers are relative to the start of `raw`. */
export interface PageToMove extends MovedPage {
  readonly raw: Uint8Array
}

/** Mutates the pointers, making them relative to the concatenated raw bytes of all pages. */
export function encodeMove(pages: readonly PageToMove[]): EncodedCommand {
  const into = startCommand(MOVE_KIND, FIRST_VERSION).uint32(pages.length)
  let rawBytes = 0
  for (const { ledgerId, firstIndex, lowestPosition, pointers, raw } of pages) {
    shift(pointers, rawBytes)
    into.uint32(ledgerId).uint64(firstIndex).uint64(lowestPosition)
    into.uint32(pointers.byteLength / LEDGER_POINTER_BYTES).raw(pointers)
    rawBytes += raw.byteLength
  }
  return finishCommand(
    into,
    pages.map(({ raw }) => raw),
  )
}

/** Decodes a body stored at log `position`, and converts its pointers to log positions. Throws `BytesError`. */
export function decodeMove(body: Uint8Array, position: number): readonly MovedPage[] {
  const reader = new Reader(body)
  const count = reader.uint32()
  if (count * PAGE_HEAD_BYTES > reader.left)
    throw new BytesError('the page count of a move exceeds the remaining bytes')
  const pages: MovedPage[] = []
  for (let i = 0; i < count; i++) {
    const [ledgerId, firstIndex, lowestPosition] = [reader.uint32(), reader.uint64(), reader.uint64()]
    const pointerCount = reader.uint32()
    if (pointerCount === 0 || pointerCount > LEDGER_PAGE_POINTERS) {
      throw new BytesError('a moved page has an invalid pointer count')
    }
    const pointers = new Uint8Array(reader.take(pointerCount * LEDGER_POINTER_BYTES))
    pages.push({ ledgerId, firstIndex, lowestPosition, pointers })
  }
  for (const { pointers } of pages) shift(pointers, position + reader.at)
  return pages
}

function shift(pointers: Uint8Array, by: number): void {
  const view = viewOf(pointers)
  for (let at = 0; at < pointers.byteLength; at += LEDGER_POINTER_BYTES) {
    setUint64(view, at, getUint64(view, at) + by)
  }
}
