/** POP_MESSAGE: a receive, on the claims that gRPC consumers use. */
import { asBrokerError } from '../../../base/health/defects.ts'
import {
  INVISIBLE_MS_MAX,
  POLLING_MS_MAX,
  RECEIVE_BYTES_MAX,
  RECEIVE_MESSAGES_MAX,
} from '../../../base/limits.ts'
import { checkInteger } from '../../../base/text/request-rules.ts'
import { RETRY_PREFIX } from '../../../broker/api/catalog.ts'
import { type ClassicPopRequest, type PoppedMessage, queueToken } from '../../../broker/api/classic.ts'
import { queueBacklog } from '../../../broker/api/delivery.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { booleanField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { recordBytesMax } from '../message/record.ts'
import { ANSWER_MS, type ConsumerContext, consumes, requireMayUseGroup } from './context.ts'
import { classicFilter } from './filters.ts'
import { offsetInfoOf, type PopReceipt, rebuildsReceipts, writePopReceipt } from './pop-receipt.ts'
import { encodeRecords, recordResolver, referToRecords, type ReplyRecord } from './reply-records.ts'

/** `ConsumeInitMode.MIN`. */
const FROM_OLDEST = 0

/** Clients require these fields in an empty answer too. */
const NOTHING: Reply = {
  code: ResponseCode.POLLING_TIMEOUT,
  fields: { popTime: 0, invisibleTime: 0, reviveQid: 0, restNum: 0 },
}

export function popHandler(context: ConsumerContext): Handler {
  return {
    code: RequestCode.POP_MESSAGE,
    at: 'leader',
    permissions: consumes,
    timeoutMs: (command) => waitMsOf(command) + ANSWER_MS,
    emptyPoll: (command) => (waitMsOf(command) > 0 ? NOTHING : undefined),
    references: recordResolver(context),
    handle: (call, command) => pop(context, call, command),
  }
}

/** The queue that the request names is only a hint, as it is for gRPC consumers. */
async function pop(context: ConsumerContext, call: Call, command: Command): Promise<Reply> {
  const { broker, budget, clock } = context
  const { requestKey, signal } = call
  const wanted = checkInteger('the header field "maxMsgNums"', integerField(command, 'maxMsgNums'), 1)
  const invisibleMs = integerField(command, 'invisibleTime')
  checkInteger('the header field "invisibleTime"', invisibleMs, 1, INVISIBLE_MS_MAX)
  const request = {
    requestKey,
    signal,
    invisibleMs,
    group: textField(command, 'consumerGroup'),
    topic: textField(command, 'topic'),
    filter: classicFilter(textField(command, 'expType', '') || 'TAG', textField(command, 'exp', '') || '*'),
    user: call.principal?.name,
    messagesMax: Math.min(wanted, RECEIVE_MESSAGES_MAX),
    pollUntilMono: clock.mono() + Math.min(waitMsOf(command), call.remainingMs() - ANSWER_MS),
    startsAtOldest: integerField(command, 'initMode', 1) === FROM_OLDEST,
    needsOrder: booleanField(command, 'order'),
  }
  await requireMayUseGroup(broker, call, request.group)
  const memory = budget?.replyMemory(signal, request.group)
  try {
    const messages = await broker.classic.pop({ ...request, memory })
    return messages.length === 0
      ? NOTHING
      : found(context, call, request, messages, rebuildsReceipts(command))
  } finally {
    memory?.release()
  }
}

/**
 * The answer ends where decompression has made it too large or, if the client rebuilds the receipts, where the delivery
 * number changes. The remaining messages are released, which uses no attempt.
 */
function found(
  context: ConsumerContext,
  call: Call,
  request: ClassicPopRequest,
  messages: readonly PoppedMessage[],
  isRebuilt: boolean,
): Reply {
  const { broker, brokerName } = context
  const { topic, invisibleMs } = request
  const [popTime, storeAddress] = [broker.now(), context.storeAddress()]
  const queues = broker.machine.topic(topic)?.queues ?? []
  const records: ReplyRecord[] = []
  const receipts: PopReceipt[] = []
  const firstDelivery = messages[0]?.receipt.attempt ?? 0
  for (const { position, stored, queueId, offset, attempt, receipt, arrivedAtMs } of messages) {
    if (isRebuilt && receipt.attempt !== firstDelivery) break
    const isRetry = queues[queueId] !== receipt.queue
    const popped = {
      popTime,
      invisibleMs,
      delivery: broker.deliveryMask.issue(receipt),
      isRetry,
      queueId,
      offset,
    }
    records.push({
      position,
      stored,
      // Java takes the retry mark from this prefix, and then replaces the topic with the one that it popped.
      topic: isRebuilt && isRetry ? RETRY_PREFIX : undefined,
      queueId,
      queueOffset: offset,
      commitLogOffset: queueToken(receipt.queue, offset),
      arrivedAtMs,
      reconsumeTimes: attempt - 1,
      popReceipt: writePopReceipt(popped, brokerName),
    })
    receipts.push(popped)
  }
  const answer = { topic, storeAddress, bytesMax: RECEIVE_BYTES_MAX, records }
  const mayRefer = call.acceptsReferences === true && certainlyFit(records)
  const { remark, body, count } =
    (mayRefer ? referToRecords(context, call, answer) : undefined) ?? encodeRecords(context, answer)
  broker.operations.release(messages.slice(count).map(({ receipt }) => receipt)).catch(asBrokerError)
  const groupId = messages[0]?.receipt.groupId ?? 0
  const restNum = queues.reduce(
    (sum, one) => sum + (queueBacklog(broker.machine, groupId, one)?.ready ?? 0),
    0,
  )
  const fields = {
    popTime,
    invisibleTime: invisibleMs,
    reviveQid: (receipts[0]?.delivery ?? 0) | 0,
    restNum,
    ...offsetInfoOf(receipts.slice(0, count), isRebuilt),
  }
  return { code: ResponseCode.SUCCESS, remark, fields, body }
}

/** Whether all records fit one answer. Otherwise the leader must encode it, because only the leader can release the rest. */
function certainlyFit(records: readonly ReplyRecord[]): boolean {
  return records.reduce((sum, { stored }) => sum + recordBytesMax(stored), 0) <= RECEIVE_BYTES_MAX
}

function waitMsOf(command: Command): number {
  return Math.max(0, Math.min(integerField(command, 'pollTime', 0), POLLING_MS_MAX))
}
