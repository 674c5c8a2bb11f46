/** Receipt handles as clients see them: in a cluster they name the broker group that issued them. */
import { rangeEquals, utf8, utf8Text } from '../../../base/bytes.ts'
import { withGroup } from '../../../base/cluster/group-handle.ts'
import { HANDLE_TEXT_BYTES, putReceiptHandle, receiptHandleAt } from '../../../broker/api/delivery.ts'
import type { Receipt } from '../../../broker/api/state.ts'
import type { LeaderContext } from '../../../messaging/leader-context.ts'

type Issuer = Pick<LeaderContext, 'view' | 'brokerName' | 'deliveryMask'>

const BLANK = ' '.repeat(HANDLE_TEXT_BYTES)

/** Encodes the handle of a delivery by this broker group. */
export function issueHandle(issuer: Issuer, receipt: Receipt): string {
  const handle = blankHandle(issuer)
  fillHandle(issuer, handle, receipt)
  return utf8Text(handle)
}

/** The bytes of a handle of this broker group, which `fillHandle` completes for one delivery after another. */
export function blankHandle({ view, brokerName }: Issuer): Uint8Array {
  return utf8(view.brokerGroups.groups.size === 0 ? BLANK : withGroup(BLANK, brokerName))
}

export function fillHandle({ deliveryMask }: Issuer, handle: Uint8Array, receipt: Receipt): void {
  putReceiptHandle(handle, receipt, deliveryMask.issue(receipt))
}

/** `undefined` for a handle that is unreadable or names another broker group. */
export function readHandle(issuer: Issuer, text: string): Receipt | undefined {
  const bytes = utf8(text)
  return readHandleAt(issuer, bytes, 0, bytes.length)
}

/** As `readHandle`, for the text in `bytes[start, end)`. */
export function readHandleAt(
  { brokerName, deliveryMask }: Issuer,
  bytes: Uint8Array,
  start: number,
  end: number,
): Receipt | undefined {
  const suffixStart = start + HANDLE_TEXT_BYTES
  if (end !== suffixStart && !rangeEquals(bytes, suffixStart, end, utf8(withGroup('', brokerName))))
    return undefined
  const receipt = receiptHandleAt(bytes, start)
  return receipt && deliveryMask.read(receipt)
}
