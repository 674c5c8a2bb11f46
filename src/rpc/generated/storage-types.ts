/**
 * @generated from proto/dledger/v1/storage.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

import type {
  Coverage,
} from './admin-types.ts'

/**
 * Frees disk space, also in a group whose disks are full. On the client port of every member; the leader answers.
 * Errors as in dledger.v1.Admin. Changes need format level 10.
 *
 * On a member of a joined cluster, calls act on all broker groups or on `broker_groups`, as in dledger.v1.Admin.
 */
export type StorageCalls = {
  /** Deletes all messages of a topic. A repeat also deletes those that were sent in between. */
  readonly PurgeTopic: { readonly request: PurgeTopicRequest; readonly response: PurgeTopicResponse }
  /** Reports what a compaction would free. Changes nothing. */
  readonly PlanCompaction: { readonly request: PlanCompactionRequest; readonly response: CompactionPlans }
  /**
   * Copies the live data out of the oldest log segment of one broker group, and deletes the segment. Call it until
   * `floor` reaches the target. A step goes on after a timeout, and a repeat joins it.
   */
  readonly Compact: { readonly request: CompactRequest; readonly response: CompactResponse }
  /** For `topic restore`: one page of the fingerprints of the queued and delayed messages of a topic. */
  readonly ScanTopic: { readonly request: ScanTopicRequest; readonly response: ScanTopicResponse }
  /** For `topic restore`: appends messages of a backup. A repeat of the last batch stores nothing. After an error, scan again. */
  readonly RestoreMessages: { readonly request: RestoreMessagesRequest; readonly response: RestoreMessagesResponse }
}

export interface PurgeTopicRequest {
  readonly name: string
  /** Only counts. */
  readonly dryRun: boolean
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface PurgeTopicResponse {
  /** In the queues of the topic, of its lite topics and of its retry topics. */
  readonly messages: number
  readonly delayedMessages: number
  /** These are not deleted. */
  readonly openTransactions: number
  /**
   * Deleted in addition to `messages`: those below the minimum of their queue that groups have in flight or parked.
   * This field and the next are absent if a broker group of an older version holds the topic.
   */
  readonly heldMessages?: number
  /** Those of `messages` and `held_messages` that a consumer group or a forward has not finished, or that have no reader. */
  readonly unconsumedMessages?: number
}

export interface PlanCompactionRequest {
  /** Also deletes segments that a member lacks, which then needs a state transfer. */
  readonly ignoreLagging: boolean
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface CompactionPlan {
  /** The log position at which the log starts. */
  readonly floor: number
  /** Where it starts after the compaction; equal to `floor` if there is nothing to gain. */
  readonly target: number
  readonly logBytes: number
  /** Estimates, for each member. The copies are already subtracted from `freed_bytes`. */
  readonly copiedBytes: number
  readonly freedBytes: number
  /** Why no later segment was considered: newestSegment, laggingMember, diskSpace, retentionSize or movedMessages. */
  readonly limit: string
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
}

export interface CompactionPlans {
  readonly plans: readonly CompactionPlan[]
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface CompactRequest {
  /** From the plan. */
  readonly target: number
  readonly ignoreLagging: boolean
  /** In a cluster of several broker groups, exactly one. */
  readonly brokerGroups: readonly string[]
}

export interface CompactResponse {
  readonly floor: number
  /** Every member after the step, by id. Empty if the leader is of an older version. */
  readonly members: readonly MemberLog[]
}

export interface MemberLog {
  readonly id: number
  /** Where the member's log starts, and its size. Absent if the member does not answer or is of an older version. */
  readonly start?: number
  readonly logBytes?: number
}

export interface ScanTopicRequest {
  readonly name: string
  /** A unique text. The first page opens this session and ends the topic's previous one. Empty to only read. */
  readonly session: string
  /** The `next` of the previous page. */
  readonly start?: TopicScanPosition
  /** In a cluster of several broker groups, exactly one. */
  readonly brokerGroups: readonly string[]
}

export interface TopicScanPosition {
  readonly queue: number
  readonly dueMs: number
  readonly offset: number
}

export interface ScanTopicResponse {
  readonly fingerprints: readonly string[]
  /** Absent on the last page. */
  readonly next?: TopicScanPosition
}

export interface RestoreMessagesRequest {
  readonly name: string
  readonly session: string
  /** Counts the batches of the session from 1. */
  readonly sequence: number
  readonly queueId: number
  /** Replaces `queue_id` in a LITE topic. */
  readonly liteTopic: string
  /** The messages were still delayed in the backup. */
  readonly isPending: boolean
  /** As the log stores them. */
  readonly messages: readonly Uint8Array[]
  /** In a cluster of several broker groups, exactly one. */
  readonly brokerGroups: readonly string[]
}

export type RestoreMessagesResponse = Readonly<Record<string, never>>
