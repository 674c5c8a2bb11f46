/** Administration of the subscriptions of consumer groups to topics, on any member. */
import { BrokerError } from '../base/errors.ts'
import { ITEM_UNITS } from '../base/scheduler.ts'
import { checkGroup, checkTopic, checkValues } from '../base/text/request-rules.ts'
import { FILTER_BYTES_MAX } from '../base/limits.ts'
import {
  awaitingFirstReader,
  backlogAfterDeletion,
  type Declaration,
  declareSubscription,
  failuresKeptBy,
  requireNoJmsGroup,
  requireSubscription,
  setKeeping,
  subscriptionSummary,
  type SubscriptionView,
} from '../broker/api/catalog.ts'
import type { Broker } from '../broker/api/lifecycle.ts'
import type { Calls } from '../routing/calls/calls.ts'
import { EMPTY_JSON, json } from '../routing/calls/codecs.ts'
import { FIELDS_TO_FRAME, FIELDS_TO_NUMBERS, listBytes } from '../routing/calls/sizes.ts'
import type {
  CreateSubscriptionResponse,
  ListSubscriptionsRequest,
  ListSubscriptionsResponse,
  SubscriptionDescription,
  SubscriptionSummary,
  TopicDescription,
  UpdateSubscriptionRequest,
} from '../rpc/generated/admin-types.ts'
import { leaderCall, leaderRead } from './admin-call.ts'
import { LEAVE_TOPIC } from './broker-calls.ts'
import { type Place, selectPage } from './list-page.ts'
import { visitRows } from './visit-rows.ts'

type Names = Pick<SubscriptionSummary, 'group' | 'topic'>
type Update = Names & { readonly keeps: boolean }

/** Keeps a page of subscriptions well below the size limit of a response. */
const LISTED_FILTER_LENGTH_MAX = 256

const CREATE = leaderCall('subscriptions/create', json<Declaration>(), json<CreateSubscriptionResponse>(), {
  request: listBytes(1, 6 * FILTER_BYTES_MAX),
  reply: 'frame',
})
/** A follower of 1.1 calls it before it reports a missing subscription. No copy can undo a deletion now, so it does nothing. */
const FENCE = leaderCall('subscriptions/fence', json<Names>(), EMPTY_JSON, FIELDS_TO_NUMBERS)
/** Only the leader knows the waiting receives. */
const DESCRIBE = leaderRead(
  'subscriptions/describe',
  json<Names>(),
  json<SubscriptionDescription>(),
  FIELDS_TO_FRAME,
)
const UPDATE = leaderCall(
  'subscriptions/update',
  json<Update>(),
  json<SubscriptionDescription>(),
  FIELDS_TO_FRAME,
)

/** Every operation throws `BrokerError`. */
export class SubscriptionAdmin {
  readonly #broker: Broker
  readonly #calls: Calls
  readonly #caughtUp: () => Promise<void>

  constructor(broker: Broker, calls: Calls, caughtUp: () => Promise<void>) {
    this.#broker = broker
    this.#calls = calls
    this.#caughtUp = caughtUp
    calls.serve(FENCE, () => Promise.resolve())
    calls.serve(CREATE, (declaration) => this.#createOnLeader(declaration))
    calls.serve(DESCRIBE, (names) => this.#describeOnLeader(names))
    calls.serve(UPDATE, async (update) => {
      await setKeeping(broker, update.group, update.topic, update.keeps)
      return this.#describeOnLeader(update)
    })
  }

  async create(declaration: Declaration): Promise<CreateSubscriptionResponse> {
    await this.#caughtUp()
    return this.#calls.toLeader(CREATE, declaration)
  }

  async list(
    request: ListSubscriptionsRequest,
    isVisible: (names: Names) => boolean,
  ): Promise<ListSubscriptionsResponse> {
    await this.#caughtUp()
    const { machine, scheduler } = this.#broker
    const placeOf = ({ groupId, topic }: SubscriptionView): Place | undefined => {
      const group = machine.groupById(groupId)?.name
      return group !== undefined && isVisible({ group, topic })
        ? subscriptionPlace({ group, topic })
        : undefined
    }
    const { rows, next } = await selectPage(this.#matching(request), placeOf, request, scheduler)
    const source = this.#source()
    const subscriptions: SubscriptionSummary[] = []
    await visitRows(scheduler, rows, (row) => {
      const group = machine.groupById(row.groupId)
      if (group !== undefined) subscriptions.push(withShortFilter(subscriptionSummary(source, group, row)))
      scheduler.charge((machine.topic(row.topic)?.queueCount ?? 0) * ITEM_UNITS)
    })
    return { subscriptions, next }
  }

  async describe({ group, topic }: Names): Promise<SubscriptionDescription> {
    await this.#caughtUp()
    return this.#calls.toLeader(DESCRIBE, { group: checkGroup(group), topic: checkTopic(topic) })
  }

  async update({
    group,
    topic,
    keepUnconsumed: keeps,
  }: UpdateSubscriptionRequest): Promise<SubscriptionDescription> {
    if (keeps === undefined) throw new BrokerError('BAD_REQUEST', 'keep_unconsumed is required')
    const update = { group: checkGroup(group), topic: checkTopic(topic), keeps }
    return this.#calls.toLeader(UPDATE, update)
  }

  async delete({ group, topic }: Names): Promise<void> {
    const { machine } = this.#broker
    await this.#caughtUp()
    requireSubscription(machine, checkGroup(group), checkTopic(topic))
    if (machine.amqp.reserves(group)) requireNoJmsGroup(group)
    try {
      await this.#calls.toLeader(LEAVE_TOPIC, { group, topic })
    } catch (error) {
      // An earlier attempt, or the deletion in another broker group, has just removed the dormant subscription.
      if (!(error instanceof BrokerError) || error.code !== 'TOPIC_NOT_FOUND') throw error
    }
  }

  /** Completes the description of a topic that was just read. */
  countsOf(name: string): Pick<TopicDescription, 'awaitingFirstReader' | 'unmatchedMessages'> {
    const { view, keeping } = this.#source()
    const topic = view.topic(name)
    if (topic === undefined) return {}
    const readers = keeping.of(topic)
    const awaiting = readers === undefined ? 0 : awaitingFirstReader(view, readers)
    const unmatchedMessages = view.unmatched(topic.id)
    return {
      ...(awaiting > 0 && { awaitingFirstReader: awaiting }),
      ...(unmatchedMessages > 0 && { unmatchedMessages }),
    }
  }

  async #createOnLeader(declaration: Declaration): Promise<CreateSubscriptionResponse> {
    checkValues('the request', declaration)
    const declared = await declareSubscription(this.#broker, declaration)
    const source = this.#source()
    const { group, subscription } = requireSubscription(source.view, declaration.group, declaration.topic)
    return { ...declared, fifo: group.fifo, subscription: subscriptionSummary(source, group, subscription) }
  }

  async #describeOnLeader(names: Names): Promise<SubscriptionDescription> {
    await this.#broker.names.confirm()
    const source = this.#source()
    const { view, keeping } = source
    const { group, subscription } = requireSubscription(view, names.group, names.topic)
    const summary = subscriptionSummary(source, group, subscription)
    const topic = view.topic(names.topic)
    const readers = topic && keeping.of(topic)
    const { keptForOthers = 0, keptForNext = 0 } =
      readers === undefined ? {} : backlogAfterDeletion(view, readers, group)
    const inUse = summary.inUse || this.#broker.receivers.isWaiting(group.id, subscription.fields.topicId)
    const released = Math.max(0, summary.backlog - keptForOthers - keptForNext)
    const releasedFailures = failuresKeptBy(view, keeping, group, subscription.fields.topicId)
    const noOtherKeeper =
      readers?.isForAll === true &&
      readers.forwards.length === 0 &&
      readers.groups.every(({ id }) => id === group.id)
    const held = this.#broker.retention.overdue.account.holdings.filter(
      ({ holder }) =>
        holder.kind === 'subscription' && holder.name === group.name && holder.topicId === topic?.id,
    )
    const overdue = Math.min(
      released,
      held.reduce((sum, { messages }) => sum + messages, 0),
    )
    return {
      subscription: { ...summary, inUse },
      released,
      keptForOthers,
      keptForNext,
      releasedFailures,
      ...(noOtherKeeper && { noOtherKeeper }),
      ...(overdue > 0 && { overdue }),
    }
  }

  /** Iterates over copies, because the listing yields to the event loop. */
  *#matching({ group, topic }: Names): Generator<SubscriptionView> {
    const { machine } = this.#broker
    if (group !== '')
      yield* (machine.group(group)?.subscriptions.all() ?? []).filter(
        (one) => topic === '' || one.topic === topic,
      )
    else if (topic !== '') yield* Array.from(machine.subscriptions.ofTopic(topic))
    else for (const { subscriptions } of Array.from(machine.groups())) yield* subscriptions.all()
  }

  #source(): Parameters<typeof subscriptionSummary>[0] {
    const broker = this.#broker
    return {
      view: broker.machine,
      keeping: broker.retention.kept.releaseCheck().keeping,
      now: broker.storeTime(),
    }
  }
}

/** Orders by group, and then by topic: a space sorts before every character of a name. */
export function subscriptionPlace({ group, topic }: Names): Place {
  return { weight: 0, key: `${group} ${topic}` }
}

function withShortFilter(summary: SubscriptionSummary): SubscriptionSummary {
  if (summary.filter.length <= LISTED_FILTER_LENGTH_MAX) return summary
  const filter = summary.filter.slice(0, LISTED_FILTER_LENGTH_MAX).replace(/[\ud800-\udbff]$/, '')
  return { ...summary, filterType: 'opaque', filter }
}
