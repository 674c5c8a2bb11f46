/** What a leader tells the other broker groups about its subscriptions (docs/decisions/broker-groups.md#subscriptions). */
import { createHash } from 'node:crypto'
import { BrokerError, notLeader } from '../../base/errors.ts'
import { ITEM_UNITS } from '../../base/scheduler.ts'
import { definitionOf, isAutomaticCopy, type PeerStart, startForPeer } from '../consume/cluster-start.ts'
import type { BrokerContext } from '../context.ts'
import { isRetryTopic, MESSAGE_TYPE_LITE } from '../machine/catalog/topics.ts'
import type { CreateGroup } from '../machine/commands.ts'
import { SUBSCRIPTIONS_LEVEL } from '../machine/levels.ts'
import { declaredTimeOf } from '../machine/subscription/earlier-start.ts'
import type { FilterText } from '../machine/subscription/subscription-commands.ts'
import type { TopicView } from '../machine/view.ts'
import { readBarrier } from '../replicated-log.ts'

/** A reply with the longest filters still fits a peer frame. */
export const COPIES_PER_CALL_MAX = 128
/** 132 bits in base64. */
const DIGEST_LENGTH = 22

/** The shared topics of a broker group, each with a digest of its subscribers. */
export interface TopicDigests {
  /** A digest of `topics`. */
  readonly tag: string
  /** Empty if the caller already has this tag. */
  readonly topics: readonly { readonly topic: string; readonly digest: string }[]
  /** Topics without a reader are left out, as in the answer of a group below `SUBSCRIPTIONS_LEVEL`. */
  readonly isPartial?: boolean
}

export interface Subscriber {
  readonly group: string
  /** See `declaredTimeOf`. */
  readonly declaredTime: number | undefined
}

export interface SubscriberList {
  readonly groups: readonly Subscriber[]
  readonly digest: string
}

export interface SubscriptionCopy {
  readonly group: string
  /** `undefined` for an automatic consumer group. */
  readonly definition: CreateGroup | undefined
  readonly start: PeerStart
  readonly isDeclared: boolean
  readonly filter: FilterText
}

/** The leader of one broker group. Reads are linearizable, and throw `BrokerError`. */
export interface SubscriptionSource {
  digests(knownTag: string): Promise<TopicDigests>
  subscribers(topic: string): Promise<readonly Subscriber[]>
  /** Groups that have no subscription any more are left out. */
  copies(topic: string, groups: readonly string[]): Promise<readonly SubscriptionCopy[]>
}

type Options = Pick<BrokerContext, 'view' | 'log' | 'reader' | 'now'>

/** Throws NOT_IMPLEMENTED below `SUBSCRIPTIONS_LEVEL`, as an older version does. */
export class SharedSubscriptions implements SubscriptionSource {
  readonly #options: Options
  readonly #lists = new WeakMap<TopicView, SubscriberList & { readonly revision: number }>()
  #reported: TopicDigests = { tag: digestOfNames([]), topics: [] }

  constructor(options: Options) {
    this.#options = options
  }

  async digests(knownTag: string): Promise<TopicDigests> {
    await this.#confirm()
    const topics = await this.refresh()
    const before = this.#reported.topics
    const isSame =
      topics.length === before.length &&
      topics.every(({ topic, digest }, at) => before[at]?.topic === topic && before[at].digest === digest)
    if (!isSame)
      this.#reported = { tag: digestOfNames(topics.map(({ topic, digest }) => digest + topic)), topics }
    return this.#reported.tag === knownTag ? { tag: knownTag, topics: [] } : this.#reported
  }

  async subscribers(topic: string): Promise<readonly Subscriber[]> {
    await this.#confirm()
    return this.#subscribersOf(topic)
  }

  async copies(topic: string, groups: readonly string[]): Promise<readonly SubscriptionCopy[]> {
    if (groups.length > COPIES_PER_CALL_MAX)
      throw new BrokerError('BAD_REQUEST', `a call copies at most ${COPIES_PER_CALL_MAX} subscriptions`)
    await this.#confirm()
    const { view, now } = this.#options
    return groups.flatMap((name) => {
      const group = view.group(name)
      const fields = group?.subscriptions.byTopicId.get(view.topic(topic)?.id ?? 0)?.fields
      if (group === undefined || fields === undefined) return []
      const definition = isAutomaticCopy(group) ? undefined : definitionOf(group)
      const { start, isDeclared, filter } = fields
      return { group: name, definition, start: startForPeer(start, now()), isDeclared, filter }
    })
  }

  /** The digests of the applied state. Only the subscriptions of changed topics are visited, in paced steps. */
  async refresh(): Promise<TopicDigests['topics']> {
    const { view, reader } = this.#options
    const digests: TopicDigests['topics'][number][] = []
    for (const topic of [...view.topics()].filter(isShared)) {
      if (this.#cached(topic) === undefined)
        await reader.pace(ITEM_UNITS + [...view.subscriptions.ofTopic(topic.name)].length)
      digests.push({ topic: topic.name, digest: this.listOf(topic).digest })
    }
    return digests
  }

  listOf(topic: TopicView): SubscriberList {
    const cached = this.#cached(topic)
    if (cached !== undefined) return cached
    const groups = this.#subscribersOf(topic.name)
    const revision = this.#options.view.subscriptions.revisionOf(topic.name)
    const list = { revision, groups, digest: digestOfSubscribers(groups) }
    this.#lists.set(topic, list)
    return list
  }

  #cached(topic: TopicView): SubscriberList | undefined {
    const known = this.#lists.get(topic)
    return known?.revision === this.#options.view.subscriptions.revisionOf(topic.name) ? known : undefined
  }

  /** JMS groups read only the home group. */
  #subscribersOf(topic: string): Subscriber[] {
    const { view } = this.#options
    return [...view.subscriptions.ofTopic(topic)].flatMap(({ groupId, fields }) => {
      const group = view.groupById(groupId)?.name
      return group === undefined || view.amqp.reserves(group)
        ? []
        : { group, declaredTime: declaredTimeOf(fields) }
    })
  }

  async #confirm(): Promise<void> {
    const { view, log } = this.#options
    if (!log.leading) throw notLeader()
    await readBarrier(log)
    if (view.level < SUBSCRIPTIONS_LEVEL)
      throw new BrokerError('NOT_IMPLEMENTED', `subscriptions need format level ${SUBSCRIPTIONS_LEVEL}`)
  }
}

/** Whether broker groups copy the subscriptions of a topic. A lite topic and a retry are in one broker group only. */
export function isShared({ name, messageType }: TopicView): boolean {
  return messageType !== MESSAGE_TYPE_LITE && !isRetryTopic(name)
}

export function digestOfSubscribers(subscribers: readonly Subscriber[]): string {
  return digestOfNames(
    subscribers.map(({ group, declaredTime }) =>
      declaredTime === undefined ? group : `${group}\n${declaredTime}`,
    ),
  )
}

/** The order of the names does not matter. A name has no space. */
export function digestOfNames(names: readonly string[]): string {
  return createHash('sha256').update(names.toSorted().join(' ')).digest('base64url').slice(0, DIGEST_LENGTH)
}
