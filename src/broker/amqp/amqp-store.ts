/**
 * The interface between a member that holds AMQP connections and the home group, which stores their state. Batches go to the
 * leader. Any member serves the reads from its own applied state.
 */
import type { Signal } from '../../base/signal.ts'
import type { Batch, Cursor, Receipt, Request, Result } from '../machine/amqp/operations.ts'

/** Every method throws `BrokerError`, and may be repeated after any error. */
export interface AmqpStore {
  submit(batch: Batch<Request>, signal: Signal): Promise<Submitted>
  /** Reads the messages of as many leading receipts as fit a page, and at least one. A deleted message is `undefined`. */
  read(request: ReadRequest, signal: Signal): Promise<readonly (Outgoing | undefined)[]>
  /** Reads the next matching messages for a browser or a plain topic subscriber. */
  scan(request: ScanRequest, signal: Signal): Promise<ScanPage>
  /** Long-polls for the changes after `request.index`. */
  changes(request: ChangesRequest, signal: Signal): Promise<Changes>
}

/** A read waits until its member has applied this entry. */
export interface AtIndex {
  readonly index: number
}

export interface Submitted extends AtIndex {
  /**
   * The results of the leading requests that were applied, at least one unless the batch is empty. The remaining requests were
   * not applied. `undefined` if the connections of this incarnation have been ended.
   */
  readonly results: readonly Result[] | undefined
}

export interface ReadRequest extends AtIndex {
  readonly receipts: readonly Receipt[]
}

export interface ScanRequest extends AtIndex {
  readonly link: number
  readonly cursor: Cursor
  readonly countMax: number
}

/** A message that is ready for a `transfer`. */
export interface Outgoing {
  /** The encoded sections, with the delivery count in the header. */
  readonly bytes: Uint8Array
  /** The absolute expiry time of the message, or 0. */
  readonly expiresAtMs: number
}

export interface ScanPage {
  readonly messages: readonly Outgoing[]
  /**
   * One receipt for each message, with attempt 1. No claim backs these receipts; they let `read` fetch a message again when a
   * topic subscriber rolls back.
   */
  readonly receipts: readonly Receipt[]
  readonly cursor: Cursor
  /** Whether the scan reached the end of every queue. If not, another scan may find more at once. */
  readonly isExhausted: boolean
  /** The messages that retention deleted before the link read them. */
  readonly skipped: number
}

export interface ChangesRequest extends AtIndex {
  /** The `member` of the holder's batches. */
  readonly member: string
}

/** The changes that the requesting member needs for its connections. */
export interface Changes extends AtIndex {
  /** The links that may have new messages. */
  readonly ready: readonly number[]
  /** The ids of the connections and links that have ended, for any reason. */
  readonly ended: readonly number[]
  /**
   * The ids of all connections and links of the requesting member. Set only if the journal no longer reaches back to the
   * requested index.
   */
  readonly existing: readonly number[] | undefined
}
