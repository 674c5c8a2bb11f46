/** Stores, on the leader, what an operator declares of a subscription: that it exists before its first use, and what it keeps. */
import { type Millis, millis } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { checkGroup, checkTopic } from '../../base/text/request-rules.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import { startPolicy } from '../catalog/catalog-admin.ts'
import { expectReply, type NameResolver, requireTopic } from '../catalog/name-resolver.ts'
import { newGroupFor } from '../catalog/new-group.ts'
import { readsLite } from '../catalog/topic-rules.ts'
import { type ConsumerGroupCopy, definitionIn, startFromPeer } from '../consume/offsets/cluster-start.ts'
import { isRetryTopic, MESSAGE_TYPE_LITE } from '../machine/catalog/topics.ts'
import type { CreateGroup, StartPolicy } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import { type Creation, creationId } from '../machine/subscription/creations.ts'
import { declaredTimeOf } from '../machine/subscription/start.ts'
import type { MergeSubscription, SubscriptionStart } from '../machine/subscription/subscription-commands.ts'
import type { SubscriptionView } from '../machine/subscription/subscriptions.ts'
import type { TopicView } from '../machine/view.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import { confirmLeader } from './shared-subscriptions.ts'
import { requireNoJmsGroup, requireSubscription } from './subscription-checks.ts'

export interface Declaration {
  readonly group: string
  readonly topic: string
  /** As in `GroupRequest`. */
  readonly start: string
  readonly startTimeMs: number
  /** The user whose share pays; empty for none. */
  readonly user: string
  readonly mayCreateGroup: boolean
}

/** What was new to the whole cluster. */
export interface Declared {
  readonly created: boolean
  readonly createdGroup: boolean
}

interface Leader {
  readonly machine: MachineView
  readonly log: ReplicatedLog
  readonly names: NameResolver
  now(): Millis
  storeTime(): number
}

/** A repeat changes nothing. A start that another broker group has recorded prevails, so that a late repeat skips nothing. */
export async function declareSubscription(leader: Leader, declaration: Declaration): Promise<Declared> {
  const { machine: view, log, names } = leader
  const { group: name, user } = declaration
  const policy = startPolicy(declaration.start, declaration.startTimeMs)
  if (policy.from === 'time' && policy.time > Math.max(leader.now(), leader.storeTime()))
    throw new BrokerError('BAD_REQUEST', 'the start time is in the future; to start now, use "latest"')
  await names.confirm()
  const topic = subscribableTopic(view, declaration)
  const askedAt = leader.now()
  const { copies = [], isComplete = true } = names.peers?.isJoined
    ? await names.peers.copiesOf(name, topic.name)
    : {}
  const group = view.group(name)
  const own = group && view.subscriptions.find(group.id, topic.name)
  const [copied] = copies.flatMap(({ subscription }) => subscription ?? [])
  const recorded = own?.fields.start ?? (copied && startFromPeer(copied, askedAt))
  if (recorded !== undefined) requireSameStart(declaration, policy, recorded)
  if (own !== undefined) {
    // A silent broker group may know of a deletion, which this declaration must survive.
    if (!isComplete || !own.fields.isLasting)
      await amendSubscription(
        leader,
        name,
        own,
        isComplete ? {} : { creations: [anotherCreation(leader, name, own)] },
      )
    return { created: false, createdGroup: false }
  }
  const createdGroup = group === undefined && copies.length === 0
  if (createdGroup && !declaration.mayCreateGroup)
    throw new BrokerError(
      'FORBIDDEN',
      `consumer group "${name}" does not exist, and creating it needs Create on Group:${name}`,
    )
  if (group === undefined) {
    // A subscription that exceeds a limit must leave no group behind.
    names.admitSubscription(name, topic.name, user)
    const { reply } = await log.propose(encodeCommand(groupDefinition(name, topic, copies)))
    if (view.group(name) === undefined) expectReply(reply, 'group')
  }
  const choosesStart = recorded === undefined && policy.from !== 'default'
  await names.declare(name, topic, {
    user,
    start: choosesStart ? { policy, readFrom: undefined } : undefined,
  })
  return { created: recorded === undefined, createdGroup }
}

/** Sets whether the topic keeps its messages for a subscription. The other broker groups adopt the newer setting. */
export async function setKeeping(
  leader: Leader,
  group: string,
  topic: string,
  keeps: boolean,
): Promise<void> {
  const { machine: view, log } = leader
  await confirmLeader(log)
  requireNoJmsGroup(group)
  const { subscription } = requireSubscription(view, group, topic)
  const revision = Math.max(subscription.fields.keep.revision + 1, Math.floor(leader.now()))
  await amendSubscription(leader, group, subscription, { keep: { keeps, revision } })
}

async function amendSubscription(
  { log }: Leader,
  group: string,
  { topic, fields: { topicId, creations, keep } }: SubscriptionView,
  changes: Partial<Pick<MergeSubscription, 'creations' | 'keep'>>,
): Promise<void> {
  const own = {
    group,
    topic,
    topicId,
    creations,
    keep,
    isLasting: true,
    copy: undefined,
    undoesLocalDeletion: false,
  }
  expectReply(
    (await log.propose(encodeCommand({ type: 'mergeSubscription', ...own, ...changes }))).reply,
    'done',
  )
}

function anotherCreation(leader: Leader, group: string, { topic, fields }: SubscriptionView): Creation {
  const { brokerGroups, deletedCreations } = leader.machine
  const isTaken = (id: number): boolean =>
    deletedCreations.find(topic, group, id) !== undefined || fields.creations.some((one) => one.id === id)
  const id = creationId(brokerGroups.own?.name ?? '', millis(Math.floor(leader.now())), isTaken)
  return { id, declaredTime: declaredTimeOf(fields) }
}

function subscribableTopic(view: MachineView, { group, topic: name }: Declaration): TopicView {
  requireNoJmsGroup(checkGroup(group))
  if (isRetryTopic(name))
    throw new BrokerError(
      'ILLEGAL_TOPIC',
      `topic "${name}" holds the retries of a consumer group, which reads it without a subscription`,
    )
  const topic = requireTopic(view, checkTopic(name))
  if (topic.messageType === MESSAGE_TYPE_LITE)
    throw new BrokerError(
      'ILLEGAL_TOPIC',
      `topic "${name}" is of type LITE: each client subscribes to its lite topics itself`,
    )
  if (readsLite(view, group) === true)
    throw new BrokerError(
      'ILLEGAL_GROUP',
      `consumer group "${group}" reads lite topics, so it can read no other topic`,
    )
  return topic
}

function requireSameStart(
  { group, topic }: Declaration,
  wanted: StartPolicy,
  { from, time }: SubscriptionStart,
): void {
  if (wanted.from === 'default' || (wanted.from === from && (wanted.from !== 'time' || wanted.time === time)))
    return
  throw new BrokerError(
    'ILLEGAL_OPERATION',
    `consumer group "${group}" already subscribes to topic "${topic}" with another start (${from}); to move its position, use: dledger-cli group reset ${shellWord(group)} --topic ${shellWord(topic)}`,
  )
}

function groupDefinition(name: string, topic: TopicView, copies: readonly ConsumerGroupCopy[]): CreateGroup {
  const copied = definitionIn(copies) ?? copies[0]?.definition
  return copied === undefined ? newGroupFor(name, topic) : { ...copied, name }
}
