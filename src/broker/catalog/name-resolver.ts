/**
 * Resolves topic and group names on the leader. Known names are served from local state, a missing name is reported
 * only after a read barrier, and a group's first contact with a topic is recorded in the log.
 */
import { HTTP_CLIENT_ID, splitClientId } from '../../base/access/client-id.ts'
import type { Creation } from '../../base/access/creation.ts'
import { millis, type QueueOffset } from '../../base/brand.ts'
import { BrokerError, notLeader } from '../../base/errors.ts'
import { DELIVERY_ATTEMPTS_DEFAULT } from '../../base/limits.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import type { BrokerContext } from '../context.ts'
import {
  type ConsumerGroupPeers,
  type ClusterStart,
  clusterStart,
  definitionIn,
  type PeerCopies,
} from '../consume/cluster-start.ts'
import { type GroupStart, startOffset } from '../consume/group-start.ts'
import { plainPolicy } from '../machine/catalog/group-policy.ts'
import { MESSAGE_TYPE_FIFO } from '../machine/catalog/topics.ts'
import type { Command, CreateGroup, Reply } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import { GROUP_START_TIMES_LEVEL } from '../machine/levels.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, TopicView } from '../machine/view.ts'
import { readBarrier } from '../replicated-log.ts'
import type { GroupSettings } from '../settings/group-settings.ts'
import { topicStart } from '../machine/catalog/start-reading.ts'

export interface NameResolverOptions extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'now'> {
  /** Creates an unknown group at its first contact. */
  readonly settings: Pick<GroupSettings, 'isOn'>
  readonly peers: () => ConsumerGroupPeers | undefined
  /** The error for a creation that exceeds a share of the user. */
  readonly creationRefusal?: (user: string, creation: Creation) => BrokerError | undefined
}

export class NameResolver {
  readonly #options: NameResolverOptions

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
    const known = view.group(name)
    if (known !== undefined) return known
    await this.confirm()
    const group = view.group(name)
    if (group === undefined) throw new BrokerError('GROUP_NOT_FOUND', groupMissing(name))
    return group
  }

  /**
   * Ensures that the group exists and that its start in `topic`, if given, is fixed. `startsAtOldest` is the client's
   * wish, which only a group without a start policy follows. Throws GROUP_NOT_FOUND, FORBIDDEN for a JMS group, or
   * LIMIT_REACHED if the new positions exceed the share of `user`.
   */
  async contact(
    name: string,
    topic: TopicView | null,
    startsAtOldest = false,
    clientId = '',
    user: string = splitClientId(clientId).user,
  ): Promise<GroupView> {
    const { view } = this.#options
    // The filters of other protocols consume what they do not match, which the selectors of a JMS queue leave for others.
    if (view.amqp.reserves(name))
      throw new BrokerError(
        'FORBIDDEN',
        `consumer group "${name}" is reserved for AMQP consumers; use another group`,
      )
    const known = view.group(name)
    if (known !== undefined && (topic === null || known.topics.includes(topic.id))) return known
    if (known === undefined && !this.#options.settings.isOn('groups.autoCreate')) await this.group(name)
    if (topic !== null && user !== '') {
      const refusal = this.#options.creationRefusal?.(user, {
        type: 'Group',
        name,
        positionCount: topic.queueCount,
      })
      if (refusal !== undefined) throw refusal
    }
    const askedAt = this.#options.now()
    const found = await this.#copiesOf(name, topic)
    const definition =
      found.copies.length > 0 ? definitionIn(found.copies) : fifoDefinition(name, topic, clientId)
    if (definition !== undefined && view.group(name) === undefined) {
      const created = await this.#propose({ ...definition, name })
      if (view.group(name) === undefined) expectReply(created, 'group')
    }
    const start = clusterStart(view.group(name), found, askedAt)
    const isOldest = startsAtOldest && start.policy.from === 'default'
    const reply = await this.#propose({
      type: 'contact',
      group: name,
      topicId: topic?.id ?? null,
      timeOffsets: await this.#startOffsets(
        topic,
        isOldest ? { ...start, policy: { from: 'earliest' } } : start,
      ),
      ...(topic !== null &&
        view.level >= GROUP_START_TIMES_LEVEL && {
          startedAt: this.peers?.isJoined ? start.startedAt : millis(0),
        }),
    })
    expectReply(reply, 'group')
    const group = view.group(name)
    if (group === undefined) throw new BrokerError('GROUP_NOT_FOUND', groupMissing(name))
    return group
  }

  /** The input of `startOffset` for the positions that no contact fixes: those of pulls, and those in lite topics. */
  async startOf(name: string, topic: TopicView): Promise<ClusterStart> {
    const askedAt = this.#options.now()
    const found = await this.#copiesOf(name, topic)
    return clusterStart(this.#options.view.group(name), found, askedAt)
  }

  async #propose(command: Command): Promise<Reply> {
    return (await this.#options.log.propose(encodeCommand(command))).reply
  }

  async #copiesOf(name: string, topic: TopicView | null): Promise<PeerCopies> {
    return this.peers?.isJoined ? this.peers.copiesOf(name, topic?.name) : { copies: [], isComplete: true }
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

/**
 * The FIFO group that an HTTP worker creates by receiving from a FIFO topic. RocketMQ's clients keep RocketMQ's default,
 * because they take their mode from a group that a heartbeat can create before any topic is known.
 */
function fifoDefinition(name: string, topic: TopicView | null, clientId: string): CreateGroup | undefined {
  if (topic?.messageType !== MESSAGE_TYPE_FIFO || !clientId.endsWith(HTTP_CLIENT_ID)) return undefined
  return {
    type: 'createGroup',
    name,
    start: { from: 'default' },
    ...plainPolicy(DELIVERY_ATTEMPTS_DEFAULT),
    fifo: true,
  }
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
