/** What the `mqtt` commands print. Clients choose their ids, names and filters, so each is kept on its line. */
import type {
  MqttFilterList,
  MqttRetained,
  MqttRetainedDetail,
  MqttRetainedList,
  MqttSession,
  MqttSessionDetail,
  MqttSessionList,
  MqttSubscription,
  MqttSummary,
  MqttWill,
} from '../../rpc/generated/mqtt-types.ts'
import { count, type Fact, factsText, table, timeText } from './client-facts.ts'
import { bytesText, durationText } from '../../ops/format.ts'

export function summaryText(summary: MqttSummary): string {
  const { sessions, connected, subscriptions, filters, shares, retained, lost, members } = summary
  return factsText([
    ['Broker group', summary.brokerGroup],
    ['Sessions', `${sessions} (${connected} connected)`],
    ...members.map(({ member, connections }): Fact => ['Connections', `${connections} on ${member}`]),
    ['Subscriptions', subscriptions],
    ['Filters', filters],
    ['Shares', shares],
    ['Waiting', summary.backlog],
    ['In flight', summary.inFlight],
    ['Retained', `${retained} (${bytesText(summary.retainedBytes)})`],
    ['Lost', lost === 0 ? 0 : `${lost}, most recently at ${timeText(summary.lostAtMs)}`],
  ])
}

export function sessionsText({ sessions }: MqttSessionList, nowMs: number): string {
  if (sessions.length === 0) return 'No MQTT session matches.'
  const span = (ms: number): string => durationText(Math.max(0, ms))
  return table(sessions, [
    { head: 'CLIENT ID', worth: 12, cell: (one) => one.clientId },
    { head: 'USER', worth: 6, cell: (one) => one.user || '-' },
    {
      head: 'STATE',
      worth: 11,
      cell: (one) =>
        `${stateText(one)} ${span(nowMs - one.sinceMs)}${one.suspendedCount > 0 ? `, ${one.suspendedCount} suspended` : ''}`,
    },
    { head: 'MEMBER', worth: 7, cell: (one) => one.member || '-' },
    { head: 'ADDRESS', worth: 4, cell: (one) => one.address },
    { head: 'VERSION', worth: 1, cell: (one) => one.version },
    {
      head: 'EXPIRY',
      worth: 3,
      cell: (one) => (one.connected ? span(one.expiryMs) : `in ${span(one.expiresAtMs - nowMs)}`),
    },
    { head: 'WILL', worth: 2, cell: (one) => (one.will === null ? 'no' : 'yes') },
    count('SUBSCRIPTIONS', 5, (one) => one.subscriptionCount),
    count('WAITING', 10, (one) => one.backlog),
    count('IN FLIGHT', 8, (one) => one.inFlight),
    count('LOST', 9, (one) => one.lost),
  ])
}

export function sessionText({ session, subscriptions }: MqttSessionDetail): string {
  if (session === null) return ''
  const { connected, expiryMs, expiresAtMs, will } = session
  const facts = factsText([
    ['Client id', session.clientId],
    ['User', session.user],
    ['State', `${stateText(session)} since ${timeText(session.sinceMs)}`],
    ['Member', session.member],
    ['Address', session.address],
    ['Version', session.version],
    ['Expiry', `${durationText(expiryMs)}${connected ? '' : `, at ${timeText(expiresAtMs)}`}`],
    ['Will', will === null ? 'none' : willText(will)],
    ['Waiting', session.backlog],
    ['In flight', session.inFlight],
    ['Lost', session.lost],
    ...subscriptions.map(
      ({ filter, suspension }): Fact => ['Suspended', suspension && `${filter}: ${suspension}`],
    ),
  ])
  if (subscriptions.length === 0) return `${facts}\n\nNo subscriptions.`
  const rows = table(subscriptions, [
    { head: 'FILTER', worth: 9, cell: (one) => one.filter },
    count('QOS', 7, (one) => one.qos),
    count('WAITING', 8, (one) => one.backlog),
    count('IN FLIGHT', 6, (one) => one.inFlight),
    { head: 'OPTIONS', worth: 1, cell: optionsText },
  ])
  return `${facts}\n\n${rows}`
}

export function filtersText({ filters }: MqttFilterList): string {
  if (filters.length === 0) return 'No MQTT filter matches.'
  return table(filters, [
    { head: 'FILTER', worth: 9, cell: (one) => one.filter },
    count('SUBSCRIPTIONS', 7, (one) => one.subscriptions),
    count('CONNECTED', 6, (one) => one.connected),
    count('WAITING', 8, (one) => one.backlog),
  ])
}

export function retainedListText({ messages }: MqttRetainedList): string {
  if (messages.length === 0) return 'No retained message matches.'
  return table(messages, [
    { head: 'NAME', worth: 9, cell: (one) => one.name },
    { head: 'PUBLISHED', worth: 8, cell: (one) => timeText(one.publishedAtMs) },
    { head: 'EXPIRES', worth: 6, cell: expiresText },
    { head: 'STORED', worth: 7, right: true, cell: (one) => bytesText(one.storedBytes) },
  ])
}

export function retainedText(message: MqttRetained, detail: MqttRetainedDetail): string {
  const facts = factsText([
    ['Name', message.name],
    ['Published', timeText(message.publishedAtMs)],
    ['Publisher', detail.clientId],
    ['Expires', expiresText(message)],
    ['QoS', detail.qos],
    ['Content type', detail.contentType],
    ...detail.userProperties.map(({ name, value }): Fact => ['Property', `${name} = ${value}`]),
    ['Payload', bytesText(detail.payload.byteLength)],
  ])
  return `${facts}\n\n${Buffer.from(detail.payload).toString()}`
}

function stateText({ connected }: MqttSession): string {
  return connected ? 'connected' : 'offline'
}

function willText({ name, retained, delayMs }: MqttWill): string {
  return `${name}${retained ? ', retained' : ''}${delayMs > 0 ? `, after ${durationText(delayMs)}` : ''}`
}

function optionsText({ noLocal, retainAsPublished, identifier }: MqttSubscription): string {
  const options = [
    noLocal && 'no local',
    retainAsPublished && 'retain as published',
    identifier > 0 && `identifier ${identifier}`,
  ]
  return options.filter(Boolean).join(', ')
}

function expiresText({ expiresAtMs }: MqttRetained): string {
  return expiresAtMs === 0 ? 'never' : timeText(expiresAtMs)
}
