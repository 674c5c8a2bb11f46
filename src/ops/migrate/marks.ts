/**
 * The property that every copy carries: `cluster/broker/topic/queue/offset/digest`, with `delayed-DUE` as the offset of a
 * message that was in no queue yet. The marks in the new cluster are the only record of a migration's progress.
 */
import { createHash } from 'node:crypto'
import { isReservedKey } from '../../broker/api/messages.ts'
import { SYS_FLAG_COMPRESSED } from '../../messaging/classic/message/format.ts'
import { offsetMessageId } from '../../messaging/classic/message/address.ts'
import {
  type MessageRecord,
  propertiesOf,
  withProperties,
} from '../../frontends/classic/message/record-reader.ts'

const MARK = 'MIGRATED_FROM'
const MARK_FORM = /^(.+)\/(?:(\d{1,15})|delayed(?:-(\d{1,16}))?)\/([0-9a-f]{16})$/
/** They describe the message's place or delivery in the old cluster. */
const DROPPED = ['__CRC32#', 'POP_CK', 'TRAN_MSG', 'INNER_MULTI_QUEUE_OFFSET', 'MIN_OFFSET', 'MAX_OFFSET']
/** The reserved properties that no broker changes. */
const STABLE = ['UNIQ_KEY', 'TAGS', 'KEYS']

export interface Mark {
  /** The old queue: `cluster/broker/topic/queue`. */
  readonly origin: string
  /** `undefined` for a message that was copied while it was delayed. */
  readonly offset: number | undefined
  /** Of such a message: its due time, because one message can be sent with several delays. Version 0.2 wrote none. */
  readonly dueMs?: number
  readonly digest: string
}

/** A message of the old cluster. */
export interface Original {
  readonly record: MessageRecord
  readonly properties: Map<string, string>
  /** The same before and after its delay, and for its copy. */
  readonly digest: string
}

/** `topic` is where the message belongs in the new cluster. */
export function originalOf(record: MessageRecord, topic: string): Original {
  const properties = propertiesOf(record)
  const digest = digestOf(record, properties, topic)
  for (const name of DROPPED) properties.delete(name)
  // Clients show the offset id as the id of such a message.
  if (!properties.has('UNIQ_KEY')) {
    properties.set('UNIQ_KEY', offsetMessageId(record.storeAddress, record.commitLogOffset))
  }
  return { record, properties, digest }
}

/** The record of the copy. Throws `IllegalMessage`. */
export function marked(
  { record, properties, digest }: Original,
  origin: string,
  at: number | { readonly dueMs: number },
): Buffer {
  const offset = typeof at === 'number' ? at : `delayed-${at.dueMs}`
  return withProperties(record, new Map(properties).set(MARK, `${origin}/${offset}/${digest}`))
}

/** The mark of an intact copy. A copy that a consumer retried or sent on still has the property, but another digest. */
export function markOf(record: MessageRecord, topic: string): Mark | undefined {
  const properties = propertiesOf(record)
  const [, origin = '', offset, dueMs, digest] = MARK_FORM.exec(properties.get(MARK) ?? '') ?? []
  if (digest === undefined) return undefined
  const mark = {
    origin,
    offset: offset === undefined ? undefined : Number(offset),
    digest,
    ...(dueMs !== undefined && { dueMs: Number(dueMs) }),
  }
  if (digest === digestOf(record, properties, topic)) return mark
  // The original may have had no id.
  properties.delete('UNIQ_KEY')
  return digest === digestOf(record, properties, topic) ? mark : undefined
}

function digestOf(record: MessageRecord, properties: ReadonlyMap<string, string>, topic: string): string {
  const { flag, sysFlag, bornMs, reconsumeTimes, body } = record
  const kept = [...properties]
    .filter(([name]) => isStable(name))
    .sort(([one], [other]) => (one < other ? -1 : 1))
  const facts = [
    topic,
    flag,
    sysFlag & SYS_FLAG_COMPRESSED,
    Math.max(0, bornMs),
    Math.max(0, reconsumeTimes),
    kept,
  ]
  return createHash('sha256').update(JSON.stringify(facts)).update(body).digest('hex').slice(0, 16)
}

function isStable(name: string): boolean {
  if (STABLE.includes(name)) return true
  const bytes = Buffer.from(name)
  return !(name === MARK || /^(?:__|TIMER_|TRANSACTION_)/.test(name) || isReservedKey(bytes, 0, bytes.length))
}
