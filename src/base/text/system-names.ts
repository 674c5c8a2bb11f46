/** Names that RocketMQ reserves. Clients cannot use them, so operators cannot create them. Pure. */

const SYSTEM_TOPIC_PREFIX = 'rmq_sys_'
const SYSTEM_GROUP_PREFIX = 'CID_RMQ_SYS_'

/** The one system topic that can exist here: classic clients send their traces to it. */
export const TRACE_TOPIC = 'RMQ_SYS_TRACE_TOPIC'

const SYSTEM_TOPICS: ReadonlySet<string> = new Set([
  'TBW102',
  'SCHEDULE_TOPIC_XXXX',
  'BenchmarkTest',
  'RMQ_SYS_TRANS_HALF_TOPIC',
  TRACE_TOPIC,
  'RMQ_SYS_TRANS_OP_HALF_TOPIC',
  'TRANS_CHECK_MAX_TIME_TOPIC',
  'SELF_TEST_TOPIC',
  'OFFSET_MOVED_EVENT',
  'CHECKPOINT_TOPIC',
])

/** As RocketMQ's `TopicValidator.isSystemTopic`. */
export function isSystemTopic(name: string): boolean {
  return SYSTEM_TOPICS.has(name) || name.startsWith(SYSTEM_TOPIC_PREFIX)
}

/** As RocketMQ's `MixAll.isSysConsumerGroup`. */
export function isSystemGroup(name: string): boolean {
  return name.startsWith(SYSTEM_GROUP_PREFIX)
}
