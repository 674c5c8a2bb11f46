/**
 * The transaction commands and their replies. A half message is sent like any other (`send.ts`) and opens a
 * transaction; these commands check it, move it and end it.
 */
import type { LogPosition, Millis, QueueOffset } from '../../../base/brand.ts'

/** Identifies a transaction: the log position at which its half message was first stored, so it is never reused. */
export type TransactionNumber = LogPosition

/** The decision of a producer or an operator. */
export type Resolution = 'commit' | 'rollback'

/** The resolutions by their numbers in commands and rows. */
export const RESOLUTIONS: readonly (Resolution | undefined)[] = [undefined, 'commit', 'rollback']

/** Ends a transaction. A retry gets the same reply while the outcome is still recorded. */
export interface EndTransaction {
  readonly type: 'endTransaction'
  readonly transaction: TransactionNumber
  readonly topicId: number
  readonly resolution: Resolution
}

/** The leader's action for one open transaction that was due. */
export interface TransactionCheck {
  readonly transaction: TransactionNumber
  /** The expected number of earlier checks that reached a producer. If it differs, the item changes nothing. */
  readonly checks: number
  /** The time of the next check, in log time; `null` parks the transaction for an operator. */
  readonly nextAt: Millis | null
}

/** Records that checks reached producers, and parks transactions that have reached the check limit. */
export interface CheckTransactions {
  readonly type: 'checkTransactions'
  readonly items: readonly TransactionCheck[]
}

/** The size of each item in the list that precedes the stored messages of a `moveTransactions`. */
export const MOVED_HALF_BYTES = 20

/** A half message that is still needed, with its old position. */
export interface MovedHalf {
  readonly transaction: TransactionNumber
  /** Its position when the leader read it. */
  readonly position: LogPosition
  /** The stored message (`stored-message.ts`). */
  readonly stored: Uint8Array
}

/** Re-appends half messages, so that the retention floor may pass their old positions. */
export interface MoveTransactions {
  readonly type: 'moveTransactions'
  readonly items: readonly MovedHalf[]
}

export type TransactionCommand = EndTransaction | CheckTransactions | MoveTransactions

/** The reply to an `endTransaction` that was not refused. */
export type EndReply =
  | {
      readonly type: 'ended'
      readonly resolution: Resolution
      /** The queue and offset of the committed message; 0 and 0 for a rollback. */
      readonly queueId: number
      readonly offset: QueueOffset
      /** The transaction had already ended with the same resolution. */
      readonly repeated: boolean
    }
  /** The half message is too far back in the log for a new pointer. It must be moved up before it is committed. */
  | { readonly type: 'tooFar' }
