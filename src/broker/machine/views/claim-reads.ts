/** The part of `MachineView` that reads claims, their deadlines and their renewals. */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { LAST_ATTEMPT_GRACE_MS, RENEW_MS, RENEW_TOTAL_MS_MAX } from '../../../base/limits.ts'
import type {
  ClaimedMessage,
  ClientHash,
  Delivery,
  GroupId,
  QueueNumber,
  Receipt,
  RequestKey,
  TopicId,
} from '../commands.ts'
import { REQUEST_KINDS } from '../dedupe/request-window.ts'
import { type Claim, claimsOfBatch, type ClientClaims, hasDeadline, type Range } from '../consume/consumer.ts'
import { dueClaims } from '../consume/claims/due-claims.ts'
import { heldDelivery, isOfNow, heldUnder } from '../consume/claims/pop.ts'
import { bitCount } from '../consume/claims/range-bits.ts'
import { keyText } from '../state.ts'
import type { ClaimDetail, ClaimView } from '../view.ts'
import { ConsumerReads } from './consumer-reads.ts'

/** A loaded claim does not record whether it waits for a retry. It counts as held for this long after its delivery. */
const LOADED_HELD_MS = 60_000

export abstract class ClaimReads extends ConsumerReads {
  /** Messages in flight or waiting for a retry, of all groups. */
  get inFlightInAll(): number {
    return this.state.inFlight
  }

  /** The in-flight count at which a queue stops delivering new messages to the group. Only planners enforce it. */
  inFlightMax(groupId: GroupId): number {
    return this.state.inFlightMax(this.state.groups.byId.get(groupId)?.inFlight ?? 0)
  }

  /** A group's claim on a message, held or not; `undefined` if the message is not in flight. */
  claimAt(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): ClaimView | undefined {
    const claim = this.state.groups.consumer(groupId, queue)?.inFlight.get(offset)?.view()
    return claim && { ...claim, visibleAt: this.inLog(claim.visibleAt) }
  }

  /** The claims of a group in a queue that have attempts left, held or not, at most `max`. */
  claimsIn(groupId: GroupId, queue: QueueNumber, max: number): readonly ClaimView[] {
    const claims: ClaimView[] = []
    for (const claim of this.state.groups.consumer(groupId, queue)?.inFlight.values() ?? []) {
      if (claims.length >= max) break
      if (!claim.exhausted) claims.push({ ...claim.view(), visibleAt: this.inLog(claim.visibleAt) })
    }
    return claims
  }

  /** All claims of a group in a queue, with both of their times in log time. */
  *claimDetails(groupId: GroupId, queue: QueueNumber): Generator<ClaimDetail> {
    for (const claim of this.state.groups.consumer(groupId, queue)?.inFlight.values() ?? []) {
      yield {
        ...claim.view(),
        visibleAt: this.inLog(claim.visibleAt),
        firstClaimedAt: this.inLog(claim.firstClaimedAt),
        countedAttempts: Math.max(0, claim.attempt - claim.uncounted),
        laneKey: claim.lane?.key,
        isBehindInLane: claim.lane !== undefined && claim.lane.open[0] !== claim,
      }
    }
  }

  /** The deliveries that have a holder and a future deadline, among a message and the other open messages of its lane. */
  heldInLaneOf(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): readonly Receipt[] {
    const claim = this.state.groups.consumer(groupId, queue)?.inFlight.get(offset)
    return (claim === undefined ? [] : (claim.lane?.open ?? [claim]))
      .filter(
        ({ batch, visibleAt }) =>
          batch !== undefined && visibleAt > this.state.timeWithLeader && hasDeadline(visibleAt),
      )
      .map((held) => ({
        groupId,
        queue: held.consumer.queue.queue,
        offset: held.offset,
        attempt: held.delivery,
        deadline: held.visibleAt,
      }))
  }

  /**
   * The deliveries of a group that wait for a retry, in all topics or in one with its retry topic. A FIFO message is not
   * retried while later messages of its lane are invisible, so those wait with it.
   */
  *waitingRetries(groupId: GroupId, topicId?: TopicId): Generator<Receipt> {
    const group = this.state.groups.byId.get(groupId)
    const topicIds = topicId === undefined ? undefined : [topicId, group?.retryTopics.get(topicId)]
    for (const consumer of group?.consumers.values() ?? []) {
      if (topicIds?.includes(consumer.queue.topicId) === false) continue
      for (const claim of consumer.inFlight.values()) {
        const { queue, offset, attempt, visibleAt } = claim.view()
        if (visibleAt <= this.state.timeWithLeader || !hasDeadline(visibleAt)) continue
        const first = claim.lane?.open[0] ?? claim
        if (isHandedBack(claim) || isHandedBack(first))
          yield { groupId, queue, offset, attempt, deadline: visibleAt }
      }
    }
  }

  /**
   * Counts the messages on which the consumers of a group may be working at `now`: those in flight that are neither visible
   * again nor waiting for a retry. `rowCount` is the work that the count took.
   */
  heldByGroup(groupId: GroupId, now: Millis): { readonly count: number; readonly rowCount: number } {
    const time = this.withLeader(now)
    let [count, rowCount] = [0, 0]
    for (const { inFlight } of this.state.groups.byId.get(groupId)?.consumers.values() ?? []) {
      rowCount++
      if (inFlight.size === 0) continue
      for (const { visibleAt, bits } of inFlight.ranges) if (visibleAt > time) count += bitCount(bits)
      rowCount += inFlight.ranges.length
      for (const claim of inFlight.outsideRanges()) {
        rowCount++
        if (isHeld(claim, time) && isHeld(claim.lane?.open[0] ?? claim, time)) count++
      }
    }
    return { count, rowCount }
  }

  /** The claims that a request created and still holds. */
  claimsOfRequest(request: RequestKey): readonly ClaimedMessage[] {
    return heldUnder(this.state, request)
  }

  /** Whether a claim with this request key was applied and holds no messages, so that a retry with the key would get none. */
  isClaimKeyUsedUp(request: RequestKey): boolean {
    const { requests, timeWithLeader } = this.state
    return (
      requests.find(request, REQUEST_KINDS.claim, timeWithLeader) >= 0 &&
      this.claimsOfRequest(request).length === 0
    )
  }

  /**
   * Claims of a group in a queue that are visible at `now` and have attempts left, oldest deadline first, at
   * most `max`.
   */
  visibleClaims(groupId: GroupId, queue: QueueNumber, now: Millis, max: number): readonly ClaimView[] {
    const consumer = this.state.groups.consumer(groupId, queue)
    if (consumer === undefined) return []
    return dueClaims(consumer.waiting, this.withLeader(now), max).map((claim) => claim.view())
  }

  /** At most `max` claims that a client currently holds in a group, or in all groups if `ofGroup` is `null`. */
  heldBy(client: ClientHash, ofGroup: GroupId | null, max: number): readonly Receipt[] {
    const held: Receipt[] = []
    for (const batch of this.state.clients.get(keyText(client))?.batches ?? []) {
      for (const claim of claimsOfBatch(batch)) {
        if (held.length >= max) return held
        const { groupId } = claim.consumer
        if (groupId !== (ofGroup ?? groupId) || claim.visibleAt <= this.state.timeWithLeader) continue
        const { queue, offset, attempt, visibleAt } = claim.view()
        held.push({ groupId, queue, offset, attempt, deadline: visibleAt })
      }
    }
    return held
  }

  /**
   * An upper bound of the messages of a topic that a client holds, capped at `max`, which also bounds the work. Claims outside
   * ranges count for every topic.
   */
  heldBound(client: ClientHash, topicId: TopicId, max: number): number {
    const batches = this.state.clients.get(keyText(client))?.batches
    if (batches === undefined) return 0
    if (batches.size >= max) return max
    let count = 0
    for (const { claims, ranges } of batches) {
      count += claims.size
      for (const { consumer, bits } of ranges) if (consumer.queue.topicId === topicId) count += bitCount(bits)
    }
    return Math.min(count, max)
  }

  /** The time from the last applied entry to the deadline that a receipt states. */
  msUntilDeadline({ deadline }: Receipt): number {
    return deadline - this.state.timeWithLeader
  }

  /** The earliest `visibleAt` of a claim in flight, or end of the next grace, that is after `after`; `undefined` without one. */
  nextDeadline(after: Millis): Millis | undefined {
    const led = this.withLeader(after)
    let next = this.state.deadlines.next(led)
    const graceEnd = this.#firstGraceEnd()
    if (graceEnd !== undefined && graceEnd > led && (next === undefined || graceEnd < next)) next = graceEnd
    return next && this.inLog(next)
  }

  #firstGraceEnd(): Millis | undefined {
    const first = this.state.exhaustedWithGrace.peek()
    return first && ((first.visibleAt + LAST_ATTEMPT_GRACE_MS) as Millis)
  }

  /** False if neither `nextDeadline` nor `hasExhausted` would find a claim, at any time. */
  get mayHaveDeadlines(): boolean {
    return this.state.mayHaveDeadlines
  }

  /**
   * At most `max` unexpired claims with `autoRenew` whose `visibleAt` is before `time` and can still be extended.
   * `isAlive` filters by client, so that a dead client's claims do not crowd out those of live ones. A claim qualifies
   * only after its first renewal, which its node requests on passing it to the client. A claim whose reply was lost
   * therefore expires and is redelivered.
   */
  renewable(
    time: Millis,
    max: number,
    isAlive: (client: Uint8Array) => boolean = () => true,
  ): readonly ClaimView[] {
    const claims: ClaimView[] = []
    const led = this.withLeader(time)
    for (const client of this.state.clients.values()) {
      if (claims.length >= max) break
      if (isAlive(client.hash)) this.#addRenewable(client, led, max, claims)
    }
    return claims
  }

  #addRenewable(client: ClientClaims, time: Millis, max: number, into: ClaimView[]): void {
    const { renewals } = client
    const found: (Claim | Range)[] = []
    while (into.length < max) {
      const claim = renewals.peek()
      if (claim === undefined || claim.visibleAt >= time) break
      renewals.pop()
      // Drop a claim that has expired, is now managed by the client, or has reached the renewal limit. A redelivery
      // adds it again.
      const isIneligible =
        claim.visibleAt <= this.state.timeWithLeader || !claim.autoRenew || claim.batch?.client !== client
      if (isIneligible || claim.visibleAt >= claim.firstClaimedAt + RENEW_TOTAL_MS_MAX) continue
      found.push(claim)
      const wasHandedOver = claim.visibleAt > claim.firstClaimedAt + RENEW_MS
      if (wasHandedOver)
        into.push(
          ...claim
            .claims()
            .slice(0, max - into.length)
            .map((one) => one.view()),
        )
    }
    for (const claim of found) renewals.push(claim)
  }

  /** Whether the delivery still holds its message and is renewed automatically. */
  isRenewed(delivery: Delivery): boolean {
    return heldDelivery(this.state, delivery)?.autoRenew === true
  }

  /** Whether the delivery number has the current reset count of its group and queue. */
  isSinceLastReset(delivery: Delivery): boolean {
    const consumer = this.state.groups.consumer(delivery.groupId, delivery.queue)
    return consumer !== undefined && isOfNow(consumer, delivery)
  }

  /** Claims that have exhausted their attempts and any grace, and are visible at `now`, at most `max`. */
  exhausted(now: Millis, max: number): readonly ClaimView[] {
    const led = this.withLeader(now)
    const due = dueClaims(this.state.exhausted, led, max)
    const afterGrace = dueClaims(this.state.exhaustedWithGrace, led - LAST_ATTEMPT_GRACE_MS, max - due.length)
    return [...due, ...afterGrace].map((claim) => claim.view())
  }

  /** Whether `exhausted` would return any claim. */
  hasExhausted(now: Millis): boolean {
    const first = this.state.exhausted.peek()
    if (first !== undefined && first.visibleAt <= this.withLeader(now)) return true
    const graceEnd = this.#firstGraceEnd()
    return graceEnd !== undefined && graceEnd <= this.withLeader(now)
  }
}

function isHeld(claim: Claim, time: number): boolean {
  if (claim.batch === undefined || claim.visibleAt <= time) return false
  if (!hasDeadline(claim.visibleAt) || !isHandedBack(claim)) return true
  return claim.receivedForMs === 0 ? time < claim.firstClaimedAt + LOADED_HELD_MS : !claim.awaitsRetry
}

function isHandedBack({ batch, mayBePostponed, autoRenew }: Claim): boolean {
  return batch === undefined || (mayBePostponed && !autoRenew)
}
