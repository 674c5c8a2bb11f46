/** The count limits and the memory budget that a creation needs room in, for the shares of users. */
import type { CatalogItem, CatalogLimit, Creation } from '../../base/access/creation.ts'
import {
  GROUPS_MAX,
  LEDGERS_MAX,
  QUEUES_PER_TOPIC_DEFAULT,
  QUEUES_PER_TOPIC_MAX,
  TOPICS_MAX,
  TOPIC_SUBSCRIPTIONS_MAX,
} from '../../base/limits.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { CURSOR_BYTES, NAMED_BYTES, QUEUE_BYTES } from '../machine/rows/table-memory.ts'
import { SUBSCRIPTION_BYTES } from '../machine/subscription/subscriptions.ts'

/**
 * The share of the budget that always counts as free for new consumer positions. A full catalog then stops only the consumers
 * of its largest holders.
 */
const POSITION_ROOM_SHARE = 1 / 64

export interface CatalogState {
  readonly view: MachineView
  readonly ledgers: { ledgers(): Iterable<{ readonly name: string }> }
  readonly memory: { readonly catalogBytesMax: number }
}

/** See `Catalog`. */
export function catalogLimits(
  state: CatalogState,
  { type, name, queueCount = 0, positionCount, subscribes = false }: Creation,
): CatalogLimit[] {
  const { view } = state
  if (positionCount !== undefined)
    return [
      ...positionLimits(state, positionCount * CURSOR_BYTES + (subscribes ? SUBSCRIPTION_BYTES : 0)),
      ...(subscribes ? [subscriptionLimit(view)] : []),
    ]
  if (type === 'Ledger') {
    const all = Array.from(state.ledgers.ledgers(), (ledger) => ({ type, name: ledger.name, amount: 1 }))
    return all.some((one) => one.name === name)
      ? []
      : [countLimit('ledgers', LEDGERS_MAX, all.length, () => all)]
  }
  if (type === 'Group') {
    if (view.group(name) !== undefined) return []
    const count = countLimit('consumer groups', GROUPS_MAX, view.counts.groups, () => groupsOf(view))
    return [count, ...memoryLimits(state, NAMED_BYTES)]
  }
  // The leader refuses an invalid count with a more exact error.
  if (queueCount > QUEUES_PER_TOPIC_MAX) return []
  const topic = view.topic(name)
  if (topic !== undefined) return memoryLimits(state, (queueCount - topic.queueCount) * QUEUE_BYTES)
  const count = countLimit('topics', TOPICS_MAX, view.counts.topics, () => topicsOf(view))
  return [count, ...memoryLimits(state, NAMED_BYTES + (queueCount || QUEUES_PER_TOPIC_DEFAULT) * QUEUE_BYTES)]
}

function countLimit(
  noun: string,
  capacity: number,
  total: number,
  items: CatalogLimit['items'],
): CatalogLimit {
  return { noun, capacity, total, growth: 1, items: () => items().map((item) => ({ ...item, amount: 1 })) }
}

function subscriptionLimit(view: MachineView): CatalogLimit {
  const items = (): CatalogItem[] =>
    groupsOf(view).map((item) => ({ ...item, amount: view.group(item.name)?.subscriptions.size ?? 0 }))
  return {
    noun: 'subscriptions',
    capacity: TOPIC_SUBSCRIPTIONS_MAX,
    total: view.subscriptions.count,
    growth: 1,
    items,
  }
}

function positionLimits(state: CatalogState, bytes: number): CatalogLimit[] {
  return memoryLimits(state, bytes).map((limit) => {
    const { capacity, total, growth } = limit
    return {
      ...limit,
      capacity: Math.max(capacity, total + growth + Math.floor(POSITION_ROOM_SHARE * capacity)),
    }
  })
}

function memoryLimits({ view, memory }: CatalogState, growth: number): CatalogLimit[] {
  if (growth <= 0) return []
  const capacity = memory.catalogBytesMax
  if (!Number.isFinite(capacity)) return []
  const noun = 'bytes of its memory limit for topics and consumer groups'
  return [
    {
      noun,
      capacity,
      total: view.catalogBytes(),
      growth,
      items: () => [...topicsOf(view), ...groupsOf(view)],
    },
  ]
}

function topicsOf(view: MachineView): CatalogItem[] {
  return Array.from(view.topics(), ({ id, name }) => ({
    type: 'Topic',
    name,
    amount: view.catalogBytes({ topicId: id }),
  }))
}

function groupsOf(view: MachineView): CatalogItem[] {
  return Array.from(view.groups(), ({ id, name }) => ({
    type: 'Group',
    name,
    amount: view.catalogBytes({ groupId: id }),
    subscriber: view.amqp.byGroup.get(id)?.fields.user,
  }))
}
