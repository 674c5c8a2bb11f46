/**
 * The rows of MQTT and their indexes. The `add` methods serve both `apply` and the loader, so the caller marks a new row as
 * changed.
 */
import { assert } from '../../../base/assert.ts'
import { Holdings } from '../../../base/access/fair-share.ts'
import type { HolderFields } from '../lease/holders.ts'
import type { QueueNumber } from '../primitives.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { NumberedRow } from '../rows/numbered-row.ts'
import type { RowTracker } from '../rows/rows.ts'
import { LevelTree } from './level-tree.ts'
import {
  estimateMemoryBytes,
  filterBytes,
  heldMessageBytes,
  RECEIPT_BYTES,
  sessionBytes,
  subscriptionBytes,
} from './memory-estimate.ts'
import {
  CLUSTER,
  COUNTERS,
  type Filter,
  type HeldMessage,
  Holder,
  HOLDERS,
  listBytesOf,
  type Session,
  type Share,
  type Subscription,
} from './mqtt-rows.ts'
import type { Result } from './operations.ts'
import { Shapes } from './shapes.ts'

/** The MQTT state that code outside the state machine may read. Readers must not change the rows. */
export type MqttView = Readonly<
  Pick<
    MqttState,
    | 'counters'
    | 'cluster'
    | 'relayQueue'
    | 'holders'
    | 'sessions'
    | 'byClientId'
    | 'byConnection'
    | 'filters'
    | 'filterTree'
    | 'byQueue'
    | 'subscriptions'
    | 'held'
    | 'retained'
    | 'heldBytes'
    | 'receipts'
    | 'memoryBytes'
    | 'shapes'
    | 'holdings'
  >
>

export class MqttState {
  /** The row of the counters is not stored until one of them changes. */
  readonly counters = new NumberedRow(COUNTERS, 0, { lastId: 0, lastQueue: 0, order: 0, lost: 0, lostAt: 0 })
  readonly cluster = new NumberedRow(CLUSTER, 0, {
    isElected: false,
    epoch: 0,
    relayQueue: 0,
    sources: [],
    progress: undefined,
  })
  /** See `addressed-sends.ts`. */
  relayQueue: Queue | undefined
  readonly holders = new Map<number, Holder>()
  readonly sessions = new Map<number, Session>()
  readonly byClientId = new Map<string, Session>()
  readonly byConnection = new Map<number, Session>()
  readonly filters = new Map<number, Filter>()
  readonly filterTree = new LevelTree<Filter>()
  readonly byQueue = new Map<QueueNumber, Filter>()
  readonly subscriptions = new Map<number, Subscription>()
  readonly held = new Map<number, HeldMessage>()
  readonly retained = new LevelTree<HeldMessage>()
  /** The size of the held messages in the log. */
  heldBytes = 0
  /** The numbers of receipts and deliveries in all sessions. */
  receipts = 0
  deliveries = 0
  /** The characters of client ids, filters, shared subscriptions and the names and owners of held messages. */
  textLength = 0
  readonly shapes = new Shapes()
  /** How much of each shared limit every user and client uses. */
  readonly holdings = {
    sessions: new Holdings(),
    subscriptions: new Holdings(),
    filters: new Holdings(),
    retained: new Holdings(),
    receipts: new Holdings(),
    heldBytes: new Holdings(),
    memoryBytes: new Holdings(),
  } as const
  /** The feeds that grew, and the connections that were evicted or ended, since `takeChanged`. */
  #changed = new Set<number>()
  readonly #rows: RowTracker

  constructor(rows: RowTracker) {
    this.#rows = rows
  }

  takeId(): number {
    this.#rows.touch(this.counters)
    return ++this.counters.fields.lastId
  }

  newHolder(fields: HolderFields<Result>): Holder {
    return new Holder(HOLDERS, this.takeId(), fields)
  }

  markChanged(id: number): void {
    this.#changed.add(id)
  }

  takeChanged(): readonly number[] {
    if (this.#changed.size === 0) return NO_IDS
    const changed = [...this.#changed]
    this.#changed = new Set()
    return changed
  }

  get memoryBytes(): number {
    return estimateMemoryBytes(this)
  }

  /** The lowest position of a held message. Visits all of them. */
  get heldFrom(): number {
    let lowest = Number.POSITIVE_INFINITY
    for (const { fields } of this.held.values()) lowest = Math.min(lowest, fields.position)
    return lowest
  }

  addSession(session: Session): void {
    this.sessions.set(session.id, session)
    this.byClientId.set(session.fields.clientId, session)
    this.#countSession(session, 1)
  }

  releaseClientId(session: Session): void {
    const { clientId } = session.fields
    if (this.byClientId.get(clientId) === session) this.byClientId.delete(clientId)
  }

  removeSession(session: Session): void {
    assert(!session.gone, 'a session is deleted once')
    assert(session.fields.connection === 0, 'a connection ends before its session')
    assert(session.subscriptions.size === 0, 'subscriptions end before their session')
    assert(session.fields.will === 0, 'no will outlives its session')
    this.sessions.delete(session.id)
    this.#countSession(session, -1)
    this.#rows.remove(session)
  }

  addConnection(session: Session): void {
    this.byConnection.set(session.fields.connection, session)
    this.holders.get(session.fields.holder)?.sessions.add(session)
  }

  removeConnection(session: Session): void {
    const { fields } = session
    assert(this.byConnection.get(fields.connection) === session, 'only an open connection ends')
    this.markChanged(fields.connection)
    this.byConnection.delete(fields.connection)
    this.holders.get(fields.holder)?.sessions.delete(session)
    fields.connection = 0
    fields.holder = 0
    fields.eviction = 'none'
    this.#rows.touch(session)
  }

  /** Assigns a user to a session that has none, and charges the session's rows to that user. */
  setUser(session: Session, user: string): void {
    const count = (sign: number): void => {
      this.#countSession(session, sign)
      for (const subscription of session.subscriptions.values()) {
        this.#countSubscription(subscription, sign)
        if (subscription.filter.charged === subscription) this.#countFilter(subscription.filter, sign)
      }
    }
    count(-1)
    session.fields.user = user
    count(1)
  }

  countReceipts({ fields }: Session, change: number): void {
    this.receipts += change
    assert(this.receipts >= 0, 'only a counted receipt is released')
    this.holdings.receipts.add(fields, change)
    this.holdings.memoryBytes.add(fields, change * RECEIPT_BYTES)
  }

  addFilter(filter: Filter): void {
    this.filters.set(filter.id, filter)
    this.filterTree.add(filter.fields.text, filter)
    this.byQueue.set(filter.fields.queue, filter)
    this.textLength += filter.fields.text.length
  }

  removeFilter(filter: Filter): void {
    assert(filter.charged === undefined, 'no session is charged for a deleted filter')
    this.filters.delete(filter.id)
    this.filterTree.delete(filter.fields.text)
    this.byQueue.delete(filter.fields.queue)
    this.textLength -= filter.fields.text.length
    this.#rows.remove(filter)
  }

  /** Rule: subscriptions are added in the order of their ids. */
  addSubscription(subscription: Subscription): void {
    const { session, filter, share } = subscription
    this.subscriptions.set(subscription.id, subscription)
    session.subscriptions.set(subscription.text, subscription)
    if (share === undefined) filter.subscriptions.add(subscription)
    else {
      share.members.push(subscription)
      session.members.push(subscription)
      this.textLength += subscription.text.length
    }
    this.#countSubscription(subscription, 1)
    this.#chargeFilter(filter)
  }

  removeSubscription(subscription: Subscription): void {
    const { session, filter, share } = subscription
    assert(session.subscriptions.get(subscription.text) === subscription, 'a subscription ends once')
    this.subscriptions.delete(subscription.id)
    session.subscriptions.delete(subscription.text)
    if (share === undefined) filter.subscriptions.delete(subscription)
    else {
      share.members.splice(share.members.indexOf(subscription), 1)
      session.members.splice(session.members.indexOf(subscription), 1)
      this.textLength -= subscription.text.length
    }
    this.#countSubscription(subscription, -1)
    this.#chargeFilter(filter)
    this.#rows.remove(subscription)
  }

  removeShare(share: Share): void {
    const { shares } = share.filter
    assert(share.members.length === 0, 'only an empty share is deleted')
    assert(shares.includes(share), 'a filter lists its shares')
    shares.splice(shares.indexOf(share), 1)
    this.#rows.remove(share)
  }

  addHeld(message: HeldMessage): void {
    const { isWill, name } = message.fields
    this.held.set(message.id, message)
    if (!isWill) this.retained.add(name, message)
    this.#countHeld(message, 1)
  }

  removeHeld(message: HeldMessage): void {
    const { isWill, name } = message.fields
    assert(!message.gone, 'a held message is deleted once')
    this.held.delete(message.id)
    if (!isWill) this.retained.delete(name)
    this.#countHeld(message, -1)
    assert(this.heldBytes >= 0, 'a held message frees no more bytes than it was charged')
    this.#rows.remove(message)
  }

  #countSession(session: Session, sign: number): void {
    const { fields } = session
    this.countReceipts(session, sign * fields.receipts.size)
    this.deliveries += sign * fields.deliveries.size
    this.textLength += sign * fields.clientId.length
    this.holdings.sessions.add(fields, sign)
    this.holdings.memoryBytes.add(fields, sign * sessionBytes(fields.clientId))
  }

  #countSubscription({ session, text }: Subscription, sign: number): void {
    const { fields } = session
    session.listBytes += sign * listBytesOf(text)
    this.holdings.subscriptions.add(fields, sign)
    this.holdings.memoryBytes.add(fields, sign * subscriptionBytes(text))
  }

  /** Updates `Filter.charged`, and moves the charge, after the filter's subscriptions have changed. */
  #chargeFilter(filter: Filter): void {
    const [oldest = filter.shares.find(({ members }) => members.length > 0)?.members[0]] =
      filter.subscriptions
    if (oldest === filter.charged) return
    this.#countFilter(filter, -1)
    filter.charged = oldest
    this.#countFilter(filter, 1)
  }

  #countFilter({ charged, fields: { text } }: Filter, sign: number): void {
    if (charged === undefined) return
    const owner = charged.session.fields
    this.shapes.count(text, owner, sign)
    this.holdings.filters.add(owner, sign)
    this.holdings.memoryBytes.add(owner, sign * filterBytes(text))
  }

  #countHeld({ fields }: HeldMessage, sign: number): void {
    const { isWill, name, size, user, clientId } = fields
    this.heldBytes += sign * size
    this.textLength += sign * (name.length + user.length + clientId.length)
    if (!isWill) this.holdings.retained.add(fields, sign)
    this.holdings.heldBytes.add(fields, sign * size)
    this.holdings.memoryBytes.add(fields, sign * heldMessageBytes(name, fields))
  }
}

const NO_IDS: readonly number[] = []
