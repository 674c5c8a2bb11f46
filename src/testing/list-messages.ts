/** Reads all messages of a topic with linearizable queries, which consume nothing. */
import { BrokerError } from '../base/errors.ts'
import { QUERY_MESSAGES_MAX } from '../base/limits.ts'
import { gunzipBody } from '../broker/api/messages.ts'
import type { RequestOptions, ServiceClient } from '../rpc/client.ts'
import { Encoding } from '../rpc/generated/apache-enums.ts'
import type { DelayedPosition, QueryCalls, QueuePlace, StoredMessage } from '../rpc/generated/query-types.ts'

const PAGE = { messagesMax: QUERY_MESSAGES_MAX, withBody: true }

type Query = Pick<ServiceClient<QueryCalls>, 'call'>

export interface MessageData extends Omit<StoredMessage, 'body'> {
  readonly body: Uint8Array
  readonly isDue: boolean
}

/** Delayed messages are read first, so that one that becomes due meanwhile is found in its queue. */
export async function listMessages(
  query: Query,
  topic: string,
  request: RequestOptions,
): Promise<MessageData[]> {
  const delayed = await listDelayed(query, topic, request)
  const queued = await listQueued(query, topic, request)
  const due = new Set(queued.map(identityOf))
  const pending = delayed.filter((message) => !due.has(identityOf(message)))
  return inSendOrder([...queued, ...pending])
}

/**
 * A batch is spread over the queues, and has one store time. Such ties are broken by the birth time and the id, which
 * ascend within a producer. Custom ids need not ascend, so the ties within a queue then get their queue order back.
 */
function inSendOrder(messages: readonly MessageData[]): MessageData[] {
  const tieOf = ({ storedMs, queueId, isDue }: MessageData): string => `${storedMs} ${queueId} ${isDue}`
  const ties = new Map(messages.map((message): [string, MessageData[]] => [tieOf(message), []]))
  for (const message of messages) ties.get(tieOf(message))?.push(message)
  return messages
    .toSorted(
      (a, b) =>
        a.storedMs - b.storedMs || a.bornMs - b.bornMs || a.messageId.localeCompare(b.messageId, 'en'),
    )
    .flatMap((message) => ties.get(tieOf(message))?.shift() ?? [])
}

async function listQueued(query: Query, topic: string, request: RequestOptions): Promise<MessageData[]> {
  const readAlone = async ({ queueId, queueOffset: offset }: StoredMessage): Promise<StoredMessage> => {
    const browse = { ...PAGE, topic, queueId, offset, messagesMax: 1 }
    const [message] = (await query.call('BrowseMessages', browse, request)).messages
    if (message?.queueOffset !== offset) throw new BrokerError('BUSY', 'messages were deleted meanwhile')
    return message
  }
  const found: MessageData[] = []
  let next: readonly QueuePlace[] = []
  do {
    const page: QueryCalls['BrowseMessages']['response'] = await query.call(
      'BrowseMessages',
      { ...PAGE, topic, next },
      request,
    )
    for (const message of page.messages)
      found.push(dataOf(hasBody(message) ? message : await readAlone(message), true))
    next = page.next
  } while (next.length > 0)
  return found
}

async function listDelayed(query: Query, topic: string, request: RequestOptions): Promise<MessageData[]> {
  const found: MessageData[] = []
  let start: DelayedPosition | null = null
  do {
    const page: QueryCalls['ListDelayedMessages']['response'] = await query.call(
      'ListDelayedMessages',
      { ...PAGE, topic, start },
      request,
    )
    start = page.next
    for (const { message, position } of page.messages) {
      if (message === null) continue
      if (!hasBody(message)) {
        start = position
        break
      }
      found.push(dataOf(message, false))
    }
  } while (start !== null)
  return found
}

/** A page omits the bodies beyond its size limit, but never that of its first message. */
function hasBody({ body, bodyBytes }: StoredMessage): boolean {
  return body.byteLength === bodyBytes
}

/** The body gets a buffer of its own, because a view crosses to another thread with all of its buffer. */
function dataOf(message: StoredMessage, isDue: boolean): MessageData {
  const inflated = message.bodyEncoding === Encoding.GZIP ? gunzipBody(message.body) : undefined
  return { ...message, body: new Uint8Array(inflated ?? message.body), isDue }
}

function identityOf({ messageId, bornMs }: MessageData): string {
  return `${bornMs} ${messageId}`
}
