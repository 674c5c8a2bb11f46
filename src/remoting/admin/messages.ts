/** Finds messages by key, by unique key and by offset message id. Any member answers from its own log and index. */
import { onTopic } from '../../auth/permission.ts'
import { QUERY_BYTES_MAX } from '../../base/limits.ts'
import { offsetOfToken, parseToken, queueToken } from '../../broker/classic/message-token.ts'
import { reconsumeTimesOf } from '../../broker/classic/retry-message.ts'
import { DecompressionBudget } from '../../broker/message/compression.ts'
import type { FoundMessage } from '../../broker/query/queries.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { RemotingError } from '../codec/command.ts'
import { bigintField, booleanField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { encodeRecord } from '../message/record.ts'
import { type AdminContext, adminHandler, unless } from './context.ts'

export function messageHandlers(context: AdminContext): Handler[] {
  return [
    adminHandler(
      RequestCode.QUERY_MESSAGE,
      (command) => [onTopic(textField(command, 'topic'), 'Sub', 'Get')],
      (call, command) => query(context, call, command),
    ),
    adminHandler(
      RequestCode.VIEW_MESSAGE_BY_ID,
      () => [],
      async (call, command) => ({
        code: ResponseCode.SUCCESS,
        body: await recordOfToken(context, call, bigintField(command, 'offset')),
      }),
    ),
  ]
}

/** The record of a message in a queue. The permission is checked on the topic that the token leads to. */
export function recordOfToken(context: AdminContext, call: Call, token: bigint): Promise<Buffer> {
  const view = context.broker.machine
  return context.queryAdmin.read(async () => {
    const parsed = parseToken(token)
    const queue = parsed?.kind === 'queue' ? view.queue(parsed.queue) : undefined
    const topic = queue && view.topicById(queue.topicId)
    if (parsed?.kind === 'queue' && queue !== undefined && topic !== undefined) {
      call.require(onTopic(topic.name, 'Sub', 'Get'))
      const offset = offsetOfToken(parsed, queue.nextOffset) ?? -1
      const found = await context.queries.at(topic.name, queue.queueId, offset)
      if (found !== undefined) return recordOf(context, found)
    }
    throw new RemotingError(ResponseCode.SYSTEM_ERROR, `no queue holds a message with the offset ${token}`)
  })
}

async function query(context: AdminContext, call: Call, command: Command): Promise<Reply> {
  // Tools ask every name in a route, and would show each message twice.
  const records = call.listener === 'alias' ? [] : await unless(['TOPIC_NOT_FOUND'], search(context, command))
  const fields = { indexLastUpdateTimestamp: context.broker.machine.now, indexLastUpdatePhyoffset: 0 }
  if (records?.length) return { code: ResponseCode.SUCCESS, fields, body: records }
  return { code: ResponseCode.QUERY_NOT_FOUND, fields, remark: 'no message has this key in this time range' }
}

function search(context: AdminContext, command: Command): Promise<Buffer[]> {
  const { queries } = context
  const [topic, key] = [textField(command, 'topic'), textField(command, 'key')]
  const messagesMax = integerField(command, 'maxNum')
  const range = {
    beginMs: integerField(command, 'beginTimestamp'),
    endMs: integerField(command, 'endTimestamp'),
  }
  return context.queryAdmin.read(async (signal) => {
    // A client guesses the time range of a unique key from the key, and the guess is wrong for the ids of gRPC clients.
    const places = booleanField(command, '_UNIQUE_KEY_QUERY')
      ? await queries.byId(key, topic, signal)
      : await queries.byKey({ topic, key, messagesMax, ...range }, signal)
    const records: Buffer[] = []
    const decompression = new DecompressionBudget()
    let bytes = 0
    for await (const found of queries.messages(places.slice(0, Math.max(messagesMax, 1)))) {
      const record = recordOf(context, found, decompression)
      bytes += record.length
      if (records.length > 0 && bytes > QUERY_BYTES_MAX) break
      records.push(record)
      if (decompression.isSpent) break
    }
    return records
  })
}

function recordOf(
  context: AdminContext,
  { stored, topic, queue, queueId, offset }: FoundMessage,
  decompression?: DecompressionBudget,
): Buffer {
  return encodeRecord(
    {
      stored,
      topic,
      queueId,
      queueOffset: offset,
      commitLogOffset: queueToken(queue, offset),
      storeAddress: context.storeAddress(),
      cluster: context.clusterName,
      reconsumeTimes: reconsumeTimesOf(stored) || undefined,
    },
    decompression,
  )
}
