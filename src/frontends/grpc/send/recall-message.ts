/** RecallMessage at the leader: cancels a delayed message that is not due yet. */
import { utf8Text } from '../../../base/bytes.ts'
import { groupOfHandle, withoutGroup } from '../../../base/cluster/group-handle.ts'
import { checkTopic } from '../../../base/text/request-rules.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import { recallRequests, recallResponses } from '../codecs.ts'
import type { LeaderPart } from '../../../messaging/leader-context.ts'
import { parseRecallHandle } from '../../../broker/api/messages.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { OK } from '../../../messaging/status.ts'

/** Returns the message id. Recalling a message again gives the same response. */
export const recallMessage: LeaderPart = async ({ operations, brokerName }, head, request) => {
  const decoded = recallRequests.decode(request)
  const topic = checkTopic(decoded.topic?.name)
  if ((groupOfHandle(decoded.recallHandle) ?? brokerName) !== brokerName) {
    refuse(Code.INTERNAL_SERVER_ERROR, 'the recall handle names a broker group that is not in the cluster')
  }
  const name = parseRecallHandle(brokerName, withoutGroup(decoded.recallHandle))
  if (name === undefined) return refuse(Code.INTERNAL_SERVER_ERROR, 'the recall handle is not readable')
  const { topicId, timer } = name
  const messageId = utf8Text(name.messageId)
  await operations.recall({ requestKey: head.requestKey, topic, topicId, timer, messageId })
  return [recallResponses.encode({ status: OK, messageId })]
}
