/** Receipt handles as strings. */
import { utf8, utf8Text } from '../../src/base/bytes.ts'
import type { Receipt } from '../../src/broker/machine/commands.ts'
import {
  HANDLE_TEXT_BYTES,
  putReceiptHandle,
  receiptHandleAt,
} from '../../src/broker/machine/consume/claims/receipt-handle.ts'

/** Returns 48 characters of base64url, which are opaque to the client. */
export function encodeReceiptHandle(receipt: Receipt): string {
  const text = new Uint8Array(HANDLE_TEXT_BYTES)
  putReceiptHandle(text, receipt, receipt.attempt)
  return utf8Text(text)
}

/** Returns `undefined` for any text that `encodeReceiptHandle` did not produce. */
export function parseReceiptHandle(text: string): Receipt | undefined {
  return text.length === HANDLE_TEXT_BYTES ? receiptHandleAt(utf8(text), 0) : undefined
}
