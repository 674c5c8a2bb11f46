/** Splits a consumer's unary call among the broker groups that `ClusterConsumers` names, and merges their responses. */
import { BrokerError } from '../../../base/errors.ts'
import type { GroupCallHead } from '../../../routing/groups/api.ts'
import {
  type ClusterConsumers,
  type GroupCall,
  groupsOf,
  liteOwners,
} from '../../../messaging/groups/cluster-consumers.ts'
import { isRetryable } from '../../../routing/retry.ts'
import type { RoutedCall } from '../../../routing/router.ts'
import type { MessageQueue } from '../../../rpc/generated/apache-definition.ts'
import { Code, LiteSubscriptionAction } from '../../../rpc/generated/apache-enums.ts'
import * as codecs from '../codecs.ts'
import { commonStatus, statusOf } from '../../../messaging/status.ts'
import { readAckRequest } from './ack-codec.ts'
import { ackRefusal } from './ack-message.ts'

type Call = RoutedCall<GroupCallHead>
type Items = readonly Uint8Array[]

/** Returns the response; `undefined` for a method that is not a consumer's. */
export function routeConsumerCall(cluster: ClusterConsumers, call: Call): Promise<Items> | undefined {
  const { request } = call
  const { method } = call.head
  if (method === 'ackMessage') return ack(cluster, call)
  if (method === 'release' || method === 'handedOver') return report(cluster, call)
  if (method === 'changeInvisible') return atIssuer(cluster, call, codecs.changeRequests.decode(request))
  if (method === 'forwardDead') return forwardDead(cluster, call)
  if (method === 'pullMessage') return atQueue(cluster, call, codecs.pullRequests.decode(request))
  if (method === 'updateOffset') return atQueue(cluster, call, codecs.updateOffsetRequests.decode(request))
  if (method === 'getOffset') return atQueue(cluster, call, codecs.getOffsetRequests.decode(request))
  if (method === 'queryOffset') return atQueue(cluster, call, codecs.queryOffsetRequests.decode(request))
  if (method === 'syncLite') return syncLite(cluster, call)
  if (method === 'contact') return contact(cluster, call)
  if (method === 'heartbeat') return toReaders(cluster, call, codecs.heartbeatRequests.decode(request))
  if (method === 'notifyTermination')
    return toReaders(cluster, call, codecs.terminationRequests.decode(request))
  return undefined
}

async function ack(cluster: ClusterConsumers, call: Call): Promise<Items> {
  const outline = readAckRequest(call.request)
  const handles = outline.entries.map(({ handleStart, handleEnd }) =>
    outline.bytes.toString(undefined, handleStart, handleEnd),
  )
  const issuer = cluster.issuerOf(handles[0] ?? '')
  if (handles.every((handle) => cluster.issuerOf(handle) === issuer)) return at(cluster, issuer, call)
  const decoded = codecs.ackRequests.decode(call.request)
  const parts = cluster.byIssuer(decoded.entries)
  const replies = await Promise.all(
    [...parts].map(async ([group, entries]) => {
      const request = codecs.ackRequests.encode({ ...decoded, entries })
      const reply = await leg(cluster, group, { ...call, request })
      const bytes = reply instanceof BrokerError ? ackRefusal(request, statusOf(reply)) : reply[0]
      return [group, codecs.ackResponses.decode(bytes ?? new Uint8Array(0)).entries.values()] as const
    }),
  )
  const results = new Map(replies)
  const entries = decoded.entries.flatMap(
    ({ receiptHandle }) => results.get(cluster.issuerOf(receiptHandle))?.next().value ?? [],
  )
  const status = commonStatus(entries.flatMap((entry) => entry.status ?? []))
  return [codecs.ackResponses.encode({ status, entries })]
}

/** Sends each handle to the group that issued it. */
async function report(cluster: ClusterConsumers, call: Call): Promise<Items> {
  const decoded = codecs.ackRequests.decode(call.request)
  const legs = [...cluster.byIssuer(decoded.entries)].map(([group, entries]) =>
    leg(cluster, group, { ...call, request: codecs.ackRequests.encode({ entries }) }),
  )
  await Promise.all(legs)
  return []
}

/** Without a handle, every group looks for the message among those that the client holds. */
async function forwardDead(cluster: ClusterConsumers, call: Call): Promise<Items> {
  const decoded = codecs.forwardRequests.decode(call.request)
  if (decoded.receiptHandle !== '') return atIssuer(cluster, call, decoded)
  const shards = groupsOf(await cluster.routeOf(call, decoded.topic?.name))
  return toAll(cluster, call, shards, shards)
}

/**
 * Every group gets the whole subscription, so a placement change needs no new one. An addition must reach the groups
 * that own the added lite topics.
 */
async function syncLite(cluster: ClusterConsumers, call: Call): Promise<Items> {
  const { topic, action, liteTopicSet } = codecs.syncLiteRequests.decode(call.request)
  const route = await cluster.routeOf(call, topic?.name)
  const added = action === LiteSubscriptionAction.PARTIAL_ADD ? liteTopicSet : []
  return toAll(cluster, call, groupsOf(route), liteOwners(route, added))
}

async function contact(cluster: ClusterConsumers, call: Call): Promise<Items> {
  const shards = new Set<string>()
  for (const { topic } of codecs.subscriptions.decode(call.request).subscriptions) {
    const name = topic?.name ?? ''
    cluster.reads(call.head.clientId, name)
    const route = await cluster.groups.routeOf(name, call.deadline.signal).catch((error: unknown) => {
      if (!isRetryable(error)) throw error
    })
    for (const group of route ? groupsOf(route) : []) shards.add(group)
  }
  await Promise.all([...shards].map((group) => leg(cluster, group, call)))
  return []
}

/** Sends a heartbeat or termination to the groups of the client's topics, or to all groups if no topic is known. */
async function toReaders(
  cluster: ClusterConsumers,
  call: Call,
  decoded: { readonly group?: unknown },
): Promise<Items> {
  const { clientId, method } = call.head
  const { ownGroup } = cluster.groups.links
  const shards = cluster.groupsOfReader(clientId)
  const isEnd = method === 'notifyTermination'
  if (isEnd) cluster.forgetReader(clientId)
  if (decoded.group === undefined) return at(cluster, ownGroup, call)
  if (shards.length > 0) return toAll(cluster, call, shards)
  // The consumer may have received through another member.
  if (isEnd) return toAll(cluster, call, cluster.allGroups)
  // Any group may be renewing the client's claims. Unlike a heartbeat, `clientSeen` creates no consumer group.
  const seen: Call = { ...call, head: { ...call.head, method: 'clientSeen' } }
  const others = cluster.available(cluster.allGroups).filter((group) => group !== ownGroup)
  const legs = others.map((group) => leg(cluster, group, seen))
  const [reply] = await Promise.all([at(cluster, ownGroup, call), ...legs])
  return reply
}

async function atQueue(
  cluster: ClusterConsumers,
  call: Call,
  { messageQueue }: { readonly messageQueue: MessageQueue | null },
): Promise<Items> {
  const named = messageQueue?.broker?.name ?? ''
  if (named !== '') return at(cluster, named, call)
  return at(cluster, cluster.defaultGroupOf(await cluster.routeOf(call, messageQueue?.topic?.name)), call)
}

function atIssuer(
  cluster: ClusterConsumers,
  call: Call,
  entry: { readonly receiptHandle: string },
): Promise<Items> {
  return at(cluster, cluster.issuerOf(entry.receiptHandle), call)
}

function at(cluster: ClusterConsumers, group: string, call: Call): Promise<Items> {
  return cluster.groups.routerOf(group).call(call)
}

function leg(cluster: ClusterConsumers, group: string, call: Call): Promise<Items | BrokerError> {
  return cluster.callOne(group, call.deadline, groupCall(cluster, call))
}

/** Returns the first refusal, or else the first response. */
async function toAll(
  cluster: ClusterConsumers,
  call: Call,
  groups: readonly string[],
  required: readonly string[] = [],
): Promise<Items> {
  const replies = await cluster.callAll(groups, required, call.deadline, groupCall(cluster, call))
  return replies.find((items) => !isOk(items)) ?? replies[0]
}

function groupCall(cluster: ClusterConsumers, call: Call): GroupCall<Items> {
  return (group, deadline) => at(cluster, group, { ...call, deadline })
}

/** These responses hold only a status, which is field 1 of every response. */
function isOk([reply]: Items): boolean {
  return reply !== undefined && codecs.ackResponses.decode(reply).status?.code === Code.OK
}
