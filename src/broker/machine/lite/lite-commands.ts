/** The commands for lite topics, the lightweight queues within a topic of type LITE, and for their subscriptions. */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { ClientHash, GroupId, QueueNumber, RequestKey, TopicId } from '../primitives.ts'

/** Atomically creates the lite topics that are missing. Existing ones are unchanged. */
export interface OpenLite {
  readonly type: 'openLite'
  readonly topicId: TopicId
  /** Distinct names that the front end has validated. */
  readonly names: readonly string[]
}

/** How `queues` changes a subscription (apache.rocketmq.v2: LiteSubscriptionAction, with the same numbers). */
export const LITE_ACTIONS = ['add', 'remove', 'replace', 'leave'] as const

export type LiteAction = (typeof LITE_ACTIONS)[number]

/** Where a group starts in lite topics (apache.rocketmq.v2: OffsetOption). `tail`: `value` messages before the end. */
export type LiteStart =
  { readonly from: 'min' | 'max' } | { readonly from: 'offset' | 'tail'; readonly value: number }

/** Changes which lite topics a client subscribes to, and renews its lease. A wildcard group uses only `newPositions`. */
export interface SyncLite {
  readonly type: 'syncLite'
  readonly request: RequestKey
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly client: ClientHash
  readonly action: LiteAction
  /** The version of the client's set, 0 without one. A command with an older version than the last changes nothing. */
  readonly version: number
  /** Applies to the added lite topics. `null` keeps the group's position, or uses the default for a new one. */
  readonly start: LiteStart | null
  /** The queues of the lite topics. */
  readonly queues: readonly QueueNumber[]
  /** The leader's choice for the queues in which the group had no position. It never moves an existing one. */
  readonly newPositions?: readonly { readonly queue: QueueNumber; readonly offset: QueueOffset }[]
}

/** A subscription as the leader saw it. */
export interface LiteLease {
  readonly groupId: GroupId
  readonly client: ClientHash
  /** When it was last renewed. If it has been renewed since, the subscription is kept. */
  readonly renewedAt: Millis
}

/** Deletes the subscriptions of clients that have left, and lite topics that are empty and have no subscribers. */
export interface DropLite {
  readonly type: 'dropLite'
  readonly leases: readonly LiteLease[]
  readonly queues: readonly QueueNumber[]
}

export type LiteCommand = OpenLite | SyncLite | DropLite
