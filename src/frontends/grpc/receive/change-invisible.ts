/** ChangeInvisibleDuration at the leader: postpones a redelivery, or makes the message visible immediately. */
import { INVISIBLE_MS_MAX } from '../../../base/limits.ts'
import { checkGroup, checkTopic } from '../../../base/text/request-rules.ts'
import { issueHandle, readHandle } from './issued-handle.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { changeRequests, changeResponses, readable } from '../codecs.ts'
import { durationMs } from '../../../rpc/durations.ts'
import { refuseHandle } from './invalid-handle.ts'
import { isOfOtherTopic } from '../access/confinement.ts'
import type { LeaderPart } from '../../../messaging/leader-context.ts'
import { tooLarge } from './receive-message.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { OK, type ClientStatus } from '../../../messaging/status.ts'
import { statusReply } from '../status-reply.ts'

/** Returns the handle to use from now on. Throws `Refusal` INVALID_RECEIPT_HANDLE and others. */
export const changeInvisible: LeaderPart = async (context, head, request) => {
  const { operations, view } = context
  const decoded = changeRequests.decode(request)
  const topic = checkTopic(decoded.topic?.name)
  const group = checkGroup(decoded.group?.name)
  const invisibleMs = durationMs(decoded.invisibleDuration) ?? 0
  if (invisibleMs < 0) refuse(Code.ILLEGAL_INVISIBLE_TIME, 'the invisibleTime is too small: at least 0 ms')
  if (invisibleMs > INVISIBLE_MS_MAX) refuse(Code.ILLEGAL_INVISIBLE_TIME, tooLarge(invisibleMs))
  const receipt = readHandle(context, decoded.receiptHandle)
  if (receipt === undefined) return refuseHandle('unreadable')
  if (receipt.groupId !== view.group(group)?.id) {
    // A deposed leader may not know the group. In that case this throws.
    await operations.confirmAbsent()
    if (receipt.groupId !== view.group(group)?.id) {
      refuseHandle('otherGroup')
    }
  }
  if (isOfOtherTopic(view, head, receipt, topic)) refuseHandle('otherTopic')
  const { requestKey, clientId } = head
  const suspend = decoded.suspend === true
  const changed = await operations.changeInvisible({ requestKey, clientId, receipt, invisibleMs, suspend })
  if (!changed.valid) {
    refuseHandle('expired')
  }
  return [changeResponses.encode({ status: OK, receiptHandle: issueHandle(context, changed.receipt) })]
}

/** A refusal echoes the old handle, because three official clients adopt the returned one regardless of the status. */
export function changeRefusal(request: Uint8Array, status: ClientStatus): Uint8Array {
  const decoded = readable(changeRequests, request)
  if (decoded === undefined) return statusReply(status)
  return changeResponses.encode({ status, receiptHandle: decoded.receiptHandle })
}
