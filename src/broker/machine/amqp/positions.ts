/** Finds the positions from which a link claims, and builds their views. */
import { CLAIMS_PER_CONNECTION_MAX } from '../../../base/amqp/amqp-limits.ts'
import { queueOffset } from '../../../base/brand.ts'
import { isFencedByBulk } from '../bulk/bulk-step.ts'
import type { Claim, Consumer } from '../consume/consumer.ts'
import type { MachineState } from '../state.ts'
import type { Connection, Link, Temporary, TemporaryClaim } from './amqp-rows.ts'
import { collects } from './common-dead-letters.ts'
import { connectionOf } from './held-claims.ts'
import type { Position, PositionClaim } from './position-view.ts'

export type { Position, PositionClaim }

export function positionsOf(state: MachineState, link: Link): Position[] {
  const temporary = state.amqp.temporaries.get(link.fields.temporary)
  if (temporary !== undefined)
    return temporary.fields.kind === 'queue' ? [positionOfTemporary(temporary)] : []
  const group = state.groups.byId.get(link.fields.groupId)
  const { topicId } = link.fields
  const retryId = group?.retryTopics.get(topicId) ?? 0
  const others = group?.topics.filter((id) => id !== topicId && id !== retryId) ?? []
  return [retryId, ...others, topicId]
    .flatMap((id) => state.topics.byId.get(id)?.queues ?? [])
    .flatMap((queue) => consumerOf(state, link, queue) ?? [])
    .map((consumer) => positionOfGroup(state, consumer))
}

/** The position of a link's group in a queue, if the link may claim there now. */
export function consumerOf(state: MachineState, { fields }: Link, queue: number): Consumer | undefined {
  const group = state.groups.byId.get(fields.groupId)
  const consumer = group?.consumers.get(queue)
  if (group === undefined || consumer === undefined) return undefined
  const { topicId } = consumer.queue
  if (
    fields.topicId !== 0 &&
    topicId !== fields.topicId &&
    topicId !== group.retryTopics.get(fields.topicId) &&
    !collects(state, fields, topicId)
  )
    return undefined
  return group.isPulled(topicId) || isFencedByBulk(state, group.id, topicId) ? undefined : consumer
}

export function isVisible(state: MachineState, claim: Claim): boolean {
  return claim.visibleAt <= state.timeWithLeader && !claim.exhausted
}

/** How many more claims, held or not, the temporary queues of a connection can have. */
export function temporaryRoom({ temporaries }: Connection): number {
  let room = CLAIMS_PER_CONNECTION_MAX
  for (const { fields } of temporaries) room -= fields.claims.size
  return room
}

function positionOfGroup(state: MachineState, consumer: Consumer): Position {
  const { queue, topicId, queueId, nextOffset, gaps } = consumer.queue
  const { cursor, inFlight } = consumer
  const viewOf = (claim: Claim): PositionClaim => ({
    offset: claim.offset,
    attempt: claim.delivery,
    connection: connectionOf(claim),
    isVisible: isVisible(state, claim),
    isBackingOff: claim.batch === undefined && claim.visibleAt > state.timeWithLeader && !claim.exhausted,
  })
  return {
    group: consumer.groupId,
    queue,
    topicId,
    queueId,
    cursor,
    nextOffset,
    gaps,
    resets: consumer.resets,
    room: Math.max(0, state.inFlightMax(consumer.group.inFlight) - inFlight.size),
    hasVisible: (consumer.waiting.peek()?.visibleAt ?? Number.POSITIVE_INFINITY) <= state.timeWithLeader,
    ...claimViews(inFlight, viewOf),
  }
}

function positionOfTemporary({ id, fields, connection, queue, hasVisible }: Temporary): Position {
  const viewOf = ({ offset, attempt, isHeld }: TemporaryClaim): PositionClaim => ({
    offset,
    attempt,
    connection: isHeld ? connection.id : 0,
    isVisible: !isHeld,
    isBackingOff: false,
  })
  return {
    group: id,
    queue: queue.queue,
    topicId: queue.topicId,
    queueId: queue.queueId,
    cursor: queueOffset(fields.cursor),
    nextOffset: queue.nextOffset,
    gaps: queue.gaps,
    resets: 0,
    room: temporaryRoom(connection),
    hasVisible,
    ...claimViews(fields.claims, viewOf),
  }
}

function claimViews<Stored>(
  claims: { get(offset: number): Stored | undefined; values(): Iterable<Stored> },
  viewOf: (claim: Stored) => PositionClaim,
): Pick<Position, 'claims' | 'claimAt'> {
  return {
    *claims() {
      for (const claim of claims.values()) yield viewOf(claim)
    },
    claimAt(offset) {
      const claim = claims.get(offset)
      return claim === undefined ? undefined : viewOf(claim)
    },
  }
}
