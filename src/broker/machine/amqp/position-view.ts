/** What the leader's planner and a browser see of the queues that a link reads, alike for groups and temporaries. */
import type { QueueOffset } from '../../../base/brand.ts'
import type { Gaps } from '../../../base/gaps.ts'

/** An unconsumed message before a cursor. */
export interface PositionClaim {
  readonly offset: number
  /**
   * The `attempt` of the claim's last `Receipt`. `attemptOf` extracts the number of deliveries, which is 0 for a message that
   * links have only passed over.
   */
  readonly attempt: number
  /** The id of the AMQP connection that holds the claim, or 0. */
  readonly connection: number
  /** Whether the message is available, so that a grant can deliver it or drop it as expired. */
  readonly isVisible: boolean
  /** Whether the message has failed and waits for its group's back-off. */
  readonly isBackingOff: boolean
}

/** A view of the progress of a consumer group or a temporary in one queue, valid until the next entry is applied. */
export interface Position {
  /** The id of the consumer group or of the temporary queue. */
  readonly group: number
  readonly queue: number
  /** The topic of the queue, which is the link's topic or the group's retry topic; 0 for a temporary. */
  readonly topicId: number
  readonly queueId: number
  readonly cursor: QueueOffset
  readonly nextOffset: QueueOffset
  readonly gaps: Gaps
  /** The number of offset resets. */
  readonly resets: number
  /** How many more claims a grant may create in this queue. */
  readonly room: number
  /** Whether any claim is visible. */
  readonly hasVisible: boolean
  /** The claims by ascending offset. */
  claims(): Iterable<PositionClaim>
  claimAt(offset: number): PositionClaim | undefined
}
