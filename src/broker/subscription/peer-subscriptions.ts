/** What a leader knows of the subscriptions in one other broker group. It copies those that its own group lacks. */
import { rethrowInvariant } from '../../base/assert.ts'
import type { Millis } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { TOPIC_SUBSCRIPTIONS_MAX } from '../../base/limits.ts'
import { ITEM_UNITS } from '../../base/scheduler.ts'
import { expectReply } from '../catalog/name-resolver.ts'
import { type ConsumerGroupPeers, isUnknownStart, startFromPeer } from '../consume/cluster-start.ts'
import { startOffset } from '../consume/group-start.ts'
import type { BrokerContext } from '../context.ts'
import { topicStart } from '../machine/catalog/topic-start.ts'
import { encodeCommand } from '../machine/codec/command-encode.ts'
import type { Command } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { ownerGroupOf } from '../machine/retention/owner-group.ts'
import { declaredTimeOf, supersedes } from '../machine/subscription/earlier-start.ts'
import type { SubscribeGroup, SubscriptionStart } from '../machine/subscription/subscription-commands.ts'
import type { TopicView } from '../machine/view.ts'
import { DELETION_FENCE_MS, isFenced } from './deletion-fence.ts'
import {
  COPIES_PER_CALL_MAX,
  digestOfSubscribers,
  isShared,
  type SharedSubscriptions,
  type Subscriber,
  type SubscriberList,
  type SubscriptionCopy,
  type SubscriptionSource,
} from './shared-subscriptions.ts'
import { groupStartOf, recordedStartOf, subscriptionStart } from './subscription-start.ts'

const TOPICS_AT_ONCE = 8
/** A topic that is younger than this may still be on its way to the other broker groups. */
const CREATION_MS = 15_000
/** An older reply could outlast the fence of a deletion. */
const REPLY_AGE_MS_MAX = DELETION_FENCE_MS / 4

export interface PeerSubscriptionsOptions
  extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'clock' | 'now'> {
  readonly own: SharedSubscriptions
  readonly source: SubscriptionSource
  readonly groupPeers: () => ConsumerGroupPeers | undefined
  readonly timeWithLeader: () => number
}

interface Answer {
  /** The number of the pull that asked. */
  readonly pull: number
  readonly askedAt: Millis
  readonly tag: string
  readonly digests: ReadonlyMap<string, string>
  readonly isPartial: boolean
}

/** The peer's subscribers of a topic, read after the start of a pull. With pull 0, only the digest shows whether they are current. */
interface Listing extends SubscriberList {
  readonly pull: number
}

export class PeerSubscriptions {
  /** Why the last pull was incomplete; empty if it was not. */
  failure = ''
  readonly #options: PeerSubscriptionsOptions
  readonly #listings = new WeakMap<TopicView, Listing>()
  #answer: Answer | undefined
  #copying: Promise<void> | undefined

  constructor(options: PeerSubscriptionsOptions) {
    this.#options = options
  }

  /** Asks the peer, and copies what is missing. `pull` increases with each call. Rejects only with an `InvariantError`. */
  async pull(pull: number): Promise<void> {
    const { own, source, now } = this.#options
    const [known, askedAt] = [this.#answer, now()]
    try {
      await own.refresh()
      const { tag, topics, isPartial = false } = await source.digests(known?.tag ?? '')
      const digests =
        tag === known?.tag ? known.digests : new Map(topics.map(({ topic, digest }) => [topic, digest]))
      if (pull > (this.#answer?.pull ?? 0)) this.#answer = { pull, askedAt, tag, digests, isPartial }
    } catch (error) {
      return this.#failed(error)
    }
    // A copy in progress may have passed a topic that has changed since.
    await this.#copying
    this.#copying ??= this.#copyAll().finally(() => (this.#copying = undefined))
    await this.#copying
  }

  /** Whether the peer may have had a subscription at the start of that pull which this broker group lacks now. */
  isAhead(topic: TopicView, pull: number): boolean {
    if ((this.#answer?.pull ?? 0) < pull) return this.mayHold(topic)
    if (!this.#differs(topic)) return false
    return this.#listed(topic, pull)?.some((group) => this.#lacks(topic, group)) ?? true
  }

  /** False if the topic was missing from the peer's last full list of topics, or is in the home group alone. */
  mayHold(topic: TopicView): boolean {
    const answer = this.#answer
    if (answer?.digests.has(topic.name) === true) return true
    if (answer?.isPartial === false && topic.createdAt + CREATION_MS < answer.askedAt) return false
    return !isJmsTopic(this.#options.view, topic)
  }

  #differs(topic: TopicView): boolean {
    const digest = this.#answer?.digests.get(topic.name)
    return digest !== undefined && digest !== this.#options.own.listOf(topic).digest
  }

  /** The peer's subscribers, if they are known as of that pull. */
  #listed(topic: TopicView, pull: number): readonly Subscriber[] | undefined {
    const listing = this.#listings.get(topic)
    if (listing === undefined) return undefined
    const isCurrent = listing.pull >= pull || listing.digest === this.#answer?.digests.get(topic.name)
    return isCurrent ? listing.groups : undefined
  }

  /** A subscription also counts as missing if it lacks the declared start. */
  #lacks({ id }: TopicView, { group, declaredTime }: Subscriber): boolean {
    const { view } = this.#options
    const own = view.group(group)?.subscriptions.byTopicId.get(id)?.fields
    return (own === undefined || supersedes(declaredTime, own)) && !view.amqp.reserves(group)
  }

  /** A topic that fails does not stop the others. */
  async #copyAll(): Promise<void> {
    const { view, log } = this.#options
    this.failure = ''
    const topics = [...view.topics()].filter(isShared).values()
    const work = async (): Promise<void> => {
      for (const topic of topics) {
        if (!this.#differs(topic)) this.#noteEqual(topic)
        else if (log.leading) await this.#copyTopic(topic).catch((error: unknown) => this.#failed(error))
      }
    }
    await Promise.all(Array.from({ length: TOPICS_AT_ONCE }, work))
  }

  /** The listing shows that nothing is missing even after this broker group has gained a subscription. */
  #noteEqual(topic: TopicView): void {
    const { digest, groups } = this.#options.own.listOf(topic)
    if (this.#listings.get(topic)?.digest !== digest) this.#listings.set(topic, { pull: 0, digest, groups })
  }

  async #copyTopic(topic: TopicView): Promise<void> {
    const { source, reader } = this.#options
    const pull = this.#answer?.pull ?? 0
    let groups = this.#listed(topic, pull)
    if (groups === undefined) {
      groups = await source.subscribers(topic.name)
      this.#listings.set(topic, { pull, digest: digestOfSubscribers(groups), groups })
    }
    await reader.pace(ITEM_UNITS + groups.length)
    const missing = groups.filter((one) => this.#lacks(topic, one)).map(({ group }) => group)
    for (let at = 0; at < missing.length; at += COPIES_PER_CALL_MAX)
      await this.#copyPage(topic, missing.slice(at, at + COPIES_PER_CALL_MAX))
  }

  async #copyPage(topic: TopicView, groups: readonly string[]): Promise<void> {
    const { view, source, reader, clock, now } = this.#options
    const [askedAt, askedMono] = [now(), clock.mono()]
    const copies = await source.copies(topic.name, groups)
    const offered = topicStart(view, topic)
    const stores: Promise<void>[] = []
    for (const { group, definition, filter, isDeclared, ...copy } of copies) {
      const start = await this.#knownStart(group, topic, startFromPeer(copy.start, askedAt))
      const offsets: SubscribeGroup['offsets'][number][] = []
      await reader.pace(ITEM_UNITS * topic.queues.length)
      for (const queue of topic.queues.flatMap((number) => view.queue(number) ?? []))
        offsets.push(await startOffset(reader, queue, groupStartOf(start), offered.byDefault(queue)))
      if (clock.mono() - askedMono > REPLY_AGE_MS_MAX) break
      if (!this.#lacks(topic, { group, declaredTime: declaredTimeOf({ start, isDeclared }) })) continue
      const command: SubscribeGroup = {
        type: 'subscribe',
        group,
        topic: topic.name,
        topicId: topic.id,
        start,
        offsets,
        use: isDeclared ? 'declare' : 'none',
        filter,
      }
      stores.push(this.#store(command, definition).catch((error: unknown) => this.#failed(error)))
    }
    await Promise.all(stores)
  }

  /** Replaces an unknown start with the one that a first use in this broker group would get. */
  async #knownStart(
    group: string,
    { name }: TopicView,
    copied: SubscriptionStart,
  ): Promise<SubscriptionStart> {
    const { view, groupPeers, now } = this.#options
    const [peers, askedAt] = [groupPeers(), now()]
    if (peers === undefined || !isUnknownStart(copied)) return copied
    const found = await peers.copiesOf(group, name)
    if (found.copies.every(({ subscription }) => subscription === undefined)) return copied
    return recordedStartOf(subscriptionStart(view, group, name, found, askedAt), askedAt)
  }

  /** No user's share pays for a copy: the original was admitted. */
  async #store(command: SubscribeGroup, definition: SubscriptionCopy['definition']): Promise<void> {
    const { view, log } = this.#options
    const { group, topic } = command
    const propose = async (one: Command): Promise<void> => {
      if (isFenced(view, this.#options.timeWithLeader(), group, topic))
        throw new BrokerError(
          'BUSY',
          'it still has a subscription that was just deleted here: repeat that "subscription delete" or "group delete", or the subscription returns',
        )
      expectReply((await log.propose(encodeCommand(one))).reply, 'group')
    }
    const isNew = view.subscriptions.find(view.group(group)?.id ?? 0, topic) === undefined
    if (isNew && view.subscriptions.count >= TOPIC_SUBSCRIPTIONS_MAX)
      throw new BrokerError(
        'LIMIT_REACHED',
        `a broker group can have at most ${TOPIC_SUBSCRIPTIONS_MAX} subscriptions`,
      )
    if (definition !== undefined && view.group(group) === undefined)
      await propose({ ...definition, name: group })
    await propose(command)
  }

  #failed(error: unknown): void {
    rethrowInvariant(error)
    this.failure = error instanceof Error ? error.message : String(error)
  }
}

/** A JMS consumer confines its topic to the home group (`unused-copies.ts`), unless it is a wildcard. */
function isJmsTopic(view: MachineView, { name, destination }: TopicView): boolean {
  const { amqp, subscriptions } = view
  if (destination !== 0 || amqp.reserves(ownerGroupOf(name) ?? '')) return true
  return [...subscriptions.ofTopic(name)].some(
    ({ groupId }) =>
      amqp.reserves(view.groupById(groupId)?.name ?? '') && amqp.byGroup.get(groupId)?.wildcard === undefined,
  )
}
