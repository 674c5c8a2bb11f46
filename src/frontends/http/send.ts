/** Sends one raw message, or a JSON batch that is stored all or none. */
import { randomUUID } from 'node:crypto'
import type { z } from 'zod'
import { hostOf } from '../../auth/source-address.ts'
import { HTTP_CLIENT_ID, KEYED_CLIENT_ID } from '../../base/access/client-id.ts'
import type { Draft } from '../../rpc/draft.ts'
import { durationOf } from '../../rpc/durations.ts'
import type { Message } from '../../rpc/generated/apache-definition.ts'
import { Code, Encoding, MessageType } from '../../rpc/generated/apache-enums.ts'
import type { SendMessageResponse } from '../../rpc/generated/apache-service.ts'
import { badRequest, requireOk } from './errors.ts'
import { parse, parseJson, parseQuery } from './input.ts'
import { keptHeaders } from './kept-headers.ts'
import { queryRoute, type RestCall, type RestResult, sendMessage } from './messaging.ts'
import { BATCH, IDEMPOTENCY_KEY, type MESSAGE, NO_QUERY, SEND_QUERY } from './schemas.ts'

type Fields = z.infer<typeof MESSAGE>

interface Outgoing {
  readonly fields: Fields
  readonly body: Buffer
  readonly messageId: string
}

const TRACE_HEADERS = ['traceparent', 'tracestate']
const ZERO_MAY_BE_UNSET = ['delay', 'priority'] as const

export async function sendOne(call: RestCall): Promise<RestResult> {
  const query = call.query === '' ? undefined : parseQuery(SEND_QUERY, call.query)
  const key = keyOf(call)
  const properties = keptHeaders(call.forEachHeader, query?.header)
  const fields = { ...query, keys: query?.key, properties }
  const message = { fields, body: call.body, messageId: key ?? randomUUID() }
  const [json = {}] = await store(call, [message], key !== undefined)
  return { json }
}

/** A message without a key of its own gets the key of the request, followed by its position. */
export async function sendBatch(call: RestCall): Promise<RestResult> {
  parseQuery(NO_QUERY, call.query)
  const { messages } = parseJson(BATCH, call.body, 'messages')
  const batchKey = keyOf(call)
  const keys = messages.map(({ idempotencyKey }, at) => idempotencyKey ?? (batchKey && `${batchKey}#${at}`))
  const isKeyed = keys.some((key) => key !== undefined)
  if (isKeyed && keys.includes(undefined)) {
    throw badRequest('either all messages of a batch have an idempotencyKey, or none')
  }
  const outgoing = messages.map((fields, at) => ({
    fields,
    body: bodyOf(fields, at),
    messageId: keys[at] ?? randomUUID(),
  }))
  return { json: { results: await store(call, outgoing, isKeyed) } }
}

async function store(call: RestCall, outgoing: readonly Outgoing[], isKeyed: boolean): Promise<object[]> {
  const clientId = isKeyed ? KEYED_CLIENT_ID : HTTP_CLIENT_ID
  const send = (): Promise<SendMessageResponse> =>
    sendMessage(call, { messages: outgoing.map((one) => messageOf(call, one, isKeyed)) }, clientId)
  let response = await send()
  if (response.status?.code === Code.TOPIC_NOT_FOUND) {
    // With `topics.autoCreate`, a route query creates the topic.
    requireOk((await queryRoute(call, { topic: call.topic })).status)
    response = await send()
  }
  // A zero is a value in a topic of its type, and means "not set" in any other.
  for (const name of ZERO_MAY_BE_UNSET) {
    if (response.status?.code !== Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE) break
    const zeros = outgoing.filter(({ fields }) => fields[name] === 0)
    for (const { fields } of zeros) fields[name] = undefined
    if (zeros.length > 0) response = await send()
  }
  requireOk(response.status)
  return response.entries.map(({ messageId }) => ({ messageId }))
}

function keyOf({ context }: RestCall): string | undefined {
  const key = context.metadata('idempotency-key')
  return key === undefined ? undefined : parse(IDEMPOTENCY_KEY, key, 'Idempotency-Key')
}

function bodyOf({ body, bodyBase64 }: Fields, at: number): Buffer {
  if (body !== undefined && bodyBase64 === undefined) return Buffer.from(body)
  if (body === undefined && bodyBase64 !== undefined) return Buffer.from(bodyBase64, 'base64')
  throw badRequest(`body.messages.${at}: a message has either body or bodyBase64, which cannot be empty`)
}

function messageOf(
  { topic, context, nowMs }: RestCall,
  { fields, body, messageId }: Outgoing,
  isKeyed: boolean,
): Draft<Message> {
  const { tag, keys, messageGroup, priority, delay, deliverAt, properties = {} } = fields
  if (properties['traceparent'] === undefined) {
    for (const name of TRACE_HEADERS) {
      const value = context.metadata(name)
      if (value !== undefined) properties[name] = value
    }
  }
  const messageType = typeOf(fields)
  const isDelayed = messageType === MessageType.DELAY
  const givenMs =
    deliverAt === undefined ? Math.ceil((delay ?? 0) * 1000) : Math.max(0, Date.parse(deliverAt))
  const dueMs = deliverAt === undefined ? nowMs + givenMs : givenMs
  const systemProperties = {
    messageId,
    tag,
    keys,
    messageType,
    messageGroup,
    priority: messageType === MessageType.PRIORITY ? priority : undefined,
    deliveryTimestamp: isDelayed ? durationOf(dueMs) : undefined,
    // This transaction field carries the schedule as given into the deduplication identity. `dueMs` cannot, because a retry of
    // a relative delay changes it.
    orphanedTransactionRecoveryDuration: isDelayed && isKeyed ? durationOf(givenMs) : undefined,
    bodyEncoding: Encoding.IDENTITY,
    bornTimestamp: durationOf(nowMs),
    bornHost: hostOf(context.peer),
  }
  return { topic, userProperties: properties, systemProperties, body }
}

function typeOf({ messageGroup, delay, deliverAt, priority }: Fields): number {
  const given = [messageGroup, delay, deliverAt, priority].filter(Boolean).length
  if (given > 1) throw badRequest('a message has at most one of messageGroup, delay, deliverAt and priority')
  if (messageGroup !== undefined) return MessageType.FIFO
  if (priority !== undefined && priority > 0) return MessageType.PRIORITY
  if (delay !== undefined || deliverAt !== undefined) return MessageType.DELAY
  return priority === undefined ? MessageType.NORMAL : MessageType.PRIORITY
}
