/** What the `amqp` commands print. */
import type {
  AmqpConnectionDetail,
  AmqpConnectionList,
  AmqpQueue,
  AmqpQueueList,
  AmqpSubscription,
  AmqpSubscriptionList,
  AmqpSummary,
} from '../../rpc/generated/amqp-types.ts'
import { displayName } from '../../base/text/display-names.ts'
import { count, type Fact, factsText, table, timeText } from './client-facts.ts'
import { durationText } from '../../ops/format.ts'
import type { Column } from './text-table.ts'

const BACKLOG_COLUMNS: readonly Column<AmqpQueue | AmqpSubscription>[] = [
  count('CONSUMERS', 7, (one) => one.consumers),
  count('WAITING', 9, (one) => one.backlog),
  count('IN FLIGHT', 6, (one) => one.inFlight),
]

export function summaryText(summary: AmqpSummary): string {
  return factsText([
    ['Broker group', summary.brokerGroup],
    ['Connections', summary.connections],
    ...summary.members.map(({ member, connections }): Fact => ['', `${connections} on ${member}`]),
    ['Consumers', summary.links],
    ['Queues', summary.queues],
    ['Subscriptions', summary.subscriptions],
    ['Temporary destinations', summary.temporaries],
    ['Waiting', summary.backlog],
    ['In flight', summary.inFlight],
  ])
}

export function connectionsText({ connections }: AmqpConnectionList, nowMs: number): string {
  if (connections.length === 0) return 'No AMQP connection matches.'
  return table(connections, [
    count('ID', 12, (one) => one.id),
    { head: 'CLIENT ID', worth: 11, cell: (one) => one.containerId },
    { head: 'USER', worth: 6, cell: (one) => one.user || '-' },
    { head: 'MEMBER', worth: 7, cell: (one) => one.member },
    { head: 'ADDRESS', worth: 4, cell: (one) => one.address },
    { head: 'AGE', worth: 3, cell: (one) => durationText(Math.max(0, nowMs - one.sinceMs)) },
    count('CONSUMERS', 8, (one) => one.linkCount),
    count('IN FLIGHT', 9, (one) => one.inFlight),
  ])
}

export function connectionText({ connection, links }: AmqpConnectionDetail): string {
  if (connection === null) return ''
  const facts = factsText([
    ['Id', connection.id],
    ['Client id', connection.containerId],
    ['User', connection.user],
    ['Since', timeText(connection.sinceMs)],
    ['Member', connection.member],
    ['Address', connection.address],
    ['Temporary destinations', connection.temporaryCount],
    ['In flight', connection.inFlight],
  ])
  if (links.length === 0) return `${facts}\n\nNo consumers.`
  const rows = table(links, [
    { head: 'DESTINATION', worth: 9, cell: (one) => one.address },
    { head: 'KIND', worth: 8, cell: (one) => one.mode + noLocalText(one) },
    { head: 'SUBSCRIPTION', worth: 7, cell: (one) => one.subscription || '-' },
    { head: 'SELECTOR', worth: 6, cell: (one) => one.selector || '-' },
  ])
  return `${facts}\n\n${rows}`
}

export function queuesText({ queues }: Pick<AmqpQueueList, 'queues'>): string {
  if (queues.length === 0) return 'No AMQP queue matches.'
  return table<AmqpQueue>(queues, [
    { head: 'QUEUE', worth: 12, cell: (one) => one.address },
    ...BACKLOG_COLUMNS,
    { head: 'CONSUMER GROUP', worth: 2, cell: (one) => displayName(one.group) || '-' },
  ])
}

export function subscriptionsText({ subscriptions }: Pick<AmqpSubscriptionList, 'subscriptions'>): string {
  if (subscriptions.length === 0) return 'No AMQP subscription matches.'
  return table<AmqpSubscription>(subscriptions, [
    count('ID', 12, (one) => one.id),
    { head: 'NAME', worth: 11, cell: (one) => one.name },
    { head: 'CLIENT ID', worth: 8, cell: (one) => one.containerId || '-' },
    { head: 'TOPIC', worth: 10, cell: (one) => one.address },
    { head: 'KIND', worth: 5, cell: kindText },
    ...BACKLOG_COLUMNS,
    { head: 'SELECTOR', worth: 3, cell: (one) => one.selector || '-' },
    { head: 'CONSUMER GROUP', worth: 2, cell: (one) => displayName(one.group) },
  ])
}

function kindText(one: AmqpSubscription): string {
  return [one.shared && 'shared', one.durable && 'durable'].filter(Boolean).join(', ') + noLocalText(one)
}

function noLocalText({ noLocal }: { readonly noLocal: boolean }): string {
  return noLocal ? ', no local' : ''
}
