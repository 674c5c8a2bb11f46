/** The settings of a topic. */
import {
  LITE_EXPIRATION_MS_MAX,
  LITE_EXPIRATION_UNIT_MS,
  QUEUES_PER_TOPIC_DEFAULT,
  QUEUES_PER_TOPIC_MAX,
} from '../limits.ts'
import type { Attributes, Settings } from './attribute.ts'
import { TOPIC_TYPES } from './topic-types.ts'

export { TOPIC_TYPES }

/** What a topic is to AMQP and JMS clients. An `undecided` one is a queue until its first receiver decides its kind. */
export const DESTINATION_KINDS = { none: 0, queue: 1, topic: 2, undecided: 3 }

/**
 * Whether a topic's own retention outranks the size limit while it exceeds `retention.hours`. It is `guaranteed` if it exceeded
 * that time when it was set. A retention from below format level 17 has `none` at first, and counts as guaranteed meanwhile.
 */
export const RETENTION_KINDS = { none: 0, guaranteed: 1, bestEffort: 2 }

const EXPIRATION_HELP = 'idle time after which a lite topic is deleted: 1m to 30d, or "default" (LITE topics)'

/** The attributes that an update can set, and that all copies of a topic in a cluster share. A new one needs a tag. */
export const TOPIC_RULES = {
  permission: {
    kind: 'choice',
    // As in apache.rocketmq.v2.Permission.
    choices: { none: 1, read: 2, write: 3, 'read-write': 4 },
    default: 4,
    flag: '--permission <WHAT>',
    help: { update: 'operations that clients may perform' },
    sentence: (permission) => `Permission: ${permission}.`,
    label: { en: 'Permission', zh: '权限' },
    choiceLabels: {
      none: { en: 'Closed', zh: '已关闭' },
      read: { en: 'Read only', zh: '只读' },
      write: { en: 'Write only', zh: '只写' },
      'read-write': { en: 'Read and write', zh: '读写' },
    },
  },
  retentionMs: {
    kind: 'duration',
    default: 0,
    max: 10 * 365 * 24 * 3_600_000,
    refusal: 'messages stay for ten years at most',
    zero: { word: 'log', label: { en: 'Log default', zh: '与日志相同' } },
    examples: 'a time such as 30m, 12h or 3d',
    flag: '--retention <TIME>',
    help: { update: 'retention time, such as 12h, or "log" for that of the log' },
    sentence: (time) => `Messages are retained for ${time}.`,
    label: { en: 'Retention', zh: '保留时长' },
    hint: {
      en: 'For example 12h. Leave empty for the retention of the log.',
      zh: '例如 12h。留空则使用日志的保留时长。',
    },
  },
  retentionKind: {
    kind: 'choice',
    tag: 7,
    name: 'retention kind',
    choices: RETENTION_KINDS,
    default: RETENTION_KINDS.none,
    help: {},
    sentence: (kind) =>
      kind === 'guaranteed'
        ? 'While that exceeds retention.hours, the size limit does not delete them.'
        : 'The size limit can delete them earlier.',
    label: { en: 'retention kind', zh: '保留类型' },
  },
  liteExpirationMs: {
    kind: 'duration',
    name: 'lite.topic.expiration',
    isLiteOnly: true,
    default: 0,
    max: LITE_EXPIRATION_MS_MAX,
    step: LITE_EXPIRATION_UNIT_MS,
    refusal: 'lite.topic.expiration is whole minutes, from one minute to 30 days',
    zero: { word: 'default', label: { en: 'Default', zh: '默认' } },
    examples: 'whole minutes such as 30m, 12h or 30d',
    flag: '--lite-expiration <TIME>',
    help: { create: EXPIRATION_HELP, update: EXPIRATION_HELP },
    label: { en: 'Lite topic expiration', zh: '轻量主题过期时间' },
    hint: {
      en: 'The idle time after which a lite topic is deleted, 1m to 30d. Leave empty for the default.',
      zh: '轻量主题空闲超过该时长后被删除，范围 1m 至 30d。留空使用默认值。',
    },
  },
  writeQueueCount: {
    kind: 'count',
    tag: 1,
    name: 'the write queue count',
    default: 0,
    min: 0,
    max: QUEUES_PER_TOPIC_MAX,
    flag: '--write-queues <N>',
    help: { update: 'put new messages only into the first N queues; 0 for all' },
    sentence: (count) => `Write queue count: ${count}.`,
    label: { en: 'Write queue count', zh: '写队列数' },
    zeroLabel: { en: 'All', zh: '全部' },
    hint: { en: 'How many take new messages; 0 for all.', zh: '接收新消息的队列数，0 表示全部。' },
  },
  readQueueCount: {
    kind: 'count',
    tag: 2,
    name: 'the read queue count',
    default: 0,
    min: 0,
    max: QUEUES_PER_TOPIC_MAX,
    flag: '--read-queues <N>',
    help: { update: 'show only the first N queues to classic consumers; 0 for all' },
    sentence: (count) => `Read queue count: ${count}.`,
    label: { en: 'Read queue count', zh: '读队列数' },
    zeroLabel: { en: 'All', zh: '全部' },
    hint: { en: 'How many classic consumers see; 0 for all.', zh: '经典消费者可见的队列数，0 表示全部。' },
  },
  // RocketMQ's `TopicConfig.order`, which its tools set and show.
  order: {
    kind: 'boolean',
    tag: 3,
    default: false,
    help: {},
    label: { en: 'order', zh: 'order' },
  },
  destination: {
    kind: 'choice',
    tag: 4,
    name: 'destination kind',
    choices: DESTINATION_KINDS,
    default: DESTINATION_KINDS.none,
    flag: '--destination <KIND>',
    help: { update: 'what the topic is to JMS and AMQP clients' },
    sentence: (kind) => `JMS destination: ${kind}.`,
    label: { en: 'JMS destination', zh: 'JMS 目的地' },
  },
  keepUnconsumed: {
    kind: 'boolean',
    tag: 5,
    default: false,
    flag: '--keep-unconsumed',
    help: { update: 'keep each message until it is consumed, even for an absent reader on a full disk' },
    sentence: () => 'Messages are kept until they are consumed.',
    label: { en: 'Keep until consumed', zh: '保留至消费完成' },
  },
  jmsPriority: {
    kind: 'boolean',
    tag: 6,
    default: false,
    flag: '--jms-priority',
    help: { update: 'deliver AMQP messages by priority (JMS queues with one queue)' },
    sentence: () => 'AMQP messages are delivered by priority.',
    label: { en: 'JMS priority', zh: 'JMS 优先级' },
  },
} satisfies Attributes

/** The type changes only where that is safe (`topic-changes.ts`), and the queue count only grows. */
export const TOPIC_ATTRIBUTES = {
  messageType: {
    kind: 'choice',
    name: 'topic type',
    choices: TOPIC_TYPES,
    default: TOPIC_TYPES.NORMAL,
    flag: '--type <TYPE>',
    help: { create: 'message type of the topic', update: 'new message type of the topic' },
    label: { en: 'Type', zh: '类型' },
  },
  queueCount: {
    kind: 'count',
    default: QUEUES_PER_TOPIC_DEFAULT,
    min: 1,
    max: QUEUES_PER_TOPIC_MAX,
    refusal: `a topic has 1 to ${QUEUES_PER_TOPIC_MAX} queues`,
    flag: '--queues <N>',
    help: {
      create: `number of queues, 1 to ${QUEUES_PER_TOPIC_MAX} (default: ${QUEUES_PER_TOPIC_DEFAULT}; a LITE topic has 1)`,
      update: 'new number of queues; to shrink a topic, lower --write-queues and then --read-queues',
    },
    label: { en: 'Queues', zh: '队列' },
    hint: {
      en: 'In each broker group. Queues can be added later, but not removed.',
      zh: '每个 Broker 组的队列数。之后只能增加，不能减少。',
    },
  },
  ...TOPIC_RULES,
} satisfies Attributes

export type TopicSettings = Settings<typeof TOPIC_ATTRIBUTES>

/** The queues of a LITE topic hold nothing, because each lite topic has its own. */
export function defaultQueueCount(messageType: number): number {
  return messageType === TOPIC_TYPES.LITE ? 1 : QUEUES_PER_TOPIC_DEFAULT
}

/** How many queues take new messages, and how many classic consumers see. */
export function queueCountsOf(topic: {
  readonly queueCount: number
  readonly writeQueueCount?: number | undefined
  readonly readQueueCount?: number | undefined
}): { readonly writeQueueNums: number; readonly readQueueNums: number } {
  const { queueCount, writeQueueCount = 0, readQueueCount = 0 } = topic
  return { readQueueNums: readQueueCount || queueCount, writeQueueNums: writeQueueCount || queueCount }
}
