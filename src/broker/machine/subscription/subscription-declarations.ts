/** Declares and applies the commands of subscriptions. `leaveTopic` and `deleteGroup` delete them. */
import type { QueueOffset } from '../../../base/brand.ts'
import { FLAG, TEXT, U32, choice, list32, merged, optional, struct } from '../../../base/encoding/layout.ts'
import { DELETED_TOPICS_PER_GROUP_MAX } from '../../../base/limits.ts'
import { contactedGroup } from '../catalog/catalog-commands.ts'
import { Group } from '../catalog/groups.ts'
import { startReading } from '../catalog/start-reading.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { MILLIS, OFFSET, QUEUE_RANGES } from '../codec/fields.ts'
import type { Reply } from '../commands.ts'
import { CREATIONS_LEVEL, SUBSCRIPTIONS_LEVEL } from '../levels.ts'
import type { TopicId } from '../primitives.ts'
import { isOwnRetryTopic } from '../retention/owner-group.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import { CREATIONS, DELETION, KEEP_SETTING, unionOf } from './creations.ts'
import { createSubscription, ensureSubscription, hasPosition, markLasting, newCreation } from './lifecycle.ts'
import { markProgress } from './progress.ts'
import { mergeSubscription, recordDeletions } from './merge.ts'
import { applyStart, declaredTimeOf } from './start.ts'
import {
  NO_FILTER,
  type NoteReads,
  type NoteUse,
  SUBSCRIPTION_USES,
  type SubscribeGroup,
  isSameFilterText,
} from './subscription-commands.ts'
import { FILTER_TEXT, SUBSCRIPTION_START, type TopicSubscription } from './subscriptions.ts'

const COPIED_START = struct({
  start: SUBSCRIPTION_START,
  isDeclared: FLAG,
  offsets: list32(OFFSET),
  filter: FILTER_TEXT,
  usedAt: MILLIS,
})

export const SUBSCRIPTION_COMMANDS = {
  subscribe: {
    kind: 151,
    versions: [
      {
        level: SUBSCRIPTIONS_LEVEL,
        layout: struct({
          group: TEXT,
          topic: TEXT,
          topicId: U32,
          start: SUBSCRIPTION_START,
          offsets: list32(OFFSET),
          use: choice(SUBSCRIPTION_USES),
          filter: FILTER_TEXT,
        }),
      },
    ],
    apply: subscribe,
    // A broker group releases nothing until it has the subscriptions of the others.
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  noteUse: {
    kind: 152,
    versions: [
      {
        level: SUBSCRIPTIONS_LEVEL,
        layout: struct({ groupId: U32, topicId: U32, filter: FILTER_TEXT, pulled: QUEUE_RANGES }),
      },
    ],
    apply: noteUse,
    diskSpace: 'uses',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  mergeSubscription: {
    kind: 153,
    versions: [
      {
        level: CREATIONS_LEVEL,
        layout: struct({
          group: TEXT,
          topic: TEXT,
          topicId: U32,
          creations: CREATIONS,
          isLasting: FLAG,
          keep: KEEP_SETTING,
          copy: optional(COPIED_START),
          undoesLocalDeletion: FLAG,
        }),
      },
    ],
    apply: mergeSubscription,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  recordDeletions: {
    kind: 154,
    versions: [
      {
        level: CREATIONS_LEVEL,
        layout: struct({
          topic: TEXT,
          deletions: list32(merged(struct({ group: TEXT }), DELETION)),
          isClusterWide: FLAG,
        }),
      },
    ],
    apply: recordDeletions,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
  noteReads: {
    kind: 155,
    versions: [
      { level: CREATIONS_LEVEL, layout: struct({ groupId: U32, topicId: U32, offsets: list32(OFFSET) }) },
    ],
    apply: noteReads,
    diskSpace: 'frees',
    isBulk: false,
    isLazy: false,
    trace: null,
  },
} satisfies Partial<CommandTable>

function subscribe(state: MachineState, command: SubscribeGroup): Reply {
  const { subscriptions } = state
  if (state.level < SUBSCRIPTIONS_LEVEL)
    return refused('NOT_IMPLEMENTED', `subscriptions need format level ${SUBSCRIPTIONS_LEVEL}`)
  const topic = state.topics.named(command.topic)
  if (command.topicId !== 0 && command.topicId !== topic?.id)
    return refused('TOPIC_NOT_FOUND', `topic ${command.topic} was deleted meanwhile`)
  if (isOwnRetryTopic(command.group, command.topic))
    return refused('BAD_REQUEST', `${command.topic} is read with the topic that its messages were sent to`)
  const group = contactedGroup(state, command.group, command.use === 'receive' ? topic : undefined)
  if (!(group instanceof Group)) return group
  const isNew = subscriptions.find(group.id, command.topic) === undefined
  if (topic !== undefined) ensureSubscription(state, group, topic, command.start)
  else if (isNew && group.subscriptions.dormant.size < DELETED_TOPICS_PER_GROUP_MAX)
    createSubscription(state, group, command.topic, command.start)
  const subscription = subscriptions.find(group.id, command.topic)
  if (subscription !== undefined && topic !== undefined) {
    const before = declaredTimeOf(subscription.fields)
    applyStart(state, group, subscription, { ...command, isDeclared: command.use === 'declare' })
    if (declaredTimeOf(subscription.fields) !== before) identifyDeclaration(state, group, subscription, isNew)
  }
  if (subscription !== undefined && isNew) subscriptions.update(subscription, { filter: command.filter })
  if (command.use === 'pull' || command.use === 'receive') subscriptions.markUsed(subscription, state.now)
  else markLasting(state, subscription)
  if (command.use === 'receive' && topic !== undefined && !group.topics.includes(topic.id))
    startReading(state, group, topic, { timeOffsets: [] })
  return { type: 'group', groupId: group.id }
}

/** A declared start travels with a creation. A known creation cannot change, so a later declaration is another one. */
function identifyDeclaration(
  state: MachineState,
  group: Group,
  subscription: TopicSubscription,
  isNew: boolean,
): void {
  const { fields } = subscription
  const declaredTime = declaredTimeOf(fields)
  if (state.level < CREATIONS_LEVEL) return
  const creations = isNew
    ? fields.creations.map(({ id }) => ({ id, declaredTime }))
    : unionOf(fields.creations, [newCreation(state, group, subscription, declaredTime)])
  state.subscriptions.update(subscription, { creations })
}

/** A stored offset ends the recording, because only the consumer knows what it has processed. */
function noteReads(state: MachineState, { groupId, topicId, offsets }: NoteReads): Reply {
  const [group, topic] = [state.groups.byId.get(groupId), state.topics.byId.get(topicId)]
  const subscription = group?.subscriptions.byTopicId.get(topicId)
  if (group === undefined || topic === undefined || subscription === undefined || hasPosition(group, topic))
    return DONE
  const readOffsets = topic.queueList.map(
    ({ queueId, nextOffset }) => Math.min(offsets[queueId] ?? 0, nextOffset) as QueueOffset,
  )
  const before = subscription.fields.readOffsets
  if (readOffsets.some((offset, id) => offset > (before[id] ?? 0))) markProgress(state, group, topicId)
  state.subscriptions.update(subscription, { readOffsets })
  state.subscriptions.markUsed(subscription, state.now)
  return DONE
}

function noteUse(state: MachineState, { groupId, topicId, filter, pulled }: NoteUse): Reply {
  const group = state.groups.byId.get(groupId)
  const subscription = group?.subscriptions.byTopicId.get(topicId)
  if (group === undefined || subscription === undefined) return DONE
  const before = subscription.fields.filter
  if (!isSameFilterText(before, filter)) {
    // Whatever the new filter matches was also delivered without a filter.
    if (!isSameFilterText(before, NO_FILTER)) forgetFilteredReading(state, group, topicId)
    state.subscriptions.update(subscription, { filter })
  }
  state.subscriptions.markUsed(subscription, state.now)
  for (const { queue: number, start, end } of pulled) {
    const queue = state.topics.queueOfTopic(number)
    if (queue?.topicId === topicId) queue.unowned?.addPulled(state.rows, groupId, { start, end })
  }
  return DONE
}

/** After a reset, a group may change its filter once before it reads, which is how a wrong filter is corrected. */
function forgetFilteredReading({ topics, lite, rows }: MachineState, group: Group, topicId: TopicId): void {
  const liteQueues = Array.from(lite.of(topicId).values(), ({ source }) => source)
  for (const { queue, unowned } of [...(topics.byId.get(topicId)?.queueList ?? []), ...liteQueues]) {
    const reading = unowned?.readings.get(group.id)
    if (reading?.isAfterReset === true && reading.start === group.consumers.get(queue)?.cursor)
      unowned?.receiveFrom(rows, group.id, reading.start)
    else unowned?.forget(rows, group.id)
  }
}
