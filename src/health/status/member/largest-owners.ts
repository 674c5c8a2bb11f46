/**
 * Finds the owner that uses the most of a shared limit. An owner is a user, client, topic, consumer group or ledger, as in
 * `fair-share.ts`. A search visits every owner, so it runs only near the limit.
 */
import { largestOf, ownerText } from '../../../base/access/fair-share.ts'
import type { MachineView, TopicId } from '../../../broker/api/state.ts'

/** Names the largest owner of one limit; empty if no owner has a name. */
export type FindLargestOwner = (view: MachineView, keptBytes?: ReadonlyMap<TopicId, number>) => string

export function largestMqttOwner(table: keyof MachineView['mqtt']['holdings'] | 'shapes'): FindLargestOwner {
  return ({ mqtt }) => ownerText((table === 'shapes' ? mqtt.shapes : mqtt.holdings[table]).largest)
}

export function largestAmqpOwner(table: keyof MachineView['amqp']['holdings']): FindLargestOwner {
  return ({ amqp }) => ownerText(amqp.holdings[table].largest)
}

export function largestTopic(
  amountOf: (view: MachineView, id: TopicId) => number | undefined,
): FindLargestOwner {
  return (view) => {
    const topic = largestOf(view.topics(), ({ id }) => amountOf(view, id) ?? 0)
    return topic === undefined ? '' : `topic "${topic.name}"`
  }
}

export function largestGroup(table: keyof ReturnType<MachineView['groupHoldings']>): FindLargestOwner {
  return (view) => {
    const group = largestOf(view.groups(), ({ id }) => view.groupHoldings(id)[table])
    return group === undefined ? '' : `consumer group "${group.name}"`
  }
}

export function groupWithMostSubscriptions(view: MachineView): string {
  const group = largestOf(view.groups(), ({ subscriptions }) => subscriptions.size)
  return group === undefined ? '' : `consumer group "${group.name}"`
}

/** The largest owner of the data that retention never deletes: kept, overdue, delayed, half and held messages, and ledgers. */
export function largestRetainedOwner(view: MachineView, keptBytes?: ReadonlyMap<TopicId, number>): string {
  const owners = new Map(view.pinnedBytesByOwner())
  for (const { id, name } of view.topics())
    owners.set(`topic "${name}"`, (owners.get(`topic "${name}"`) ?? 0) + (keptBytes?.get(id) ?? 0))
  return largestOf(owners, ([, bytes]) => bytes)?.[0] ?? ''
}
