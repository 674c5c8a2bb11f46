/**
 * The rows of AMQP and their indexes. The `add` methods serve both `apply` and the loader, so the caller marks a new row as
 * changed. Rule: every map and set of rows is in the order of their ids, so `apply` may depend on that order.
 */
import { assert } from '../../../base/assert.ts'
import { Holdings } from '../../../base/access/fair-share.ts'
import { COMMON_DEAD_LETTER_QUEUES, isCommonDeadLetterSource, isJmsGroup } from '../../../base/amqp/names.ts'
import type { HolderFields } from '../lease/holders.ts'
import type { GroupId, QueueNumber, TopicId } from '../primitives.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { NumberedRow } from '../rows/numbered-row.ts'
import type { RowTracker } from '../rows/rows.ts'
import {
  type Connection,
  type ConnectionFields,
  COUNTERS,
  type DeadLetterOriginFields,
  Holder,
  HOLDERS,
  type Link,
  ownerOf,
  type Subscription,
  type Temporary,
  WILDCARD_FEED,
} from './amqp-rows.ts'
import { LostConnections } from './lost-connections.ts'
import type { Request, Result, Source } from './operations.ts'
import { Reasons } from './reasons.ts'

/** Estimates of the heap that a row takes. Only admission depends on them, so they are no part of the format. */
const CONNECTION_BYTES = 1_200
const LINK_BYTES = 600
const SUBSCRIPTION_BYTES = 2_500
/** A temporary's estimate includes its queue and one full page of pointers. */
const TEMPORARY_BYTES = 5_000
const CHARACTER_BYTES = 2

const NO_IDS: readonly number[] = []

export type AmqpTable = 'connections' | 'links' | 'subscriptions' | 'temporaries'

/** The parts of the catalog that are read here. */
interface Topics {
  readonly byId: ReadonlyMap<TopicId, { readonly name: string }>
  named(name: string): { readonly id: TopicId } | undefined
}
interface Groups {
  readonly byId: ReadonlyMap<GroupId, { readonly name: string; readonly topics: readonly TopicId[] }>
}

/** The AMQP state that code outside the state machine may read. Readers must not change the rows. */
export type AmqpView = Readonly<
  Pick<
    AmqpState,
    | 'holders'
    | 'connections'
    | 'byContainerId'
    | 'lost'
    | 'reasons'
    | 'links'
    | 'byFeed'
    | 'subscriptions'
    | 'byGroup'
    | 'deadLetterOrigins'
    | 'temporaries'
    | 'byAddress'
    | 'byQueue'
    | 'memoryBytes'
    | 'holdings'
    | 'topicChanges'
    | 'hasState'
    | 'reserves'
  >
>

export class AmqpState {
  /** The id counter. Its row is not stored until the first id is taken. */
  readonly counters = new NumberedRow(COUNTERS, 0, { lastId: 0 })
  readonly holders = new Map<number, Holder>()
  readonly connections = new Map<number, Connection>()
  readonly byContainerId = new Map<string, Set<Connection>>()
  readonly lost: LostConnections
  readonly reasons: Reasons
  readonly links = new Map<number, Link>()
  /** The links by the topic or temporary that they read (`Link.feed`). */
  readonly byFeed = new Map<number, Set<Link>>()
  readonly subscriptions = new Map<number, Subscription>()
  readonly byGroup = new Map<GroupId, Subscription>()
  /** The origins by the id of their dead letter topic. Unlike the other maps, this one has no defined order. */
  readonly deadLetterOrigins = new Map<TopicId, NumberedRow<DeadLetterOriginFields>>()
  readonly temporaries = new Map<number, Temporary>()
  readonly byAddress = new Map<string, Temporary>()
  readonly byQueue = new Map<QueueNumber, Temporary>()
  /** The estimated memory of the rows on each member, without the claims. */
  memoryBytes = 0
  /** How much of each shared limit every user and client uses. */
  readonly holdings: Readonly<Record<AmqpTable | 'memoryBytes', Holdings>> = {
    connections: new Holdings(),
    links: new Holdings(),
    subscriptions: new Holdings(),
    temporaries: new Holdings(),
    memoryBytes: new Holdings(),
  }
  /** Counts the creations and updates of topics, for caches of wildcard matches. It is not stored. */
  topicChanges = 0
  #changed = new Set<number>()
  readonly #rows: RowTracker
  readonly #topics: Topics
  readonly #groups: Groups

  constructor(rows: RowTracker, topics: Topics, groups: Groups) {
    this.#rows = rows
    this.lost = new LostConnections(rows)
    this.reasons = new Reasons(rows)
    this.#topics = topics
    this.#groups = groups
  }

  /** Whether a connection, a subscription or the position of a JMS queue exists. It may visit every consumer group. */
  get hasState(): boolean {
    if (this.connections.size + this.subscriptions.size > 0) return true
    if (this.counters.fields.lastId === 0) return false
    for (const { name, topics } of this.#groups.byId.values())
      if (topics.length > 0 && isJmsGroup(name)) return true
    return false
  }

  /** Whether the consumer group belongs to JMS. Before the first AMQP connection, no group name is reserved. */
  reserves(group: string): boolean {
    return this.counters.fields.lastId > 0 && isJmsGroup(group)
  }

  takeId(): number {
    this.#rows.touch(this.counters)
    return ++this.counters.fields.lastId
  }

  newHolder(fields: HolderFields<Result>): Holder {
    return new Holder(HOLDERS, this.takeId(), fields)
  }

  /** Records that the links of a feed may find messages. */
  markReady(feed: number): void {
    if (this.byFeed.has(feed) || (feed < 0 && this.byFeed.has(WILDCARD_FEED))) this.#changed.add(feed)
  }

  /** Wakes all links of a connection that may have dropped below its limit of claims. */
  markLinksReady({ links }: Connection): void {
    for (const { feed } of links) this.markReady(feed)
  }

  /** Returns and clears the ids for `Effects.amqpChanged`. `arrived` has the topics with new or returned messages. */
  takeChanged(arrived: ReadonlySet<TopicId>): readonly number[] {
    if (this.links.size > 0) for (const id of arrived) this.#markReaders(id)
    if (this.#changed.size === 0) return NO_IDS
    const changed = [...this.#changed]
    this.#changed = new Set()
    return changed
  }

  addConnection(connection: Connection): void {
    this.connections.set(connection.id, connection)
    connection.holder.connections.add(connection)
    addTo(this.byContainerId, connection.fields.containerId, connection)
    this.#count('connections', connection, 1, bytesOfConnection(connection.fields))
  }

  removeConnection(connection: Connection): void {
    assert(!connection.gone, 'a connection ends once')
    assert(connection.links.size === 0, 'links end before their connection')
    assert(connection.temporaries.size === 0, 'temporaries end before their connection')
    this.connections.delete(connection.id)
    connection.holder.connections.delete(connection)
    removeFrom(this.byContainerId, connection.fields.containerId, connection)
    this.#count('connections', connection, -1, bytesOfConnection(connection.fields))
    this.#changed.add(connection.id)
    this.#rows.remove(connection)
  }

  addLink(link: Link): void {
    this.links.set(link.id, link)
    link.connection.hasHadLink = true
    link.connection.links.add(link)
    addTo(this.byFeed, link.feed, link)
    this.#targetOf(link)?.links.add(link)
    this.#count('links', link.connection, 1, LINK_BYTES + bytesOfSource(link.fields.source))
  }

  removeLink(link: Link): void {
    assert(!link.gone, 'a link ends once')
    this.links.delete(link.id)
    link.connection.links.delete(link)
    removeFrom(this.byFeed, link.feed, link)
    this.#targetOf(link)?.links.delete(link)
    this.#count('links', link.connection, -1, LINK_BYTES + bytesOfSource(link.fields.source))
    this.#changed.add(link.id)
    this.#rows.remove(link)
  }

  addSubscription(subscription: Subscription): void {
    this.subscriptions.set(subscription.id, subscription)
    this.byGroup.set(subscription.fields.groupId, subscription)
    this.#count(
      'subscriptions',
      subscription,
      1,
      SUBSCRIPTION_BYTES + bytesOfSource(subscription.fields.source),
    )
  }

  /** Removes a subscription and its links. */
  removeSubscription(subscription: Subscription): void {
    for (const link of subscription.links) this.removeLink(link)
    assert(!subscription.gone, 'a subscription is deleted once')
    assert(subscription.links.size === 0, 'links end before their subscription')
    this.subscriptions.delete(subscription.id)
    this.byGroup.delete(subscription.fields.groupId)
    this.#count(
      'subscriptions',
      subscription,
      -1,
      SUBSCRIPTION_BYTES + bytesOfSource(subscription.fields.source),
    )
    this.#rows.remove(subscription)
  }

  /** Removes the origin row of a deleted topic, if the topic has one. */
  removeDeadLetterOrigin(topicId: TopicId): void {
    const origin = this.deadLetterOrigins.get(topicId)
    this.deadLetterOrigins.delete(topicId)
    if (origin !== undefined) this.#rows.remove(origin)
  }

  addTemporary(temporary: Temporary): void {
    this.temporaries.set(temporary.id, temporary)
    this.byAddress.set(temporary.fields.address, temporary)
    this.byQueue.set(temporary.fields.queue, temporary)
    temporary.connection.temporaries.add(temporary)
    this.#count('temporaries', temporary.connection, 1, TEMPORARY_BYTES)
  }

  /** Removes a temporary and its links. */
  removeTemporary(temporary: Temporary): void {
    for (const link of temporary.links) this.removeLink(link)
    assert(!temporary.gone, 'a temporary is deleted once')
    assert(temporary.links.size === 0, 'links end before their temporary')
    this.temporaries.delete(temporary.id)
    this.byAddress.delete(temporary.fields.address)
    this.byQueue.delete(temporary.fields.queue)
    temporary.connection.temporaries.delete(temporary)
    this.#count('temporaries', temporary.connection, -1, TEMPORARY_BYTES)
    this.#rows.remove(temporary)
  }

  /**
   * Updates a temporary after its queue was trimmed. The claims below the new minimum offset are dropped, even if a client
   * holds them.
   */
  trimmed({ queue, minOffset }: Queue): void {
    const temporary = this.byQueue.get(queue)
    if (temporary === undefined) return
    const { fields } = temporary
    fields.cursor = Math.max(fields.cursor, minOffset)
    const { size } = fields.claims
    for (const offset of fields.claims.keys()) {
      if (offset >= minOffset) break
      fields.claims.delete(offset)
    }
    if (fields.claims.size < size) this.markLinksReady(temporary.connection)
    this.#rows.touch(temporary)
  }

  #count(table: AmqpTable, { fields }: Connection | Subscription, sign: number, bytes: number): void {
    const owner = ownerOf(fields)
    this.memoryBytes += sign * bytes
    assert(this.memoryBytes >= 0, 'a row frees no more memory than it was charged')
    this.holdings[table].add(owner, sign)
    this.holdings.memoryBytes.add(owner, sign * bytes)
  }

  #markReaders(id: TopicId): void {
    this.markReady(-this.#originOf(id))
    if (isCommonDeadLetterSource(this.#topics.byId.get(id)?.name ?? ''))
      for (const name of COMMON_DEAD_LETTER_QUEUES) this.markReady(-(this.#topics.named(name)?.id ?? id))
  }

  #targetOf({ fields }: Link): Temporary | Subscription | undefined {
    return this.temporaries.get(fields.temporary) ?? this.subscriptions.get(fields.subscription)
  }

  /**
   * Maps a retry topic to its source topic, and any other topic to itself. Only a retry topic has a `+` in its name
   * (`retry-topics.ts`).
   */
  #originOf(id: TopicId): TopicId {
    const name = this.#topics.byId.get(id)?.name ?? ''
    return name.includes('+') ? (this.#topics.named(name.slice(name.indexOf('+') + 1))?.id ?? id) : id
  }
}

/** The estimated memory that a request can add. A lookup is counted without its source, which only `apply` finds. */
export function memoryGrowthOf(request: Request): number {
  if (request.type === 'open') return bytesOfConnection(request)
  if (request.type === 'createTemporary') return TEMPORARY_BYTES
  if (request.type === 'lookup') return LINK_BYTES
  if (request.type !== 'attach') return 0
  const bytes = bytesOfSource(request.source)
  return LINK_BYTES + bytes + (request.source.subscription === undefined ? 0 : SUBSCRIPTION_BYTES + bytes)
}

function bytesOfConnection({
  containerId,
  user,
  peerAddress,
}: Pick<ConnectionFields, 'containerId' | 'user' | 'peerAddress'>): number {
  return CONNECTION_BYTES + CHARACTER_BYTES * (containerId.length + user.length + peerAddress.length)
}

function bytesOfSource({ address, selector, subscription }: Source): number {
  return CHARACTER_BYTES * (address.length + selector.length + (subscription?.name.length ?? 0))
}

function addTo<Key, Item>(index: Map<Key, Set<Item>>, key: Key, item: Item): void {
  index.set(key, (index.get(key) ?? new Set<Item>()).add(item))
}

function removeFrom<Key, Item>(index: Map<Key, Set<Item>>, key: Key, item: Item): void {
  const items = index.get(key)
  if (items?.delete(item) === true && items.size === 0) index.delete(key)
}
