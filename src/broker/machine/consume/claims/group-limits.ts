/**
 * Each consumer group's share of the memory for in-flight and parked messages. A group may hold as much as is still
 * free (the dynamic threshold of shared-buffer switches), so one group takes at most half and leaves the rest to the
 * others. Planners enforce these limits; `apply` does not.
 */
import {
  IN_FLIGHT_PER_GROUP_QUEUE_CONTENDED_MAX,
  IN_FLIGHT_PER_GROUP_QUEUE_MAX,
} from '../../../../base/limits.ts'

/** Counts of messages. */
export interface Usage {
  readonly capacity: number
  /** Of all groups, this one included. */
  readonly total: number
  readonly own: number
}

/** How many more messages the group may take. */
export function groupRoom({ capacity, total, own }: Usage): number {
  return Math.max(0, Math.floor((capacity - total - own) / 2))
}

/**
 * The number in flight in a queue at which the group gets no new messages from it. A group without room still gets a
 * few in each queue, so that it makes progress however many other groups are stuck, unless it holds half the capacity.
 */
export function inFlightMaxOf(usage: Usage): number {
  if (groupRoom(usage) > 0) return IN_FLIGHT_PER_GROUP_QUEUE_MAX
  return 2 * usage.own < usage.capacity ? IN_FLIGHT_PER_GROUP_QUEUE_CONTENDED_MAX : 0
}
