/** The views that find messages: a page of previews, and one message with its body. */
import { z } from 'zod'
import { searchPage } from '../../../../admin/search-page.ts'
import { BrokerError } from '../../../../base/errors.ts'
import { QUERY_MESSAGES_MAX } from '../../../../base/limits.ts'
import type { Coverage } from '../../../../rpc/generated/admin-types.ts'
import type {
  MessagesResponse,
  StoredMessage,
  WaitingMessage,
} from '../../../../rpc/generated/query-types.ts'
import type { Rpc, View } from '../../api.ts'
import { detailOf, type MessageDetail, type MessageRow, rowOf } from './body.ts'
import { decodeCursor, encodeCursor, invalidCursor } from '../../../../admin/browse-cursor.ts'

/** The rows of one page. */
export const PAGE_MESSAGES = 25

const searchRequest = z.object({
  by: z.enum(['id', 'key', 'browse', 'text']),
  topic: z.string(),
  /** The message id, the key or the text. */
  value: z.string().default(''),
  beginMs: z.int().min(0).optional(),
  endMs: z.int().min(0).optional(),
  queueId: z.uint32().optional(),
  offset: z.int().min(0).optional(),
  brokerGroup: z.string().default(''),
  tags: z.string().default(''),
  cursor: z.string().default(''),
})
type Search = z.output<typeof searchRequest>

export interface MessagePage {
  readonly rows: readonly MessageRow[]
  /** The cursor of the next page; empty on the last page. */
  readonly next: string
  /** The one row is a delayed or half message, which has no queue and offset yet. */
  readonly isPending: boolean
  /** A limit of the search can have hidden matches. */
  readonly truncated: boolean
  /** How many messages a search for a text has examined for this page. */
  readonly searched?: number
  readonly coverage: Coverage | undefined
}

/** One page of the messages with an id, a key or a text, or from a time or an offset. */
export const messageSearchView = {
  name: 'message-search',
  request: searchRequest,
  run(rpc: Rpc, search: Search): Promise<MessagePage> {
    if (search.by === 'id') return byId(rpc, search)
    if (search.by === 'text') return byText(rpc, search)
    return search.by === 'key' ? byKey(rpc, search) : browse(rpc, search)
  },
} as const satisfies View

const place = z.object({ queueId: z.uint32(), offset: z.int().min(0), brokerGroup: z.string() })
const messageRequest = z.object({ topic: z.string(), messageId: z.string(), place: place.optional() })

export interface FoundMessage {
  readonly message: MessageDetail
  /** Present while the message is in no queue. */
  readonly pending: Omit<WaitingMessage, 'message'> | undefined
}

/** One message with its body. `place` selects among several copies of an id. */
export const messageView = {
  name: 'message',
  request: messageRequest,
  async run(rpc: Rpc, request: z.output<typeof messageRequest>): Promise<FoundMessage> {
    const { topic, messageId } = request
    const placed = request.place && (await messageAt(rpc, topic, request.place))
    if (placed?.messageId === messageId) return { message: detailOf(placed), pending: undefined }
    const found = await rpc.call('dledger.v1.Query/GetMessage', { topic, messageId, withBody: true })
    const [first] = found.messages
    if (first !== undefined) return { message: detailOf(first), pending: undefined }
    if (found.waiting?.message) {
      const { message, ...pending } = found.waiting
      return { message: detailOf(message), pending }
    }
    const [missing] = found.coverage?.missing ?? []
    if (missing !== undefined) {
      throw new BrokerError(
        'INCOMPLETE',
        `broker group ${missing.brokerGroup} did not answer: ${missing.error}`,
      )
    }
    const unseen =
      found.waitingUnseen > 0 ? `; ${found.waitingUnseen} pending messages were not examined` : ''
    throw new BrokerError(
      'OFFSET_NOT_FOUND',
      `topic "${topic}" has no message with id "${messageId}"${unseen}`,
    )
  },
} as const satisfies View

/** The message at an offset with its body; `undefined` if it is not there. */
export async function messageAt(
  rpc: Rpc,
  topic: string,
  { queueId, offset, brokerGroup }: z.output<typeof place>,
): Promise<StoredMessage | undefined> {
  const request = { topic, queueId, offset, messagesMax: 1, withBody: true, ...scopeOf(brokerGroup) }
  const { messages } = await rpc.call('dledger.v1.Query/BrowseMessages', request)
  return messages.find(({ queueOffset }) => queueOffset === offset)
}

/** The `brokerGroups` of a request; an empty name selects all. */
export function scopeOf(brokerGroup: string): { readonly brokerGroups: readonly string[] } {
  return { brokerGroups: brokerGroup === '' ? [] : [brokerGroup] }
}

async function byId(rpc: Rpc, { topic, value }: Search): Promise<MessagePage> {
  const found = await rpc.call('dledger.v1.Query/GetMessage', { topic, messageId: value, withBody: true })
  const pending = found.waiting?.message
  return {
    ...pageOf(found, pending ? [pending] : found.messages, ''),
    isPending: Boolean(pending),
    truncated: found.waitingUnseen > 0 || found.messages.length >= QUERY_MESSAGES_MAX,
  }
}

/** The cursor is `END_MS.SKIP`: the store time to continue at, and how many matches of that time were shown. */
async function byKey(rpc: Rpc, { topic, value: key, beginMs, endMs, cursor }: Search): Promise<MessagePage> {
  if (!/^(\d{1,15}\.\d{1,2})?$/.test(cursor)) throw invalidCursor()
  const [lastMs = endMs, skip = 0] = cursor === '' ? [] : cursor.split('.').map(Number)
  const request = { topic, key, beginMs, endMs: lastMs, messagesMax: QUERY_MESSAGES_MAX, withBody: true }
  const found = await rpc.call('dledger.v1.Query/QueryMessages', request)
  const seen = found.messages.slice(0, skip + PAGE_MESSAGES)
  const last = seen.at(-1)
  const hasMore = found.messages.length > seen.length || seen.length === QUERY_MESSAGES_MAX
  if (last === undefined || !hasMore) return pageOf(found, seen.slice(skip), '')
  const ties = seen.filter(({ storedMs }) => storedMs === last.storedMs).length
  // The broker returns no more matches of one millisecond, so the search continues before it.
  const truncated = ties === QUERY_MESSAGES_MAX
  const next = truncated ? `${last.storedMs - 1}.0` : `${last.storedMs}.${ties}`
  return { ...pageOf(found, seen.slice(skip), next), truncated }
}

async function byText(rpc: Rpc, { topic, value, beginMs, endMs, cursor }: Search): Promise<MessagePage> {
  const found = await searchPage((request) => rpc.call('dledger.v1.Query/BrowseMessages', request), {
    topic,
    contains: value,
    beginMs,
    endMs,
    next: decodeCursor(cursor),
    messagesMax: PAGE_MESSAGES,
    withBody: true,
  })
  return { ...pageOf(found, found.messages, encodeCursor(found.next)), searched: found.searched }
}

async function browse(rpc: Rpc, search: Search): Promise<MessagePage> {
  const { topic, queueId, offset, beginMs, endMs, tags } = search
  const found = await rpc.call('dledger.v1.Query/BrowseMessages', {
    topic,
    queueId,
    offset,
    beginMs,
    endMs,
    tags,
    ...scopeOf(search.brokerGroup),
    next: decodeCursor(search.cursor),
    messagesMax: PAGE_MESSAGES,
    withBody: true,
  })
  return pageOf(found, found.messages, encodeCursor(found.next))
}

function pageOf(
  { coverage }: MessagesResponse,
  messages: readonly StoredMessage[],
  next: string,
): MessagePage {
  return { rows: messages.map(rowOf), next, isPending: false, truncated: false, coverage }
}
