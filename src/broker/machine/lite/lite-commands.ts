/** The commands of lite topics: light topics inside a topic of type LITE, and which of them a client reads. */
import type { Millis } from '../../../base/brand.ts'
import type { ClientHash, GroupId, QueueNumber, RequestKey, TopicId } from '../primitives.ts'

/** Makes lite topics that are missing. Those that are there stay as they are. All or none. */
export interface OpenLite {
  readonly type: 'openLite'
  readonly topicId: TopicId
  /** Names that the facade has checked, each once. */
  readonly names: readonly string[]
}

/** How queues change what a client reads (apache.rocketmq.v2: LiteSubscriptionAction, and its numbers). */
export const LITE_ACTIONS = ['add', 'remove', 'replace', 'leave'] as const

export type LiteAction = (typeof LITE_ACTIONS)[number]

/** Where a group goes on in lite topics (apache.rocketmq.v2: OffsetOption). `tail`: so many messages before the end. */
export type LiteStart =
  | { readonly from: 'min' | 'max' }
  | { readonly from: 'offset' | 'tail'; readonly value: number }

/** Changes which lite topics a client reads, and says that it is there. */
export interface SyncLite {
  readonly type: 'syncLite'
  readonly request: RequestKey
  readonly groupId: GroupId
  readonly topicId: TopicId
  readonly client: ClientHash
  readonly action: LiteAction
  /** Of the client's set, 0 without one. An older one than the last changes nothing. */
  readonly version: number
  /** Of the lite topics that are added; `null`: where the group is, or the end. */
  readonly start: LiteStart | null
  /** The queues of the lite topics. */
  readonly queues: readonly QueueNumber[]
}

/** A subscription as the leader saw it. */
export interface LiteLease {
  readonly groupId: GroupId
  readonly client: ClientHash
  /** When it was last renewed: if it was again since, the subscription stays. */
  readonly renewedAt: Millis
}

/** Ends subscriptions of clients that have left, and lite topics that hold nothing and have no subscribers. */
export interface DropLite {
  readonly type: 'dropLite'
  readonly leases: readonly LiteLease[]
  readonly queues: readonly QueueNumber[]
}

export type LiteCommand = OpenLite | SyncLite | DropLite
