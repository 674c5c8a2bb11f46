/**
 * The calls of apache.rocketmq.v2.Admin about subscriptions and connected consumers. They combine the topics that
 * groups read, from the replicated state, with the settings that consumers report over telemetry. Pure.
 */
import { MESSAGE_TYPE_LITE } from '../../../broker/api/catalog.ts'
import { topicsReadBy } from '../../../broker/api/delivery.ts'
import type { GroupView, MachineView } from '../../../broker/api/state.ts'
import type {
  ClientInfo,
  DescribeSubscriptionResponse,
  ListSubscriptionResponse,
  SubscriptionInfo,
  ListSubscriptionRequest,
} from '../../../rpc/generated/apache-admin-types.ts'
import type { ConnectedClient } from '../../../rpc/generated/clients-types.ts'
import type { Draft } from '../../../rpc/draft.ts'
import { durationOf } from '../../../rpc/durations.ts'

/** Message models of the protocol. Consumers share their group's messages, or each reads its chosen lite topics. */
const CLUSTERING = 1
const LITE_SELECTIVE = 3
const ALL = { type: 1, expression: '*' }

/** A group and a topic that it reads. */
interface Reading {
  readonly group: GroupView
  readonly topic: string
  readonly messageModel: number
}

/** Lists each pair of group and topic once. The request may filter by both. */
export function listSubscription(
  view: MachineView,
  clients: readonly ConnectedClient[],
  request: ListSubscriptionRequest,
): Draft<ListSubscriptionResponse> {
  return {
    subscriptionInfo: readingsOf(view, request).map((reading) =>
      info(reading, membersOf(reading, clients), view.now),
    ),
  }
}

/** Lists each connected client once for each of its subscriptions that matches the request. */
export function describeSubscription(
  view: MachineView,
  clients: readonly ConnectedClient[],
  request: ListSubscriptionRequest,
): Draft<DescribeSubscriptionResponse> {
  return {
    clientSubscriptionInfo: readingsOf(view, request).flatMap((reading) => {
      const members = membersOf(reading, clients)
      return members.map((client) => ({
        clientInfo: clientInfo(client),
        subscriptionInfo: {
          ...info(reading, members, view.now),
          expression: subscribedFilterOf(client, reading.topic),
        },
      }))
    }),
  }
}

export function clientInfo(client: ConnectedClient): ClientInfo {
  const { clientId, version, language, hostname, address, kind } = client
  const messageModel = kind.startsWith('lite') ? LITE_SELECTIVE : CLUSTERING
  return { clientId, version, language, hostname, egressIp: address, messageModel }
}

function readingsOf(view: MachineView, { topic, group }: ListSubscriptionRequest): Reading[] {
  const readings: Reading[] = []
  for (const one of view.groups()) {
    if (group !== undefined && group.name !== one.name) continue
    for (const read of topicsReadBy(view, one)) {
      if (topic !== undefined && topic.name !== read.name) continue
      const messageModel = read.messageType === MESSAGE_TYPE_LITE ? LITE_SELECTIVE : CLUSTERING
      readings.push({ group: one, topic: read.name, messageModel })
    }
  }
  return readings
}

function membersOf({ group, topic }: Reading, clients: readonly ConnectedClient[]): ConnectedClient[] {
  return clients.filter(
    (client) => client.group === group.name && client.subscriptions.some((one) => one.topic === topic),
  )
}

function subscribedFilterOf(
  client: ConnectedClient | undefined,
  topic: string,
): { type: number; expression: string } {
  const subscription = client?.subscriptions.find((one) => one.topic === topic)
  return subscription === undefined
    ? ALL
    : { type: subscription.expressionType, expression: subscription.expression }
}

function info(
  { group, topic, messageModel }: Reading,
  members: readonly ConnectedClient[],
  nowMs: number,
): Draft<SubscriptionInfo> {
  const filters = new Set(members.map((client) => JSON.stringify(subscribedFilterOf(client, topic))))
  const latest = Math.min(...members.map((client) => client.connectedMs))
  const updatedMs = members.length === 0 ? group.createdAt : nowMs - latest
  return {
    group: { name: group.name },
    topic: { name: topic },
    expression: subscribedFilterOf(members[0], topic),
    online: members.length > 0,
    lastUpdateTimestamp: durationOf(updatedMs),
    messageModel,
    subscriptionConsistency: filters.size <= 1,
  }
}
