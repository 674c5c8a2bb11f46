/** The part of `MachineView` that reads the lanes of consumer groups. */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { GroupId, QueueNumber, TopicId } from '../commands.ts'
import type { Claim } from '../consume/consumer.ts'
import { groupRoom } from '../consume/claims/group-limits.ts'
import type { Lane } from '../fifo/lane.ts'
import type { QueuePlace } from '../fifo/parked.ts'
import { isWithheld } from '../fifo/waiting-attempts.ts'
import type { LaneView, OrderLoad } from '../view.ts'
import { ClaimReads } from './claim-reads.ts'

export abstract class FifoReads extends ClaimReads {
  /** The lane with this key (`laneKeyOf`); `undefined` if it has no open or parked messages. */
  lane(groupId: GroupId, topicId: TopicId, key: number): LaneView | undefined {
    const lane = this.state.groups.byId.get(groupId)?.laneSet(topicId)?.lanes.get(key)
    return lane && this.#laneView(lane)
  }

  /** Whether a group has lanes in the topic of a queue. */
  hasLanes(groupId: GroupId, queue: QueueNumber): boolean {
    return (this.state.groups.consumer(groupId, queue)?.laneSet?.lanes.size ?? 0) > 0
  }

  /** Lanes with a deliverable message at `now`, longest waiting first, at most `max`. */
  readyLanes(groupId: GroupId, topicId: TopicId, now: Millis, max: number): readonly LaneView[] {
    const ready = this.state.groups.byId.get(groupId)?.laneSet(topicId)?.ready
    if (ready === undefined) return []
    const lanes = ready.popUntil(this.withLeader(now), max)
    for (const lane of lanes) ready.push(lane)
    return lanes.map((lane) => this.#laneView(lane))
  }

  /** How many lanes and parked messages a group has in a topic, and how many are parked in total. */
  orderLoad(groupId: GroupId, topicId: TopicId): OrderLoad {
    const laneSet = this.state.groups.byId.get(groupId)?.laneSet(topicId)
    return { lanes: laneSet?.lanes.size ?? 0, parked: laneSet?.parked ?? 0, parkedInAll: this.state.parked }
  }

  /** How many more messages a group may park across all its topics. Planners enforce it. */
  parkedRoom(groupId: GroupId): number {
    let own = 0
    for (const laneSet of this.state.groups.byId.get(groupId)?.laneSets() ?? []) own += laneSet.parked
    return groupRoom({ capacity: this.state.plan.parkedMessages, total: this.state.parked, own })
  }

  /** The deliveries of an in-flight message in a lane that used no attempt. */
  uncountedInLane(groupId: GroupId, queue: QueueNumber, offset: QueueOffset): number {
    const claim = this.state.groups.consumer(groupId, queue)?.inFlight.get(offset)
    return claim?.lane === undefined ? 0 : Math.min(claim.uncounted, claim.attempt)
  }

  #laneView(lane: Lane<Claim>): LaneView {
    return {
      key: lane.key,
      size: lane.size,
      opened: lane.open.length,
      next: (max) => nextOf(lane, max),
      isReady: (now) => lane.isReady(this.withLeader(now)),
    }
  }
}

/** The deliverable messages of a lane, up to the first one that has no attempts left or is withheld. */
function nextOf({ open, parked }: Lane<Claim>, max: number): QueuePlace[] {
  const places: QueuePlace[] = []
  for (const claim of open) {
    const { consumer, offset, exhausted } = claim
    if (exhausted || isWithheld(claim) || places.length >= max) return places
    places.push({ queue: consumer.queue.queue, offset })
  }
  places.push(...parked.first(max - places.length))
  return places
}
