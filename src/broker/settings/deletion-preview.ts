/** Computes, on the leader, what retention would delete after a change of settings. It runs retention's own rules. */
import { presentCount, rangesOutside } from '../../base/gaps.ts'
import type { Broker } from '../broker.ts'
import { allReaders, owedByQueue } from '../groups/backlog.ts'
import { owedBelow } from '../machine/mqtt/backlog.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { QueueView } from '../machine/view.ts'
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

/** Nothing, unless `next` deletes more than the settings in effect do. */
export async function previewDeletion(
  broker: Pick<Broker, 'machine' | 'settings' | 'retention' | 'now'>,
  next: GroupSettings,
): Promise<Deletion> {
  const { machine: view, settings, retention } = broker
  const isLower = (['hours', 'hoursMax', 'bytes'] as const).some(
    (key) => (next.retention[key] ?? Infinity) < (settings.retention[key] ?? Infinity),
  )
  if (!isLower) return NOTHING
  const now = broker.now()
  const before = await retention.forecast(settings.retention, now)
  const after = await retention.forecast(next.retention, now)
  const rolledBackTransactions = Math.max(0, after.rolledBackTransactions - before.rolledBackTransactions)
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
  const countFrom = (queue: QueueView, start: number): number => {
    const [end = 0, gapEnd = 0] = [ends.get(queue.queue), gapEnds.get(queue.queue)]
    const { ranges = [], start: unownedFrom = gapEnd } = queue.unowned ?? {}
    return [{ start, end }, ...rangesOutside(ranges, Math.max(start, end, unownedFrom), gapEnd)].reduce(
      (sum, range) => sum + presentCount(queue, range.start, range.end),
      0,
    )
  }
  const unread: Deletion['unread'][number][] = []
  let deletedMessages = 0
  for (const readers of Array.from(view.topics(), allReaders(view))) {
    const counts = new Map<string, number>()
    const add = (name: string, count: number): unknown => counts.set(name, (counts.get(name) ?? 0) + count)
    for (const { queue, positions } of owedByQueue(view, readers)) {
      const deleted = countFrom(queue, 0)
      deletedMessages += deleted
      if (readers.groups.length === 0) add('', deleted)
      for (const { group, start } of positions)
        if (group !== undefined) add(group.name, countFrom(queue, start))
    }
    for (const [consumerGroup, messages] of counts)
      if (messages > 0) unread.push({ topic: readers.topic.name, consumerGroup, messages })
  }
  let owed = 0
  for (const filter of view.mqtt.filters.values())
    owed += owedBelow(filter, ends.get(filter.fields.queue) ?? 0)
  if (owed > 0) unread.push({ ...MQTT_READERS, messages: owed })
  return { deletedMessages, unread }
}
