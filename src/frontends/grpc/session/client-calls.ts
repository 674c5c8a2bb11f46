/**
 * The leader side of client lifecycle calls: heartbeats, subscriptions from telemetry, liveness reports, delivery
 * reports, the release of undelivered claims, and termination.
 */
import { checkGroup } from '../../../base/text/request-rules.ts'
import { wouldCreateGroup } from '../../../broker/api/catalog.ts'
import { claimKeyOf } from '../../../broker/api/delivery.ts'
import type { MachineView, Receipt } from '../../../broker/api/state.ts'
import { type AckOutline, readAckRequest } from '../receive/ack-codec.ts'
import { readHandleAt } from '../receive/issued-handle.ts'
import { heartbeatRequests, subscriptions, terminationRequests } from '../codecs.ts'
import { requireGroup } from '../access/confinement.ts'
import type { LeaderContext, LeaderPart } from '../../../messaging/leader-context.ts'
import { OK_REPLY } from '../status-reply.ts'

/** Sets the start position of a consumer's group, unless it is already set. Producers have no group. */
export const heartbeat: LeaderPart = async (context, head, request) => {
  const { group } = heartbeatRequests.decode(request)
  if (group === undefined) return [OK_REPLY]
  const name = checkGroup(group.name)
  if (wouldCreateGroup(context.view, head, name)) await requireGroup(context, name)
  await context.operations.contact(name, [], head.clientId)
  return [OK_REPLY]
}

/** `request` is the `Subscription` from a consumer's settings. Its names are already validated. */
export const contact: LeaderPart = async (context, head, request) => {
  const { group, subscriptions: entries } = subscriptions.decode(request)
  const topics = entries.map(({ topic }) => topic?.name ?? '')
  if (group === undefined) return []
  if (wouldCreateGroup(context.view, head, group.name)) await requireGroup(context, group.name)
  await context.operations.contact(group.name, topics, head.clientId)
  return []
}

/** Does nothing, because `runLeaderCall` records the client's liveness from the head of every call. */
export const clientSeen: LeaderPart = () => Promise.resolve([])

/**
 * `request` is an `AckMessageRequest` whose handles never reached their client. Without handles, it names the group of
 * a receive whose response was lost, and this call carries that receive's request key.
 */
export const release: LeaderPart = async (context, { requestKey }, request) => {
  const { operations, view } = context
  const outline = readAckRequest(request)
  const receipts =
    outline.entries.length > 0 ? receiptsOf(context, outline) : heldUnder(view, requestKey, outline.group)
  // Called without receipts too: only a leader that has applied all earlier entries knows that there are none.
  await operations.release(receipts)
  return []
}

/** `request` is an `AckMessageRequest` whose handles reached their clients. */
export const handedOver: LeaderPart = async (context, _head, request) => {
  await context.operations.handedOver(receiptsOf(context, readAckRequest(request)))
  return []
}

function receiptsOf(context: LeaderContext, { bytes, entries }: AckOutline): Receipt[] {
  return entries
    .map(({ handleStart, handleEnd }) => readHandleAt(context, bytes, handleStart, handleEnd))
    .filter((receipt): receipt is Receipt => receipt !== undefined)
}

function heldUnder(view: MachineView, requestKey: Uint8Array, groupName: string): Receipt[] {
  const group = view.group(groupName)
  if (group === undefined) return []
  return view.claimsOfRequest(claimKeyOf(view, requestKey)).map((claim) => ({ ...claim, groupId: group.id }))
}

/** Makes the messages that the client holds visible again. */
export const notifyTermination: LeaderPart = async ({ operations }, head, request) => {
  const { group } = terminationRequests.decode(request)
  const name = group === undefined || group.name === '' ? null : checkGroup(group.name)
  await operations.terminate(head.clientId, name)
  return [OK_REPLY]
}
