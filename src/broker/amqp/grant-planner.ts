/**
 * Converts the takes of a batch into grants. They are planned against the applied state, so the planner follows what the
 * earlier requests of the batch will change: it ends the batch before a take that could overtake returned messages, and
 * claims exhaustion only where those requests cannot add work.
 */
import { CLAIMS_PER_CONNECTION_MAX, TAKE_COUNT_MAX } from '../../base/amqp/amqp-limits.ts'
import { TURN_UNITS } from '../../base/scheduler.ts'
import { deliveryRefusal } from '../catalog/topic-rules.ts'
import type { Connection, Link } from '../machine/amqp/amqp-rows.ts'
import {
  type Grant,
  isReturn,
  type Operation,
  type Settlement,
  type StoredTransfer,
  type Take,
} from '../machine/amqp/operations.ts'
import type { Position } from '../machine/amqp/positions.ts'
import { MESSAGE_TYPE_PRIORITY } from '../machine/catalog/topics.ts'
import type { MachineView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import { type ClaimNote, QueueDraft } from './queue-draft.ts'
import { SelectorPlace } from './selector-place.ts'
import { EXAMINED_MAX, groupOf, TakePlan } from './take-plan.ts'
import type { Matcher } from '../filter/matcher.ts'
import { type Allowance, selectorAllowances } from './selector-allowance.ts'

/** It bounds the time for which one batch is planned and applied. */
const EXAMINED_PER_BATCH_MAX = 4 * EXAMINED_MAX
const SELECTOR_UNITS_PER_BATCH_MAX = 4 * TURN_UNITS
/** After this many empty takes that their batches kept from being exact, a link's next take starts a batch. */
const INEXACT_TAKES_MAX = 2

interface LinkMemory {
  /** By queue. */
  readonly places: Map<number, SelectorPlace>
  /** Counts the takes, which start at the queues in turn. */
  turn: number
  inexactTakes: number
  /** Since its last take that was planned. */
  postponedTakes: number
}

/** What one term's leader remembers between batches. It ends with the links, groups and temporaries. */
export class PlannerMemory {
  readonly #links = new WeakMap<Link, LinkMemory>()
  readonly #notes = new WeakMap<object, Map<number, Map<number, ClaimNote>>>()

  of(link: Link): LinkMemory {
    return getOrAdd(this.#links, link, () => ({
      places: new Map(),
      turn: 0,
      inexactTakes: 0,
      postponedTakes: 0,
    }))
  }

  /** `owner` is the row of the group or the temporary. */
  notesOf(owner: object, queue: number): Map<number, ClaimNote> {
    const byQueue = getOrAdd(this.#notes, owner, () => new Map<number, Map<number, ClaimNote>>())
    return getOrAdd(byQueue, queue, () => new Map<number, ClaimNote>())
  }
}

export interface GrantPlannerOptions {
  readonly view: MachineView
  readonly reader: MessageReader
  readonly matcher: Matcher
  /** The current log time. */
  readonly now: () => number
}

/** Plans for one batch. Rule: until that is applied, no other batch is planned for the groups of the takes that it plans. */
export class GrantPlanner {
  readonly #options: GrantPlannerOptions
  readonly #memory: PlannerMemory
  readonly #postponed: ReadonlySet<Link>
  /** By the row of the group or the temporary. */
  readonly #drafts = new Map<object, readonly QueueDraft[]>()
  readonly #shares = new Map<object, Map<string, number>>()
  readonly #granted = new Map<Connection, number>()
  readonly #allowances: ReadonlyMap<Link, Allowance>
  #examined = 0
  #selectorUnits = 0
  // The effects of the earlier operations.
  #isFirst = true
  readonly #feedsSentTo = new Set<number>()
  readonly #groupsReturnedTo = new Set<number>()
  #releasesConnection = false
  #endsClaims = false

  /** The takes of the `postponed` links get no messages and are not exhausted, so the links ask again. */
  constructor(
    options: GrantPlannerOptions,
    memory: PlannerMemory,
    taking: readonly Link[],
    postponed: ReadonlySet<Link>,
  ) {
    this.#options = options
    this.#memory = memory
    this.#postponed = postponed
    this.#allowances = selectorAllowances(taking, (link) => memory.of(link).postponedTakes)
  }

  /** Call it for each operation of the batch, in order. */
  follow(operation: Operation): void {
    this.#isFirst = false
    if (operation.type === 'send') this.#sent(operation.message)
    if (operation.type === 'commit') for (const message of operation.messages) this.#sent(message)
    if (operation.type === 'commit' || operation.type === 'settle') this.#settled(operation.settlements)
    if (operation.type === 'deleteTemporary') this.#endsClaims = true
    if (operation.type !== 'close') return
    const connection = this.#options.view.amqp.connections.get(operation.connection)
    if (connection !== undefined && this.#claimCount(connection) > 0) this.#releasesConnection = true
  }

  /** `undefined` if the batch must end before this take, which is never its first request. */
  async plan({ connection, link: id, countMax }: Take): Promise<Grant | undefined> {
    const link = this.#options.view.amqp.links.get(id)
    const empty: Grant = { type: 'grant', connection, link: id, parts: [], isExhausted: true }
    // `apply` refuses it.
    if (link?.connection.id !== connection || !link.isClaiming) return empty
    const memory = this.#memory.of(link)
    if (this.#postponed.has(link) || (this.#allowances.get(link)?.units ?? 1) <= 0) {
      memory.postponedTakes++
      return { ...empty, isExhausted: false }
    }
    if (!this.#isFirst && this.#needsOwnBatch(link)) return undefined
    memory.postponedTakes = 0
    const isRedelivering = this.#draftsOf(link).some((draft) => draft.isRedelivering)
    // The claims of a temporary are limited by the room of its position.
    const room =
      link.fields.temporary === 0 ? CLAIMS_PER_CONNECTION_MAX - this.#claimCount(link.connection) : countMax
    const plan = await this.#search(link, memory, Math.min(countMax, room, TAKE_COUNT_MAX))
    const isFull = link.fields.temporary === 0 && room <= 0
    const isInexact =
      isRedelivering || this.#feedsSentTo.has(link.feed) || ((plan.isBlocked || isFull) && this.#endsClaims)
    memory.inexactTakes = isInexact && plan.granted === 0 ? memory.inexactTakes + 1 : 0
    return { ...empty, parts: plan.parts, isExhausted: !isInexact && (isFull || !plan.isUnfinished) }
  }

  #needsOwnBatch(link: Link): boolean {
    return (
      this.#releasesConnection ||
      this.#groupsReturnedTo.has(groupOf(link)) ||
      this.#selectorUnits >= SELECTOR_UNITS_PER_BATCH_MAX ||
      this.#examined >= EXAMINED_PER_BATCH_MAX ||
      this.#memory.of(link).inexactTakes >= INEXACT_TAKES_MAX
    )
  }

  async #search(link: Link, memory: LinkMemory, countMax: number): Promise<TakePlan> {
    const { view, reader, matcher, now } = this.#options
    const allowance = this.#allowances.get(link)
    const unitsBefore = allowance?.units ?? 0
    const { source, temporary } = link.fields
    const leavesMismatches = source.mode === 'queue' && source.selector !== ''
    const plan = new TakePlan({
      view,
      reader,
      matcher,
      link,
      allowance,
      countMax: Math.min(countMax, this.#shareOf(link)),
      now: now(),
      placeIn: ({ position }) => (leavesMismatches ? placeIn(memory, position) : undefined),
    })
    for (const drafts of this.#ranks(link, memory.turn++)) if (!plan.isUnfinished) await plan.search(drafts)
    this.#examined += plan.examined
    this.#selectorUnits += unitsBefore - (allowance?.units ?? 0)
    if (temporary === 0)
      this.#granted.set(link.connection, (this.#granted.get(link.connection) ?? 0) + plan.granted)
    return plan
  }

  /** The queues in the order of their search. The group's retry topic comes first, then the higher priorities. */
  #ranks(link: Link, turn: number): (readonly QueueDraft[])[] {
    const { topicId } = link.fields
    const drafts = this.#draftsOf(link)
    const retries = drafts.filter(({ position }) => position.topicId !== topicId)
    const own = drafts.slice(retries.length)
    if (this.#options.view.topicById(topicId)?.messageType === MESSAGE_TYPE_PRIORITY)
      return [retries, ...own.toReversed().map((draft) => [draft])]
    const first = turn % Math.max(1, own.length)
    return [[...retries, ...own.slice(first), ...own.slice(0, first)]]
  }

  /** There are none while the group is paused or the topic is closed for receiving, so its links wait. */
  #draftsOf(link: Link): readonly QueueDraft[] {
    const { view, reader } = this.#options
    const owner = this.#ownerOf(link)
    return getOrAdd(this.#drafts, owner, () => {
      const topic = view.topicById(link.fields.topicId)
      if (topic !== undefined && deliveryRefusal(view.groupById(link.fields.groupId), topic) !== undefined)
        return []
      return view
        .amqpPositions(link)
        .map((position) => new QueueDraft(position, this.#memory.notesOf(owner, position.queue), reader))
    })
  }

  /** Links with the same selector get equal parts of a backlog, so that the first one does not prefetch all of it. */
  #shareOf(link: Link): number {
    const owner = this.#ownerOf(link)
    const shares = getOrAdd(this.#shares, owner, () => {
      const rivals = new Map<string, number>()
      for (const other of this.#options.view.amqp.byFeed.get(link.feed) ?? []) {
        const { selector } = other.fields.source
        if (other.isClaiming && groupOf(other) === groupOf(link))
          rivals.set(selector, (rivals.get(selector) ?? 0) + 1)
      }
      const backlog = this.#draftsOf(link).reduce((sum, draft) => sum + backlogOf(draft), 0)
      return new Map(
        Array.from(rivals, ([selector, count]) => [selector, Math.max(1, Math.ceil(backlog / count))]),
      )
    })
    return shares.get(link.fields.source.selector) ?? 1
  }

  #ownerOf(link: Link): object {
    const { view } = this.#options
    return view.amqp.temporaries.get(link.fields.temporary) ?? view.groupById(link.fields.groupId) ?? link
  }

  #claimCount(connection: Connection): number {
    return this.#options.view.amqpClaimCount(connection) + (this.#granted.get(connection) ?? 0)
  }

  #sent({ temporary, topicId }: StoredTransfer): void {
    this.#feedsSentTo.add(temporary || -topicId)
  }

  #settled(settlements: readonly Settlement[]): void {
    for (const { group, outcome } of settlements) {
      this.#endsClaims = true
      if (isReturn(outcome)) this.#groupsReturnedTo.add(group)
    }
  }
}

function backlogOf(draft: QueueDraft): number {
  const visible = draft.hasVisible ? draft.claims().filter(({ isVisible }) => isVisible).length : 0
  return draft.position.nextOffset - draft.cursor + visible
}

function placeIn({ places }: LinkMemory, position: Position): SelectorPlace {
  const known = places.get(position.queue)
  const place = known?.resets === position.resets ? known : new SelectorPlace(position.resets)
  places.set(position.queue, place)
  place.forgetConsumed(position)
  return place
}

function getOrAdd<Key, Value>(
  map: { get(key: Key): Value | undefined; set(key: Key, value: Value): unknown },
  key: Key,
  create: () => Value,
): Value {
  const value = map.get(key) ?? create()
  map.set(key, value)
  return value
}
