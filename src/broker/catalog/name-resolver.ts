/**
 * Resolves topic and group names on the leader. Known names are served from local state, a missing name is reported
 * only after a read barrier, and a group's first contact with a topic is recorded in the log. A group is not resolved while
 * the leader catches up with the other broker groups, because its subscriptions may have been deleted or replaced there.
 */
import { splitClientId } from '../../base/access/client-id.ts'
import type { Creation } from '../../base/access/creation.ts'
import { assert, rethrowInvariant } from '../../base/assert.ts'
import { millis, type QueueOffset } from '../../base/brand.ts'
import { BrokerError, notLeader } from '../../base/errors.ts'
import { DELETED_TOPICS_PER_GROUP_MAX, TOPIC_SUBSCRIPTIONS_MAX } from '../../base/limits.ts'
import { TOPIC_NAME, isName } from '../../base/text/request-rules.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import type { BrokerContext } from '../context.ts'
import {
  type ConsumerGroupPeers,
  type ClusterStart,
  definitionIn,
  type PeerCopies,
} from '../consume/offsets/cluster-start.ts'
import { type GroupStart, startOffset } from '../consume/offsets/group-start.ts'
import { topicStart } from '../machine/catalog/topic-start.ts'
import { MESSAGE_TYPE_LITE } from '../machine/catalog/topics.ts'
import type { Command, CreateGroup, Reply } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import { MESSAGE_GROUP_ORDER_LEVEL } from '../machine/levels.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { isOwnRetryTopic } from '../machine/retention/owner-group.ts'
import {
  type FilterText,
  NO_FILTER,
  type SubscribeGroup,
} from '../machine/subscription/subscription-commands.ts'
import type { GroupView, TopicView } from '../machine/view.ts'
import { readBarrier } from '../replicated-log.ts'
import { type GroupDiskSpace, ignoreDiskFull } from '../retention/space/group-disk-space.ts'
import type { GroupSettings } from '../settings/group-settings.ts'
import {
  isFirstSubscription,
  recordedStartOf,
  subscriptionStart,
} from '../subscription/subscription-start.ts'
import { newGroupFor } from './new-group.ts'

export interface NameResolverOptions extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'now'> {
  /** Creates an unknown group at its first contact. */
  readonly settings: Pick<GroupSettings, 'isOn'>
  readonly space: Pick<GroupDiskSpace, 'refusalOf'>
  readonly peers: () => ConsumerGroupPeers | undefined
  /** As in `SubscriptionSync`. */
  readonly sync?: {
    readonly isCatchingUp: boolean
    caughtUp(): Promise<void>
    isStaleElsewhere(group: string, topic: string): Promise<boolean>
  }
  /** The error for a creation that exceeds a share of the user. */
  readonly creationRefusal?: (user: string, creation: Creation) => BrokerError | undefined
}

/** What a client or an operator says about a group's first use of a topic. */
export interface FirstUse {
  /** The wish of a classic client, which always states one. Only a group without a start policy follows it. */
  readonly startsAtOldest?: boolean | undefined
  /** The classic consumer announces the topic together with others. */
  readonly hasOtherTopics?: boolean
  readonly clientId?: string | undefined
  /** As in `ReceiveRequest`. */
  readonly isSessionless?: boolean | undefined
  /** The user whose share pays. The default is the user in `clientId`. */
  readonly user?: string | undefined
  readonly filter?: FilterText
  /** Replaces the start that the group's policy gives a new subscription. */
  readonly start?: GroupStart | undefined
}

export class NameResolver {
  readonly #options: NameResolverOptions
  /** The first uses in progress. A consumer can start with hundreds of polls. */
  readonly #firstUses = new Map<string, Promise<GroupView>>()

  constructor(options: NameResolverOptions) {
    this.#options = options
  }

  /** The other broker groups of the cluster. */
  get peers(): ConsumerGroupPeers | undefined {
    return this.#options.peers()
  }

  /** A read barrier: afterwards, a name missing from the view did not exist at the call. Throws NOT_LEADER. */
  async confirm(): Promise<void> {
    const { log } = this.#options
    if (!log.leading) throw notLeader()
    await readBarrier(log)
  }

  /** As `SubscriptionSync.caughtUp`; `undefined` if there is nothing to wait for. */
  caughtUp(): Promise<void> | undefined {
    const { sync } = this.#options
    return sync?.isCatchingUp === true ? sync.caughtUp() : undefined
  }

  /** Throws TOPIC_NOT_FOUND, but never on a deposed leader. */
  async topic(name: string): Promise<TopicView> {
    const { view } = this.#options
    const known = view.topic(name)
    if (known !== undefined) return known
    await this.confirm()
    return requireTopic(view, name)
  }

  /** Throws GROUP_NOT_FOUND, but never on a deposed leader. */
  async group(name: string): Promise<GroupView> {
    const { view } = this.#options
    const catchingUp = this.caughtUp()
    if (catchingUp !== undefined) await catchingUp
    const known = view.group(name)
    if (known !== undefined) return known
    await this.confirm()
    const group = view.group(name)
    if (group === undefined) throw new BrokerError('GROUP_NOT_FOUND', groupMissing(name))
    return group
  }

  /**
   * Ensures that the group exists and that it has cursors in `topic`, if given. Throws GROUP_NOT_FOUND, FORBIDDEN for a JMS
   * group, or LIMIT_REACHED.
   */
  async contact(name: string, topic: TopicView | null, first: FirstUse = {}): Promise<GroupView> {
    const catchingUp = this.caughtUp()
    if (catchingUp !== undefined) await catchingUp
    this.#requireUnreserved(name)
    const known = this.#options.view.group(name)
    if (known !== undefined && (topic === null || known.topics.includes(topic.id))) return known
    if (topic === null) return this.#record(name, undefined, 'receive', first)
    return this.#recordOnce(name, topic.name, 'receive', first)
  }

  /** The result of `contact` without a topic, if it needs no wait. Throws FORBIDDEN for a JMS group. */
  knownContact(name: string): GroupView | undefined {
    const { view, sync } = this.#options
    this.#requireUnreserved(name)
    return sync?.isCatchingUp === true ? undefined : view.group(name)
  }

  /**
   * Ensures that a group that pulls has a subscription with a fixed start. The topic may be in another broker group, or be
   * created later. Throws as `contact`, except that a full disk leaves the record to a later call.
   */
  async subscribe(name: string, topicName: string, first: FirstUse): Promise<void> {
    const { view } = this.#options
    const [group, topic] = [view.group(name), view.topic(topicName)]
    if (group === undefined || isOwnRetryTopic(name, topicName) || topic?.messageType === MESSAGE_TYPE_LITE)
      return
    const known = view.subscriptions.find(group.id, topicName)
    const isNeeded =
      topic === undefined
        ? known === undefined &&
          isName(TOPIC_NAME, topicName) &&
          group.subscriptions.dormant.size < DELETED_TOPICS_PER_GROUP_MAX
        : known?.fields.offsets === undefined
    if (isNeeded) await this.#recordOnce(name, topicName, 'pull', first).catch(ignoreDiskFull)
  }

  /** Creates a subscription that no consumer has used yet. Throws as `contact`. */
  async declare(name: string, topic: TopicView, first: FirstUse): Promise<void> {
    assert(!isOwnRetryTopic(name, topic.name), 'a declared subscription can be recorded')
    this.#requireUnreserved(name)
    await this.#record(name, topic.name, first.start === undefined ? 'none' : 'declare', first)
  }

  /** Throws LIMIT_REACHED if a missing subscription, or `cursorCount` cursors, exceed the limit or the share of `user`. */
  admitSubscription(name: string, topic: string, user: string, cursorCount = 0): void {
    const { view, creationRefusal } = this.#options
    const subscribes =
      view.subscriptions.find(view.group(name)?.id ?? 0, topic) === undefined && !isOwnRetryTopic(name, topic)
    if (subscribes && view.subscriptions.count >= TOPIC_SUBSCRIPTIONS_MAX) {
      const text = `a broker group can have at most ${TOPIC_SUBSCRIPTIONS_MAX} subscriptions; delete unused ones with "subscription delete"`
      throw new BrokerError('LIMIT_REACHED', text)
    }
    if (user === '' || (!subscribes && cursorCount === 0)) return
    const refusal = creationRefusal?.(user, { type: 'Group', name, positionCount: cursorCount, subscribes })
    if (refusal !== undefined) throw refusal
  }

  /** The input of `startOffset` for the queues in which a group's start is not fixed, such as lite topics. */
  async startOf(name: string, topic: TopicView, { statesStart = false } = {}): Promise<ClusterStart> {
    const { view, now } = this.#options
    const askedAt = now()
    const isFirst = !statesStart && isFirstSubscription(view, topic)
    const found = await this.#copiesOf(name, topic.name)
    return subscriptionStart(view, name, topic.name, found, askedAt, { isFirst })
  }

  /** Joins an equal call of `#record` that is in progress. */
  async #recordOnce(
    name: string,
    topic: string,
    use: SubscribeGroup['use'],
    first: FirstUse,
  ): Promise<GroupView> {
    const key = `${use} ${first.startsAtOldest === true} ${topic} ${name}`
    const running = this.#firstUses.get(key)
    // Another caller's refusal may concern only its user, so this caller then tries for itself.
    const group = running && (await running.catch(rethrowInvariant))
    if (group) return group
    const recording = this.#record(name, topic, use, first)
    this.#firstUses.set(key, recording)
    return recording.finally(() => this.#firstUses.delete(key))
  }

  /** Creates what is missing of the group, its subscription and, for a receive, its cursors. */
  async #record(
    name: string,
    topicName: string | undefined,
    use: SubscribeGroup['use'],
    first: FirstUse,
  ): Promise<GroupView> {
    const { view, settings, now } = this.#options
    const { clientId = '', user = splitClientId(clientId).user, filter = NO_FILTER } = first
    const topic =
      topicName === undefined
        ? null
        : use === 'pull'
          ? (view.topic(topicName) ?? null)
          : requireTopic(view, topicName)
    if (view.group(name) === undefined && !settings.isOn('groups.autoCreate')) await this.group(name)
    if (topicName !== undefined)
      this.admitSubscription(name, topicName, user, use === 'receive' ? topic?.queueCount : 0)
    const askedAt = now()
    const statesStart = use === 'pull' || first.startsAtOldest !== undefined
    const isFirst = !statesStart && topic !== null && isFirstSubscription(view, topic)
    const found = await this.#copiesOf(name, topicName)
    const definition =
      found.copies.length > 0 ? definitionIn(found.copies) : legacyFifoGroup(view, name, topic, first)
    if (definition !== undefined && view.group(name) === undefined) {
      const created = await this.#propose({ ...definition, name })
      if (view.group(name) === undefined) expectReply(created, 'group')
    }
    const start = {
      ...subscriptionStart(view, name, topicName ?? '', found, askedAt, { ...first, isFirst }),
      ...first.start,
    }
    const isOldest = first.startsAtOldest === true && start.policy.from === 'default'
    const known = view.group(name)?.subscriptions.byTopicId.get(topic?.id ?? 0)
    const fixed = first.start === undefined ? known?.fields.offsets : undefined
    const offsets = isOldest
      ? await this.#startOffsets(topic, { ...start, policy: { from: 'earliest' } })
      : (fixed ?? (await this.#startOffsets(topic, start)))
    const contact = this.#contactCommand(name, topic, offsets, start)
    // The log admits `subscribe` on a full disk, but a first use must not take the last reserve.
    const refusal = this.#options.space.refusalOf(encodeCommand(contact))
    if (refusal !== null) throw refusal
    const command: Command =
      topicName !== undefined && !isOwnRetryTopic(name, topicName)
        ? {
            type: 'subscribe',
            group: name,
            topic: topicName,
            topicId: topic?.id ?? 0,
            start: recordedStartOf(start, askedAt),
            offsets,
            use,
            filter,
          }
        : contact
    expectReply(await this.#propose(command), 'group')
    const group = view.group(name)
    if (group === undefined) throw new BrokerError('GROUP_NOT_FOUND', groupMissing(name))
    return group
  }

  #contactCommand(
    group: string,
    topic: TopicView | null,
    timeOffsets: readonly QueueOffset[],
    { startedAt }: ClusterStart,
  ): Command {
    const command = { type: 'contact', group, topicId: topic?.id ?? null, timeOffsets } as const
    if (topic === null) return command
    return { ...command, startedAt: this.peers?.isJoined ? startedAt : millis(0) }
  }

  /**
   * A gRPC or classic filter discards non-matching messages for its whole group. Other JMS consumers still need them, so JMS
   * groups are reserved.
   */
  #requireUnreserved(name: string): void {
    if (this.#options.view.amqp.reserves(name))
      throw new BrokerError(
        'FORBIDDEN',
        `consumer group "${name}" is reserved for AMQP consumers; use another group`,
      )
  }

  async #propose(command: Command): Promise<Reply> {
    return (await this.#options.log.propose(encodeCommand(command))).reply
  }

  async #copiesOf(name: string, topic: string | undefined): Promise<PeerCopies> {
    if (!this.peers?.isJoined) return { copies: [], isComplete: true }
    const [found, isStale] = await Promise.all([
      this.peers.copiesOf(name, topic),
      topic !== undefined && this.#options.sync?.isStaleElsewhere(name, topic),
    ])
    if (isStale !== true) return found
    return { ...found, copies: found.copies.map((copy) => ({ ...copy, subscription: undefined })) }
  }

  async #startOffsets(topic: TopicView | null, start: GroupStart): Promise<QueueOffset[]> {
    const offsets: QueueOffset[] = []
    if (topic === null) return offsets
    const { view, reader } = this.#options
    const offered = topicStart(view, topic)
    for (const number of topic.queues) {
      const queue = view.queue(number)
      if (queue !== undefined) offsets.push(await startOffset(reader, queue, start, offered.byDefault(queue)))
    }
    return offsets
  }
}

/** The FIFO group that a sessionless worker creates for a FIFO topic, at a level where no other group keeps the order. */
function legacyFifoGroup(
  { level }: MachineView,
  name: string,
  topic: TopicView | null,
  { isSessionless }: FirstUse,
): CreateGroup | undefined {
  if (level >= MESSAGE_GROUP_ORDER_LEVEL || topic === null || isSessionless !== true) return undefined
  const definition = newGroupFor(name, topic)
  return definition.fifo ? definition : undefined
}

/** Throws TOPIC_NOT_FOUND if this member's state has no such topic. */
export function requireTopic(view: Pick<MachineView, 'topic'>, name: string): TopicView {
  const topic = view.topic(name)
  if (topic === undefined) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(name))
  return topic
}

/** The error message for a missing topic, with the remedy. */
export function topicMissing(name: string, noun = 'topic'): string {
  return `topic "${name}" does not exist; to create it: dledger-cli ${noun} create ${shellWord(name)}`
}

/** The error message for a missing group, with the remedy. */
export function groupMissing(name: string): string {
  return `consumer group "${name}" does not exist; to create it: dledger-cli group create ${shellWord(name)}`
}

/** Returns a reply of the expected type. Throws a refusal as a `BrokerError` with its code. */
export function expectReply<T extends Reply['type']>(reply: Reply, type: T): Extract<Reply, { type: T }> {
  if (reply.type === type) return reply as Extract<Reply, { type: T }>
  if (reply.type === 'refused') throw new BrokerError(reply.code, reply.message)
  throw new BrokerError('BAD_REQUEST', `the log answered ${reply.type} where ${type} was expected`)
}
