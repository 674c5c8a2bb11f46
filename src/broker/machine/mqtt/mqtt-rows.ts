/** The rows of MQTT, each with the layout of its table. Times named `At` are log time. */
import type { Owner } from '../../../base/access/fair-share.ts'
import { utf8 } from '../../../base/bytes.ts'
import {
  choice,
  converted,
  FLAG,
  implied,
  type Layout,
  list,
  NUMBER,
  optional,
  struct,
  TEXT,
  TRAILING_FLAG,
} from '../../../base/encoding/layout.ts'
import { MQTT_LIST_ITEM_BYTES } from '../../../base/mqtt/mqtt-limits.ts'
import { type HolderFields, holderLayout } from '../lease/holders.ts'
import type { Queue } from '../queue/consume-queue.ts'
import type { StoredHeader } from '../queue/stored-message.ts'
import { NumberedRow, type NumberedTable } from '../rows/numbered-row.ts'
import {
  TABLE_MQTT_CLUSTER,
  TABLE_MQTT_COUNTERS,
  TABLE_MQTT_FILTER,
  TABLE_MQTT_HELD,
  TABLE_MQTT_HOLDER,
  TABLE_MQTT_SESSION,
  TABLE_MQTT_SHARE,
  TABLE_MQTT_SUBSCRIPTION,
} from '../rows/tables.ts'
import { DELIVERY, OPTIONS, RELAY_PROGRESS, RESULTS } from './mqtt-codec.ts'
import type {
  Delivery,
  RelayProgress,
  RelayReceipt,
  RelaySource,
  Result,
  SubscriptionOptions,
} from './operations.ts'

export interface CounterFields {
  lastId: number
  lastQueue: number
  /** Counts the messages that entered a filter queue, modulo 2^32. Their pointers carry it in place of a tag hash. */
  order: number
  /** The number of messages that retention deleted while a relay, a share or a subscription of QoS 1 or 2 still needed them. */
  lost: number
  /** The time of the latest loss; 0 without one. */
  lostAt: number
}

export const COUNTERS: NumberedTable<CounterFields> = {
  number: TABLE_MQTT_COUNTERS,
  layout: struct({ lastId: NUMBER, lastQueue: NUMBER, order: NUMBER, lost: NUMBER, lostAt: NUMBER }),
}

/** This broker group's state for the election of the home group and for relaying messages to it. */
export interface ClusterFields {
  /** Whether this group was elected as the home group (`election.ts`). */
  isElected: boolean
  epoch: number
  /** The number of the relay queue; 0 until it is needed. */
  relayQueue: number
  /** In the home group: for each other group, the offset up to which its relay queue has been received. */
  sources: readonly (RelaySource & RelayReceipt)[]
  /** How far a group other than the home group has relayed. Its first `resumeRelay` sets this field. */
  progress: RelayProgress | undefined
}

const CLUSTER_FIELDS = {
  isElected: FLAG,
  epoch: NUMBER,
  relayQueue: NUMBER,
  sources: list(struct({ name: TEXT, clusterId: TEXT, end: NUMBER, check: implied(0) })),
}

export const CLUSTER: NumberedTable<ClusterFields> = {
  number: TABLE_MQTT_CLUSTER,
  layout: struct<ClusterFields>({ ...CLUSTER_FIELDS, progress: implied(undefined) }),
  later: [
    {
      layout: struct<ClusterFields>({ ...CLUSTER_FIELDS, progress: optional(RELAY_PROGRESS) }),
      isNeeded: ({ progress }) => progress !== undefined,
    },
    {
      layout: struct<ClusterFields>({
        ...CLUSTER_FIELDS,
        sources: list(struct({ name: TEXT, clusterId: TEXT, end: NUMBER, check: NUMBER })),
        progress: optional(RELAY_PROGRESS),
      }),
      isNeeded: ({ sources }) => sources.some(({ check }) => check !== 0),
    },
  ],
}

export const HOLDERS: NumberedTable<HolderFields<Result>> = {
  number: TABLE_MQTT_HOLDER,
  layout: holderLayout(RESULTS),
}

/** One incarnation of a member, under whose lease its connections exist. */
export class Holder extends NumberedRow<HolderFields<Result>> {
  readonly sessions = new Set<Session>()
}

/** Why a connection has been asked to close. */
export const EVICTIONS = ['none', 'takeover', 'operator'] as const
export type Eviction = (typeof EVICTIONS)[number]

/** The identity in the stored header of a publish. Identity B is its fingerprint (`fingerprintOf`). */
export type PublishIdentity = Pick<StoredHeader, 'identityA' | 'identityB'>

type Receipt = readonly [packetId: number, identity: PublishIdentity | undefined]

const HAS_IDENTITY = 0x1_0000

/** A varint packet id. If `HAS_IDENTITY` is added to it, u32 identity A and B follow. */
const RECEIPT: Layout<Receipt> = {
  write: (into, [packetId, identity]) => {
    if (identity === undefined) into.varint(packetId)
    else
      into
        .varint(packetId + HAS_IDENTITY)
        .uint32(identity.identityA)
        .uint32(identity.identityB)
  },
  read: (from) => {
    const head = from.varint()
    if (head < HAS_IDENTITY) return [head, undefined]
    return [head - HAS_IDENTITY, { identityA: from.uint32(), identityB: from.uint32() }]
  },
}

export interface SessionFields {
  readonly clientId: string
  user: string
  address: string
  version: number
  /** The ids of the connection and of its holder. Both are 0 while the session is offline. */
  connection: number
  holder: number
  eviction: Eviction
  /** When the session last connected or disconnected. */
  changedAt: number
  expiryMs: number
  willDelayMs: number
  /** The id of a held message, or 0. */
  will: number
  /** When the last connection ended, on the `timeWithLeader` clock. */
  offlineSince: number
  /** The client's QoS 2 publishes that await their PUBREL, by packet id. A receipt from below `MQTT_REPEATS_LEVEL` has no identity. */
  readonly receipts: Map<number, PublishIdentity | undefined>
  /** The messages that the client has not acknowledged, by packet id, in the order in which they were sent. */
  readonly deliveries: Map<number, Delivery>
  lost: number
  /** The user may not publish the will at present. */
  isWillDenied: boolean
  /** When the client last finished a message (`subscription/progress.ts`); `undefined` in a row from an older level. */
  progressedAt: number | undefined
}

const SESSION_FIELDS = {
  clientId: TEXT,
  user: TEXT,
  address: TEXT,
  version: NUMBER,
  connection: NUMBER,
  holder: NUMBER,
  eviction: choice(EVICTIONS),
  changedAt: NUMBER,
  expiryMs: NUMBER,
  willDelayMs: NUMBER,
  will: NUMBER,
  offlineSince: NUMBER,
  receipts: converted<SessionFields['receipts'], readonly Receipt[]>(
    list(RECEIPT),
    (map) => [...map],
    (all) => new Map(all),
  ),
  deliveries: converted<Map<number, Delivery>, readonly Delivery[]>(
    list(DELIVERY),
    (map) => [...map.values()],
    (all) => new Map(all.map((one) => [one.packetId, one])),
  ),
  lost: NUMBER,
}

export const SESSIONS: NumberedTable<SessionFields> = {
  number: TABLE_MQTT_SESSION,
  layout: struct<SessionFields>({
    ...SESSION_FIELDS,
    isWillDenied: TRAILING_FLAG,
    progressedAt: implied(undefined),
  }),
  later: [
    {
      layout: struct<SessionFields>({
        ...SESSION_FIELDS,
        isWillDenied: FLAG,
        progressedAt: optional(NUMBER),
      }),
      isNeeded: ({ progressedAt }) => progressedAt !== undefined,
    },
  ],
}

export class Session extends NumberedRow<SessionFields> {
  /** The subscriptions by `Subscription.text`, in the order of their ids. */
  readonly subscriptions = new Map<string, Subscription>()
  /** The shared subscriptions, in the order of their ids. */
  readonly members: Subscription[] = []
  /** See `MQTT_SESSION_LIST_BYTES_MAX`. */
  listBytes = 0

  /** The session has given up its client id, and remains only until its subscriptions are deleted (`endSession`). */
  get isEnded(): boolean {
    return this.fields.connection === 0 && this.fields.expiryMs === 0
  }
}

/** What a subscription adds to `Session.listBytes`. */
export function listBytesOf(text: string): number {
  return MQTT_LIST_ITEM_BYTES + utf8(text).length
}

export interface FilterFields {
  readonly text: string
  readonly queue: number
}

export const FILTERS: NumberedTable<FilterFields> = {
  number: TABLE_MQTT_FILTER,
  layout: struct({ text: TEXT, queue: NUMBER }),
}

/** A distinct filter. Its light queue gets a pointer to each matching message. Rule: it has a subscription or a share. */
export class Filter extends NumberedRow<FilterFields> {
  readonly queue: Queue
  /** The unshared subscriptions to this filter. */
  readonly subscriptions = new Set<Subscription>()
  readonly shares: Share[] = []
  /**
   * The subscription whose session is charged for the filter: the oldest unshared one, or else the oldest member of the oldest
   * share.
   */
  charged: Subscription | undefined = undefined

  constructor(id: number, fields: FilterFields, queue: Queue) {
    super(FILTERS, id, fields)
    this.queue = queue
  }
}

export interface ShareFields {
  readonly name: string
  readonly filter: number
  /** The first offset that was never assigned. */
  cursor: number
  /** Ascending offsets that members left unfinished. They are assigned first. */
  returned: number[]
  /** The id of the member that was assigned a message last. */
  lastServed: number
}

export const SHARES: NumberedTable<ShareFields> = {
  number: TABLE_MQTT_SHARE,
  layout: struct<ShareFields>({
    name: TEXT,
    filter: NUMBER,
    cursor: NUMBER,
    returned: list(NUMBER),
    lastServed: NUMBER,
  }),
}

/** A shared subscription. Rule: it has a member. */
export class Share extends NumberedRow<ShareFields> {
  readonly filter: Filter
  /** The subscriptions that divide the messages, in the order of their ids. */
  readonly members: Subscription[] = []

  constructor(id: number, fields: ShareFields, filter: Filter) {
    super(SHARES, id, fields)
    this.filter = filter
  }
}

export interface SubscriptionFields {
  readonly session: number
  readonly filter: number
  /** The id of the share; 0 for an unshared subscription. */
  readonly share: number
  options: SubscriptionOptions
  /** See `Cursor`. */
  offset: number
  retainedStart: number
  retainedEnd: number
  /** The feed of a share's member: its offset `assignedStart + i` is the queue's offset `assigned[i]`. */
  assignedStart: number
  readonly assigned: number[]
  /** The offsets in `assigned` that another connection may already have sent. A message of QoS 0 among them is skipped. */
  reassigned: number[]
  window: number
  /** The share assigns nothing to this member. See `Suspend`. */
  isSuspended: boolean
}

export const SUBSCRIPTIONS: NumberedTable<SubscriptionFields> = {
  number: TABLE_MQTT_SUBSCRIPTION,
  layout: struct<SubscriptionFields>({
    session: NUMBER,
    filter: NUMBER,
    share: NUMBER,
    options: OPTIONS,
    offset: NUMBER,
    retainedStart: NUMBER,
    retainedEnd: NUMBER,
    assignedStart: NUMBER,
    assigned: list(NUMBER),
    reassigned: list(NUMBER),
    window: NUMBER,
    isSuspended: TRAILING_FLAG,
  }),
}

export class Subscription extends NumberedRow<SubscriptionFields> {
  readonly session: Session
  readonly filter: Filter
  readonly share: Share | undefined

  constructor(
    id: number,
    fields: SubscriptionFields,
    session: Session,
    filter: Filter,
    share: Share | undefined,
  ) {
    super(SUBSCRIPTIONS, id, fields)
    this.session = session
    this.filter = filter
    this.share = share
  }

  /** The filter as the client wrote it, including a `$share/NAME/` prefix. */
  get text(): string {
    const { text } = this.filter.fields
    return this.share === undefined ? text : `$share/${this.share.fields.name}/${text}`
  }

  get feed(): number {
    return this.share === undefined ? this.filter.id : this.id
  }

  get feedEnd(): number {
    const { assignedStart, assigned } = this.fields
    return this.share === undefined ? this.filter.queue.nextOffset : assignedStart + assigned.length
  }
}

/** A message in the log, and what is needed to publish it. Its owner is its publisher, from `OWNER_SHARES_LEVEL` on. */
export interface HeldFields extends Owner {
  readonly isWill: boolean
  readonly name: string
  /** The RETAIN flag. A will with this flag becomes a retained message when it is published. */
  readonly isRetained: boolean
  readonly expiryMs: number | undefined
  readonly topicId: number
  readonly queueHash: number
  readonly publishedAt: number
  position: number
  readonly size: number
  readonly tagHash: number
  readonly messageType: number
  /** See `orderHashOf`. */
  readonly orderHash: number
  readonly isEmpty: boolean
}

const HELD_FIELDS = {
  isWill: FLAG,
  name: TEXT,
  isRetained: FLAG,
  expiryMs: optional(NUMBER),
  topicId: NUMBER,
  queueHash: NUMBER,
  publishedAt: NUMBER,
  position: NUMBER,
  size: NUMBER,
  tagHash: NUMBER,
  messageType: NUMBER,
  orderHash: NUMBER,
  isEmpty: FLAG,
}
const NO_TEXT: Layout<string> = { write: () => undefined, read: () => '' }

export const HELD: NumberedTable<HeldFields> = {
  number: TABLE_MQTT_HELD,
  layout: struct<HeldFields>({ ...HELD_FIELDS, user: NO_TEXT, clientId: NO_TEXT }),
  later: [
    {
      layout: struct<HeldFields>({ ...HELD_FIELDS, user: TEXT, clientId: TEXT }),
      isNeeded: ({ user, clientId }) => user !== '' || clientId !== '',
    },
  ],
}

/** A will or a retained message. Rule: the rising floor never passes it. */
export type HeldMessage = NumberedRow<HeldFields>
