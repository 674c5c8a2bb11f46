/**
 * The traffic counters under RocketMQ's names. While the limit allows, idle topics and subscriptions have counters at 0 on
 * every member: `rate` ignores the first value of a series, so it would miss the first messages under a new leader.
 */
import type { Histogram } from '../../base/health/metrics.ts'
import { isSystemTopic } from '../../base/text/system-names.ts'
import {
  holdsOldMessages,
  MESSAGE_TYPE_NORMAL,
  messageTypeName,
  TOPIC_TYPE_MIXED,
} from '../../broker/api/catalog.ts'
import { topicsReadBy } from '../../broker/api/delivery.ts'
import {
  subscribedTopic,
  SubscriptionCounts,
  TopicCounts,
  type Traffic,
  type Volume,
} from '../../broker/api/queries.ts'
import type { MachineView } from '../../broker/api/state.ts'
import type { Family, Labels, Sample } from '../../observe/prometheus.ts'
import { OTHER, subscriptionLabels } from './labels.ts'

const IDLE_TOPIC = new TopicCounts()
const IDLE_SUBSCRIPTION = new SubscriptionCounts()

interface TopicRow {
  readonly topic: string
  /** The type of the topic; `undefined` if it takes no sends. */
  readonly type: number | undefined
  readonly counts: TopicCounts
}

interface SubscriptionRow {
  readonly topic: string
  readonly group: string
  readonly counts: SubscriptionCounts
}

/** Sends, transactions and timers, by topic. */
export function topicFamilies(view: MachineView, traffic: Traffic): Family[] {
  const rows = topicRows(view, traffic)
  const sent = rows.flatMap(sentByType)
  const ended = rows.filter(({ counts }) => counts.transactionTimes !== undefined)
  const delayed = rows.filter(({ counts }) => counts.delays !== undefined || counts.timersFired > 0)
  const byTopic = <T>(of: readonly TopicRow[], value: (counts: TopicCounts) => T): Sample<T>[] =>
    of.map(({ topic, counts }) => ({ labels: { topic }, value: value(counts) }))
  return [
    counter(
      'rocketmq_messages_in_total',
      'Messages stored.',
      sent.map(({ labels, value }) => ({ labels, value: value?.count ?? 0 })),
    ),
    counter(
      'rocketmq_throughput_in_total',
      'Bytes of the messages stored.',
      sent.map(({ labels, value }) => ({ labels, value: value?.sum ?? 0 })),
    ),
    histogram('rocketmq_message_size', 'Sizes of the messages stored, in bytes.', sent),
    counter(
      'rocketmq_commit_messages_total',
      'Transactions committed.',
      byTopic(ended, (of) => of.commits),
    ),
    counter(
      'rocketmq_rollback_messages_total',
      'Transactions rolled back.',
      byTopic(ended, (of) => of.rollbacks),
    ),
    histogram(
      'rocketmq_finish_message_latency_milliseconds',
      'Time from a half message to its commit or rollback, in seconds as in RocketMQ.',
      byTopic(ended, (of) => of.transactionTimes),
    ),
    counter(
      'rocketmq_timer_enqueue_total',
      'Delayed messages that were scheduled.',
      byTopic(delayed, (of) => of.delays?.count ?? 0),
    ),
    counter(
      'rocketmq_timer_dequeue_total',
      'Delayed messages that entered a queue.',
      byTopic(delayed, (of) => of.timersFired),
    ),
    histogram(
      'rocketmq_delay_message_latency_seconds',
      'Requested delays.',
      byTopic(delayed, (of) => of.delays),
    ),
  ]
}

/** Deliveries and dead letters, by consumer group and topic. */
export function subscriptionFamilies(view: MachineView, traffic: Traffic): Family[] {
  const rows = subscriptionRows(view, traffic)
  const delivered = rows.flatMap(({ topic, group, counts }) => [
    { labels: subscriptionLabels(topic, group, false), volume: counts.first },
    { labels: subscriptionLabels(topic, group, true), volume: counts.retried },
  ])
  const of = (unit: keyof Volume): Sample<number>[] =>
    delivered.map(({ labels, volume }) => ({ labels, value: volume[unit] }))
  return [
    counter('rocketmq_messages_out_total', 'Messages delivered.', of('messages')),
    counter('rocketmq_throughput_out_total', 'Bytes of the messages delivered.', of('bytes')),
    counter(
      'rocketmq_send_to_dlq_messages_total',
      'Messages that became dead letters.',
      rows.map(({ topic, group, counts }) => ({
        labels: subscriptionLabels(topic, group),
        value: counts.deadLetters,
      })),
    ),
  ]
}

/** With a limit of 0 the operator has asked for totals only, so nothing counts as an overflow. */
export function overflowFamily({ overflows, labelSetsMax }: Traffic): Family {
  return counter(
    'rocketmq_dledger_metrics_overflow_total',
    'Counter updates that went to an overflow series because of metrics.labelSetsMax.',
    Object.entries(overflows).map(([kind, value]) => ({
      labels: { kind },
      value: labelSetsMax === 0 ? 0 : value,
    })),
  )
}

function topicRows(view: MachineView, traffic: Traffic): TopicRow[] {
  const counted = traffic.topics()
  const rows: TopicRow[] = []
  let idleLeft = traffic.labelSetsMax - counted.size
  let overflows = traffic.overflows.topic > 0
  for (const { id, name, messageType } of view.topics()) {
    const counts = counted.get(id)
    if (counts === undefined && idleLeft <= 0) {
      overflows ||= !holdsOldMessages(name)
      continue
    }
    const type = holdsOldMessages(name) ? undefined : messageType
    if (counts === undefined && type === undefined) continue
    if (counts === undefined) idleLeft--
    rows.push({ topic: name, type, counts: counts ?? IDLE_TOPIC })
  }
  if (overflows) rows.push({ topic: OTHER, type: TOPIC_TYPE_MIXED, counts: traffic.otherTopics })
  return rows
}

/** The size histogram for each message type that a topic has stored. The topic's declared type is always listed. */
function sentByType({ topic, type, counts }: TopicRow): { labels: Labels; value: Histogram | undefined }[] {
  const types = new Set(counts.sizes.flatMap((_, stored) => [stored]))
  if (type !== undefined) types.add(type === TOPIC_TYPE_MIXED ? MESSAGE_TYPE_NORMAL : type)
  const is_system = String(isSystemTopic(topic))
  return Array.from(types, (one) => ({
    labels: { topic, message_type: messageTypeName(one).toLowerCase(), is_system },
    value: counts.sizes[one],
  }))
}

function subscriptionRows(view: MachineView, traffic: Traffic): SubscriptionRow[] {
  const counted = traffic.subscriptions()
  const rows: SubscriptionRow[] = []
  for (const [groupId, ofGroup] of counted) {
    const group = view.groupById(groupId)?.name
    for (const [topicId, counts] of ofGroup) {
      const topic = view.topicById(topicId)?.name
      if (group !== undefined && topic !== undefined) rows.push({ topic, group, counts })
    }
  }
  const other = { topic: OTHER, group: OTHER, counts: traffic.otherSubscriptions }
  for (const group of view.groups()) {
    for (const topic of topicsReadBy(view, group)) {
      if (counted.get(group.id)?.has(topic.id) === true || subscribedTopic(view, topic) !== topic) continue
      if (rows.length >= traffic.labelSetsMax) return [...rows, other]
      rows.push({ topic: topic.name, group: group.name, counts: IDLE_SUBSCRIPTION })
    }
  }
  const { first, retried, deadLetters } = other.counts
  return first.messages + retried.messages + deadLetters > 0 ? [...rows, other] : rows
}

function counter(name: string, help: string, samples: readonly Sample<number>[]): Family {
  return { type: 'counter', name, help, samples }
}

function histogram(name: string, help: string, samples: readonly Sample<Histogram | undefined>[]): Family {
  const used = samples.filter((sample): sample is Sample<Histogram> => sample.value !== undefined)
  return { type: 'histogram', name, help, samples: used }
}
