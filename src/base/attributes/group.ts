/** The settings of a consumer group. The start position and the back-off span several fields, so no table holds them. */
import {
  ATTEMPTS_MAX,
  DELIVERY_ATTEMPTS_DEFAULT,
  DELIVERY_RATE_MAX,
  LITE_SUBSCRIPTION_QUOTA,
  LITE_SUBSCRIPTION_QUOTA_MAX,
  PRIORITY_FACTOR_MAX,
  QUEUES_PER_SMALL_TOPIC_MAX,
} from '../limits.ts'
import { countText } from '../text/count-text.ts'
import { type Attributes, defaultsAboveLevel, type Settings, settingsIn } from './attribute.ts'

const ATTEMPTS_HELP = 'delivery attempts before a message becomes a dead letter'
const FACTOR_HELP = `percentage of receives served by priority (initially ${PRIORITY_FACTOR_MAX})`
const QUOTA_HELP = `lite topic subscriptions per client (initially ${LITE_SUBSCRIPTION_QUOTA})`
const PAUSE_HELP = 'deliver no messages to the group'
const BROADCAST_HELP = 'refuse the pulls of broadcasting classic consumers'
const RETRY_QUEUES_HELP = 'queues of the retry topic of classic consumers (initially 1)'
const RATE_HELP = 'deliver at most N messages per second in each broker group; 0 for no limit'
const IN_FLIGHT_HELP = 'deliver no more while N messages are unacknowledged in a broker group; 0 for no limit'
const WILDCARD_HELP = 'share all lite topics of the parent topic among the clients, which subscribe to none'
const TAKEOVER_HELP =
  'with --lite-exclusive, a client that takes a lite topic over starts at its oldest message'
const UNSUBSCRIBE_HELP = 'return to the oldest message of a lite topic when a client unsubscribes from it'
const UNORDERED_HELP =
  'deliver the messages of a message group in parallel and in any order; no effect with --fifo'
const INT32_MAX = 2 ** 31 - 1

/** The attributes that have a fixed place in every format. */
export const GROUP_DELIVERY = {
  attemptsMax: {
    kind: 'count',
    default: DELIVERY_ATTEMPTS_DEFAULT,
    min: 1,
    max: ATTEMPTS_MAX,
    refusal: `a group has 1 to ${ATTEMPTS_MAX} attempts`,
    flag: '--attempts <N>',
    help: { create: `${ATTEMPTS_HELP} (default: ${DELIVERY_ATTEMPTS_DEFAULT})`, update: ATTEMPTS_HELP },
    label: { en: 'Delivery attempts', zh: '最大投递次数' },
    hint: { en: 'After these, a message becomes a dead letter.', zh: '超过后消息进入死信队列。' },
  },
  fifo: {
    kind: 'boolean',
    default: false,
    flag: '--fifo',
    help: { create: 'deliver each message group in batches, and other messages in the order of their queue' },
    label: { en: 'Deliver all messages in order (FIFO)', zh: '按顺序投递所有消息（FIFO）' },
  },
  liteExclusive: {
    kind: 'boolean',
    default: false,
    flag: '--lite-exclusive',
    help: { create: 'deliver a lite topic only to its most recent subscriber' },
    label: {
      en: 'Deliver a lite topic only to its most recent subscriber',
      zh: '轻量主题仅投递给最近的订阅者',
    },
  },
} satisfies Attributes

/** The attributes that are stored only if one differs from its default. Each `name` is that of RocketMQ's attribute. */
export const GROUP_NAMED_OPTIONS = {
  priorityFactor: {
    kind: 'count',
    name: 'priority.factor',
    default: PRIORITY_FACTOR_MAX,
    min: 0,
    max: PRIORITY_FACTOR_MAX,
    suffix: '%',
    flag: '--priority-factor <N>',
    help: { create: FACTOR_HELP, update: FACTOR_HELP },
    sentence: (factor) => `${factor}% of its receives are served by priority.`,
    label: { en: 'Priority factor', zh: '优先级因子' },
    hint: { en: 'The percentage of receives served by priority.', zh: '按优先级处理的接收请求所占百分比。' },
  },
  liteSubscriptionQuota: {
    kind: 'count',
    name: 'lite.sub.client.quota',
    default: LITE_SUBSCRIPTION_QUOTA,
    min: 1,
    max: LITE_SUBSCRIPTION_QUOTA_MAX,
    flag: '--lite-quota <N>',
    help: { create: QUOTA_HELP, update: QUOTA_HELP },
    sentence: (quota) => `A client can subscribe to at most ${quota} lite topic${quota === '1' ? '' : 's'}.`,
    label: { en: 'Lite topics per client', zh: '每个客户端的轻量主题数' },
  },
} satisfies Attributes

/** The attributes of format level 11. New ones go here. An update that omits one keeps its value. */
export const GROUP_TAGGED_OPTIONS = {
  paused: {
    kind: 'boolean',
    tag: 1,
    default: false,
    flag: '--paused',
    help: { create: PAUSE_HELP, update: PAUSE_HELP },
    sentence: () => 'It is paused.',
    label: { en: 'Paused', zh: '暂停消费' },
  },
  denyBroadcast: {
    kind: 'boolean',
    tag: 2,
    default: false,
    flag: '--deny-broadcast',
    help: { create: BROADCAST_HELP, update: BROADCAST_HELP },
    sentence: () => 'Broadcasting consumers are refused.',
    label: { en: 'Refuse broadcasting consumers', zh: '禁止广播消费' },
  },
  retryQueueCount: {
    kind: 'count',
    tag: 3,
    name: 'retryQueueNums',
    default: 1,
    min: 1,
    max: QUEUES_PER_SMALL_TOPIC_MAX,
    flag: '--retry-queues <N>',
    help: { create: RETRY_QUEUES_HELP, update: RETRY_QUEUES_HELP },
    sentence: (count) => `Retries of classic consumers go to ${count} queues.`,
    label: { en: 'Retry queue count', zh: '重试队列数' },
  },
  // RocketMQ's broker only stores and reports the next three, unless it serves reads from replicas.
  consumeFromMinDisabled: {
    kind: 'boolean',
    tag: 4,
    default: false,
    help: {},
    label: { en: 'consumeFromMinEnable=false', zh: 'consumeFromMinEnable=false' },
  },
  consumeTimeoutMinute: {
    kind: 'count',
    tag: 5,
    default: 15,
    min: 0,
    max: INT32_MAX,
    help: {},
    label: { en: 'consumeTimeoutMinute', zh: 'consumeTimeoutMinute' },
  },
  whichBrokerWhenConsumeSlowly: {
    kind: 'count',
    tag: 6,
    default: 1,
    min: 0,
    max: INT32_MAX,
    help: {},
    label: { en: 'whichBrokerWhenConsumeSlowly', zh: 'whichBrokerWhenConsumeSlowly' },
  },
  // Tag 7 is retired (`group-policy.ts`).
  deliveryRateMax: {
    kind: 'count',
    tag: 8,
    level: 18,
    name: 'the delivery rate',
    default: 0,
    min: 0,
    max: DELIVERY_RATE_MAX,
    flag: '--rate <N>',
    help: { create: RATE_HELP, update: RATE_HELP },
    sentence: (rate) =>
      `Each broker group delivers at most ${countText(Number(rate), 'message')} per second.`,
    label: { en: 'Delivery rate limit', zh: '投递速率上限' },
    hint: {
      en: 'Messages per second in each broker group; 0 for no limit.',
      zh: '每个 Broker 组每秒的消息数；0 表示不限制。',
    },
  },
  inFlightMax: {
    kind: 'count',
    tag: 9,
    level: 18,
    name: 'the limit of messages in flight',
    default: 0,
    min: 0,
    max: DELIVERY_RATE_MAX,
    flag: '--in-flight <N>',
    help: { create: IN_FLIGHT_HELP, update: IN_FLIGHT_HELP },
    sentence: (count) => `Each broker group has at most ${count} of its messages in flight.`,
    label: { en: 'In-flight limit', zh: '处理中消息上限' },
    hint: {
      en: 'Unacknowledged messages in each broker group; 0 for no limit.',
      zh: '每个 Broker 组中未确认的消息数；0 表示不限制。',
    },
  },
  liteWildcard: {
    kind: 'boolean',
    tag: 10,
    level: 18,
    name: 'lite.sub.wildcard',
    default: false,
    flag: '--lite-wildcard',
    help: { create: WILDCARD_HELP, update: WILDCARD_HELP },
    sentence: () => 'Its clients share all lite topics.',
    label: { en: 'Share all lite topics among the clients', zh: '所有轻量主题由各客户端共同消费' },
  },
  liteResetOnTakeover: {
    kind: 'boolean',
    tag: 11,
    level: 18,
    name: 'lite.sub.reset.offset.exclusive',
    default: false,
    flag: '--lite-reset-on-takeover',
    help: { create: TAKEOVER_HELP, update: TAKEOVER_HELP },
    sentence: () => 'A takeover replays a lite topic from its oldest message.',
    label: { en: 'Replay a lite topic after a takeover', zh: '接管轻量主题后从最早的消息重新消费' },
  },
  liteResetOnUnsubscribe: {
    kind: 'boolean',
    tag: 12,
    level: 18,
    name: 'lite.sub.reset.offset.unsubscribe',
    default: false,
    flag: '--lite-reset-on-unsubscribe',
    help: { create: UNSUBSCRIBE_HELP, update: UNSUBSCRIBE_HELP },
    sentence: () => 'Unsubscribing replays a lite topic from its oldest message.',
    label: {
      en: 'Replay a lite topic after a client unsubscribes',
      zh: '取消订阅轻量主题后从最早的消息重新消费',
    },
  },
  // RocketMQ bounds a queue of notifications with it. The planner here needs no such queue, so it is only stored and reported.
  liteEventsMax: {
    kind: 'count',
    tag: 13,
    level: 18,
    name: 'lite.sub.client.max.event.cnt',
    default: 400,
    min: 10,
    max: INT32_MAX,
    help: {},
    label: { en: 'lite.sub.client.max.event.cnt', zh: 'lite.sub.client.max.event.cnt' },
  },
  unordered: {
    kind: 'boolean',
    tag: 14,
    level: 19,
    name: 'unordered delivery',
    default: false,
    flag: '--unordered',
    help: { create: UNORDERED_HELP, update: UNORDERED_HELP },
    sentence: () => 'It ignores the order of message groups.',
    label: { en: 'Ignore the order of message groups', zh: '忽略消息组的顺序' },
  },
} satisfies Attributes

export const GROUP_OPTIONS = { ...GROUP_NAMED_OPTIONS, ...GROUP_TAGGED_OPTIONS }

export const GROUP_ATTRIBUTES = { ...GROUP_DELIVERY, ...GROUP_OPTIONS }

/** A list of delays, an exponential back-off with all three of its fields, or neither for RocketMQ's default retry delays. */
export interface BackoffSettings {
  /** The delay of each retry. The last one applies to all further retries. */
  readonly backoffDelaysMs: readonly number[]
  readonly backoffInitialMs: number
  readonly backoffMaxMs: number
  readonly backoffMultiplier: number
}

export type GroupSettings = Settings<typeof GROUP_ATTRIBUTES> & BackoffSettings

/** All that `UpdateGroup` sets, from a protobuf message. */
export function groupSettingsIn(message: Partial<GroupSettings> | null): GroupSettings {
  const {
    backoffDelaysMs = [],
    backoffInitialMs = 0,
    backoffMaxMs = 0,
    backoffMultiplier = 0,
  } = message ?? {}
  const backoff = { backoffDelaysMs, backoffInitialMs, backoffMaxMs, backoffMultiplier }
  return { ...settingsIn(GROUP_ATTRIBUTES, message), ...backoff }
}

/**
 * Omits the options that state a format level, which each broker group then keeps. An update must not resend them, because the
 * copies differ while one broker group is below that level.
 */
export function withoutLeveledOptions<T extends object>(settings: T): T {
  const leveled = defaultsAboveLevel(GROUP_OPTIONS, 0)
  return Object.fromEntries(Object.entries(settings).filter(([key]) => !(key in leveled))) as T
}
