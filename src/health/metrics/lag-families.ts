/** Consumer lag by group and topic. The subscriptions with the largest lag keep their names; the rest are added up. */
import { allQueuesOf, isRetryTopic } from '../../broker/api/catalog.ts'
import { queueBacklog, topicsReadBy } from '../../broker/api/delivery.ts'
import { subscribedTopic } from '../../broker/api/queries.ts'
import type { GroupId, MachineView, QueueNumber } from '../../broker/api/state.ts'
import type { Family } from '../../observe/prometheus.ts'
import { QUEUES_PER_SMALL_TOPIC_MAX } from '../../base/limits.ts'
import { ADMINISTRATION, type Scheduler } from '../../base/scheduler.ts'
import { OTHER, subscriptionLabels } from './labels.ts'

/** One consumer group on one topic. */
export interface SubscriptionLag {
  /** Identifies the subscription across scrapes. */
  readonly key: string
  readonly groupId: GroupId
  readonly group: string
  readonly topic: string
  readonly isRetry: boolean
  ready: number
  inFlight: number
  /** The lag and the in-flight count, excluding lite topics. */
  readonly withoutLite: { lag: number; inFlight: number }
  /** The queues that have a lag. The list is truncated for a topic with many lite topics. */
  readonly queues: QueueNumber[]
}

/** How long the oldest unconsumed message, and the oldest undelivered one, have been in their queues. */
export interface Ages {
  readonly lagMs: number
  readonly queueingMs: number
}

interface Row extends Pick<SubscriptionLag, 'group' | 'topic' | 'isRetry' | 'ready' | 'inFlight'> {
  readonly ages: Ages | undefined
}

const NO_AGES: Ages = { lagMs: 0, queueingMs: 0 }

/** Reads only memory, over several turns, so the subscriptions are not all read at the same instant. */
export async function measureLags(view: MachineView, scheduler: Scheduler): Promise<SubscriptionLag[]> {
  const lags: SubscriptionLag[] = []
  for (const group of view.groups()) {
    for (const topic of topicsReadBy(view, group)) {
      const lag: SubscriptionLag = {
        key: `${group.id} ${topic.id}`,
        groupId: group.id,
        group: group.name,
        topic: subscribedTopic(view, topic).name,
        isRetry: isRetryTopic(topic.name),
        ready: 0,
        inFlight: 0,
        withoutLite: { lag: 0, inFlight: 0 },
        queues: [],
      }
      let looked = 0
      for (const queue of allQueuesOf(view, topic)) {
        if (looked++ % QUEUES_PER_SMALL_TOPIC_MAX === 0 && scheduler.mustWait(ADMINISTRATION))
          await scheduler.wait(ADMINISTRATION)
        scheduler.charge(1)
        const backlog = queueBacklog(view, group.id, queue)
        if (backlog === undefined || backlog.ready + backlog.inFlight === 0) continue
        lag.ready += backlog.ready
        lag.inFlight += backlog.inFlight
        if (looked <= topic.queues.length) {
          lag.withoutLite.lag += backlog.ready + backlog.inFlight
          lag.withoutLite.inFlight += backlog.inFlight
        }
        if (lag.queues.length < Math.max(topic.queueCount, QUEUES_PER_SMALL_TOPIC_MAX)) lag.queues.push(queue)
      }
      lags.push(lag)
    }
  }
  return lags
}

/** A subscription whose ages have not been measured yet has no latency series. */
export function lagFamilies(
  lags: readonly SubscriptionLag[],
  agesOf: (lag: SubscriptionLag) => Ages | undefined,
  labelSetsMax: number,
): Family[] {
  const known = (lag: SubscriptionLag): Ages | undefined => (lag.queues.length === 0 ? NO_AGES : agesOf(lag))
  const sorted = lags.toSorted((a, b) => b.ready + b.inFlight - (a.ready + a.inFlight))
  const rows: Row[] = sorted.slice(0, labelSetsMax).map((lag) => ({ ...lag, ages: known(lag) }))
  if (sorted.length > labelSetsMax) rows.push(overflowRow(sorted.slice(labelSetsMax), known))
  const labelled = rows.map((row) => ({ row, labels: subscriptionLabels(row.topic, row.group, row.isRetry) }))
  const gauge = (name: string, help: string, of: (row: Row) => number | undefined): Family => ({
    type: 'gauge',
    name: `rocketmq_consumer_${name}`,
    help,
    samples: labelled.flatMap(({ row, labels }) => {
      const value = of(row)
      return value === undefined ? [] : [{ labels, value: Math.round(value) }]
    }),
  })
  return [
    gauge('lag_messages', 'Unconsumed messages: ready plus in flight.', (row) => row.ready + row.inFlight),
    gauge('ready_messages', 'Messages not yet delivered.', (row) => row.ready),
    gauge('inflight_messages', 'Messages delivered and not acknowledged.', (row) => row.inFlight),
    gauge('lag_latency_milliseconds', 'Age of the oldest unconsumed message.', (row) => row.ages?.lagMs),
    gauge(
      'queueing_latency_milliseconds',
      'Age of the oldest undelivered message.',
      (row) => row.ages?.queueingMs,
    ),
  ]
}

function overflowRow(
  lags: readonly SubscriptionLag[],
  agesOf: (lag: SubscriptionLag) => Ages | undefined,
): Row {
  let [ready, inFlight, lagMs, queueingMs] = [0, 0, 0, 0]
  for (const lag of lags) {
    const ages = agesOf(lag) ?? NO_AGES
    ready += lag.ready
    inFlight += lag.inFlight
    lagMs = Math.max(lagMs, ages.lagMs)
    queueingMs = Math.max(queueingMs, ages.queueingMs)
  }
  return { group: OTHER, topic: OTHER, isRetry: false, ready, inFlight, ages: { lagMs, queueingMs } }
}
