/** Declares and applies the commands of subscriptions. `leaveTopic` and `deleteGroup` delete them. */
import { broken } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import { TEXT, U32, choice, list32, struct } from '../../../base/encoding/layout.ts'
import { DELETED_TOPICS_PER_GROUP_MAX } from '../../../base/limits.ts'
import { contactedGroup } from '../catalog/catalog-commands.ts'
import { Group } from '../catalog/groups.ts'
import { startReading } from '../catalog/start-reading.ts'
import type { Topic } from '../catalog/topics.ts'
import type { CommandTable } from '../codec/declaration.ts'
import { OFFSET, QUEUE_RANGES } from '../codec/fields.ts'
import type { Reply } from '../commands.ts'
import { SUBSCRIPTIONS_LEVEL } from '../levels.ts'
import type { TopicId } from '../primitives.ts'
import { isOwnRetryTopic } from '../retention/owner-group.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import { adoptEarlierStart } from './earlier-start.ts'
import { ensureSubscription } from './lifecycle.ts'
import {
  NO_FILTER,
  type NoteUse,
  SUBSCRIPTION_USES,
  type SubscribeGroup,
  isSameFilterText,
} from './subscription-commands.ts'
import { FILTER_TEXT, SUBSCRIPTION_START } from './subscriptions.ts'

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
    // A broker group releases nothing until it has copied the subscriptions of the others.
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
  if (topic !== undefined) fixStart(state, group, topic, command)
  else if (isNew && group.subscriptions.dormant.size < DELETED_TOPICS_PER_GROUP_MAX)
    subscriptions.create(group.id, command.topic, command.start, state.now)
  const subscription = subscriptions.find(group.id, command.topic)
  if (subscription !== undefined && isNew) subscriptions.update(subscription, { filter: command.filter })
  if (command.use === 'pull' || command.use === 'receive') subscriptions.markUsed(subscription, state.now)
  if (command.use === 'receive' && topic !== undefined && !group.topics.includes(topic.id))
    startReading(state, group, topic, { timeOffsets: [] })
  return { type: 'group', groupId: group.id }
}

/** Of two concurrent first uses, the earlier start prevails. */
function fixStart(state: MachineState, group: Group, topic: Topic, command: SubscribeGroup): void {
  const subscription =
    ensureSubscription(state, group, topic, command.start) ?? broken('a subscription was created', {})
  if (command.use === 'declare') adoptEarlierStart(state, group, topic, subscription, command)
  const offsets = topic.queueList.map(
    (queue) =>
      Math.min(
        command.offsets[queue.queueId] ?? 0,
        subscription.startIn(queue) ?? queue.nextOffset,
      ) as QueueOffset,
  )
  state.subscriptions.update(subscription, { offsets })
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
