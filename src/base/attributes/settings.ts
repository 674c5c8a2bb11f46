/**
 * The settings that are changed through the log: the configuration keys that apply to a whole broker group, and quotas.
 * The configuration schema, the CLI and the console take their bounds and text from this table. `apply` does not read
 * it, so a key can be added, or a bound changed, without a format level.
 */
import { DELAY_MS_MAX, MESSAGE_BODY_BYTES_MAX, RAISED_BODY_BYTES_MAX } from '../limits.ts'
import { HOUR_MS, MIB } from '../units.ts'
import type { Translation } from './attribute.ts'

const UNBOUNDED = Number.MAX_SAFE_INTEGER

/** Rule: the order never changes, because commands and rows store the index. */
export const SETTING_SCOPES = ['group', 'topic', 'user', 'namespace'] as const
export type SettingScope = (typeof SETTING_SCOPES)[number]

/** What identifies a setting. `name` is that of the topic, user or namespace, and is empty in the scope `group`. */
export interface SettingId {
  readonly scope: SettingScope
  readonly name: string
  readonly key: string
}

export interface Setting extends SettingId {
  readonly value: number
}

export interface SettingChange extends SettingId {
  /** `undefined` unsets the key. */
  readonly value: number | undefined
}

export interface SettingDefinition {
  /** Every value is a whole number. A flag is 0 or 1, and a size is in bytes. */
  readonly kind: 'flag' | 'count' | 'size' | 'milliseconds' | 'hours'
  readonly min: number
  readonly max: number
  readonly scopes: readonly SettingScope[]
  readonly label: Translation
  readonly help: Translation
}

const GROUP = { scopes: ['group'] } as const
const GROUP_FLAG = { ...GROUP, kind: 'flag', min: 0, max: 1 } as const

/** The keys are paths in the configuration file. */
export const GROUP_SETTINGS = {
  'retention.hours': {
    ...GROUP,
    kind: 'hours',
    min: 1,
    max: 1_000_000,
    label: { en: 'Retention time', zh: '保留时间' },
    help: {
      en: 'Older messages are deleted, unless a reader is still owed them.',
      zh: '超过此时间的消息会被删除，除非仍有消费者尚未消费。',
    },
  },
  'retention.hoursMax': {
    ...GROUP,
    kind: 'hours',
    min: 1,
    max: 1_000_000,
    label: { en: 'Maximum retention time', zh: '最长保留时间' },
    help: {
      en: 'Older messages are deleted from the disks, consumed or not, unless their topic keeps them longer.',
      zh: '超过此时间的消息无论是否已消费，都会从磁盘删除，除非其主题设置了更长的保留。',
    },
  },
  'retention.bytes': {
    ...GROUP,
    kind: 'size',
    min: 128 * MIB,
    max: UNBOUNDED,
    label: { en: 'Retention size', zh: '保留大小' },
    help: {
      en: 'While the data directory is larger, the oldest messages are deleted, except those that are kept or owed to a progressing reader.',
      zh: '数据目录超过此大小时，最旧的消息会被删除；被保留的消息，以及仍有进展的消费者尚未消费的消息除外。',
    },
  },
  'retention.awayBytes': {
    ...GROUP,
    kind: 'size',
    min: 0,
    max: UNBOUNDED,
    label: { en: 'Log kept for absent members', zh: '为离线成员保留的日志' },
    help: {
      en: 'Additional log that is kept for absent or lagging members.',
      zh: '为离线或落后的成员额外保留的日志。',
    },
  },
  'topics.autoCreate': {
    ...GROUP_FLAG,
    label: { en: 'Create topics automatically', zh: '自动创建主题' },
    help: { en: 'Create a topic on first use.', zh: '首次使用时创建主题。' },
  },
  'remoting.autoCreateTopics': {
    ...GROUP_FLAG,
    label: { en: 'Create topics for classic producers', zh: '为经典生产者自动创建主题' },
    help: {
      en: 'Create a topic when a classic producer first sends to it.',
      zh: '经典生产者首次发送时创建主题。',
    },
  },
  'remoting.routeGraceMs': {
    ...GROUP,
    kind: 'milliseconds',
    min: 0,
    max: 600_000,
    label: { en: 'Grace period for classic routes', zh: '经典路由宽限期' },
    help: {
      en: 'How long classic sends are still stored after a topic or broker group is closed for sends. Setting it online also shortens running periods.',
      zh: '主题或 broker 组停止写入后，仍然存储经典客户端所发消息的时长。在线设置也会缩短进行中的宽限期。',
    },
  },
  'namespaces.isolate': {
    ...GROUP_FLAG,
    label: { en: 'Isolate namespaces', zh: '隔离命名空间' },
    help: {
      en: 'Give each client namespace its own topics and consumer groups. Stop the clients that have a namespace before a change; their backlog stays under the old names.',
      zh: '让每个客户端命名空间拥有自己的主题和消费者组。更改前请先停止设置了命名空间的客户端；其积压消息仍保留在原名称下。',
    },
  },
  'namespaces.isolateClassic': {
    ...GROUP_FLAG,
    label: { en: 'Isolate classic namespaces', zh: '隔离经典客户端的命名空间' },
    help: {
      en: 'Isolate the namespaces that classic clients set with setNamespaceV2. Stop those clients before a change; their backlog stays under the old names.',
      zh: '隔离经典客户端通过 setNamespaceV2 设置的命名空间。更改前请先停止这些客户端；其积压消息仍保留在原名称下。',
    },
  },
  'groups.autoCreate': {
    ...GROUP_FLAG,
    label: { en: 'Create consumer groups automatically', zh: '自动创建消费者组' },
    help: { en: 'Create a consumer group on first use.', zh: '首次使用时创建消费者组。' },
  },
  'messages.bodyBytesMax': {
    ...GROUP,
    kind: 'size',
    min: MESSAGE_BODY_BYTES_MAX,
    max: RAISED_BODY_BYTES_MAX,
    label: { en: 'Largest message body', zh: '最大消息体' },
    help: {
      en: 'The largest body that a gRPC, classic or HTTP producer may send. Lowering it does not affect stored messages.',
      zh: 'gRPC、经典或 HTTP 生产者可发送的最大消息体。调低此值不影响已存储的消息。',
    },
  },
  'messages.delayMsMax': {
    ...GROUP,
    kind: 'milliseconds',
    min: 0,
    max: DELAY_MS_MAX,
    label: { en: 'Longest delay', zh: '最长延迟' },
    help: { en: 'The longest delay of a message.', zh: '消息的最长延迟时间。' },
  },
  'transactions.checkAfterMs': {
    ...GROUP,
    kind: 'milliseconds',
    min: 1,
    max: HOUR_MS,
    label: { en: 'First transaction check', zh: '首次事务回查' },
    help: {
      en: 'The time from a half message to its first check, unless the message sets one.',
      zh: '从半消息到首次回查的时间；消息自带的时间优先。',
    },
  },
  'transactions.checkIntervalMs': {
    ...GROUP,
    kind: 'milliseconds',
    min: 100,
    max: 24 * HOUR_MS,
    label: { en: 'Transaction check interval', zh: '事务回查间隔' },
    help: { en: 'The time between checks of an unresolved transaction.', zh: '未决事务两次回查之间的时间。' },
  },
  'transactions.checksMax': {
    ...GROUP,
    kind: 'count',
    min: 1,
    max: 1_000_000,
    label: { en: 'Maximum transaction checks', zh: '最大事务回查次数' },
    help: {
      en: 'A transaction is parked after this many checks have reached a producer.',
      zh: '送达生产者的回查达到此次数后，事务即被挂起。',
    },
  },
  'backup.ageHoursMax': {
    ...GROUP,
    kind: 'hours',
    min: 0,
    max: 1_000_000,
    label: { en: 'Maximum backup age', zh: '备份最长间隔' },
    help: {
      en: 'A backup is overdue if the last one is older, or if there is none. 0 means 26 hours, and only after a first backup.',
      zh: '最近的备份超过此时间或没有备份时，备份即为逾期。0 表示 26 小时，且仅在首次备份之后生效。',
    },
  },
  'standby.recoveryPointMsMax': {
    ...GROUP,
    kind: 'milliseconds',
    min: 100,
    max: 720 * HOUR_MS,
    label: { en: 'Recovery point objective', zh: '恢复点目标' },
    help: {
      en: 'A standby site that is further behind is reported as degraded. Sends never wait for it.',
      zh: '备用站点落后超过此时间即报告为降级。发送从不等待备用站点。',
    },
  },
} as const satisfies Record<string, SettingDefinition>

const QUOTA = { scopes: ['user', 'namespace', 'topic'], min: 1, max: UNBOUNDED } as const

/** A quota that is not set is unlimited. */
export const QUOTA_SETTINGS = {
  'quota.messagesPerSecond': {
    ...QUOTA,
    kind: 'count',
    label: { en: 'Messages per second', zh: '每秒消息数' },
    help: { en: 'The most messages that may be sent per second.', zh: '每秒最多可发送的消息数。' },
  },
  'quota.bytesPerSecond': {
    ...QUOTA,
    kind: 'size',
    label: { en: 'Bytes per second', zh: '每秒字节数' },
    help: { en: 'The most bytes that may be sent per second.', zh: '每秒最多可发送的字节数。' },
  },
  'quota.connections': {
    ...QUOTA,
    kind: 'count',
    label: { en: 'Connections', zh: '连接数' },
    help: { en: 'The most open connections that may send.', zh: '最多可同时用于发送的连接数。' },
  },
  'quota.storedBytes': {
    ...QUOTA,
    scopes: ['topic'],
    kind: 'size',
    label: { en: 'Stored bytes', zh: '存储字节数' },
    help: {
      en: 'Sends are refused while the topic stores more.',
      zh: '主题的存储量超过此值时，发送会被拒绝。',
    },
  },
} as const satisfies Record<string, SettingDefinition>

export type GroupSettingKey = keyof typeof GROUP_SETTINGS
export type QuotaKey = keyof typeof QUOTA_SETTINGS

export const GROUP_SETTING_KEYS = Object.keys(GROUP_SETTINGS) as readonly GroupSettingKey[]

/** Stored by an upgrade, so that classic clients keep the topics that hold their backlog until the operator isolates them. */
export const CLASSIC_ISOLATION_OFF: Setting = {
  scope: 'group',
  name: '',
  key: 'namespaces.isolateClassic',
  value: 0,
}

/** The row that records a group's last backup. `view.settings()` omits it, so nothing lists or copies it. */
export const LAST_BACKUP_KEY = 'backup.lastAtMs'

/** The row that exists while a group has no write permission. It is omitted in the same way. */
export const SENDS_CLOSED_KEY = 'sends.closed'

/** The row that records a topic's first namespace while namespaces are not isolated. It is omitted in the same way. */
export const TOPIC_OWNER_KEY = 'namespaces.owner'

/**
 * Each broker group records this key when it is upgraded, so its copies differ for a while. It is omitted in the same way, and
 * broker groups compare its value in effect.
 */
export const ISOLATION_KEY = 'namespaces.isolate'

export function isolationSetting(isOn: boolean): Setting {
  return { scope: 'group', name: '', key: ISOLATION_KEY, value: Number(isOn) }
}

/** Every key that this version knows. */
export const SETTINGS: ReadonlyMap<string, SettingDefinition> = new Map(
  Object.entries({ ...GROUP_SETTINGS, ...QUOTA_SETTINGS }),
)
