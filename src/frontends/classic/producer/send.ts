/** Sends (10, 310, 320): single and batch, to a topic or to the retry topic of a consumer group. */
import { setImmediate } from 'node:timers/promises'
import { queueToken } from '../../../broker/api/classic.ts'
import { offsetMessageId } from '../../../messaging/classic/message/address.ts'
import { REGION } from '../../../messaging/classic/message/format.ts'
import type { ProducerSend, SentMessages } from '../../../messaging/classic/send-request.ts'
import { CLASSIC_SEND, STAGED_BYTES_MIN } from '../../../messaging/classic/send.ts'
import type { Command, PeerAddress, Reply, ServiceHandler } from '../api.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { REQUEST_MS } from '../server/call.ts'
import { namesLogicalQueue } from '../static-topics/logical-queues.ts'
import type { ProducerOptions } from './options.ts'
import { classicRecallHandle } from './recall.ts'
import { sendHeaderOf } from './send-header.ts'

const SEND_CODES = [RequestCode.SEND_MESSAGE, RequestCode.SEND_MESSAGE_V2, RequestCode.SEND_BATCH_MESSAGE]
/** A producer names this topic as the template of one that may be created. */
const DEFAULT_TOPIC = 'TBW102'
const IDS_PER_SLICE = 8_192
const LARGE_BATCH_MS = 10_000

export function sendHandlers({
  clients,
  brokerName,
}: ProducerOptions): ServiceHandler<ProducerSend, SentMessages>[] {
  return SEND_CODES.map((code) => ({
    code,
    at: 'service',
    operation: CLASSIC_SEND,
    decode: decodeSend,
    timeoutMs: ({ payload }) =>
      code === RequestCode.SEND_BATCH_MESSAGE && payload.length >= STAGED_BYTES_MIN
        ? LARGE_BATCH_MS
        : REQUEST_MS,
    // The entry member learns the producer group, for check-back.
    onAuthorized: (sender, command, { producerGroup, topic }) =>
      clients.noteSend(sender, command, producerGroup, topic),
    encode(sent, { topic }) {
      const { storeAddress, tokens, staged, recall } = sent
      if (staged !== undefined) return stagedReply(sent, staged.queue, staged.count)
      let msgId = ''
      for (const token of tokens) msgId += (msgId === '' ? '' : ',') + offsetMessageId(storeAddress, token)
      return replyOf(
        sent,
        msgId,
        recall && classicRecallHandle(brokerName, topic, recall.dueMs, recall.handle),
      )
    },
  }))
}

function decodeSend(command: Command, peer: PeerAddress): ProducerSend {
  const header = sendHeaderOf(command)
  return {
    topic: header.topic,
    queueId: header.queueId,
    isLogical: namesLogicalQueue(command),
    newQueueCount: header.defaultTopic === DEFAULT_TOPIC ? header.defaultTopicQueueNums : undefined,
    producerGroup: header.producerGroup,
    sysFlag: header.sysFlag,
    flag: header.flag,
    bornMs: header.bornTimestamp,
    peer,
    properties: header.properties,
    reconsumeTimes: header.reconsumeTimes,
    maxReconsumeTimes: header.maxReconsumeTimes,
    isBatch: header.batch,
    payload: command.body,
  }
}

/** Works in slices, between which the member serves other requests. */
async function stagedReply(sent: SentMessages, queue: number, count: number): Promise<Reply> {
  const address = Uint8Array.from(sent.storeAddress)
  const idAt = (index: number): string => offsetMessageId(address, queueToken(queue, sent.offset + index))
  const slices: string[] = []
  for (let start = 0; start < count; start += IDS_PER_SLICE) {
    const length = Math.min(IDS_PER_SLICE, count - start)
    slices.push(Array.from({ length }, (_, i) => idAt(start + i)).join(','))
    await setImmediate()
  }
  return replyOf(sent, slices.join(','), undefined)
}

function replyOf(
  { queueId, offset, messageId }: SentMessages,
  msgId: string,
  recallHandle: string | undefined,
): Reply {
  return {
    code: ResponseCode.SUCCESS,
    fields: {
      msgId,
      queueId,
      queueOffset: offset,
      // RocketMQ answers every send with its id, also outside a transaction.
      transactionId: messageId,
      recallHandle,
      MSG_REGION: REGION,
      TRACE_ON: 'true',
    },
  }
}
