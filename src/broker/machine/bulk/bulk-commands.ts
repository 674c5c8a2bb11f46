/** The command that advances a bulk operation (`bulk-operation.ts`), and the items that it removes. */
import type { LogIndex } from '../../../base/brand.ts'

/**
 * What an item removes, and the meaning of its `id` and `detail`. `groupId` is 0 for state that belongs to no group.
 * The position in this list is the number in the log.
 *
 *   parked            topic id, lane key     the first parked messages of a lane
 *   claim             queue, offset
 *   liteSubscription  the two halves of the client hash
 *   litePlace         queue                  a group's position in a lite topic
 *   subscription      topic id               a group's positions and stored offsets in the queues of a topic
 *   pullOffset        queue
 *   moved             queue, offset
 *   retryTopic        id of the topic whose dead letters it receives
 *   liteTopic         queue
 *   transaction       0, transaction number
 */
export const BULK_ITEM_KINDS = [
  'parked',
  'claim',
  'liteSubscription',
  'litePlace',
  'subscription',
  'pullOffset',
  'moved',
  'retryTopic',
  'liteTopic',
  'transaction',
] as const

export interface BulkItem {
  readonly kind: (typeof BULK_ITEM_KINDS)[number]
  readonly groupId: number
  readonly id: number
  readonly detail: number
}

/** Removes the items that still exist, and completes the operation once little enough remains. */
export interface BulkStep {
  readonly type: 'bulkStep'
  /** The index of the entry that started the operation. A step of any other operation changes nothing. */
  readonly operation: LogIndex
  readonly items: readonly BulkItem[]
}

/** The command was not applied, because a bulk operation is running. */
export interface InProgress {
  readonly type: 'inProgress'
  readonly operation: LogIndex
  /** The operation is this very command. Otherwise the command must be proposed again after the operation. */
  readonly isOwn: boolean
}
