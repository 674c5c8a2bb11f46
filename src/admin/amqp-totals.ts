/** The backlog of JMS queues and subscriptions, and the totals that the summary and the metrics report. */
import { addressOfTopic, queueGroupName } from '../base/amqp/names.ts'
import type { Scheduler } from '../base/scheduler.ts'
import type { Link, Temporary } from '../broker/api/amqp.ts'
import { queueBacklog, topicsReadBy } from '../broker/api/delivery.ts'
import type { GroupView, MachineView } from '../broker/api/state.ts'
import type { AmqpQueue, AmqpSummary } from '../rpc/generated/amqp-types.ts'
import { visitRows } from './visit-rows.ts'

export type AmqpTotals = Omit<AmqpSummary, 'brokerGroup' | 'members'>
type Backlog = Pick<AmqpQueue, 'backlog' | 'inFlight'>

/**
 * Sums up the AMQP state. The function yields between queues, so entries may be applied while it counts.
 * `unread` adds the queues that have no consumer group yet.
 */
export async function amqpTotals(
  view: MachineView,
  scheduler: Scheduler,
  unread: readonly AmqpQueue[] = [],
): Promise<AmqpTotals> {
  const { connections, links, subscriptions, temporaries } = view.amqp
  const sums = { backlog: 0, inFlight: 0 }
  const add = ({ backlog, inFlight }: Backlog): void => {
    sums.backlog += backlog
    sums.inFlight += inFlight
  }
  const queues = [...(await describeQueues(view, scheduler)), ...unread]
  queues.forEach(add)
  await visitRows(scheduler, [...subscriptions.values()], ({ fields }) =>
    add(groupBacklog(view, view.groupById(fields.groupId))),
  )
  return {
    ...sums,
    connections: connections.size,
    links: links.size,
    queues: queues.filter(({ topic }) => topic !== '').length,
    subscriptions: subscriptions.size,
    temporaries: temporaries.size,
  }
}

export async function describeQueues(view: MachineView, scheduler: Scheduler): Promise<AmqpQueue[]> {
  const queues: AmqpQueue[] = []
  await visitRows(scheduler, [...view.groups()], (group) => {
    if (!view.amqp.reserves(group.name)) return
    const topic = [...topicsReadBy(view, group)].find(({ name }) => queueGroupName(name) === group.name)
    if (topic === undefined) return
    const links = [...(view.amqp.byFeed.get(-topic.id) ?? [])].filter(
      ({ fields }) => fields.groupId === group.id,
    )
    queues.push({
      address: addressOfTopic(topic.name),
      topic: topic.name,
      group: group.name,
      consumers: consumerCount(links),
      ...groupBacklog(view, group),
    })
  })
  await visitRows(scheduler, [...view.amqp.temporaries.values()], (temporary) => {
    const { fields, queue, links } = temporary
    if (fields.kind !== 'queue') return
    const inFlight = heldCount(temporary)
    const backlog = queue.nextOffset - fields.cursor + fields.claims.size - inFlight
    queues.push({
      address: fields.address,
      topic: '',
      group: '',
      consumers: consumerCount(links),
      backlog,
      inFlight,
    })
  })
  return queues
}

/** A message that was returned, or that a selector left for others, is a visible claim. It counts as backlog. */
export function groupBacklog(view: MachineView, group: GroupView | undefined): Backlog {
  const sums = { backlog: 0, inFlight: 0 }
  if (group === undefined) return sums
  for (const { queues } of topicsReadBy(view, group)) {
    for (const queue of queues) {
      const { ready = 0, inFlight = 0 } = queueBacklog(view, group.id, queue) ?? {}
      const visible = view.visibleClaims(group.id, queue, view.now, inFlight).length
      sums.backlog += ready + visible
      sums.inFlight += inFlight - visible
    }
  }
  return sums
}

export function consumerCount(links: Iterable<Link>): number {
  return [...links].filter(({ isClaiming }) => isClaiming).length
}

export function heldCount({ fields }: Temporary): number {
  return [...fields.claims.values()].filter(({ isHeld }) => isHeld).length
}
