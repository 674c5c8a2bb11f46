/**
 * The commands of MQTT. A member's connections speak to the log through one numbered sequence of batches (`holders.ts`),
 * so each operation is applied once and in order. Sessions, connections, subscriptions, filters and held messages all
 * take their ids from one counter.
 */
import type { HolderBatch } from '../lease/holders.ts'

export type Qos = 0 | 1 | 2

/**
 * The operations of one member's connections. `Message` is `Publication` on the way to the leader, and `StoredPublication` in
 * the log.
 */
export type Batch<Message> = HolderBatch<Operation<Message>>

/** The reply is `mqttResults`, or `changedMeanwhile` if the connections of this incarnation have been ended. */
export interface MqttBatch extends Batch<StoredPublication> {
  readonly type: 'mqttBatch'
}

/** A message that the leader has converted to the stored format. */
export interface StoredPublication {
  readonly name: string
  readonly isRetained: boolean
  /** The Message Expiry Interval. */
  readonly expiryMs: number | undefined
  readonly topicId: number
  /** Selects the topic's queue at publication. A queue id would not do, because a topic can be resized before a will is published. */
  readonly queueHash: number
  /** See `stored-message.ts`. */
  readonly stored: Uint8Array
}

export type Operation<Message> =
  | Connect<Message>
  | Close
  | Publish<Message>
  | Release
  | Repeat
  | Suspend
  | Subscribe
  | Unsubscribe
  | Progress
  /** Stands for an operation that the leader has refused, so that a repeated batch gets the same result. */
  | Refused

/**
 * Starts a connection. If the session is already connected, the old connection is asked to close and the result is `inUse`: the
 * member then repeats the operation, in the end with `force`. This gives the old connection time to record what its client
 * acknowledged.
 */
export interface Connect<Message> {
  readonly type: 'connect'
  readonly clientId: string
  /** Empty without access control. */
  readonly user: string
  readonly address: string
  /** 4 for MQTT 3.1.1, or 5. */
  readonly version: number
  readonly cleanStart: boolean
  readonly force: boolean
  readonly sessionExpiryMs: number
  readonly will: Message | undefined
  readonly willDelayMs: number
}

export interface Close {
  readonly type: 'close'
  readonly connection: number
  readonly discardsWill: boolean
  /** A new Session Expiry Interval; `undefined` keeps the current one. */
  readonly sessionExpiryMs: number | undefined
}

export interface Publish<Message> {
  readonly type: 'publish'
  readonly connection: number
  /**
   * The packet id to record for QoS 2, otherwise 0. A publish whose id is already recorded stores nothing, so the holder must
   * release an id before reusing it.
   */
  readonly receipt: number
  /** The position of an earlier operation in the batch. If that one is refused, this one gets the same result. */
  readonly requires?: number | undefined
  readonly message: Message
}

/** Deletes a receipt. */
export interface Release {
  readonly type: 'release'
  readonly connection: number
  readonly receipt: number
}

/** Reports a publish of QoS 2 that the holder has dropped as a repeat. It changes nothing. From `MQTT_REPEATS_LEVEL` on. */
export interface Repeat {
  readonly type: 'repeat'
  readonly connection: number
  readonly receipt: number
  readonly fingerprint: number
}

/** Stops or resumes the assignments of a share to one member, for this connection. From `MQTT_SHARE_SUSPENSION_LEVEL` on. */
export interface Suspend {
  readonly type: 'suspend'
  readonly connection: number
  readonly subscription: number
  readonly isSuspended: boolean
}

export interface SubscriptionOptions {
  /** Rule: at most 1 for a share. */
  readonly qos: Qos
  readonly noLocal: boolean
  readonly retainAsPublished: boolean
  /** The Subscription Identifier, or 0. */
  readonly identifier: number
}

/** Creates a subscription. An existing subscription gets the new options and keeps its cursor. */
export interface Subscribe {
  readonly type: 'subscribe'
  readonly connection: number
  /** The filter, with the prefix `$share/NAME/` for a shared subscription. */
  readonly text: string
  readonly options: SubscriptionOptions
  readonly sendsRetained: 'always' | 'ifNew' | 'never'
  /** For a share: how many messages the client can take at once. */
  readonly window: number
}

export interface Unsubscribe {
  readonly type: 'unsubscribe'
  readonly connection: number
  readonly text: string
}

/**
 * Records what was sent and acknowledged since the connection's previous `Progress`. The fields are applied in their order.
 * Rule: a message before a cursor is either finished or among the session's deliveries.
 */
export interface Progress {
  readonly type: 'progress'
  readonly connection: number
  /** Packet ids of finished deliveries. */
  readonly finished: readonly number[]
  /** New deliveries, and those whose stage has changed. */
  readonly deliveries: readonly Delivery[]
  readonly cursors: readonly Cursor[]
}

/** A PUBLISH that awaits its acknowledgement. */
export interface Delivery {
  readonly packetId: number
  readonly stage: 'awaitsPuback' | 'awaitsPubrec' | 'awaitsPubcomp'
  readonly subscription: number
  /** Whether this is a retained message that was sent in response to a SUBSCRIBE. */
  readonly isRetained: boolean
  /** The id of the retained message if `isRetained`; otherwise the message's offset in the subscription's feed. */
  readonly source: number
}

/** How far a subscription has been sent. */
export interface Cursor {
  readonly subscription: number
  /** The next offset to send from the subscription's feed. */
  readonly offset: number
  /** The retained messages with ids in `[retainedStart, retainedEnd)` are still to be sent. */
  readonly retainedStart: number
  readonly retainedEnd: number
}

/** The reasons for a refusal. Rule: the log stores the index of a reason, so new reasons go at the end. */
export const REFUSALS = [
  'ended',
  'inUse',
  'otherUser',
  'malformed',
  'noSubscription',
  'noReceipt',
  'sessionLimit',
  'subscriptionLimit',
  'filterLimit',
  'shapeLimit',
  'shareLimit',
  'retainedLimit',
  'receiptLimit',
  'memoryLimit',
  'retentionLimit',
  'diskFull',
  'topicClosed',
  'groupClosed',
  'memoryExhausted',
] as const

export type Refusal = (typeof REFUSALS)[number]

/** The operation changed nothing. */
export interface Refused {
  readonly type: 'refused'
  readonly refusal: Refusal
}

export type Result =
  | { readonly type: 'done' }
  | Refused
  | { readonly type: 'connected'; readonly connection: number; readonly isResumed: boolean }
  /** A feed is the sequence of messages of a filter, or those that a share has assigned to one subscription. */
  | { readonly type: 'subscribed'; readonly feed: number; readonly cursor: Cursor }

/** Changes that the leader or an operator initiates. A step is skipped if its target has changed since the proposal. */
export interface MqttMaintain {
  readonly type: 'mqttMaintain'
  readonly steps: readonly Step[]
}

export type Step =
  /** Ends these connections of a holder whose lease has expired, and deletes the holder once it has none. */
  | { readonly type: 'endHolder'; readonly holder: number; readonly connections: readonly number[] }
  /** Publishes the will and deletes the session, each if it is due. */
  | { readonly type: 'expireSession'; readonly session: number }
  /** The user may no longer publish this will. */
  | { readonly type: 'discardWill'; readonly session: number; readonly will: number }
  /** Replaces `discardWill` from `MQTT_DENIED_WILLS_LEVEL` on: the will is discarded only if it is still denied when it is due. */
  | { readonly type: 'denyWill'; readonly session: number; readonly will: number; readonly isDenied: boolean }
  | { readonly type: 'disconnect'; readonly connection: number }
  | { readonly type: 'deleteSession'; readonly session: number }
  | { readonly type: 'deleteRetained'; readonly message: number }
  /** See `election.ts`. */
  | { readonly type: 'takeRole'; readonly epoch: number }
  | { readonly type: 'yieldRole' }
  | ({ readonly type: 'relay' } & RelayBatch)
  /** From `MQTT_RELAY_CHECK_LEVEL` on. */
  | ({ readonly type: 'relayChecked'; readonly check: number } & CheckedBatch)
  /** The home group has taken this group's relay queue up to `end`. */
  | { readonly type: 'relayed'; readonly end: number }
  /** Replaces this group's relay progress. From `MQTT_RELAY_CURSOR_LEVEL` on. */
  | { readonly type: 'resumeRelay'; readonly progress: RelayProgress }
  /** Re-appends a will or a retained message, so that the floor can pass it. */
  | { readonly type: 'moveHeld'; readonly message: number; readonly stored: Uint8Array }

/** A broker group whose messages are relayed. */
export interface RelaySource {
  readonly name: string
  readonly clusterId: string
}

/** An offset in the relay queue that a group had under one cluster id. */
export interface RelayPosition {
  readonly clusterId: string
  readonly end: number
}

/** How far a group has relayed its queue. Rule: `cursor` holds only while both groups keep these cluster ids. */
export interface RelayProgress {
  readonly home: RelaySource
  readonly ownClusterId: string
  /** The messages before this offset went to another home group, or were trimmed before there was a cursor. */
  readonly start: number
  /** The next offset to relay. */
  readonly cursor: number
  /** For each earlier cluster id of this group, an offset up to which that queue has the same messages as the present one. */
  readonly forks: readonly RelayPosition[]
}

/** The offsets `[start, end)` of a relay queue, without the messages that are deleted or that nobody subscribes to. */
export interface RelayBatch {
  /** `undefined` for the home group itself. */
  readonly source: RelaySource | undefined
  readonly start: number
  readonly end: number
  readonly messages: readonly { readonly offset: number; readonly stored: Uint8Array }[]
}

/** The last batch that the home group has taken from a source. */
export interface RelayReceipt {
  readonly end: number
  /** A hash of the batch's offsets and messages; 0 below `MQTT_RELAY_CHECK_LEVEL`. */
  readonly check: number
}

export interface CheckedBatch extends RelayBatch {
  /** What the home group does if the batch starts before the end of its receipt. */
  readonly overlap:
    | { readonly type: 'refuse' }
    /** Takes only the later offsets. A source of version 1.0 expects that. */
    | { readonly type: 'skip' }
    /** Takes the whole batch if it still has this receipt, which does not match the source's queue. */
    | ({ readonly type: 'replace' } & RelayReceipt)
}

export type MqttCommand = MqttBatch | MqttMaintain

export const DONE: Result = { type: 'done' }

export function refusedAs(refusal: Refusal): Refused {
  return { type: 'refused', refusal }
}
