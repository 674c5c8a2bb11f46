/** The calls of apache.rocketmq.v2.Admin about messages: looking them up and sending one. */
import { randomBytes } from 'node:crypto'
import { BrokerError } from '../../../base/errors.ts'
import { QUERY_BYTES_MAX, QUERY_MESSAGES_MAX } from '../../../base/limits.ts'
import { isDeadLetterTopic } from '../../../broker/api/catalog.ts'
import type {
  BrowseStart,
  FoundMessage,
  MessageLocation,
  Queries,
  QueuePlace,
} from '../../../broker/api/queries.ts'
import { compileFilter } from '../../../messaging/consume/filter.ts'
import type { NewMessage } from '../../../messaging/send/encode-send.ts'
import type { Draft } from '../../../rpc/draft.ts'
import { durationMs } from '../../../rpc/durations.ts'
import type {
  AdminSendMessageRequest,
  ListMessageRequest,
  ListMessageResponse,
} from '../../../rpc/generated/apache-admin-types.ts'
import type { Message } from '../../../rpc/generated/apache-definition.ts'
import { codecOf } from '../../../rpc/protos.ts'
import { deliveredMessage } from '../receive/deliver-message.ts'

const MESSAGES_DEFAULT = 32
const messages = codecOf<Message>('apache.rocketmq.v2.Message')

/** Returns one page. Throws TOPIC_NOT_FOUND and BAD_REQUEST. */
export async function listMessages(
  queries: Queries,
  request: ListMessageRequest,
  storeHost: string,
  signal: AbortSignal,
): Promise<Draft<ListMessageResponse>> {
  const topic = request.topic?.name ?? ''
  const asMessage = (found: FoundMessage): Message => messages.decode(bytesOf(found, storeHost))
  if (request.messageId !== undefined) {
    const found = await queries.byId(request.messageId, topic === '' ? null : topic, signal)
    return pageFrom(queries, found, skipCountOf(request) ?? 0, asMessage)
  }
  const { skip, count } = pageOf(request)
  const beginMs = durationMs(request.beginTimestamp) ?? 0
  const endMs = durationMs(request.endTimestamp) ?? Number.POSITIVE_INFINITY
  if (request.messageKey !== undefined) {
    const parameters = { topic, key: request.messageKey, beginMs, endMs, messagesMax: skip + count }
    const found = await queries.byKey(parameters, signal)
    return pageFrom(queries, found, skipCountOf(request) ?? skip, asMessage)
  }
  const start: BrowseStart = request.scrollId
    ? { from: 'places', places: placesOf(request.scrollId) }
    : { from: 'time', timeMs: beginMs }
  const filter = compileFilter({ language: 'tag', expression: request.subscription ?? '*' })
  const queueId =
    request.liteTopic === undefined
      ? (request.queueId ?? null)
      : queries.liteQueueId(topic, request.liteTopic)
  const answer = await queries.browse({ topic, queueId, start, endMs, filter, messagesMax: skip + count })
  const scrollId =
    answer.next.length === 0 ? '' : Buffer.from(JSON.stringify(answer.next)).toString('base64url')
  return { messages: answer.messages.slice(skip).map(asMessage), scrollId }
}

/** The messages from `start` that fit in a response, at least one. The scroll id is the index of the next one. */
async function pageFrom(
  queries: Queries,
  places: readonly MessageLocation[],
  start: number,
  asMessage: (found: FoundMessage) => Message,
): Promise<Draft<ListMessageResponse>> {
  const page: Message[] = []
  let bytes = 0
  for await (const found of queries.messages(places.slice(start))) {
    bytes += found.stored.byteLength
    if (page.length > 0 && bytes > QUERY_BYTES_MAX)
      return { messages: page, scrollId: String(start + page.length) }
    page.push(asMessage(found))
  }
  return { messages: page, scrollId: '' }
}

/** The number of results to skip, from the scroll id of a query by id or key. Throws BAD_REQUEST if it is invalid. */
function skipCountOf({ scrollId }: ListMessageRequest): number | undefined {
  if (!scrollId) return undefined
  if (/^\d+$/.test(scrollId)) return Number(scrollId)
  throw new BrokerError('BAD_REQUEST', 'the scroll id is invalid')
}

function bytesOf({ stored, topic, queueId, offset }: FoundMessage, storeHost: string): Uint8Array {
  const deadLetterTopic = isDeadLetterTopic(topic) ? topic : null
  return deliveredMessage({
    stored,
    queueId,
    offset,
    attempt: 0,
    receiptHandle: '',
    storeHost,
    deadLetterTopic,
  })
}

/** Pages count from 1. */
function pageOf({ maxMessageNums, pageNum, pageSize }: ListMessageRequest): { skip: number; count: number } {
  const size = pageSize ?? (maxMessageNums > 0 ? maxMessageNums : MESSAGES_DEFAULT)
  const skip = (Math.max(pageNum ?? 1, 1) - 1) * size
  if (size < 1 || skip + size > QUERY_MESSAGES_MAX) {
    throw new BrokerError(
      'BAD_REQUEST',
      `a query finds 1 to ${QUERY_MESSAGES_MAX} messages: continue with the scroll id`,
    )
  }
  return { skip, count: size }
}

/** Throws BAD_REQUEST for an invalid scroll id. */
function placesOf(scrollId: string): readonly QueuePlace[] {
  try {
    const places = JSON.parse(Buffer.from(scrollId, 'base64url').toString()) as readonly QueuePlace[]
    const isWhole = (number: unknown): boolean => Number.isSafeInteger(number)
    if (places.every(({ queueId, offset }) => isWhole(queueId) && isWhole(offset))) return places
  } catch {
    // Reported below.
  }
  throw new BrokerError('BAD_REQUEST', 'the scroll id is invalid')
}

/** Generates a message id if the sender supplied none. */
export function newMessageOf(request: AdminSendMessageRequest): NewMessage {
  const { topic, tag, key, body, userProperties, systemProperties } = request
  return {
    topic,
    userProperties,
    body,
    systemProperties: {
      ...systemProperties,
      ...(tag === undefined ? {} : { tag }),
      keys: [...(systemProperties?.keys ?? []), ...(key === undefined ? [] : [key])],
      messageId: systemProperties?.messageId || `01${randomBytes(16).toString('hex').toUpperCase()}`,
    },
  }
}
