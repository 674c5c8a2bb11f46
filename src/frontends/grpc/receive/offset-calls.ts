/**
 * UpdateOffset, GetOffset and QueryOffset at the leader: the offsets that consumers commit themselves, and the bounds
 * of a queue. An offset denotes the next message to read.
 */
import { wouldCreateGroup } from '../../../broker/api/catalog.ts'
import type { OffsetPolicy, QueueName } from '../../../broker/api/delivery.ts'
import { millis } from '../../../base/brand.ts'
import { checkGroup, checkTopic } from '../../../base/text/request-rules.ts'
import type { MessageQueue } from '../../../rpc/generated/apache-definition.ts'
import { Code, QueryOffsetPolicy } from '../../../rpc/generated/apache-enums.ts'
import type { QueryOffsetRequest } from '../../../rpc/generated/apache-service.ts'
import {
  getOffsetRequests,
  getOffsetResponses,
  queryOffsetRequests,
  queryOffsetResponses,
  updateOffsetRequests,
} from '../codecs.ts'
import { durationMs } from '../../../rpc/durations.ts'
import { requireGroup } from '../access/confinement.ts'
import type { LeaderPart } from '../../../messaging/leader-context.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { OK } from '../../../messaging/status.ts'
import { OK_REPLY } from '../status-reply.ts'

/** Commits a group's offset in a queue. */
export const updateOffset: LeaderPart = async (context, head, request) => {
  const decoded = updateOffsetRequests.decode(request)
  const group = checkGroup(decoded.group?.name)
  const queue = checkQueue(decoded.messageQueue)
  const offset = checkOffset(decoded.offset)
  if (wouldCreateGroup(context.view, head, group)) await requireGroup(context, group)
  const { requestKey, clientId } = head
  await context.offsets.updateOffset({ requestKey, clientId, group, offset, ...queue })
  return [OK_REPLY]
}

/** Returns the committed offset, or else the group's progress through ReceiveMessage. */
export const getOffset: LeaderPart = async ({ offsets }, _head, request) => {
  const decoded = getOffsetRequests.decode(request)
  const offset = await offsets.getOffset(checkGroup(decoded.group?.name), checkQueue(decoded.messageQueue))
  return [getOffsetResponses.encode({ status: OK, offset })]
}

/** Returns a queue's first offset, its end offset, or the offset of the first message stored at or after a time. */
export const queryOffset: LeaderPart = async ({ offsets }, { clientId }, request) => {
  const decoded = queryOffsetRequests.decode(request)
  const offset = await offsets.queryOffset(checkQueue(decoded.messageQueue), policyOf(decoded), clientId)
  return [queryOffsetResponses.encode({ status: OK, offset })]
}

/** The queue that a request names. Throws ILLEGAL_TOPIC or BAD_REQUEST. */
export function checkQueue(queue: MessageQueue | null): QueueName {
  const topic = checkTopic(queue?.topic?.name)
  const queueId = queue?.id ?? 0
  if (queueId < 0) refuse(Code.BAD_REQUEST, `there is no queue ${queueId}`)
  return { topic, queueId }
}

/** Throws `Refusal` ILLEGAL_OFFSET unless the offset is a non-negative safe integer. */
export function checkOffset(offset: number): number {
  if (!Number.isSafeInteger(offset) || offset < 0) refuse(Code.ILLEGAL_OFFSET, `there is no offset ${offset}`)
  return offset
}

function policyOf({ queryOffsetPolicy, timestamp }: QueryOffsetRequest): OffsetPolicy {
  switch (queryOffsetPolicy) {
    case QueryOffsetPolicy.BEGINNING:
      return 'beginning'
    case QueryOffsetPolicy.END:
      return 'end'
    case QueryOffsetPolicy.TIMESTAMP: {
      const ms = durationMs(timestamp) ?? -1
      if (!Number.isSafeInteger(ms) || ms < 0) return refuse(Code.BAD_REQUEST, 'the policy needs a timestamp')
      return { time: millis(ms) }
    }
    default:
      return refuse(Code.BAD_REQUEST, `there is no offset policy ${queryOffsetPolicy}`)
  }
}
