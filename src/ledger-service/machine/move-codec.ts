/**
 * Entries that are needed from below a rising floor, appended again: what the pages that lead to them are to hold, and
 * the bytes of the entries one after the other.
 *
 *   0  u32  how many pages, and for each:
 *           u32 ledger id, u64 index of its first entry, u64 lowest position at which an entry of it stood,
 *           u32 how many pointers, pointers as in the row of a page, whose positions count from the raw bytes on
 *   .       raw bytes
 *
 * Entries in front that the ledger holds no more have a pointer and no bytes.
 */
import { BytesError, getUint64, Reader, setUint64, viewOf, Writer } from '../../base/bytes.ts'
import { LEDGER_PAGE_POINTERS, LEDGER_POINTER_BYTES } from '../../base/limits.ts'
import { COMMAND_HEADER_BYTES, type EncodedCommand } from '../../broker/machine/codec/command-encode.ts'
import { LEDGER_COMMAND_VERSION, LEDGER_KINDS } from './command-codec.ts'
import type { LedgerId } from './commands.ts'

const PAGE_HEAD_BYTES = 24

/** A page whose entries were appended again. */
export interface MovedPage {
  readonly ledgerId: LedgerId
  readonly firstIndex: number
  /** Where its lowest entry stood: a page that was moved meanwhile is another one. */
  readonly lowestPosition: number
  /** `LEDGER_POINTER_BYTES` for each entry. */
  readonly pointers: Uint8Array
}

/** The same, with the bytes to which the pointers lead, counted from their beginning on. */
export interface PageToMove extends MovedPage {
  readonly raw: Uint8Array
}

/** Changes the pointers: their positions count from the raw bytes of all pages on. */
export function encodeMove(pages: readonly PageToMove[]): EncodedCommand {
  const into = new Writer(1024)
  into.uint8(LEDGER_KINDS.moveEntries).uint8(LEDGER_COMMAND_VERSION).uint16(0).uint32(0).uint32(pages.length)
  let rawBytes = 0
  for (const { ledgerId, firstIndex, lowestPosition, pointers, raw } of pages) {
    shift(pointers, rawBytes)
    into.uint32(ledgerId).uint64(firstIndex).uint64(lowestPosition)
    into.uint32(pointers.byteLength / LEDGER_POINTER_BYTES).raw(pointers)
    rawBytes += raw.byteLength
  }
  const head = into.done()
  const size = head.byteLength + rawBytes
  viewOf(head).setUint32(4, size - COMMAND_HEADER_BYTES)
  return { size, chunks: [head, ...pages.map(({ raw }) => raw)] }
}

/** Reads a body that stands at `position` of the log, where its pointers then lead. Throws `BytesError`. */
export function decodeMove(body: Uint8Array, position: number): readonly MovedPage[] {
  const reader = new Reader(body)
  const count = reader.uint32()
  if (count * PAGE_HEAD_BYTES > reader.left) throw new BytesError('a move names more pages than it holds')
  const pages: MovedPage[] = []
  for (let i = 0; i < count; i++) {
    const [ledgerId, firstIndex, lowestPosition] = [reader.uint32(), reader.uint64(), reader.uint64()]
    const pointerCount = reader.uint32()
    if (pointerCount === 0 || pointerCount > LEDGER_PAGE_POINTERS) {
      throw new BytesError('a move holds a page that is none')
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
