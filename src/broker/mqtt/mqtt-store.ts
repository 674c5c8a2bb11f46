/**
 * The interface between a member that holds MQTT connections and the home group, which stores their state. Batches go to the
 * leader. Any member serves the reads from its own applied state, so deliveries cost the leader nothing.
 */
import type { Signal } from '../../base/signal.ts'
import type { Eviction } from '../machine/mqtt/mqtt-rows.ts'
import type { Batch, Cursor, Delivery, Result, SubscriptionOptions } from '../machine/mqtt/operations.ts'
import type { MqttMessage, Publication } from '../message/mqtt-message.ts'

export const PAGE_MESSAGES_MAX = 128

/** Every method throws `BrokerError`, and may be repeated after any error. */
export interface MqttStore {
  submit(batch: Batch<Publication>, signal: Signal): Promise<Submitted>
  /** Reads the session of a connection; `undefined` if the connection has ended. */
  session(
    request: AtIndex & { readonly connection: number },
    signal: Signal,
  ): Promise<StoredSession | undefined>
  /** `countMax` is a hint that shortens the page. */
  read(
    request: AtIndex & { readonly feed: number; readonly offset: number; readonly countMax?: number },
    signal: Signal,
  ): Promise<FeedPage>
  /**
   * The lowest ids in `[start, end)` of the retained messages that match, ascending. `read` accepts each id as a feed of one
   * message. The result may be empty if no subscription waits for the range any longer.
   */
  retained(request: AtIndex & RetainedRange, signal: Signal): Promise<readonly number[]>
  /** Long-polls for the changes after `request.index`. */
  changes(request: AtIndex, signal: Signal): Promise<Changes>
}

/** A read waits until its member has applied this entry. */
export interface AtIndex {
  readonly index: number
}

export interface RetainedRange {
  readonly filter: string
  readonly start: number
  readonly end: number
  readonly countMax: number
}

export interface Submitted extends AtIndex {
  /**
   * The results of the leading operations that were applied, at least one unless the batch is empty. The remaining operations
   * were not applied. `undefined` if the connections of this incarnation have been ended.
   */
  readonly results: readonly Result[] | undefined
}

export interface StoredSession {
  readonly eviction: Eviction
  /** The format level of the home group. */
  readonly level: number
  readonly receipts: readonly StoredReceipt[]
  readonly deliveries: readonly Delivery[]
  readonly subscriptions: readonly StoredSubscription[]
}

export interface StoredReceipt {
  readonly packetId: number
  /** `undefined` if the publish was stored below `MQTT_REPEATS_LEVEL`. */
  readonly fingerprint: number | undefined
}

export interface StoredSubscription {
  readonly text: string
  readonly options: SubscriptionOptions
  readonly feed: number
  readonly feedEnd: number
  readonly cursor: Cursor
}

/** Consecutive messages of a feed. */
export interface FeedPage {
  /** The requested offset, or a later one if the messages before it were deleted. */
  readonly start: number
  /** `undefined` stands for a deleted message. */
  readonly messages: readonly (FeedMessage | undefined)[]
  /** The end of the whole feed; 0 if it no longer exists. */
  readonly end: number
}

/**
 * A message whose `expiryMs` is the time that remained at the read. At 0 the message has expired, and is sent only to complete
 * a delivery that has begun.
 */
export interface FeedMessage extends MqttMessage {
  /** Orders the messages of different feeds, modulo 2^32. */
  readonly order: number
}

export interface Changes extends AtIndex {
  /** False if the member no longer knows all changes since the requested index. */
  readonly isComplete: boolean
  readonly feeds: readonly { readonly feed: number; readonly end: number }[]
  /** The connections that must close. The ids of deleted feeds appear here too, because they cannot be told from ended connections. */
  readonly evicted: readonly { readonly connection: number; readonly eviction: Eviction }[]
}
