/** The building blocks of commands: ids, keys, times, pointers and deliveries. */
import type { LogPosition, Millis, QueueOffset } from '../../base/brand.ts'

/** The id of a topic, never reused after a deletion. */
export type TopicId = number
/** The id of a consumer group, never reused after a deletion. */
export type GroupId = number
/** The id of a queue, unique in the broker group and never reused. A topic owns several. */
export type QueueNumber = number

/** 16 bytes that identify one request of one client call. A retry at a new leader carries the same key. */
export type RequestKey = Uint8Array
export const REQUEST_KEY_BYTES = 16

/** An 8-byte hash of a client id, sufficient to identify the client's claims. */
export type ClientHash = Uint8Array
export const CLIENT_HASH_BYTES = 8

/** The largest timestamp (the year 10889), so that a timestamp plus a duration is always a safe integer. */
export const STAMP_MS_MAX = 2 ** 48

/** The times in the header of an entry. */
export interface EntryTimes {
  readonly stampMs: Millis
  /** The total log time without a leader, according to the current leader. */
  readonly pausedMs: number
  /** The total by which log time has been set back. Rule: `stampMs + setBackMs` never decreases along the log. */
  readonly setBackMs: number
}

/** A pointer into the log. A queue holds one for each message (RocketMQ: consume queue unit). */
export interface Pointer {
  readonly position: LogPosition
  readonly size: number
  /** CRC-32 of the tag, 0 without one. A filter that matches still compares the tag itself. */
  readonly tagHash: number
}

/** A message's entry in a queue page. */
export interface QueueEntry extends Pointer {
  /** The enqueue time in seconds of log time if the bytes are older (dead letters, delayed messages); otherwise 0. */
  readonly sinceSeconds: number
  /** The hash of a FIFO message's message group; 0 for other message types. */
  readonly orderHash: number
}

/** Identifies one delivery. A later attempt of the same message is a different delivery. */
export interface Delivery {
  readonly groupId: GroupId
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  /** Combines the attempt, starting at 1, and the number of earlier offset resets (`delivery-number.ts`). */
  readonly attempt: number
}

/** The content of a receipt handle: the delivery and its initial deadline, in log time. */
export interface Receipt extends Delivery {
  readonly deadline: Millis
}

/** The offsets `[start, end)` of a queue. */
export interface OffsetRange {
  readonly start: QueueOffset
  readonly end: QueueOffset
}
