/** The life of sessions and their connections (MQTT 5.0, sections 3.1.2.4, 3.1.2.5 and 3.1.4). */
import { assert } from '../../../base/assert.ts'
import { overShare } from '../../../base/access/fair-share.ts'
import { MQTT_SESSIONS_MAX, MQTT_STEP_SUBSCRIPTIONS_MAX } from '../../../base/mqtt/mqtt-limits.ts'
import { chargedOwner } from '../lease/owners.ts'
import { LEGACY_RETENTION } from '../retention/legacy.ts'
import type { MachineState } from '../state.ts'
import { NEVER } from '../subscription/progress.ts'
import { type Eviction, type Holder, Session, SESSIONS, type Subscription } from './mqtt-rows.ts'
import {
  type Close,
  type Connect,
  DONE,
  refusedAs,
  type Result,
  type StoredPublication,
} from './operations.ts'
import { describe, distribute, exceedsRetainedLimit, hold } from './publish.ts'
import { assignWaiting, returnAssigned } from './shares.ts'
import { endSubscription } from './subscriptions.ts'

/**
 * Creates or resumes a session. If the previous connection's will is due, it is published in the same entry, so it never
 * follows a message of the new connection.
 */
export function connect(
  state: MachineState,
  holder: Holder,
  operation: Connect<StoredPublication>,
  origin: number,
): Result {
  const { mqtt } = state
  const { clientId, user } = operation
  const will = operation.will && describe(state, operation.will, origin, operation)
  if (operation.will !== undefined && will === undefined) return refusedAs('malformed')
  if (will !== undefined && exceedsRetainedLimit(state, will)) return refusedAs('retainedLimit')
  const known = mqtt.byClientId.get(clientId)
  const demand = { capacity: MQTT_SESSIONS_MAX, total: mqtt.sessions.size }
  if (known === undefined && overShare(demand, chargedOwner(state, operation), mqtt.holdings.sessions))
    return refusedAs('sessionLimit')
  if (known !== undefined) expireSession(state, known)
  if (known?.isEnded === false) {
    const { fields } = known
    if (user !== '' && fields.user !== '' && user !== fields.user) return refusedAs('otherUser')
    const isHeld = (mqtt.holders.get(fields.holder)?.fields.leaseDue ?? 0) > state.timeWithLeader
    if (isHeld && !operation.force) {
      evict(state, known, 'takeover')
      return refusedAs('inUse')
    }
    if (operation.cleanStart) endSession(state, known)
    else if (fields.connection !== 0) endConnection(state, known)
  }
  const isResumed = known?.isEnded === false
  const session = isResumed ? known : createSession(state, clientId)
  const { fields } = session
  assert(fields.connection === 0, 'a session has one connection at a time')
  discardWill(state, session)
  if (user !== '' && user !== fields.user) mqtt.setUser(session, user)
  fields.address = operation.address
  fields.version = operation.version
  fields.connection = mqtt.takeId()
  fields.holder = holder.id
  fields.changedAt = state.now
  fields.expiryMs = operation.sessionExpiryMs
  fields.willDelayMs = operation.willDelayMs
  fields.will = will === undefined ? 0 : hold(state, { ...will, isWill: true })
  mqtt.addConnection(session)
  state.rows.touch(session)
  // The holder skips the backlog of the QoS 0 subscriptions that this step does not reach.
  for (const subscription of stepOf(session)) {
    if (subscription.share !== undefined) assignWaiting(state, subscription.share)
    else if (subscription.fields.options.qos === 0) {
      subscription.fields.offset = subscription.feedEnd
      state.rows.touch(subscription)
    }
  }
  return { type: 'connected', connection: fields.connection, isResumed }
}

export function close(state: MachineState, session: Session, operation: Close): Result {
  if (operation.discardsWill) discardWill(state, session)
  session.fields.expiryMs = operation.sessionExpiryMs ?? session.fields.expiryMs
  endConnection(state, session)
  return DONE
}

/** Asks the holder to close the connection. */
export function evict(state: MachineState, session: Session, eviction: Eviction): void {
  if (session.fields.eviction !== 'none') return
  session.fields.eviction = eviction
  state.mqtt.markChanged(session.fields.connection)
  state.rows.touch(session)
}

export function endConnection(state: MachineState, session: Session): void {
  state.mqtt.removeConnection(session)
  session.fields.changedAt = state.now
  session.fields.offlineSince = state.timeWithLeader
  for (const subscription of session.members) {
    if (subscription.fields.isSuspended) state.rows.touch(subscription)
    subscription.fields.isSuspended = false
    returnAssigned(state, subscription)
  }
  expireSession(state, session)
}

/** When a session next needs `expireSession`, on the `timeWithLeader` clock; infinite while the session is connected. */
export function dueOf({ fields }: Session): number {
  if (fields.connection !== 0) return Number.POSITIVE_INFINITY
  return (
    fields.offlineSince +
    (fields.will === 0 ? fields.expiryMs : Math.min(fields.willDelayMs, fields.expiryMs))
  )
}

/** Publishes the will and deletes the session, each if it is due. */
export function expireSession(state: MachineState, session: Session): void {
  if (dueOf(session) > state.timeWithLeader) return
  if (session.fields.offlineSince + session.fields.expiryMs <= state.timeWithLeader)
    endSession(state, session)
  else publishWill(state, session)
}

/** A session with more subscriptions than one step deletes stays due, so the leader repeats `expireSession` for it. */
export function endSession(state: MachineState, session: Session): void {
  if (session.fields.connection !== 0) state.mqtt.removeConnection(session)
  for (const subscription of stepOf(session)) endSubscription(state, subscription)
  publishWill(state, session)
  session.fields.expiryMs = 0
  state.mqtt.releaseClientId(session)
  if (session.subscriptions.size === 0) state.mqtt.removeSession(session)
  else state.rows.touch(session)
}

/** The subscriptions that one entry changes: the oldest ones and all shared ones, in the order of their ids. */
function stepOf({ subscriptions, members }: Session): Set<Subscription> {
  const step = new Set<Subscription>()
  for (const one of subscriptions.values()) if (step.add(one).size === MQTT_STEP_SUBSCRIPTIONS_MAX) break
  for (const member of members) step.add(member)
  return step
}

function publishWill(state: MachineState, session: Session): void {
  const will = state.mqtt.held.get(session.fields.will)
  if (will === undefined) return
  assert(session.fields.connection === 0, 'a will is published only after its connection has ended')
  const { isWillDenied } = session.fields
  discardWill(state, session)
  if (!isWillDenied) distribute(state, { ...will.fields, publishedAt: state.now })
}

export function discardWill(state: MachineState, session: Session): void {
  const will = state.mqtt.held.get(session.fields.will)
  if (will !== undefined) state.mqtt.removeHeld(will)
  session.fields.will = 0
  session.fields.isWillDenied = false
  state.rows.touch(session)
}

function createSession(state: MachineState, clientId: string): Session {
  assert(!state.mqtt.byClientId.has(clientId), 'a client id has one session')
  const session = new Session(SESSIONS, state.mqtt.takeId(), {
    clientId,
    user: '',
    address: '',
    version: 0,
    connection: 0,
    holder: 0,
    eviction: 'none',
    changedAt: 0,
    expiryMs: 0,
    willDelayMs: 0,
    will: 0,
    offlineSince: 0,
    receipts: new Map(),
    deliveries: new Map(),
    lost: 0,
    isWillDenied: false,
    progressedAt: LEGACY_RETENTION[state.level]?.omitsProgress ? undefined : NEVER,
  })
  state.mqtt.addSession(session)
  return session
}
