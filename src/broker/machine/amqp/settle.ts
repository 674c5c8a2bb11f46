/** Ends or returns the deliveries that a connection holds. */
import { assert } from '../../../base/assert.ts'
import { CLAIMS_PER_CONNECTION_MAX } from '../../../base/amqp/amqp-limits.ts'
import { millis, queueOffset } from '../../../base/brand.ts'
import { DELIVERY_ATTEMPTS_DEFAULT } from '../../../base/limits.ts'
import { backoffMs } from '../catalog/group-policy.ts'
import { endClaim, moveTo, releaseClaim } from '../consume/claims/claim-ownership.ts'
import { type Claim, UNCOUNTED_MAX } from '../consume/consumer.ts'
import { isHolderLost } from '../lease/holders.ts'
import { AMQP_BACKOFF_LEVEL, AMQP_EXPLAIN_INSPECT_LEVEL, AMQP_LOST_CONNECTIONS_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import type { Connection, Temporary, TemporaryClaim } from './amqp-rows.ts'
import { claimsOf, connectionOf } from './held-claims.ts'
import type { Explain, Receipt, Settlement } from './operations.ts'
import { temporaryRoom } from './positions.ts'
import { trimTemporary } from './temporaries.ts'

export function settle(
  state: MachineState,
  connection: Connection,
  settlements: readonly Settlement[],
): void {
  if (settlements.length === 0) return
  // The links may be waiting for room if the connection is at its limit of claims, or was until a reset or a deletion ended
  // some. They may also be waiting for the in-flight limit of their group.
  const mayHaveWaited =
    settlements.some(({ group }) => (state.groups.byId.get(group)?.policy.inFlightMax ?? 0) > 0) ||
    settlements.some((receipt) => heldOf(state, connection, receipt) === undefined) ||
    claimsOf(state, connection).size >= CLAIMS_PER_CONNECTION_MAX ||
    temporaryRoom(connection) <= 0
  const temporaries = new Set<Temporary>()
  for (const settlement of settlements) {
    const temporary = state.amqp.byQueue.get(settlement.queue)
    if (temporary === undefined) settleOfGroup(state, connection, settlement)
    else if (settleOfTemporary(connection, temporary, settlement)) temporaries.add(temporary)
  }
  for (const temporary of temporaries) {
    if (temporary.hasVisible) state.amqp.markReady(temporary.id)
    state.rows.touch(temporary)
    trimTemporary(state, temporary)
  }
  if (mayHaveWaited) state.amqp.markLinksReady(connection)
}

export function explain(state: MachineState, connection: Connection, { receipt, reason }: Explain): void {
  if (state.level < AMQP_EXPLAIN_INSPECT_LEVEL || heldOfGroup(state, connection, receipt) === undefined)
    return
  const { group, queue, offset } = receipt
  state.amqp.reasons.set(state.amqp.takeId(), { group, queue, offset, text: reason })
}

/** Whether the connection holds every delivery, and none is named twice. */
export function holdsAll(state: MachineState, connection: Connection, receipts: readonly Receipt[]): boolean {
  const held = receipts.map((receipt) => heldOf(state, connection, receipt))
  return !held.includes(undefined) && new Set(held).size === held.length
}

/**
 * Releases the claims of a connection that ends. If the connection was lost, the application may have seen any of the messages,
 * so all count as delivered. Only the first message of each consumer group uses up an attempt; otherwise one message that
 * crashes its consumer would turn the whole prefetch into dead letters. If the member failed and not the client, no attempt is
 * used.
 */
export function releaseAll(state: MachineState, connection: Connection, isLost: boolean): void {
  const charged = new Set<number>()
  const isExcused = state.level >= AMQP_LOST_CONNECTIONS_LEVEL && isHolderLost(connection.holder)
  for (const claim of [...claimsOf(state, connection)].sort(byDelivery)) {
    const { groupId } = claim.consumer
    if (!isLost) claim.attempt--
    else if (!isExcused && !charged.has(groupId)) charged.add(groupId)
    else if (claim.uncounted < UNCOUNTED_MAX) claim.uncounted++
    releaseClaim(state, claim)
  }
  assert(claimsOf(state, connection).size === 0, 'no claim outlives its connection')
}

function settleOfGroup(state: MachineState, connection: Connection, settlement: Settlement): void {
  const claim = heldOfGroup(state, connection, settlement)
  if (claim === undefined) return
  const { outcome } = settlement
  const isExcused = outcome === 'excuse'
  if (isExcused && claim.uncounted < UNCOUNTED_MAX) claim.uncounted++
  else if (isExcused || outcome === 'release') claim.attempt--
  claim.rejected = outcome === 'reject'
  if (outcome === 'fail') return retry(state, claim)
  if (outcome !== 'accept') return releaseClaim(state, claim)
  const { groupId, waiting, queue } = claim.consumer
  state.groups.byId.get(groupId)?.consumed.add(state.now, 1, 0)
  endClaim(state, claim, 'acknowledged')
  // The accepted message may have blocked a later message of the same message group.
  if (waiting.peek() !== undefined) state.arrived.add(queue.topicId)
}

/**
 * Returns whether the connection held the delivery. A temporary has no dead letters, so it discards a message that is rejected
 * or has no attempts left.
 */
function settleOfTemporary(connection: Connection, temporary: Temporary, settlement: Settlement): boolean {
  const claim = heldOfTemporary(connection, temporary, settlement)
  if (claim === undefined) return false
  const { outcome } = settlement
  assert(claim.attempt > 0, 'a held message has been delivered')
  claim.isHeld = false
  if (outcome === 'release') claim.attempt--
  // A temporary has one counter for deliveries and attempts. The counter stays at least 1 to mark the message as redelivered.
  else if (outcome === 'excuse') claim.attempt = Math.max(1, claim.attempt - 1)
  else if (outcome !== 'fail' || claim.attempt >= DELIVERY_ATTEMPTS_DEFAULT)
    temporary.fields.claims.delete(claim.offset)
  return true
}

/** Returns a failed message after its group's own back-off, or at once if the group has none or no attempt is left. */
function retry(state: MachineState, claim: Claim): void {
  releaseClaim(state, claim)
  const policy = state.groups.byId.get(claim.consumer.groupId)?.policy
  if (state.level < AMQP_BACKOFF_LEVEL || claim.exhausted || policy === undefined) return
  const delayMs = backoffMs(policy.backoff, Math.max(0, claim.attempt - claim.uncounted - 1)) ?? 0
  if (delayMs > 0) moveTo(state, claim, millis(state.timeWithLeader + delayMs))
}

function heldOf(
  state: MachineState,
  connection: Connection,
  receipt: Receipt,
): Claim | TemporaryClaim | undefined {
  const temporary = state.amqp.byQueue.get(receipt.queue)
  return temporary === undefined
    ? heldOfGroup(state, connection, receipt)
    : heldOfTemporary(connection, temporary, receipt)
}

function heldOfGroup({ groups }: MachineState, { id }: Connection, receipt: Receipt): Claim | undefined {
  const claim = groups.consumer(receipt.group, receipt.queue)?.inFlight.get(queueOffset(receipt.offset))
  return claim?.delivery === receipt.attempt && connectionOf(claim) === id ? claim : undefined
}

function heldOfTemporary(
  connection: Connection,
  temporary: Temporary,
  receipt: Receipt,
): TemporaryClaim | undefined {
  if (temporary.connection !== connection || temporary.id !== receipt.group) return undefined
  const claim = temporary.fields.claims.get(receipt.offset)
  return claim?.isHeld === true && claim.attempt === receipt.attempt ? claim : undefined
}

/** Orders claims by the time of their delivery, in the same way on every member. */
function byDelivery(one: Claim, other: Claim): number {
  return (
    one.firstClaimedAt - other.firstClaimedAt ||
    one.consumer.queue.queue - other.consumer.queue.queue ||
    one.offset - other.offset
  )
}
