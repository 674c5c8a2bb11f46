/** The rows of AMQP, each with the layout of its table. Times named `At` are log time. */
import type { Owner } from '../../../base/access/fair-share.ts'
import { Wildcard } from '../../../base/amqp/wildcard.ts'
import { converted, FLAG, list, NUMBER, struct, TEXT, TRAILING_FLAG } from '../../../base/encoding/layout.ts'
import { type HolderFields, holderLayout } from '../lease/holders.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { NumberedRow, type NumberedTable } from '../rows/numbered-row.ts'
import {
  TABLE_AMQP_CONNECTION,
  TABLE_AMQP_COUNTERS,
  TABLE_AMQP_HOLDER,
  TABLE_AMQP_LINK,
  TABLE_AMQP_SUBSCRIPTION,
  TABLE_AMQP_TEMPORARY,
  TABLE_DEAD_LETTER_ORIGIN,
} from '../rows/tables.ts'
import { RESULTS, SOURCE, TEMPORARY_KIND } from './amqp-codec.ts'
import type { Result, Source } from './operations.ts'

export const COUNTERS: NumberedTable<{ lastId: number }> = {
  number: TABLE_AMQP_COUNTERS,
  layout: struct({ lastId: NUMBER }),
}

export const HOLDERS: NumberedTable<HolderFields<Result>> = {
  number: TABLE_AMQP_HOLDER,
  layout: holderLayout(RESULTS),
}

/** One incarnation of a member, under whose lease its connections exist. */
export class Holder extends NumberedRow<HolderFields<Result>> {
  readonly connections = new Set<Connection>()
}

export interface ConnectionFields {
  readonly holder: number
  readonly containerId: string
  readonly isSole: boolean
  readonly user: string
  readonly peerAddress: string
  readonly openedAt: number
}

export const CONNECTIONS: NumberedTable<ConnectionFields> = {
  number: TABLE_AMQP_CONNECTION,
  layout: struct<ConnectionFields>({
    holder: NUMBER,
    containerId: TEXT,
    isSole: FLAG,
    user: TEXT,
    peerAddress: TEXT,
    openedAt: NUMBER,
  }),
}

export class Connection extends NumberedRow<ConnectionFields> {
  readonly holder: Holder
  readonly links = new Set<Link>()
  readonly temporaries = new Set<Temporary>()
  /**
   * Whether the connection has had a receiving link since it was opened or loaded. The flag is not stored, so `apply` must not
   * depend on it; the leader uses it to recognize resends.
   */
  hasHadLink = false

  constructor(id: number, fields: ConnectionFields, holder: Holder) {
    super(CONNECTIONS, id, fields)
    this.holder = holder
  }
}

export interface SubscriptionFields {
  /** The container id that scopes the subscription's name; empty if the name is global. */
  readonly containerId: string
  /** The source of the link that created the subscription. `source.subscription` has the subscription's name. */
  readonly source: Source
  /** The user who created the subscription; empty without access control. */
  readonly user: string
  /** 0 for a wildcard. */
  readonly topicId: number
  readonly groupId: number
  readonly createdAt: number
  /** Retention keeps what the subscription has not consumed. Set for durable ones that were created from level 15. */
  readonly keepsUnconsumed: boolean
}

export const SUBSCRIPTIONS: NumberedTable<SubscriptionFields> = {
  number: TABLE_AMQP_SUBSCRIPTION,
  layout: struct<SubscriptionFields>({
    containerId: TEXT,
    source: SOURCE,
    user: TEXT,
    topicId: NUMBER,
    groupId: NUMBER,
    createdAt: NUMBER,
    keepsUnconsumed: TRAILING_FLAG,
  }),
}

/** A durable or shared subscription. A consumer group stores its progress. */
export class Subscription extends NumberedRow<SubscriptionFields> {
  readonly links = new Set<Link>()
  readonly wildcard = this.fields.topicId === 0 ? new Wildcard(this.fields.source.address) : undefined

  get isDurable(): boolean {
    return this.fields.source.subscription?.isDurable === true
  }

  /** Whether the subscription is due for deletion, because it is not durable and its last link has ended. */
  get isAbandoned(): boolean {
    return !this.isDurable && this.links.size === 0
  }

  /** Whether the subscription has a consumer. A lookup link does not count. */
  get isActive(): boolean {
    for (const { fields } of this.links) if (!fields.isLookup) return true
    return false
  }
}

/** The user and source topics of the deleted subscriptions that filled a dead letter topic. The row has that topic's id. */
export interface DeadLetterOriginFields {
  user: string
  topics: readonly string[]
}

export const DEAD_LETTER_ORIGINS: NumberedTable<DeadLetterOriginFields> = {
  number: TABLE_DEAD_LETTER_ORIGIN,
  layout: struct<DeadLetterOriginFields>({ user: TEXT, topics: list(TEXT) }),
}

/** An unconsumed message before the cursor of a temporary queue. */
export interface TemporaryClaim {
  readonly offset: number
  /** The number of deliveries so far. */
  attempt: number
  isHeld: boolean
}

export interface TemporaryFields {
  readonly connection: number
  readonly kind: 'queue' | 'topic'
  readonly address: string
  readonly queue: number
  /** The offset of the first message that no link has examined. A temporary topic does not use it. */
  cursor: number
  /** The unconsumed messages by offset, ascending. Rule: every offset is in the queue and below the cursor. */
  readonly claims: Map<number, TemporaryClaim>
}

export const TEMPORARIES: NumberedTable<TemporaryFields> = {
  number: TABLE_AMQP_TEMPORARY,
  layout: struct<TemporaryFields>({
    connection: NUMBER,
    kind: TEMPORARY_KIND,
    address: TEXT,
    queue: NUMBER,
    cursor: NUMBER,
    claims: converted<Map<number, TemporaryClaim>, readonly TemporaryClaim[]>(
      list(struct<TemporaryClaim>({ offset: NUMBER, attempt: NUMBER, isHeld: FLAG })),
      (map) => [...map.values()],
      (all) => new Map(all.map((one) => [one.offset, one])),
    ),
  }),
}

/** A temporary queue or topic: a light queue that only its connection reads. */
export class Temporary extends NumberedRow<TemporaryFields> {
  readonly connection: Connection
  readonly queue: Queue
  readonly links = new Set<Link>()

  constructor(id: number, fields: TemporaryFields, connection: Connection, queue: Queue) {
    super(TEMPORARIES, id, fields)
    this.connection = connection
    this.queue = queue
  }

  get hasVisible(): boolean {
    for (const { isHeld } of this.fields.claims.values()) if (!isHeld) return true
    return false
  }
}

export interface LinkFields {
  readonly connection: number
  readonly source: Source
  /** 0 for a link to a temporary or a wildcard. */
  readonly topicId: number
  /** 0 for a link to a temporary, and for the mode `topic`. */
  readonly groupId: number
  /** The id of the temporary, or 0. */
  readonly temporary: number
  /** The id of the named subscription, or 0. */
  readonly subscription: number
  /** Whether the link was attached only in order to unsubscribe (see `Lookup`). */
  readonly isLookup: boolean
}

export const LINKS: NumberedTable<LinkFields> = {
  number: TABLE_AMQP_LINK,
  layout: struct<LinkFields>({
    connection: NUMBER,
    source: SOURCE,
    topicId: NUMBER,
    groupId: NUMBER,
    temporary: NUMBER,
    subscription: NUMBER,
    isLookup: FLAG,
  }),
}

/** The `Link.feed` of all links with a wildcard. */
export const WILDCARD_FEED = 0

/** A link on which a client receives. Links on which it sends have no row. */
export class Link extends NumberedRow<LinkFields> {
  readonly connection: Connection
  readonly wildcard = this.feed === WILDCARD_FEED ? new Wildcard(this.fields.source.address) : undefined

  constructor(id: number, fields: LinkFields, connection: Connection) {
    super(LINKS, id, fields)
    this.connection = connection
  }

  /** The key under which `Effects.amqpChanged` reports new messages for this link: its temporary's id, or its topic's id negated. */
  get feed(): number {
    return this.fields.temporary || -this.fields.topicId
  }

  /** Whether the link consumes messages through claims. Browsers and plain topic subscribers only read copies. */
  get isClaiming(): boolean {
    const { source, isLookup } = this.fields
    return !isLookup && (source.mode === 'queue' || source.mode === 'subscription')
  }
}

/** The owner that is charged for a subscription, or for a connection and its links and temporaries. */
export function ownerOf({ user, containerId }: Pick<ConnectionFields, 'user' | 'containerId'>): Owner {
  return { user, clientId: containerId }
}
