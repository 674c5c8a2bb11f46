/** Computes, on the leader, what retention would delete after a change of settings. It runs retention's own rules. */
import { millis, type Millis } from '../../base/brand.ts'
import { presentCount, rangesOutside } from '../../base/gaps.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { Broker } from '../broker.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import { queueBacklog, topicsReadBy } from '../consume/group-lags.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { owedBelow } from '../machine/mqtt/backlog.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicView } from '../machine/view.ts'
import type { Forecast } from '../retention/retention.ts'
import type { GroupSettings } from './group-settings.ts'

/** Stands for all MQTT subscriptions. No topic or consumer group can have these names. */
const MQTT_READERS = { topic: '(any)', consumerGroup: '(MQTT sessions)' }

export interface Deletion {
  readonly deletedBytes: number
  readonly deletedMessages: number
  /** Messages that were never delivered. `consumerGroup` is empty for a topic that no group reads. */
  readonly unread: readonly { topic: string; consumerGroup: string; messages: number }[]
  readonly rolledBackTransactions: number
}

const NOTHING: Deletion = { deletedBytes: 0, deletedMessages: 0, unread: [], rolledBackTransactions: 0 }

/**
 * Nothing, unless `next` deletes more than the settings in effect do. During a grace period, the result is what is
 * deleted when that ends.
 */
export async function previewDeletion(
  broker: Pick<Broker, 'machine' | 'settings' | 'retention' | 'grace' | 'now'>,
  next: GroupSettings,
): Promise<Deletion> {
  const { machine: view, settings, retention, grace } = broker
  const isGraceCut = next.value('retention.graceHours') * HOUR_MS < grace.remainingMs
  const isShorter = next.retention.hours < settings.retention.hours
  const isSmaller = (next.retention.bytes ?? Infinity) < (settings.retention.bytes ?? Infinity)
  if (!isGraceCut && !isShorter && !isSmaller) return NOTHING
  const now = broker.now()
  const baseline = isGraceCut ? millis(0) : now
  const since = (of: GroupSettings, time: Millis): number => time - of.retention.hours * HOUR_MS
  const rolledBackTransactions = [...view.transactions()].filter(
    ({ parked, dueAt }) => parked && dueAt >= since(settings, baseline) && dueAt < since(next, now),
  ).length
  const before = await retention.forecast(settings.retention, baseline)
  const after = await retention.forecast(next.retention, now)
  const trimsMore = (['minOffsets', 'gapEnds'] as const).some((ends) =>
    [...after[ends]].some(([queue, end]) => end > (before[ends].get(queue) ?? 0)),
  )
  if (after.bytes <= before.bytes && !trimsMore) return { ...NOTHING, rolledBackTransactions }
  return { deletedBytes: after.bytes, ...countMessages(view, after), rolledBackTransactions }
}

function countMessages(
  view: MachineView,
  { minOffsets: ends, gapEnds }: Forecast,
): Pick<Deletion, 'deletedMessages' | 'unread'> {
  const countFrom = (topic: TopicView, startOf: (queue: QueueNumber) => number | undefined): number => {
    let count = 0
    for (const queue of allQueuesOf(view, topic)) {
      const [end = 0, gapEnd = 0] = [ends.get(queue), gapEnds.get(queue)]
      const start = end + gapEnd === 0 ? undefined : startOf(queue)
      if (start === undefined) continue
      const source = view.queue(queue)
      count += presentCount(source, start, end)
      for (const range of rangesOutside(
        source?.unowned?.ranges ?? [],
        Math.max(start, end, source?.unowned?.start ?? gapEnd),
        gapEnd,
      ))
        count += presentCount(source, range.start, range.end)
    }
    return count
  }
  const unread: Deletion['unread'][number][] = []
  const read = new Set<TopicView>()
  for (const group of view.groups()) {
    for (const topic of topicsReadBy(view, group)) {
      read.add(topic)
      const messages = countFrom(topic, (queue) => queueBacklog(view, group.id, queue)?.next)
      if (messages > 0) unread.push({ topic: topic.name, consumerGroup: group.name, messages })
    }
  }
  let deletedMessages = 0
  for (const topic of view.topics()) {
    const messages = countFrom(topic, (queue) => view.queue(queue)?.minOffset)
    deletedMessages += messages
    if (messages > 0 && !read.has(topic)) unread.push({ topic: topic.name, consumerGroup: '', messages })
  }
  let owed = 0
  for (const filter of view.mqtt.filters.values())
    owed += owedBelow(filter, ends.get(filter.fields.queue) ?? 0)
  if (owed > 0) unread.push({ ...MQTT_READERS, messages: owed })
  return { deletedMessages, unread }
}
