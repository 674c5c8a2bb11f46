/** AckMessage at the leader. Each entry has its own status, and a repeated acknowledgement succeeds. */
import { checkGroup, checkTopic } from '../../../base/text/request-rules.ts'
import type { Receipt } from '../../../broker/api/state.ts'
import { ackResponse, readAckRequest } from './ack-codec.ts'
import { readHandleAt } from './issued-handle.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { ackRequests, ackResponses, readable } from '../codecs.ts'
import { invalidHandle } from './invalid-handle.ts'
import { isOfOtherTopic } from '../access/confinement.ts'
import type { LeaderPart } from '../../../messaging/leader-context.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { commonStatus, OK, type ClientStatus } from '../../../messaging/status.ts'
import { statusReply } from '../status-reply.ts'

const EXPIRED = invalidHandle('expired')

/** Returns one status per entry, in order. Throws `Refusal` for an invalid request. */
export const ackMessage: LeaderPart = async (context, head, request) => {
  const { operations, view } = context
  const outline = readAckRequest(request)
  const topic = checkTopic(outline.topic)
  const group = checkGroup(outline.group)
  if (outline.entries.length === 0) refuse(Code.INTERNAL_SERVER_ERROR, 'no messages to acknowledge')
  const groupId = view.group(group)?.id
  const refusals: (ClientStatus | undefined)[] = []
  const receipts = outline.entries.map(({ handleStart, handleEnd }, i): Receipt | undefined => {
    const receipt = readHandleAt(context, request, handleStart, handleEnd)
    if (receipt === undefined) refusals[i] = invalidHandle('unreadable')
    else if (receipt.groupId !== groupId) refusals[i] = invalidHandle('otherGroup')
    else if (isOfOtherTopic(view, head, receipt, topic)) refusals[i] = invalidHandle('otherTopic')
    else return receipt
    return undefined
  })
  const { requestKey, clientId } = head
  const valid = await operations.ack({ requestKey, clientId, receipts })
  const statuses = receipts.map((_, i) => (valid[i] === true ? OK : (refusals[i] ?? EXPIRED)))
  return [ackResponse(outline, statuses, commonStatus(statuses))]
}

/** Refuses a whole request. Every entry repeats the status, because clients check entries before the overall status. */
export function ackRefusal(request: Uint8Array, status: ClientStatus): Uint8Array {
  const decoded = readable(ackRequests, request)
  if (decoded === undefined) return statusReply(status)
  const entries = decoded.entries.map(({ messageId, receiptHandle }) => ({
    messageId,
    receiptHandle,
    status,
  }))
  return ackResponses.encode({ status, entries })
}
