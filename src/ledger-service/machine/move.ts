/** Entries that were appended again above a rising floor: their ledgers lead to the new place from this entry on. */
import { LEDGER_POINTER_BYTES } from '../../base/limits.ts'
import { viewOf } from '../../base/bytes.ts'
import type { LedgerReply } from './commands.ts'
import { decodeMove } from './move-codec.ts'
import type { LedgerState } from './state.ts'

/** `position` is where the body stands in the log. Pages that went or changed meanwhile are passed over. */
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
