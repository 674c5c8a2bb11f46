/**
 * The commands of AMQP. As for MQTT, a member's connections reach the log through one numbered sequence of batches, so
 * each operation is applied once and in order. A member sends `Request`s, and the leader converts each into the
 * `Operation` at the same position. Connections, links, subscriptions and temporaries take their ids from one counter.
 */
import type { HolderBatch } from '../lease/holders.ts'

export type Batch<Item> = HolderBatch<Item>

/**
 * Opens a connection. The result is `opened`, or the refusal `inUse` if another connection has the container id. The member may
 * retry, because the lease of that connection's holder may be about to expire.
 */
export interface Open {
  readonly type: 'open'
  readonly containerId: string
  /** No other connection may have the container id, which is then a JMS client id. */
  readonly isSole: boolean
  /** Empty without access control. */
  readonly user: string
  readonly peerAddress: string
}

/** Ends the connection's links and temporaries, and releases its claims. */
export interface Close {
  readonly type: 'close'
  readonly connection: number
  /**
   * Whether the connection broke without a `close` frame. The application may have seen the claimed messages, so they return as
   * redelivered.
   */
  readonly isLost: boolean
}

/** Ends a link. Its claims stay with the connection, because a transaction can outlive a consumer. */
export interface Detach {
  readonly type: 'detach'
  readonly connection: number
  readonly link: number
  /**
   * Whether to delete the link's durable subscription too. If the subscription has another consumer, only the link ends and the
   * result is `inUse`.
   */
  readonly unsubscribes: boolean
}

/** Creates a temporary queue or topic. The result is `created`. */
export interface CreateTemporary {
  readonly type: 'createTemporary'
  readonly connection: number
  readonly kind: 'queue' | 'topic'
}

export interface DeleteTemporary {
  readonly type: 'deleteTemporary'
  readonly connection: number
  readonly address: string
}

/** Identifies one delivery of a claimed message. */
export interface Receipt {
  /** The consumer group, or the id of the temporary queue. */
  readonly group: number
  readonly queue: number
  readonly offset: number
  readonly attempt: number
}

/**
 * How a delivery ends. `accept` consumes the message and `reject` makes it a dead letter. The other outcomes return the
 * message: `release` as if it had not been delivered, `excuse` marked as redelivered, and `fail` also with one attempt used up.
 * Rule: the log stores the index of an outcome, so new outcomes go at the end.
 */
export const OUTCOMES = ['accept', 'release', 'fail', 'reject', 'excuse'] as const

/** Whether the message is delivered again, if it has attempts left. */
export function isReturn(outcome: Settlement['outcome']): boolean {
  return outcome !== 'accept' && outcome !== 'reject'
}

export interface Settlement extends Receipt {
  readonly outcome: (typeof OUTCOMES)[number]
}

/** Applies the outcomes of deliveries. A receipt that the connection no longer holds is skipped. */
export interface Settle {
  readonly type: 'settle'
  readonly connection: number
  readonly settlements: readonly Settlement[]
}

/** Records why the client rejects a delivery that it still holds. Below level 15 the leader converts it to `Nothing`. */
export interface Explain {
  readonly type: 'explain'
  readonly connection: number
  readonly receipt: Receipt
  readonly reason: string
}

/** Keeps a message that the link still holds from returning to that link. Only the leader's memory records the bar. */
export interface Bar {
  readonly type: 'bar'
  readonly link: number
  readonly receipt: Receipt
  /** When the message expires, or 0. The link's takes then drop the message. */
  readonly expiresAtMs: number
}

export interface Send<Message> {
  readonly type: 'send'
  readonly connection: number
  readonly message: Message
}

/** Commits the sends and settlements of a transaction atomically. The commit is refused unless the connection holds every receipt. */
export interface Commit<Message> {
  readonly type: 'commit'
  readonly connection: number
  readonly messages: readonly Message[]
  readonly settlements: readonly Settlement[]
}

/** A named subscription. */
export interface SubscriptionKey {
  readonly name: string
  /** Whether all clients share the name. Otherwise the name is scoped to the connection's container id. */
  readonly isGlobal: boolean
  /** A subscription that is not durable ends with its last link. Durable and non-durable names are separate namespaces. */
  readonly isDurable: boolean
}

/** What a receiving client reads. */
export interface Source {
  readonly address: string
  /** `queue` and `subscription` claim messages. `topic` and `browser` copy them, and record no progress. */
  readonly mode: 'queue' | 'browser' | 'topic' | 'subscription'
  /** Rule: defined exactly for the mode `subscription`. */
  readonly subscription: SubscriptionKey | undefined
  readonly isShared: boolean
  /** The JMS message selector; empty if the link has none. */
  readonly selector: string
  readonly noLocal: boolean
}

/** Attaches a receiving link. The result is `attached`. The leader creates the topic and the consumer group first, if it may. */
export interface Attach {
  readonly type: 'attach'
  readonly connection: number
  readonly source: Source
}

/** Attaches to a durable subscription with its stored source, in order to unsubscribe. The link cannot take messages. */
export interface Lookup {
  readonly type: 'lookup'
  readonly connection: number
  readonly subscription: SubscriptionKey
}

/** A message as its client sent it. */
export interface Transfer {
  readonly address: string
  /** The encoded sections. */
  readonly bytes: Uint8Array
}

/** A message that the leader has converted to the stored format. */
export interface StoredTransfer {
  /** 0 for a message to a temporary. */
  readonly topicId: number
  /** The id of the temporary, or 0. */
  readonly temporary: number
  /** The queue of the topic. */
  readonly queueId: number
  /** See `stored-message.ts`. */
  readonly stored: Uint8Array
}

/** Claims up to `countMax` messages for a link, the returned ones first. Its result is `taken`. */
export interface Take {
  readonly type: 'take'
  readonly connection: number
  readonly link: number
  readonly countMax: number
}

/**
 * The messages that the leader has chosen for a `Take`, with one part for each queue. `apply` skips a part that is no longer
 * valid, and then clears `isExhausted` in the result.
 */
export interface Grant {
  readonly type: 'grant'
  readonly connection: number
  readonly link: number
  readonly parts: readonly GrantPart[]
  readonly isExhausted: boolean
}

export interface GrantPart {
  readonly queue: number
  /** The cursor moves from `start` to `end`. */
  readonly start: number
  readonly end: number
  /** Visible claims to deliver, ascending. */
  readonly again: readonly number[]
  /** New messages to deliver, ascending. */
  readonly offsets: readonly number[]
  /** New messages that stay for other links, as visible claims of attempt 0. The rest of the range is consumed. */
  readonly passed: readonly number[]
  /** Visible claims whose messages have expired. For a group, from `BALANCE_LEVEL` also the new messages that have. */
  readonly expired: readonly number[]
}

/** A `Resolve` of a sender that states the kind of its destination. */
export interface Declare extends Omit<Resolve, 'type'> {
  readonly type: 'declare'
  readonly kind: 'queue' | 'topic'
}

/** Checks that a sender may use the address, and creates its topic if allowed. Its result is `done`. */
export interface Resolve {
  readonly type: 'resolve'
  readonly connection: number
  readonly address: string
}

/**
 * Looks up the destination `name` that was parsed from `address`. The result is `inspected`, or `done` if the address is a
 * literal name: below level 15, and if a topic has that name.
 */
export interface Inspect {
  readonly type: 'inspect'
  readonly connection: number
  readonly address: string
  readonly name: string
}

/** Changes nothing. As a request it is a read barrier; the leader also uses it for a request that needs no change. */
export interface Nothing {
  readonly type: 'nothing'
}

/** The reasons for a refusal. Rule: the log stores the index of a reason, so new reasons go at the end. */
export const REFUSALS = [
  'ended',
  'inUse',
  'notFound',
  'notAllowed',
  'otherUser',
  'invalid',
  'tooLarge',
  'limit',
  'unavailable',
  'staleReceipt',
] as const

export type Refusal = (typeof REFUSALS)[number]

/**
 * The result of an operation that changed nothing. The leader also logs a `Refused` in place of a request that it refuses, so
 * that a repeated batch gets the same result.
 */
export interface Refused {
  readonly type: 'refused'
  readonly refusal: Refusal
  /** The cause, for the client. */
  readonly text: string
}

type Unconverted =
  | Open
  | Close
  | Detach
  | Lookup
  | CreateTemporary
  | DeleteTemporary
  | Settle
  | Explain
  | Inspect
  | Nothing
  | Refused

export type Request =
  Unconverted | Attach | Resolve | Declare | Bar | Take | Send<Transfer> | Commit<Transfer>

export type Operation = Unconverted | Attach | Grant | Send<StoredTransfer> | Commit<StoredTransfer>

/** The next offset in each queue for a browser or a plain topic subscriber. The holder treats the cursor as opaque. */
export type Cursor = readonly { readonly queue: number; readonly offset: number }[]

export type Result =
  | { readonly type: 'done' }
  | Refused
  | { readonly type: 'opened'; readonly connection: number }
  | { readonly type: 'created'; readonly address: string }
  | { readonly type: 'attached'; readonly link: number; readonly source: Source; readonly cursor: Cursor }
  | { readonly type: 'inspected'; readonly exists: boolean; readonly kind: 'queue' | 'topic' | undefined }
  /** Unless `isExhausted`, another `take` may find more at once. */
  | { readonly type: 'taken'; readonly receipts: readonly Receipt[]; readonly isExhausted: boolean }

/** The reply is `amqpResults`, or `changedMeanwhile` if the connections of this incarnation have been ended. */
export interface AmqpBatch extends Batch<Operation> {
  readonly type: 'amqpBatch'
}

/** Changes that the leader or an operator initiates. A step is skipped if its target has changed since the proposal. */
export interface AmqpMaintain {
  readonly type: 'amqpMaintain'
  readonly steps: readonly Step[]
}

export type Step =
  /** Ends these connections of a holder whose lease has expired, and deletes the holder once it has none. */
  | { readonly type: 'endHolder'; readonly holder: number; readonly connections: readonly number[] }
  | { readonly type: 'disconnect'; readonly connection: number }
  /** Deletes a subscription and ends its links. */
  | { readonly type: 'deleteSubscription'; readonly subscription: number }

export type AmqpCommand = AmqpBatch | AmqpMaintain

export const DONE: Result = { type: 'done' }

export function refusedAs(refusal: Refusal, text: string): Refused {
  return { type: 'refused', refusal, text }
}
