/** Applies a move: points ledger pages at the copies of their entries that were re-appended above the next floor. */
import { LEDGER_POINTER_BYTES } from '../../../base/limits.ts'
import { viewOf } from '../../../base/bytes.ts'
import type { LedgerReply } from './commands.ts'
import { decodeMove } from './move-codec.ts'
import type { LedgerState } from './state.ts'

/** `position` is the log position of the body. Pages that were deleted or changed in the meantime are skipped. */
export function moveEntries(state: LedgerState, body: Uint8Array, position: number): LedgerReply {
  for (const page of decodeMove(body, position)) {
    state.byId.get(page.ledgerId)?.relocate(page, sizeOf(page.pointers))
  }
  return { part: 'ledger', type: 'done' }
}

function sizeOf(pointers: Uint8Array): number {
  const view = viewOf(pointers)
  let bytes = 0
  for (let at = 8; at < pointers.byteLength; at += LEDGER_POINTER_BYTES) bytes += view.getUint32(at)
  return bytes
}
