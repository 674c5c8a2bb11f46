/** Reads the JSON bodies of consumers' requests: heartbeats, filter checks, queue locks, assignments and batches of receipts. */
import { z } from 'zod'
import { BrokerError } from '../../../base/errors.ts'
import { REQUEST_FIELDS_MAX } from '../../../base/limits.ts'
import { RETRY_PREFIX } from '../../../broker/api/catalog.ts'
import type { Command } from '../api.ts'
import { decodeRequestBody } from '../codec/fastjson.ts'
import {
  EXPRESSION_LENGTH_MAX,
  GROUPS_PER_CONNECTION_MAX,
  NAME_LENGTH_MAX,
  SUBSCRIPTIONS_MAX,
} from './limits.ts'

/** `SubscriptionData`, without the fields that are derived from `subString`. */
export interface Subscription {
  readonly topic: string
  readonly subString: string
  /** `TAG` or `SQL92`; others are refused where the filter is parsed. */
  readonly expressionType: string
  /** When the client subscribed, as `subscriptionVersion` gives it. */
  readonly subVersion: number
  /** If true, `subString` names a Java class. */
  readonly classFilterMode?: boolean | undefined
}

/** `ConsumerData`. */
export interface ConsumerData {
  readonly groupName: string
  /** `CONSUME_PASSIVELY` (push) or `CONSUME_ACTIVELY` (pull and lite pull). */
  readonly consumeType: string
  /** `CLUSTERING` or `BROADCASTING`. */
  readonly messageModel: string
  readonly consumeFromWhere: string
  readonly subscriptionDataSet: readonly Subscription[]
}

/** `HeartbeatData`. */
export interface Heartbeat {
  readonly clientID: string
  readonly producerDataSet: readonly { readonly groupName: string }[]
  readonly consumerDataSet: readonly ConsumerData[]
}

const name = z.string().min(1).max(NAME_LENGTH_MAX)

/** Stops at the first invalid item. `z.array` would build an issue for each, which costs far more than their bytes. */
function listOf<Item extends z.ZodType>(item: Item, lengthMax: number): z.ZodType<z.output<Item>[]> {
  return z
    .array(z.unknown())
    .max(lengthMax)
    .nullish()
    .transform((inputs, context) => {
      const items: z.output<Item>[] = []
      for (const input of inputs ?? []) {
        const result = item.safeParse(input)
        if (result.success) items.push(result.data)
        else {
          const { path = [], message } = result.error.issues[0] ?? {}
          context.issues.push({ code: 'custom', input, path: [items.length, ...path], message })
          break
        }
      }
      return items
    })
}

/** A Java enum. The C++ client sends its ordinal, and the Go client can send an empty name. */
function constantOf(names: readonly [string, ...string[]]): z.ZodType<string> {
  return z
    .union([z.string().max(NAME_LENGTH_MAX), z.number()])
    .nullish()
    .transform((value) => (typeof value === 'number' ? names[value] : value) || names[0])
}

const subscription = z.object({
  topic: name,
  subString: z
    .string()
    .max(EXPRESSION_LENGTH_MAX)
    .nullish()
    .transform((text) => text ?? '*'),
  expressionType: constantOf(['TAG']),
  classFilterMode: z.boolean().optional().catch(false),
  subVersion: z
    .union([z.number(), z.bigint(), z.string().regex(/^\d{1,19}$/)])
    .nullish()
    .transform((version) => subscriptionVersion(Number(version ?? 0))),
})

const heartbeat = z.object({
  clientID: name,
  producerDataSet: listOf(
    z.object({ groupName: z.string().max(NAME_LENGTH_MAX) }),
    GROUPS_PER_CONNECTION_MAX,
  ),
  consumerDataSet: listOf(
    z
      .object({
        groupName: name,
        consumeType: constantOf(['CONSUME_ACTIVELY', 'CONSUME_PASSIVELY']),
        messageModel: constantOf(['BROADCASTING', 'CLUSTERING']).transform((model) => model.toUpperCase()),
        consumeFromWhere: constantOf([
          'CONSUME_FROM_LAST_OFFSET',
          'CONSUME_FROM_LAST_OFFSET_AND_FROM_MIN_WHEN_BOOT_FIRST',
          'CONSUME_FROM_MIN_OFFSET',
          'CONSUME_FROM_MAX_OFFSET',
          'CONSUME_FROM_FIRST_OFFSET',
          'CONSUME_FROM_TIMESTAMP',
        ]),
        subscriptionDataSet: listOf(subscription, SUBSCRIPTIONS_MAX),
      })
      .transform(withoutPopRetries),
    GROUPS_PER_CONNECTION_MAX,
  ),
})

const filterCheck = z.object({ group: name, subscriptionData: subscription })

const lockRequest = z.object({
  consumerGroup: name,
  clientId: name,
  mqSet: listOf(z.object({ topic: name, brokerName: name, queueId: z.int32().min(0) }), REQUEST_FIELDS_MAX),
})

const assignmentRequest = z.object({
  topic: name,
  consumerGroup: name,
  clientId: name,
  strategyName: constantOf(['AVG']),
  messageModel: constantOf(['CLUSTERING']),
})

const modeRequest = z.object({
  topic: name,
  consumerGroup: name,
  mode: z.enum(['PULL', 'POP']).default('PULL'),
  popShareQueueNum: z.int32().default(0),
})

const timeOrOffset = z
  .int()
  .min(0)
  .max(10 ** 15)

/** `BatchAck`: group, topic, retry mark, first offset, queue id, revive queue id, pop time, invisible time and bit set. */
const batchAck = z.object({
  acks: listOf(
    z.object({
      c: name,
      t: name,
      r: z.enum(['0', '1', '2']),
      so: timeOrOffset,
      q: z.int32().min(0),
      rq: z.int32(),
      pt: timeOrOffset,
      it: timeOrOffset,
      b: z.base64(),
    }),
    REQUEST_FIELDS_MAX,
  ),
})

/** A `subVersion` in milliseconds. Java sends milliseconds and Go nanoseconds, which are not safe integers. */
export function subscriptionVersion(sent: number): number {
  const ms = sent > Number.MAX_SAFE_INTEGER ? sent / 1e6 : sent
  return Math.max(0, Math.min(Math.floor(ms), Number.MAX_SAFE_INTEGER))
}

/** The body of HEART_BEAT. Throws BAD_REQUEST, as the other readers do. */
export function heartbeatOf(command: Command): Heartbeat {
  return read(heartbeat, command)
}

/** The body of CHECK_CLIENT_CONFIG. */
export function filterCheckOf(command: Command): z.output<typeof filterCheck> {
  return read(filterCheck, command)
}

/** The body of LOCK_BATCH_MQ and UNLOCK_BATCH_MQ. */
export function lockRequestOf(command: Command): z.output<typeof lockRequest> {
  return read(lockRequest, command)
}

/** The body of QUERY_ASSIGNMENT. */
export function assignmentRequestOf(command: Command): z.output<typeof assignmentRequest> {
  return read(assignmentRequest, command)
}

/** The body of SET_MESSAGE_REQUEST_MODE. */
export function modeRequestOf(command: Command): z.output<typeof modeRequest> {
  return read(modeRequest, command)
}

/** The body of BATCH_ACK_MESSAGE. */
export function batchAckOf(command: Command): z.output<typeof batchAck> {
  return read(batchAck, command)
}

/**
 * A consumer that the broker tells to pull a topic also subscribes to `%RETRY%group_topic`, where RocketMQ keeps the retries
 * of its pops. Here they are in `%RETRY%group`, and the name would belong to the group `group_topic`.
 */
function withoutPopRetries(data: ConsumerData): ConsumerData {
  const { groupName, subscriptionDataSet: all } = data
  const names = new Set(all.map(({ topic }) => `${RETRY_PREFIX}${groupName}_${topic}`))
  return { ...data, subscriptionDataSet: all.filter(({ topic }) => !names.has(topic)) }
}

function read<Schema extends z.ZodType>(schema: Schema, { body }: Command): z.output<Schema> {
  const result = schema.safeParse(decodeRequestBody(body))
  if (result.success) return result.data
  const [issue] = result.error.issues
  throw new BrokerError('BAD_REQUEST', `the body is invalid at "${issue?.path.join('.')}": ${issue?.message}`)
}
