/** Receipt handles as clients hold them. In a cluster they name the broker group that issued them. */
import type { Millis, QueueOffset } from '../../base/brand.ts'
import { utf8, utf8Text } from '../../base/bytes.ts'
import { withGroup } from '../../base/cluster/group-handle.ts'
import { type Layout, optional, struct, TEXT } from '../../base/encoding/layout.ts'
import { BrokerError } from '../../base/errors.ts'
import { isRetryTopic } from '../../broker/api/catalog.ts'
import { HANDLE_TEXT_BYTES, putReceiptHandle, receiptHandleAt } from '../../broker/api/delivery.ts'
import type { MachineView, Receipt } from '../../broker/api/state.ts'
import type { LeaderContext } from '../leader-context.ts'
import type { LeaderCall } from '../leader-operation.ts'

export interface Handle {
  /** With the delivery number as `DeliveryMask` issues it. */
  readonly receipt: Receipt
  /** `undefined` outside a cluster. */
  readonly issuer: string | undefined
}

export const ISSUED_RECEIPT: Layout<Receipt> = {
  write: (into, { groupId, queue, offset, attempt, deadline }) =>
    into.varint(groupId).varint(queue).varint(offset).varint(attempt).varint(deadline),
  read: (from) => ({
    groupId: from.varint(),
    queue: from.varint(),
    offset: from.varint() as QueueOffset,
    attempt: from.varint(),
    deadline: from.varint() as Millis,
  }),
}

export const RECEIPT_HANDLE_LAYOUT = struct<Handle>({ receipt: ISSUED_RECEIPT, issuer: optional(TEXT) })

const BLANK = ' '.repeat(HANDLE_TEXT_BYTES)
const DOT = 0x2e

/** `undefined` if the text in `bytes[start, end)` is no handle. */
export function handleAt(bytes: Buffer, start: number, end: number): Handle | undefined {
  const suffixStart = start + HANDLE_TEXT_BYTES
  if (end < suffixStart || (end > suffixStart && bytes[suffixStart] !== DOT)) return undefined
  const receipt = receiptHandleAt(bytes, start)
  return (
    receipt && {
      receipt,
      issuer: end === suffixStart ? undefined : bytes.toString(undefined, suffixStart + 1, end),
    }
  )
}

export function parseHandle(text: string): Handle | undefined {
  const bytes = Buffer.from(text)
  return handleAt(bytes, 0, bytes.length)
}

export function handleText({ receipt, issuer }: Handle): string {
  const text = blankHandle(issuer)
  putReceiptHandle(text, receipt, receipt.attempt)
  return utf8Text(text)
}

/** The bytes of a handle, which `putReceiptHandle` completes for one delivery after another. */
export function blankHandle(issuer: string | undefined): Uint8Array {
  return utf8(issuer === undefined ? BLANK : withGroup(BLANK, issuer))
}

/** The `issuer` of this leader's handles. */
export function ownIssuer({ view, brokerName }: LeaderContext): string | undefined {
  return view.brokerGroups.groups.size === 0 ? undefined : brokerName
}

export function issueReceipt({ deliveryMask }: LeaderContext, receipt: Receipt): Receipt {
  const { groupId, queue, offset, deadline } = receipt
  return { groupId, queue, offset, attempt: deliveryMask.issue(receipt), deadline }
}

/** The receipt that this leader knows; `undefined` if the handle is unreadable or names another broker group. */
export function redeemHandle(
  { brokerName, deliveryMask }: LeaderContext,
  handle: Handle | undefined,
): Receipt | undefined {
  return handle !== undefined && (handle.issuer ?? brokerName) === brokerName
    ? deliveryMask.read(handle.receipt)
    : undefined
}

/**
 * True if a confined call presents a handle of a topic other than the one that it names. Handles are not signed, so a
 * consumer can compute one for any message that its group holds. A retry topic is exempt because it belongs to the
 * group: it holds the group's redriven dead letters, which keep the name of their original topic.
 */
export function isOfOtherTopic(
  view: MachineView,
  call: LeaderCall,
  receipt: Receipt,
  topic: string,
): boolean {
  if (!call.isConfined) return false
  const queue = view.queue(receipt.queue)
  // The queue was deleted, so the handle names no message. The machine answers as it does for any caller.
  if (queue === undefined) return false
  const actual = view.topicById(queue.topicId)?.name ?? ''
  return actual !== topic && !isRetryTopic(actual)
}

/**
 * The refusals of a handle. Each message contains the name of the code, because official clients put only the number and
 * the message into their errors, and applications match on the name.
 */
export const INVALID_HANDLE = {
  unreadable: invalid('is not readable'),
  otherGroup: invalid('belongs to another group'),
  otherTopic: invalid('belongs to another topic'),
  expired: invalid('is from an earlier delivery, or has expired'),
} as const

function invalid(cause: string): BrokerError {
  return new BrokerError('INVALID_RECEIPT_HANDLE', `INVALID_RECEIPT_HANDLE: the receipt handle ${cause}`)
}
