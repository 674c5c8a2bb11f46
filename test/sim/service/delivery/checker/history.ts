/**
 * The history of the delivery ring: what clients and the operator did, and what the brokers answered. No event has a time.
 *
 * Keys grow in the order of the sends, so a key also marks a point in the history. The empty key precedes all others.
 */

export type Filter = '*' | 'even' | 'odd'

/**
 * The first key that a new subscription asks for; `undefined` if it states no start. With `OLDEST_IF_FIRST`, it gets every retained
 * message if it is the first subscription of its topic.
 */
export type Start = string | undefined | typeof OLDEST_IF_FIRST
export const OLDEST_IF_FIRST = null

/** What a consumer does with its messages. An `uncommitted` message is processed by a client that stores its own offsets. */
export type Handling = 'acknowledged' | 'uncommitted' | 'deadLettered' | 'held'

interface OfTopic {
  readonly topic: string
}

interface OfSubscription extends OfTopic {
  readonly group: string
}

interface InBrokerGroup {
  readonly brokerGroup: string
}

/** How many messages the preview of a command said that it would end. It is absent if nobody asked. */
interface Announced {
  readonly announced?: number | undefined
}

export interface Sent extends OfTopic, InBrokerGroup {
  readonly type: 'sent'
  readonly keys: readonly string[]
  /** The message group or the lite topic; empty for unordered messages. */
  readonly lane: string
  readonly bodyBytes: number
  readonly hasTimeToLive: boolean
}

/** `start` applies if the read creates the subscription. */
export interface Read extends OfSubscription, InBrokerGroup {
  readonly type: 'read'
  readonly start: Start
  readonly keys: readonly string[]
  readonly handling: Handling
}

/** `missedBy` has the broker groups that the command could not reach. With `dropsEarlier`, no earlier message may be delivered. */
export interface Declared extends OfSubscription {
  readonly type: 'declared'
  readonly start: Start
  readonly dropsEarlier: boolean
  readonly missedBy: readonly string[]
}

/** The subscription now reads from `start` on. A client's `seek` is the same request as a commit. */
export interface Repositioned extends OfSubscription, InBrokerGroup, Announced {
  readonly type: 'repositioned'
  readonly start: string
  readonly by: 'seek' | 'reset' | 'replay'
}

/** One row of `subscription list` in one broker group. */
export interface Listed extends OfSubscription, InBrokerGroup {
  readonly keeps: boolean
}

/** The balance that a member keeps of a consumer group. */
export type Balance = Readonly<
  Record<
    | 'entered'
    | 'waiting'
    | 'inFlight'
    | 'acknowledged'
    | 'filtered'
    | 'deadLettered'
    | 'expired'
    | 'skipped'
    | 'lost',
    number
  >
>

/** `isByOffset`: the group commits offsets, which do not say which of the earlier messages had expired. */
export interface Counted extends OfSubscription {
  readonly type: 'counted'
  readonly byMember: readonly Balance[]
  readonly isByOffset: boolean
}

/** What a broker group reports of a consumer group, for all of its topics together. */
export interface LossesCounted extends OfSubscription, InBrokerGroup {
  readonly type: 'lossesCounted'
  /** The messages that are waiting or in flight. */
  readonly unfinished: number
  readonly lost: number
  /** `undefined` if the group commits offsets, which do not say which messages had expired. */
  readonly expired: number | undefined
}

export type TopicEvent =
  | Sent
  | Read
  | Declared
  | Repositioned
  | Counted
  | LossesCounted
  // The topic was created, or has other broker groups than before.
  | (OfTopic & { readonly type: 'placed'; readonly holders: readonly string[]; readonly isLite: boolean })
  | (OfTopic & Announced & { readonly type: 'keepingSet'; readonly keeps: boolean })
  | (OfTopic & { readonly type: 'purged'; readonly announced: number; readonly announcedKept: number })
  | (OfTopic & { readonly type: 'topicDeleted' })
  // From now on, retention may delete these messages unless a reader is owed them.
  | (OfTopic & Announced & { readonly type: 'aged'; readonly keys: readonly string[] })
  // From now on, the time to live of these messages may have ended.
  | (OfTopic & { readonly type: 'expired'; readonly keys: readonly string[] })
  // From now on, these messages may be past the topic's retention time, or past `retention.hoursMax`.
  | (OfTopic & { readonly type: 'limited'; readonly keys: readonly string[] })
  // The reader may have finished no message for so long that it yields. If it is `abandoned`, that is certain.
  | (OfSubscription & InBrokerGroup & { readonly type: 'absent' | 'abandoned' })
  // The filters of the running consumers: two while a release overlaps with its predecessor.
  | (OfSubscription & { readonly type: 'filtersSet'; readonly filters: readonly Filter[] })
  | (OfSubscription & { readonly type: 'stoppedKeeping' })
  | (OfSubscription & Announced & { readonly type: 'unsubscribed'; readonly missedBy: readonly string[] })
  // `count` includes the dead letters that were not kept.
  | (OfSubscription & { readonly type: 'redriven'; readonly count: number })
  // The backlog that a broker group reports for a subscription.
  | (OfSubscription & InBrokerGroup & { readonly type: 'reported'; readonly backlog: number })
  // The keys that each queue has in a broker group, in order.
  | (OfTopic & InBrokerGroup & { readonly type: 'browsed'; readonly queues: readonly (readonly string[])[] })
  // The quota for kept data has refused a send.
  | (OfTopic & InBrokerGroup & { readonly type: 'refused'; readonly reason: string })
  // `status` says that `holder` holds back the releases of a broker group.
  | (OfTopic & InBrokerGroup & { readonly type: 'holdNamed'; readonly holder: string })

export type Event =
  | TopicEvent
  | { readonly type: 'quotaSet'; readonly quotaBytes: number }
  // The size limit may be reached or a disk near its reserve, or there is certainly room again.
  | (InBrokerGroup & { readonly type: 'space'; readonly isShort: boolean })
  // A broker group is down or cut off, or none is.
  | { readonly type: 'apart'; readonly brokerGroup: string | undefined }
  | { readonly type: 'holdEnded' }
  // The broker group has lost the messages from `lostFrom` on, and everything else that followed its backup.
  | (InBrokerGroup & { readonly type: 'restored'; readonly lostFrom: string })
  // Every broker group has just copied the subscriptions of the others, and lists these.
  | { readonly type: 'compared'; readonly rows: readonly Listed[] }
