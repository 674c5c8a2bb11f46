/** Translates between RocketMQ's `TopicConfig` and the settings of a topic, for mqadmin and for `import`. */
import { z } from 'zod'
import { queueCountsOf, TOPIC_TYPES, type TopicSettings } from '../../base/attributes/topic.ts'
import { BrokerError } from '../../base/errors.ts'
import { MINUTE_MS } from '../../base/units.ts'
import {
  MESSAGE_TYPE_LITE,
  messageTypeName,
  PERMISSION_NONE,
  PERMISSION_READ,
  PERMISSION_READ_WRITE,
  PERMISSION_WRITE,
} from '../../broker/api/catalog.ts'
import { parseSettings } from './parse-shape.ts'

const READ_BIT = 4
const WRITE_BIT = 2
/** Attribute values that describe what every topic does. */
const IMPLIED_ATTRIBUTES = ['queue.type=SimpleCQ', 'cleanup.policy=DELETE', 'reserve.time=-1']

const TOPIC_CONFIG = z.object({
  readQueueNums: z.int().min(0),
  writeQueueNums: z.int().min(0),
  perm: z.int().min(0).max(15).default(6),
  order: z.boolean().default(false),
  topicFilterType: z.string().nullish(),
  topicSysFlag: z.int().default(0),
  attributes: z.record(z.string(), z.string()).nullish(),
})

export interface ParsedTopicConfig {
  /** The larger of the read and write counts, at least 1. It can exceed the limit of a topic. */
  readonly queueCount: number
  /** How many queues take new messages, from 1 to `queueCount`. A count of 0 is expressed by the permission. */
  readonly writeCount: number
  readonly order: boolean
  readonly permission: number
  /** `undefined` if the configuration does not declare it. */
  readonly messageType: number | undefined
  readonly liteExpirationMs: number | undefined
  /** One sentence for each setting that has no equivalent. */
  readonly unsupported: readonly string[]
}

/** Attribute names may have the `+` of a change request. Throws BAD_REQUEST. */
export function parseTopicConfig(value: unknown): ParsedTopicConfig {
  const config = parseSettings(TOPIC_CONFIG, value, 'the topic configuration', 'ignore')
  const { readQueueNums: read, writeQueueNums: write } = config
  const attributes = Object.entries(config.attributes ?? {}).map(
    ([key, text]) => [key.replace(/^\+/, ''), text] as const,
  )
  const {
    'message.type': type,
    'lite.topic.expiration': expiration,
    ...others
  } = Object.fromEntries(attributes)
  const unsupported = Object.entries(others)
    .map(([key, text]) => `${key}=${text}`)
    .filter((attribute) => !IMPLIED_ATTRIBUTES.includes(attribute))
    .map((attribute) => `the attribute ${attribute} is not supported`)
  if (read > 0 && write > read)
    unsupported.push(
      `a topic cannot have ${write} write queues and ${read} read queues: consumers would miss messages; lower writeQueueNums`,
    )
  if ((config.topicFilterType ?? 'SINGLE_TAG') !== 'SINGLE_TAG')
    unsupported.push('a topicFilterType other than SINGLE_TAG is not supported')
  if (config.topicSysFlag !== 0) unsupported.push('unit topics (topicSysFlag) are not supported')
  return {
    queueCount: Math.max(read, write, 1),
    writeCount: write || Math.max(read, 1),
    order: config.order,
    permission: permissionOf(
      read > 0 && (config.perm & READ_BIT) > 0,
      write > 0 && (config.perm & WRITE_BIT) > 0,
    ),
    messageType: type === undefined || type === 'UNSPECIFIED' ? undefined : topicTypeOf(type),
    liteExpirationMs: expiration === undefined ? undefined : expirationMsOf(expiration),
    unsupported,
  }
}

/** The counts that give a topic, which has `existing` queues now, the read and write counts of a configuration. */
export function queueCountsFor(
  { queueCount: read, writeCount: write }: Pick<ParsedTopicConfig, 'queueCount' | 'writeCount'>,
  existing = 0,
): Pick<TopicSettings, 'queueCount' | 'writeQueueCount' | 'readQueueCount'> {
  const queueCount = Math.max(read, existing)
  return {
    queueCount,
    writeQueueCount: write < queueCount ? write : 0,
    readQueueCount: read < queueCount ? read : 0,
  }
}

/** The `TopicConfig` of a topic. */
export function topicConfigOf(topic: TopicSettings & { readonly name: string }) {
  const { messageType, liteExpirationMs } = topic
  const expires = messageType === MESSAGE_TYPE_LITE && liteExpirationMs > 0
  return {
    topicName: topic.name,
    ...queueCountsOf(topic),
    perm: permissionBits(topic.permission),
    order: topic.order,
    topicFilterType: 'SINGLE_TAG',
    topicSysFlag: 0,
    attributes: {
      'message.type': messageTypeName(messageType),
      ...(expires && { 'lite.topic.expiration': String(liteExpirationMs / MINUTE_MS) }),
    },
  }
}

/** RocketMQ's `perm` for the permission of a topic. */
export function permissionBits(permission: number): number {
  if (permission === PERMISSION_READ_WRITE) return READ_BIT | WRITE_BIT
  if (permission === PERMISSION_READ) return READ_BIT
  return permission === PERMISSION_WRITE ? WRITE_BIT : 0
}

function permissionOf(isReadable: boolean, isWritable: boolean): number {
  if (isReadable) return isWritable ? PERMISSION_READ_WRITE : PERMISSION_READ
  return isWritable ? PERMISSION_WRITE : PERMISSION_NONE
}

function topicTypeOf(name: string): number {
  const type = new Map(Object.entries(TOPIC_TYPES)).get(name)
  if (type !== undefined) return type
  throw new BrokerError('BAD_REQUEST', `message.type must be one of ${Object.keys(TOPIC_TYPES).join(', ')}`)
}

function expirationMsOf(minutes: string): number {
  if (minutes === '-1') return 0
  if (/^\d{1,9}$/.test(minutes)) return Number(minutes) * MINUTE_MS
  throw new BrokerError('BAD_REQUEST', 'lite.topic.expiration must be a number of minutes')
}
