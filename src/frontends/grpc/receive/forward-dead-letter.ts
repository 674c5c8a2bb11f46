/**
 * ForwardMessageToDeadLetterQueue at the leader: a consumer gives up on a message. Clients retry until they get OK, so
 * the call succeeds for a message that is already settled. One client sends no receipt handle.
 */
import { checkGroup, checkTopic } from '../../../base/text/request-rules.ts'
import { readHandle } from './issued-handle.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { forwardRequests } from '../codecs.ts'
import { refuseHandle } from './invalid-handle.ts'
import { isOfOtherTopic } from '../access/confinement.ts'
import type { LeaderPart } from '../../../messaging/leader-context.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { OK_REPLY } from '../status-reply.ts'

/** Throws `Refusal` INVALID_RECEIPT_HANDLE and others. */
export const forwardDead: LeaderPart = async (context, head, request) => {
  const { operations, deadLetters, view } = context
  const decoded = forwardRequests.decode(request)
  const topic = checkTopic(decoded.topic?.name)
  const group = checkGroup(decoded.group?.name)
  const { receiptHandle, messageId } = decoded
  const receipt = receiptHandle === '' ? undefined : readHandle(context, receiptHandle)
  if (receiptHandle !== '' && receipt === undefined) {
    refuseHandle('unreadable')
  }
  if (receipt === undefined && messageId.trim() === '') {
    refuse(Code.ILLEGAL_MESSAGE_ID, 'the request names neither a receipt handle nor a message')
  }
  const isOfGroup = (): boolean => receipt === undefined || receipt.groupId === view.group(group)?.id
  // A deposed leader may not know the group. In that case this throws.
  if (!isOfGroup() || view.group(group) === undefined) await operations.confirmAbsent()
  if (!isOfGroup()) refuseHandle('otherGroup')
  if (receipt !== undefined && isOfOtherTopic(view, head, receipt, topic)) refuseHandle('otherTopic')
  const { requestKey, clientId } = head
  const valid = await deadLetters.forward({ requestKey, clientId, group, topic, receipt, messageId })
  if (!valid) {
    refuseHandle('expired')
  }
  return [OK_REPLY]
}
