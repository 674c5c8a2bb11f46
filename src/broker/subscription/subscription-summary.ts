/** Describes a subscription from the replicated state, on any member. */
import { presentCount, rangesOutside } from '../../base/gaps.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import { queueBacklog } from '../consume/offsets/group-lags.ts'
import { WILDCARD_FEED } from '../machine/amqp/amqp-rows.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { Keeping } from '../machine/retention/keeping.ts'
import { filterText, isSameFilterText, NO_FILTER } from '../machine/subscription/subscription-commands.ts'
import type { SubscriptionView } from '../machine/subscription/subscriptions.ts'
import type { GroupView } from '../machine/view.ts'

/** Twice the step in which the `usedAt` of a busy subscription advances. */
const RECENT_USE_MS = 120_000

/** The fields are those of the gRPC message of this name. */
export interface SubscriptionSummary {
  readonly group: string
  readonly topic: string
  readonly start: string
  readonly startTimeMs: number
  readonly filterType: string
  readonly filter: string
  readonly createdMs: number
  readonly usedMs: number
  readonly inUse: boolean
  readonly backlog: number
  readonly inFlight: number
  readonly kept: boolean
  readonly dormant: boolean
  readonly releasedEarlier: number
  readonly keepsNothing?: boolean
}

export function subscriptionSummary(
  { view, keeping, now }: { readonly view: MachineView; readonly keeping: Keeping; readonly now: number },
  group: GroupView,
  subscription: SubscriptionView,
): SubscriptionSummary {
  const { topicId, start, createdAt, usedAt, keep } = subscription.fields
  const topic = view.topicById(topicId)
  const kept = topic !== undefined && keeping.of(topic)?.groups.includes(group) === true
  let [ready, inFlight, releasedEarlier] = [0, 0, 0]
  for (const queue of topic === undefined ? [] : allQueuesOf(view, topic)) {
    const backlog = queueBacklog(view, group.id, queue)
    ready += backlog?.ready ?? 0
    inFlight += backlog?.inFlight ?? 0
    const source = view.queue(queue)
    if (!kept || backlog === undefined || source === undefined) continue
    for (const range of rangesOutside(source.unowned?.ranges ?? [], backlog.next, source.keptFrom))
      releasedEarlier += presentCount(source, range.start, range.end)
  }
  return {
    group: group.name,
    topic: subscription.topic,
    start: start.from,
    startTimeMs: start.time,
    ...filterOf(view, subscription),
    createdMs: createdAt,
    usedMs: usedAt,
    inUse: (usedAt > 0 && now - usedAt < RECENT_USE_MS) || hasConnectedConsumer(view, group, subscription),
    backlog: ready + inFlight,
    inFlight,
    kept,
    releasedEarlier,
    dormant: topic === undefined,
    ...(!keep.keeps && { keepsNothing: true }),
  }
}

/** Only the connections of classic and JMS consumers are replicated. */
export function hasConnectedConsumer(
  { amqp }: MachineView,
  { id, classic }: GroupView,
  { topic, fields }: SubscriptionView,
): boolean {
  if (classic?.hasClusteringMembers === true) return classic.subscriptions.some((one) => one.topic === topic)
  const durable = amqp.byGroup.get(id)
  if (durable !== undefined) return durable.isActive
  return [-fields.topicId, WILDCARD_FEED].some((feed) =>
    [...(amqp.byFeed.get(feed) ?? [])].some(
      (link) => link.fields.groupId === id && link.fields.source.mode === 'queue',
    ),
  )
}

function filterOf(
  view: MachineView,
  { groupId, fields: { filter } }: SubscriptionView,
): Pick<SubscriptionSummary, 'filterType' | 'filter'> {
  const selector = view.amqp.byGroup.get(groupId)?.fields.source.selector ?? ''
  if (selector !== '') {
    const { language, expression } = filterText('sql', selector)
    return { filterType: language === 'opaque' ? language : 'selector', filter: expression }
  }
  if (isSameFilterText(filter, NO_FILTER)) return { filterType: '', filter: '' }
  return { filterType: filter.language, filter: filter.expression }
}
