/** Finds messages by key, by unique key and by offset message id. Any member answers from its own log and index. */
import { onTopic } from '../../../auth/permission.ts'
import type { LogPosition } from '../../../base/brand.ts'
import { QUERY_BYTES_MAX } from '../../../base/limits.ts'
import { unless } from '../../../base/tasks/unless.ts'
import { MESSAGE_TYPE_TRANSACTION } from '../../../broker/api/catalog.ts'
import {
  offsetOfToken,
  parseToken,
  positionToken,
  type QueueToken,
  queueToken,
} from '../../../broker/api/classic.ts'
import { DecompressionBudget, messageIdOf, readStoredHeader } from '../../../broker/api/messages.ts'
import {
  type FoundMessage,
  type MessageMatch,
  type SentMessage,
  sentMessageAt,
} from '../../../broker/api/queries.ts'
import type { Call, Command, Handler, Reply } from '../api.ts'
import { RemotingError } from '../codec/command.ts'
import { bigintField, booleanField, integerField, textField } from '../codec/fields.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { encodeRecord } from '../message/record.ts'
import { type AdminContext, adminHandler } from './context.ts'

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

/** The record of the message that a token leads to. The permission is checked on its topic. */
export function recordOfToken(context: AdminContext, call: Call, token: bigint): Promise<Buffer> {
  return context.queryAdmin.read(async (signal) => {
    const parsed = parseToken(token)
    const record =
      parsed?.kind === 'queue'
        ? await queuedRecord(context, call, parsed)
        : parsed && (await sentRecord(context, call, parsed.position, signal))
    if (record !== undefined) return record
    throw new RemotingError(ResponseCode.SYSTEM_ERROR, `no message has the offset ${token}`)
  })
}

async function queuedRecord(
  context: AdminContext,
  call: Call,
  token: QueueToken,
): Promise<Buffer | undefined> {
  const view = context.broker.machine
  const queue = view.queue(token.queue)
  const topic = queue && view.topicById(queue.topicId)
  if (queue === undefined || topic === undefined) return undefined
  call.require(onTopic(topic.name, 'Sub', 'Get'))
  const found = await context.queries.at(
    topic.name,
    queue.queueId,
    offsetOfToken(token, queue.nextOffset) ?? -1,
  )
  return found && recordOf(context, found)
}

/**
 * The message that was sent at a log position, where it is now: still waiting, or in a queue. One that was rolled back,
 * recalled or purged is not found, although the log still has its bytes.
 */
async function sentRecord(
  context: AdminContext,
  call: Call,
  position: LogPosition,
  signal: AbortSignal,
): Promise<Buffer | undefined> {
  const { broker, queries, waiting } = context
  const entry = await broker.log.retained.bodyAround(position)
  const sent = entry && sentMessageAt(broker.machine, entry, position)
  if (sent === undefined) return undefined
  call.require(onTopic(sent.topic, 'Sub', 'Get'))
  if (await waiting.isWaiting(position, sent.dueMs))
    return waitingRecord(context, sent, positionToken(position))
  // A message that is sent twice keeps its id, and later retries keep the identity of the first.
  const copies = await queries.byId(messageIdOf(sent.stored) ?? '', sent.topic, signal)
  for await (const found of queries.messages(oldestFirst(copies))) {
    if (hasSameIdentity(found.stored, sent.stored)) return recordOf(context, found)
  }
  return undefined
}

/** Of several messages with one id, clients show the first. */
function oldestFirst(matches: readonly MessageMatch[]): MessageMatch[] {
  return matches.toSorted((one, other) => one.arrivedAtMs - other.arrivedAtMs || one.offset - other.offset)
}

function hasSameIdentity(one: Uint8Array, other: Uint8Array): boolean {
  const [a, b] = [readStoredHeader(one), readStoredHeader(other)]
  return a?.identityA === b?.identityA && a?.identityB === b?.identityB
}

function waitingRecord(
  context: AdminContext,
  { stored, topic, queueId }: Pick<SentMessage, 'stored' | 'topic' | 'queueId'>,
  commitLogOffset: bigint,
): Buffer {
  const isHalf = readStoredHeader(stored)?.messageType === MESSAGE_TYPE_TRANSACTION
  const place = { topic, queueId, queueOffset: 0, commitLogOffset }
  return encodeRecord({
    stored,
    ...place,
    storeAddress: context.storeAddress(),
    cluster: context.clusterName,
    isHalf,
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
  const isById = booleanField(command, '_UNIQUE_KEY_QUERY')
  const messagesMax = integerField(command, 'maxNum')
  const range = {
    beginMs: integerField(command, 'beginTimestamp'),
    endMs: integerField(command, 'endTimestamp'),
  }
  return context.queryAdmin.read(async (signal) => {
    // A client guesses the time range of a unique key from the key, and the guess is wrong for the ids of gRPC clients.
    const places = isById
      ? oldestFirst(await queries.byId(key, topic, signal))
      : await queries.byKey({ topic, key, messagesMax, ...range, isByArrival: true }, signal)
    if (isById && places.length === 0) {
      const { found } = await context.waiting.byId(key, topic, signal)
      return found === undefined ? [] : [waitingRecord(context, found, positionToken(found.position))]
    }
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
  { stored, topic, queue, queueId, offset, arrivedAtMs }: FoundMessage,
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
      arrivedAtMs,
    },
    decompression,
  )
}
