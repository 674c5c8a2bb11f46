/** The public types of `client.admin`. They refer to no internal or generated type. */
import type { CallOptions } from './call-options.ts'

/**
 * Manages the topics, consumer groups and subscriptions of the client's namespace, in all broker groups. Every call is safe to
 * repeat, and deleting what does not exist succeeds. A read fails with `UNAVAILABLE` rather than omit a broker group.
 */
export interface Admin {
  /** Fails with `TOPIC_EXISTS` if the topic exists with other settings. */
  createTopic(name: string, options?: TopicOptions): Promise<void>
  describeTopic(name: string, options?: CallOptions): Promise<TopicInfo>
  /** Deletes the topic with its messages. */
  deleteTopic(name: string, options?: CallOptions): Promise<void>
  /** Fails with `GROUP_EXISTS` if the group exists with other settings. A pause or a delivery limit does not count. */
  createGroup(name: string, options?: GroupOptions): Promise<void>
  describeGroup(name: string, options?: CallOptions): Promise<GroupInfo>
  deleteGroup(name: string, options?: CallOptions): Promise<void>
  /** Also creates a missing group, as a FIFO group for a FIFO topic. Fails with `BAD_REQUEST` if it would change `from`. */
  createSubscription(group: string, topic: string, options?: SubscriptionOptions): Promise<void>
  /** Fails with `GROUP_NOT_FOUND` if the group does not subscribe to the topic. */
  describeSubscription(group: string, topic: string, options?: CallOptions): Promise<SubscriptionInfo>
  /** Fails with `GROUP_NOT_FOUND` if the group does not subscribe to the topic. */
  updateSubscription(group: string, topic: string, update: SubscriptionUpdate): Promise<void>
  /** Deletes the group's positions in the topic. The group stays. */
  deleteSubscription(group: string, topic: string, options?: CallOptions): Promise<void>
  /** The number of messages that the group has yet to consume, including those in flight. */
  lag(group: string, options?: LagOptions): Promise<number>
}

export type TopicType = 'NORMAL' | 'FIFO' | 'DELAY' | 'TRANSACTION' | 'LITE' | 'PRIORITY' | 'MIXED'

export interface TopicOptions extends CallOptions {
  /** Default: `NORMAL`. */
  readonly type?: TopicType | undefined
  /** The number of queues in each broker group. Default: 8. */
  readonly queues?: number | undefined
}

export interface TopicInfo {
  readonly name: string
  readonly type: TopicType
  /** The largest number of queues in one broker group. */
  readonly queues: number
  /** The number of retained messages, whether consumed or not. */
  readonly messages: number
  /** The consumer groups that read the topic. */
  readonly groups: readonly string[]
  readonly createdAt: Date
}

export interface SubscriptionOptions extends CallOptions {
  /** Where consumption starts. Default: as for `dledger-cli` without `--from`. */
  readonly from?: 'earliest' | 'latest' | Date | undefined
}

export interface SubscriptionUpdate extends CallOptions {
  /** With false, retention deletes the backlog by age, even if the topic keeps unconsumed messages. */
  readonly keepUnconsumed: boolean
}

export interface GroupOptions extends SubscriptionOptions {
  /** Delivers the messages of each message group in order. Default: false. */
  readonly fifo?: boolean | undefined
  /** The number of deliveries after which a message becomes a dead letter. Default: 17. */
  readonly attemptsMax?: number | undefined
  /** The delay after each failed attempt. The last one repeats. Default: 1 s, 5 s, 10 s, 30 s and so on, up to 2 hours. */
  readonly backoffMs?: readonly number[] | undefined
}

export interface GroupInfo {
  readonly name: string
  readonly fifo: boolean
  readonly attemptsMax: number
  readonly paused: boolean
  /** The unconsumed messages of all its topics, including `inFlight`. */
  readonly lag: number
  /** The messages that were delivered and are not acknowledged. */
  readonly inFlight: number
  readonly createdAt: Date
}

export interface SubscriptionInfo {
  readonly group: string
  readonly topic: string
  /** The unconsumed messages, including `inFlight` and those that a filter will skip. */
  readonly lag: number
  readonly inFlight: number
  readonly createdAt: Date
}

export interface LagOptions extends CallOptions {
  /** Counts only this subscription, which must exist. Default: all subscriptions of the group. */
  readonly topic?: string | undefined
}
