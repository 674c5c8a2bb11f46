/** Names that RocketMQ reserves. Clients cannot use them, so operators cannot create them. Pure. */

const SYSTEM_TOPIC_PREFIX = 'rmq_sys_'
const SYSTEM_GROUP_PREFIX = 'CID_RMQ_SYS_'

/** The one system topic that can exist here: classic clients send their traces to it. */
export const TRACE_TOPIC = 'RMQ_SYS_TRACE_TOPIC'
/** Where RocketMQ keeps delayed and half messages. Here only their counts can be asked for. */
export const SCHEDULE_TOPIC = 'SCHEDULE_TOPIC_XXXX'
export const HALF_TOPIC = 'RMQ_SYS_TRANS_HALF_TOPIC'

const SYSTEM_TOPICS: ReadonlySet<string> = new Set([
  'TBW102',
  SCHEDULE_TOPIC,
  'BenchmarkTest',
  HALF_TOPIC,
  TRACE_TOPIC,
  'RMQ_SYS_TRANS_OP_HALF_TOPIC',
  'TRANS_CHECK_MAX_TIME_TOPIC',
  'SELF_TEST_TOPIC',
  'OFFSET_MOVED_EVENT',
  'CHECKPOINT_TOPIC',
])

/** The group under which mqadmin and the dashboard read messages. */
export const TOOLS_GROUP = 'TOOLS_CONSUMER'

/** The consumer groups that every RocketMQ broker creates for itself and its tools. */
const BUILT_IN_GROUPS: ReadonlySet<string> = new Set([
  TOOLS_GROUP,
  'SCHEDULE_CONSUMER',
  'FILTERSRV_CONSUMER',
  '__MONITOR_CONSUMER',
  'SELF_TEST_C_GROUP',
  'CID_ONS-HTTP-PROXY',
  'CID_ONSAPI_PERMISSION',
  'CID_ONSAPI_OWNER',
  'CID_ONSAPI_PULL',
])
/** The proxy of RocketMQ 5 has a topic and a consumer group for its heartbeats. */
const PROXY_HEARTBEATS = 'DefaultHeartBeatSyncerTopic'

/** A topic that a RocketMQ cluster has for itself. `ownNames` are the names of its clusters and brokers. */
export function isBuiltInTopic(name: string, ownNames: readonly string[]): boolean {
  const isNamedAfterIt = ownNames.some((own) => name === own || name === `${own}_REPLY_TOPIC`)
  return isSystemTopic(name) || name.startsWith('RMQ_SYS_') || isNamedAfterIt || name === PROXY_HEARTBEATS
}

/** A consumer group that a RocketMQ cluster has for itself. */
export function isBuiltInGroup(name: string): boolean {
  return isSystemGroup(name) || BUILT_IN_GROUPS.has(name) || name === `CID_${PROXY_HEARTBEATS}`
}

/** As RocketMQ's `TopicValidator.isSystemTopic`. */
export function isSystemTopic(name: string): boolean {
  return SYSTEM_TOPICS.has(name) || name.startsWith(SYSTEM_TOPIC_PREFIX)
}

/** As RocketMQ's `MixAll.isSysConsumerGroup`. */
export function isSystemGroup(name: string): boolean {
  return name.startsWith(SYSTEM_GROUP_PREFIX)
}
