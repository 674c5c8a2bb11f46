/**
 * Translates the frames of a client with an isolated namespace, so that permissions and handlers see only stored names,
 * and the client only its own. Producer groups are qualified too, which keeps transaction checks in their namespace. Pure.
 */
import { checkNamespace } from '../../../messaging/namespace/qualified-name.ts'
import { bodyOf, type Command, type Reply, type Request } from '../codec/command.ts'
import { decodeFastjson, decodeRequestBody, encodeFastjson } from '../codec/fastjson.ts'
import { RequestCode, ResponseCode } from '../codes.ts'
import { poppedTopicOf } from '../consumer/pop-ack.ts'
import { type MessageRecord, readRecords } from '../message/record-reader.ts'
import { heartbeatOf } from '../session/bodies.ts'
import { clientName, storedName } from './names.ts'

/** Returns `undefined` for a name outside the namespace, which a listing omits and any other place keeps. */
type Rename = (name: string) => string | undefined

const NAME_KEYS = ['topic', 'parentTopic', 'group', 'groupName', 'consumerGroup', 'producerGroup']
/** The letters are those of the compact send header. */
const NAME_FIELDS = [...NAME_KEYS, 'originTopic', 'srcGroup', 'destGroup', 'a', 'b']
const PROPERTY_FIELDS = ['properties', 'i']
const NAME_PROPERTIES = ['RETRY_TOPIC', 'REAL_TOPIC', 'PGROUP']
/** The letters are those of `BatchAck`. */
const JSON_NAMES: ReadonlySet<unknown> = new Set([
  ...NAME_KEYS,
  'topicName',
  'c',
  't',
  'lite.bind.topic',
  '+lite.bind.topic',
])
/** Lists of names, and tables by name. */
const JSON_LISTINGS: ReadonlySet<unknown> = new Set([
  'topicList',
  'groupList',
  'groups',
  'topicConfigTable',
  'subscriptionGroupTable',
  'subscriptionTable',
])

/** A reply is addressed to a client id, and a route is translated for each broker group (`ClassicRoutes`). */
const UNTRANSLATED: ReadonlySet<number> = new Set([
  RequestCode.SEND_REPLY_MESSAGE,
  RequestCode.SEND_REPLY_MESSAGE_V2,
  RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT,
  RequestCode.GET_ROUTEINFO_BY_TOPIC,
])

const JSON_REQUESTS: ReadonlySet<number> = new Set([
  RequestCode.HEART_BEAT,
  RequestCode.CHECK_CLIENT_CONFIG,
  RequestCode.LOCK_BATCH_MQ,
  RequestCode.UNLOCK_BATCH_MQ,
  RequestCode.QUERY_ASSIGNMENT,
  RequestCode.SET_MESSAGE_REQUEST_MODE,
  RequestCode.BATCH_ACK_MESSAGE,
  RequestCode.UPDATE_AND_CREATE_TOPIC_LIST,
  RequestCode.UPDATE_AND_CREATE_STATIC_TOPIC,
  RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
  RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST,
])

const JSON_REPLIES: ReadonlySet<number> = new Set([
  RequestCode.LOCK_BATCH_MQ,
  RequestCode.QUERY_ASSIGNMENT,
  RequestCode.GET_TOPIC_CONFIG,
  RequestCode.GET_ALL_TOPIC_CONFIG,
  RequestCode.GET_SUBSCRIPTIONGROUP_CONFIG,
  RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG,
  RequestCode.GET_TOPIC_STATS_INFO,
  RequestCode.GET_CONSUME_STATS,
  RequestCode.GET_CONSUMER_CONNECTION_LIST,
  RequestCode.INVOKE_BROKER_TO_RESET_OFFSET,
  RequestCode.QUERY_TOPIC_CONSUME_BY_WHO,
  RequestCode.QUERY_CONSUME_TIME_SPAN,
  RequestCode.QUERY_TOPICS_BY_CONSUMER,
  RequestCode.QUERY_SUBSCRIPTION_BY_CONSUMER,
  RequestCode.GET_PARENT_TOPIC_INFO,
  RequestCode.GET_LITE_TOPIC_INFO,
  RequestCode.GET_LITE_CLIENT_INFO,
  RequestCode.GET_LITE_GROUP_INFO,
])

const RECORD_REPLIES: ReadonlySet<number> = new Set([
  RequestCode.PULL_MESSAGE,
  RequestCode.LITE_PULL_MESSAGE,
  RequestCode.POP_MESSAGE,
  RequestCode.QUERY_MESSAGE,
  RequestCode.VIEW_MESSAGE_BY_ID,
])

/** The request with stored names. Throws for an illegal namespace or a malformed request. */
export function qualifyCommand(namespace: string, command: Command): Command {
  checkNamespace(namespace)
  const { code } = command
  if (UNTRANSLATED.has(code)) return command
  const rename = (name: string): string => storedName(namespace, name)
  const fields = renameFields(command.fields, rename)
  if (code === RequestCode.ACK_MESSAGE || code === RequestCode.CHANGE_MESSAGE_INVISIBLETIME)
    fields['topic'] = rename(poppedTopicOf(command))
  if (fields['topicList']) fields['topicList'] = fields['topicList'].split(';').map(rename).join(';')
  // The key is `topic` or `topic@group`, or the cluster's name for the statistics of a broker.
  if (fields['statsKey'] && !fields['statsName']?.startsWith('BROKER_'))
    fields['statsKey'] = fields['statsKey'].split('@').map(rename).join('@')
  if (!JSON_REQUESTS.has(code)) return { ...command, fields }
  // `heartbeatOf` drops the subscriptions to `%RETRY%group_topic`, which it would not recognize once they are qualified.
  const json = code === RequestCode.HEART_BEAT ? heartbeatOf(command) : decodeRequestBody(command.body)
  return { ...command, fields, body: encodeFastjson(renameJson(json, rename)) }
}

/** The reply with the client's names. A remark keeps the stored names, which are those that an operator needs. */
export function unqualifyReply(namespace: string, requestCode: number, reply: Reply): Reply {
  if (reply.code !== ResponseCode.SUCCESS) return reply
  const rename: Rename = (name) => clientName(namespace, name)
  if (RECORD_REPLIES.has(requestCode)) return withRenamedRecords(reply, rename)
  return JSON_REPLIES.has(requestCode) ? withRenamedJson(reply, rename) : reply
}

/** A request of the server, with the client's names. */
export function unqualifyRequest(namespace: string, request: Request): Request {
  const { code, fields = {} } = request
  if (namespace === '' || UNTRANSLATED.has(code)) return request
  const rename: Rename = (name) => clientName(namespace, name)
  const renamed = { ...request, fields: renameFields(fields, rename) }
  if (code === RequestCode.CHECK_TRANSACTION_STATE || code === RequestCode.CONSUME_MESSAGE_DIRECTLY)
    return withRenamedRecords(renamed, rename)
  return code === RequestCode.RESET_CONSUMER_CLIENT_OFFSET ? withRenamedJson(renamed, rename) : renamed
}

function renameFields<Value>(
  fields: Readonly<Record<string, Value>>,
  rename: Rename,
): Record<string, Value | string> {
  const renamed: Record<string, Value | string> = { ...fields }
  for (const field of NAME_FIELDS) {
    const name = fields[field]
    if (typeof name === 'string') renamed[field] = rename(name) ?? name
  }
  for (const field of PROPERTY_FIELDS) {
    const text = fields[field]
    if (typeof text === 'string') renamed[field] = renameProperties(text, rename)
  }
  return renamed
}

/** Renames the last value of each property, which is the one that counts. */
function renameProperties(properties: string, rename: Rename): string {
  let text = `\u0002${properties}\u0002`
  for (const property of NAME_PROPERTIES) {
    const at = text.lastIndexOf(`\u0002${property}\u0001`)
    if (at < 0) continue
    const start = at + property.length + 2
    const end = text.indexOf('\u0002', start)
    const name = text.slice(start, end)
    text = text.slice(0, start) + (rename(name) ?? name) + text.slice(end)
  }
  return text.slice(1, -1)
}

function withRenamedJson(frame: Reply, rename: Rename): Reply {
  const body = bodyOf(frame)
  return body.length === 0
    ? frame
    : { ...frame, body: encodeFastjson(renameJson(decodeFastjson(body), rename)) }
}

/** `key` is the key under which `value` stands. */
function renameJson(value: unknown, rename: Rename, key?: unknown): unknown {
  if (typeof value === 'string') return JSON_NAMES.has(key) ? (rename(value) ?? value) : value
  if (typeof value !== 'object' || value === null) return value
  const isListing = JSON_LISTINGS.has(key)
  const renameItem = (item: unknown): unknown =>
    isListing && typeof item === 'string' ? rename(item) : renameJson(item, rename)
  if (Array.isArray(value)) return value.map(renameItem).filter((item) => item !== undefined)
  const entries: [unknown, unknown][] = value instanceof Map ? [...value] : Object.entries(value)
  const renamed = new Map<unknown, unknown>()
  for (const [oldKey, item] of entries) {
    const newKey = renameItem(oldKey)
    if (newKey !== undefined) renamed.set(newKey, renameJson(item, rename, isListing ? undefined : oldKey))
  }
  return renamed
}

function withRenamedRecords(frame: Reply, rename: Rename): Reply {
  return { ...frame, body: readRecords(bodyOf(frame)).map((record) => renameRecord(record, rename)) }
}

/** Names only get shorter, so the record keeps its version. Latin-1 preserves the bytes of the other properties. */
function renameRecord({ bytes, body, topic, properties }: MessageRecord, rename: Rename): Buffer {
  const stored = topic.toString('latin1')
  const name = rename(stored) ?? stored
  const text = renameProperties(properties.toString('latin1'), rename)
  const bodyEnd = body.byteOffset + body.length - bytes.byteOffset
  const topicStart = topic.byteOffset - bytes.byteOffset
  const record = Buffer.allocUnsafe(topicStart + name.length + 2 + text.length)
  bytes.copy(record, 0, 0, bodyEnd)
  record.writeUInt32BE(record.length, 0)
  record.write(name, record.writeUIntBE(name.length, bodyEnd, topicStart - bodyEnd), 'latin1')
  record.write(text, record.writeUInt16BE(text.length, topicStart + name.length), 'latin1')
  return record
}
