/** Subscriptions, the filters and shares that exist for them, and their progress. */
import { assert } from '../../../base/assert.ts'
import {
  holdingsAmong,
  type HoldingsView,
  NO_OWNER,
  overShare,
  type Owner,
} from '../../../base/access/fair-share.ts'
import {
  MQTT_FILTER_SHARES_MAX,
  MQTT_FILTERS_MAX,
  MQTT_IN_FLIGHT_MAX,
  MQTT_SESSION_LIST_BYTES_MAX,
  MQTT_SESSION_SUBSCRIPTIONS_MAX,
  MQTT_SHARE_MEMBERS_MAX,
  MQTT_SHARE_WINDOW_MAX,
  MQTT_SUBSCRIPTIONS_MAX,
  MQTT_UNFINISHED_MAX,
} from '../../../base/mqtt/mqtt-limits.ts'
import { filterFault, splitShare } from '../../../base/mqtt/names.ts'
import { chargedOwner } from '../lease/owners.ts'
import { relayCursor } from './addressed-sends.ts'
import { MQTT_LARGE_SESSIONS_LEVEL, MQTT_UNFINISHED_LIMIT_LEVEL } from '../levels.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { addLightQueue, removeLightQueue } from '../queue/light-queue-lifecycle.ts'
import type { MachineState } from '../state.ts'
import { NEVER, nextProgress } from '../subscription/progress.ts'
import { owedToShare, owedToSubscription } from './backlog.ts'
import { Filter, listBytesOf, type Session, Share, Subscription } from './mqtt-rows.ts'
import {
  type Cursor,
  DONE,
  type Progress,
  type Refusal,
  refusedAs,
  type Result,
  type Subscribe,
  type Suspend,
  type Unsubscribe,
} from './operations.ts'
import { assignWaiting, returnAssigned, settleAssigned } from './shares.ts'

/**
 * Creates or updates a subscription. A new subscription starts at the end of its filter's queue, and gets the retained messages
 * that exist now if `sendsRetained` allows.
 */
export function subscribe(state: MachineState, session: Session, operation: Subscribe): Result {
  if (operation.options.qos === 2 && splitShare(operation.text).share !== '') return refusedAs('malformed')
  const known = session.subscriptions.get(operation.text)
  const refusal = known === undefined ? creationRefusal(state, session, operation.text) : undefined
  if (refusal !== undefined) return refusedAs(refusal)
  const subscription = known ?? createSubscription(state, session, operation)
  const { fields, share } = subscription
  fields.options = operation.options
  const { sendsRetained } = operation
  if (share !== undefined) {
    fields.window = Math.max(1, Math.min(operation.window, MQTT_SHARE_WINDOW_MAX))
    assignWaiting(state, share)
  } else if (sendsRetained === 'always' || (sendsRetained === 'ifNew' && known === undefined)) {
    fields.retainedStart = 0
    fields.retainedEnd = state.mqtt.retained.size === 0 ? 0 : state.mqtt.takeId()
  }
  state.rows.touch(subscription)
  return { type: 'subscribed', feed: subscription.feed, cursor: cursorOf(subscription) }
}

export function cursorOf({ id, fields: { offset, retainedStart, retainedEnd } }: Subscription): Cursor {
  return { subscription: id, offset, retainedStart, retainedEnd }
}

export function unsubscribe(state: MachineState, session: Session, { text }: Unsubscribe): Result {
  const subscription = session.subscriptions.get(text)
  if (subscription === undefined) return refusedAs('noSubscription')
  endSubscription(state, subscription)
  return DONE
}

/** Suspends or resumes a member of a share. The other members get the unfinished messages of a suspended member. */
export function suspend(state: MachineState, session: Session, operation: Suspend): Result {
  const member = state.mqtt.subscriptions.get(operation.subscription)
  if (member?.session !== session || member.share === undefined) return refusedAs('noSubscription')
  member.fields.isSuspended = operation.isSuspended
  state.rows.touch(member)
  if (operation.isSuspended) returnAssigned(state, member)
  else assignWaiting(state, member.share)
  return { type: 'subscribed', feed: member.feed, cursor: cursorOf(member) }
}

export function endSubscription(state: MachineState, subscription: Subscription): void {
  const { mqtt } = state
  const { filter, share } = subscription
  mqtt.removeSubscription(subscription)
  returnAssigned(state, subscription)
  if (share?.members.length === 0) mqtt.removeShare(share)
  if (filter.subscriptions.size + filter.shares.length > 0) return
  mqtt.removeFilter(filter)
  removeLightQueue(state, filter.queue)
}

/** Records a session's deliveries and cursors. A cursor never moves back or past the end of its feed. */
export function progress(state: MachineState, session: Session, operation: Progress): Result {
  const { deliveries } = session.fields
  if (exceedsInFlight(session, operation, unfinishedMaxAt(state.level))) return refusedAs('malformed')
  state.mqtt.deliveries -= deliveries.size
  assert(state.mqtt.deliveries >= 0, 'the total includes the deliveries of every session')
  for (const packetId of operation.finished) deliveries.delete(packetId)
  for (const delivery of operation.deliveries) deliveries.set(delivery.packetId, delivery)
  state.mqtt.deliveries += deliveries.size
  assert(deliveries.size <= unfinishedMaxAt(state.level), 'the deliveries of a session are limited')
  if (operation.finished.length + operation.deliveries.length > 0) state.rows.touch(session)
  // The messages that a cursor passes are finished, unless they become deliveries.
  let finished = operation.finished.length - operation.deliveries.length
  for (const cursor of operation.cursors) {
    const subscription = state.mqtt.subscriptions.get(cursor.subscription)
    if (subscription?.session !== session) continue
    const { fields } = subscription
    const before = fields.offset
    fields.offset = Math.max(before, Math.min(cursor.offset, subscription.feedEnd))
    finished += fields.offset - before
    assert(fields.offset <= subscription.feedEnd, 'a cursor stays in its feed')
    // A cursor with a different `retainedEnd` reports on an earlier SUBSCRIBE, so its retained range is ignored.
    if (cursor.retainedEnd === fields.retainedEnd) fields.retainedStart = cursor.retainedStart
    state.rows.touch(subscription)
  }
  const progressedAt = finished > 0 ? nextProgress(state, session.fields.progressedAt ?? NEVER) : undefined
  if (progressedAt !== undefined) {
    session.fields.progressedAt = progressedAt
    state.rows.touch(session)
  }
  for (const subscription of session.members) settleAssigned(state, subscription)
  return DONE
}

/** How many deliveries a session can store at a format level. */
export function unfinishedMaxAt(level: number): number {
  return level >= MQTT_UNFINISHED_LIMIT_LEVEL ? MQTT_UNFINISHED_MAX : MQTT_IN_FLIGHT_MAX
}

function exceedsInFlight({ fields }: Session, { finished, deliveries }: Progress, countMax: number): boolean {
  if (fields.deliveries.size + deliveries.length <= countMax) return false
  const packetIds = new Set(fields.deliveries.keys())
  for (const packetId of finished) packetIds.delete(packetId)
  for (const { packetId } of deliveries) packetIds.add(packetId)
  return packetIds.size > countMax
}

/** Prepares a light queue for a trim: advances the cursors that are below `minOffset`, and counts the unfinished messages as lost. */
export function beforeTrim(
  state: MachineState,
  { queue, minOffset: before }: Queue,
  minOffset: number,
): void {
  const { mqtt, rows } = state
  const filter = mqtt.byQueue.get(queue)
  let lost = queue === mqtt.relayQueue?.queue ? Math.max(0, minOffset - relayCursor(mqtt)) : 0
  for (const subscription of filter?.subscriptions ?? []) {
    const { fields, session } = subscription
    const owed = owedToSubscription(subscription, before, minOffset)
    if (fields.offset < minOffset) rows.touch(subscription)
    fields.offset = Math.max(fields.offset, minOffset)
    if (owed === 0) continue
    lost += owed
    session.fields.lost += owed
    rows.touch(session)
  }
  for (const share of filter?.shares ?? []) {
    const { fields } = share
    lost += owedToShare(share, before, minOffset)
    fields.cursor = Math.max(fields.cursor, minOffset)
    fields.returned = fields.returned.filter((offset) => offset >= minOffset)
    rows.touch(share)
  }
  if (lost === 0) return
  mqtt.counters.fields.lost += lost
  mqtt.counters.fields.lostAt = state.now
  rows.touch(mqtt.counters)
}

function creationRefusal(state: MachineState, session: Session, text: string): Refusal | undefined {
  const { mqtt } = state
  const owner = chargedOwner(state, session.fields)
  const exceeds = (capacity: number, total: number, holdings: HoldingsView): boolean =>
    overShare({ capacity, total }, owner, holdings) !== undefined
  if (filterFault(text) !== undefined) return 'malformed'
  if (!fitsSession(state, session, text)) return 'subscriptionLimit'
  if (exceeds(MQTT_SUBSCRIPTIONS_MAX, mqtt.subscriptions.size, mqtt.holdings.subscriptions))
    return 'subscriptionLimit'
  const wanted = splitShare(text)
  const filter = mqtt.filterTree.get(wanted.filter)
  if (filter === undefined) {
    if (exceeds(MQTT_FILTERS_MAX, mqtt.filters.size, mqtt.holdings.filters)) return 'filterLimit'
    return mqtt.shapes.hasRoom(wanted.filter, owner) ? undefined : 'shapeLimit'
  }
  if (wanted.share === '') return undefined
  const share = shareOf(filter, wanted.share)
  const isFull =
    share === undefined
      ? exceeds(MQTT_FILTER_SHARES_MAX, filter.shares.length, holdingsAmong(filter.shares, ownerOfShare))
      : exceeds(MQTT_SHARE_MEMBERS_MAX, share.members.length, holdingsAmong(share.members, ownerOf))
  return isFull ? 'shareLimit' : undefined
}

function fitsSession({ level }: MachineState, session: Session, text: string): boolean {
  if (level < MQTT_LARGE_SESSIONS_LEVEL) return session.subscriptions.size < MQTT_SESSION_SUBSCRIPTIONS_MAX
  if (splitShare(text).share !== '' && session.members.length >= MQTT_SESSION_SUBSCRIPTIONS_MAX) return false
  return session.listBytes + listBytesOf(text) <= MQTT_SESSION_LIST_BYTES_MAX
}

function ownerOf({ session }: Subscription): Owner {
  return session.fields
}

function ownerOfShare({ members: [oldest] }: Share): Owner {
  return oldest === undefined ? NO_OWNER : ownerOf(oldest)
}

function createSubscription(
  state: MachineState,
  session: Session,
  { text, options }: Subscribe,
): Subscription {
  const wanted = splitShare(text)
  const filter = state.mqtt.filterTree.get(wanted.filter) ?? createFilter(state, wanted.filter)
  const share =
    wanted.share === ''
      ? undefined
      : (shareOf(filter, wanted.share) ?? createShare(state, filter, wanted.share))
  const fields = {
    session: session.id,
    filter: filter.id,
    share: share?.id ?? 0,
    options,
    offset: share === undefined ? filter.queue.nextOffset : 0,
    retainedStart: 0,
    retainedEnd: 0,
    assignedStart: 0,
    assigned: [],
    reassigned: [],
    window: 0,
    isSuspended: false,
  }
  const subscription = new Subscription(state.mqtt.takeId(), fields, session, filter, share)
  assert(!session.subscriptions.has(subscription.text), 'a session subscribes to a filter once')
  state.mqtt.addSubscription(subscription)
  return subscription
}

function createFilter(state: MachineState, text: string): Filter {
  const { mqtt, rows } = state
  const queue = addLightQueue(state)
  const filter = new Filter(mqtt.takeId(), { text, queue: queue.queue }, queue)
  mqtt.addFilter(filter)
  rows.touch(filter)
  return filter
}

function createShare({ mqtt, rows }: MachineState, filter: Filter, name: string): Share {
  const fields = { name, filter: filter.id, cursor: filter.queue.nextOffset, returned: [], lastServed: 0 }
  const share = new Share(mqtt.takeId(), fields, filter)
  filter.shares.push(share)
  rows.touch(share)
  return share
}

function shareOf({ shares }: Filter, name: string): Share | undefined {
  return shares.find(({ fields }) => fields.name === name)
}
