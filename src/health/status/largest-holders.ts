/** Finds the largest holder of each limit that has shares. A search visits every owner, so it runs only near the limit. */
import { largestOf, ownerText } from '../../base/access/fair-share.ts'
import type { MachineView, TopicId } from '../../broker/api/state.ts'

/** Names the largest holder of one limit; empty if no holder has a name. */
export type FindHolder = (view: MachineView, keptBytes?: ReadonlyMap<TopicId, number>) => string

export function mqttHolder(table: keyof MachineView['mqtt']['holdings'] | 'shapes'): FindHolder {
  return ({ mqtt }) => ownerText((table === 'shapes' ? mqtt.shapes : mqtt.holdings[table]).largest)
}

export function amqpHolder(table: keyof MachineView['amqp']['holdings']): FindHolder {
  return ({ amqp }) => ownerText(amqp.holdings[table].largest)
}

export function topicHolder(amountOf: (view: MachineView, id: TopicId) => number | undefined): FindHolder {
  return (view) => {
    const topic = largestOf(view.topics(), ({ id }) => amountOf(view, id) ?? 0)
    return topic === undefined ? '' : `topic "${topic.name}"`
  }
}

export function groupHolder(table: keyof ReturnType<MachineView['groupHoldings']>): FindHolder {
  return (view) => {
    const group = largestOf(view.groups(), ({ id }) => view.groupHoldings(id)[table])
    return group === undefined ? '' : `consumer group "${group.name}"`
  }
}

export function subscriptionHolder(view: MachineView): string {
  const group = largestOf(view.groups(), ({ subscriptions }) => subscriptions.size)
  return group === undefined ? '' : `consumer group "${group.name}"`
}

/** The largest holder of the data that retention never deletes: kept, delayed, half and held messages, and ledgers. */
export function retainedHolder(view: MachineView, keptBytes?: ReadonlyMap<TopicId, number>): string {
  const owners = new Map(view.pinnedBytesByOwner())
  for (const { id, name } of view.topics())
    owners.set(`topic "${name}"`, (owners.get(`topic "${name}"`) ?? 0) + (keptBytes?.get(id) ?? 0))
  return largestOf(owners, ([, bytes]) => bytes)?.[0] ?? ''
}
