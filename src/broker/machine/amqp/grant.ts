/** Applies the leader's choice of messages for a link. */
import { assert } from '../../../base/assert.ts'
import { CLAIMS_PER_CONNECTION_MAX, TAKE_COUNT_MAX } from '../../../base/amqp/amqp-limits.ts'
import { type QueueOffset, queueOffset } from '../../../base/brand.ts'
import { isInGap } from '../../../base/gaps.ts'
import { IN_FLIGHT_PER_GROUP_QUEUE_MAX } from '../../../base/limits.ts'
import { addClaim, endClaim, hold, releaseClaim } from '../consume/claims/claim-ownership.ts'
import { type Claim, type ClaimBatch, type Consumer, HELD_INDEFINITELY } from '../consume/consumer.ts'
import type { MachineState } from '../state.ts'
import type { Connection, Link, Temporary } from './amqp-rows.ts'
import { batchOf, claimsOf } from './held-claims.ts'
import { type Grant, type GrantPart, type Receipt, refusedAs, type Result } from './operations.ts'
import { consumerOf, isVisible, temporaryRoom } from './positions.ts'
import { trimTemporary } from './temporaries.ts'
import { advanceCursor, endMessages } from '../consume/balance.ts'
import { BALANCE_LEVEL } from '../levels.ts'

const NO_OFFSETS: ReadonlySet<number> = new Set()

/** Claims the granted messages. The receipts follow the order of the parts; within a part, redeliveries come first. */
export function grant(state: MachineState, connection: Connection, operation: Grant): Result {
  const link = state.amqp.links.get(operation.link)
  if (link?.connection !== connection) return refusedAs('ended', 'the link has been ended')
  if (!link.isClaiming) return refusedAs('invalid', 'the link does not claim messages')
  const temporary = state.amqp.temporaries.get(link.fields.temporary)
  const receipts: Receipt[] = []
  let { isExhausted } = operation
  for (const part of operation.parts) {
    const granted =
      receipts.length + deliveryCount(part) > TAKE_COUNT_MAX
        ? undefined
        : temporary === undefined
          ? grantOfGroup(state, link, part)
          : grantOfTemporary(state, temporary, part)
    assert(granted === undefined || granted.length === deliveryCount(part), 'a part is granted whole')
    if (granted === undefined) isExhausted = false
    else receipts.push(...granted)
  }
  return { type: 'taken', receipts, isExhausted }
}

/** Applies one part of a grant to a consumer group. Returns `undefined`, and changes nothing, if the part is no longer valid. */
function grantOfGroup(state: MachineState, link: Link, part: GrantPart): Receipt[] | undefined {
  const consumer = consumerOf(state, link, part.queue)
  if (consumer === undefined) return undefined
  const { inFlight, cursor, queue } = consumer
  if (!isInRange(part, cursor, queue.nextOffset, IN_FLIGHT_PER_GROUP_QUEUE_MAX - inFlight.size))
    return undefined
  if (claimsOf(state, link.connection).size + deliveryCount(part) > CLAIMS_PER_CONNECTION_MAX)
    return undefined
  if (queue.gaps.length > 0 && [...newOffsets(part), ...part.expired].some((one) => isInGap(queue.gaps, one)))
    return undefined
  const expiredNew = expiredNewOf(state, part)
  const expired = expiredNew.size === 0 ? part.expired : part.expired.filter((one) => !expiredNew.has(one))
  const returned = returnedOf({ again: part.again, expired }, inFlight, (claim) => isVisible(state, claim))
  if (returned === undefined) return undefined
  for (const claim of returned.expired) endClaim(state, claim, 'expired')
  // The expired messages may have blocked later messages of their message groups for another link.
  if (returned.expired.length > 0) state.amqp.markReady(link.feed)
  for (const claim of returned.again) claim.attempt++
  let batch: ClaimBatch | undefined
  return [...returned.again, ...claimNew(state, consumer, part, expiredNew.size)].map((claim) => {
    batch ??= batchOf(state, link.connection)
    claim.firstClaimedAt = state.timeWithLeader
    hold(state, claim, batch, false, HELD_INDEFINITELY)
    return { group: consumer.groupId, queue: part.queue, offset: claim.offset, attempt: claim.delivery }
  })
}

/** The new messages that a part passes because they have expired. */
function expiredNewOf({ level }: MachineState, part: GrantPart): ReadonlySet<number> {
  if (level < BALANCE_LEVEL || part.expired.length === 0) return NO_OFFSETS
  const found = new Set(part.expired.filter((offset) => offset >= part.start && offset < part.end))
  for (const offset of newOffsets(part)) found.delete(offset)
  return found
}

/** Moves the cursor, and returns the claims to deliver. */
function claimNew(state: MachineState, consumer: Consumer, part: GrantPart, expiredCount: number): Claim[] {
  if (part.end === part.start) return []
  assert(part.start === consumer.cursor, 'a grant continues at the cursor')
  assert(part.end <= consumer.queue.nextOffset, 'a cursor stays in its queue')
  const taken = part.offsets.length + part.passed.length
  advanceCursor(state, consumer, queueOffset(part.end), taken + expiredCount)
  endMessages(state, consumer, 'expired', expiredCount)
  const delivered: Claim[] = []
  for (const offset of newOffsets(part)) {
    const claim = addClaim(state, consumer, offset)
    if (offset === part.offsets[delivered.length]) delivered.push(claim)
    else {
      claim.attempt = 0
      releaseClaim(state, claim)
    }
  }
  return delivered
}

function grantOfTemporary(state: MachineState, temporary: Temporary, part: GrantPart): Receipt[] | undefined {
  const { id, fields, queue, connection } = temporary
  if (part.queue !== queue.queue) return undefined
  if (!isInRange(part, fields.cursor, queue.nextOffset, temporaryRoom(connection))) return undefined
  const returned = returnedOf(part, fields.claims, ({ isHeld }) => !isHeld)
  if (returned === undefined) return undefined
  for (const { offset } of returned.expired) fields.claims.delete(offset)
  for (const offset of newOffsets(part)) fields.claims.set(offset, { offset, attempt: 0, isHeld: false })
  if (part.end > part.start) fields.cursor = part.end
  if (part.passed.length > 0) state.amqp.markReady(id)
  if (part.expired.length > 0) state.amqp.markLinksReady(connection)
  const delivered = [...returned.again, ...part.offsets.flatMap((offset) => fields.claims.get(offset) ?? [])]
  const receipts = delivered.map((claim) => {
    assert(!claim.isHeld, 'a message of a temporary has one delivery at a time')
    assert(claim.offset < fields.cursor, 'a claim is below the cursor')
    claim.isHeld = true
    return { group: id, queue: part.queue, offset: claim.offset, attempt: ++claim.attempt }
  })
  state.rows.touch(temporary)
  trimTemporary(state, temporary)
  return receipts
}

/**
 * Whether the new messages of a part start at the cursor, lie in the queue and fit in `room`. A part that names only existing
 * claims is valid at any cursor; an empty part still requires the cursor to match.
 */
function isInRange(part: GrantPart, cursor: number, nextOffset: number, room: number): boolean {
  const { start, end, offsets, passed } = part
  if (start === end && part.again.length + part.expired.length > 0)
    return offsets.length + passed.length === 0
  if (start !== cursor || end < start || end > nextOffset || offsets.length + passed.length > room)
    return false
  const isAscending = (all: readonly number[]): boolean =>
    all.every((offset, at) => offset > (all[at - 1] ?? start - 1) && offset < end)
  return isAscending(offsets) && isAscending(newOffsets(part))
}

/** The claims that a part names; `undefined` unless they are distinct and all are visible. */
function returnedOf<Stored>(
  { again, expired }: Pick<GrantPart, 'again' | 'expired'>,
  claims: { get(offset: number): Stored | undefined },
  isReturned: (claim: Stored) => boolean,
): { readonly again: Stored[]; readonly expired: Stored[] } | undefined {
  const found = [...new Set([...again, ...expired])].flatMap((offset) => claims.get(offset) ?? [])
  if (found.length !== again.length + expired.length || !found.every(isReturned)) return undefined
  return { again: found.slice(0, again.length), expired: found.slice(again.length) }
}

/** The offsets that get a new claim, ascending: the messages to deliver, and the messages left for other links. */
function newOffsets({ offsets, passed }: GrantPart): QueueOffset[] {
  const all = [...offsets, ...passed].map((offset) => queueOffset(offset))
  return passed.length === 0 ? all : all.sort((one, other) => one - other)
}

function deliveryCount({ again, offsets }: GrantPart): number {
  return again.length + offsets.length
}
