/** Applies the commands that decide whether a classic group pulls or pops a topic. */
import type { Group } from '../catalog/groups.ts'
import { isRetryTopic, type Topic } from '../catalog/topics.ts'
import type { Reply, TopicId } from '../commands.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import type { SetConsumeMode, SetPopped } from './classic-commands.ts'
import { CLASSIC_SUBSCRIPTIONS_MAX } from './classic-group.ts'
import { changeClassicGroup } from './membership.ts'
import { handToClaims, handToPulls } from './positions.ts'

export function setConsumeMode(state: MachineState, group: Group, command: SetConsumeMode): Reply {
  const { topicId, isPop, shareCount } = command
  const topic = state.topics.byId.get(topicId)
  if (topic === undefined || isRetryTopic(topic.name)) return unfit(topic)
  const known = group.classic?.popModes
  if (isPop && known?.has(topicId) === false && known.size >= CLASSIC_SUBSCRIPTIONS_MAX) {
    const text = `consumer group "${group.name}" can have the mode POP in at most ${CLASSIC_SUBSCRIPTIONS_MAX} topics`
    return refused('LIMIT_REACHED', text)
  }
  const { popModes } = changeClassicGroup(state, group)
  if (isPop) popModes.set(topicId, shareCount)
  else popModes.delete(topicId)
  state.consumersChanged.push(group.name)
  return DONE
}

/** The group's retry topic for the topic changes hands with it. */
export function setPopped(state: MachineState, group: Group, { topicId, isPopped }: SetPopped): Reply {
  const topic = state.topics.byId.get(topicId)
  if (topic === undefined || isRetryTopic(topic.name)) return unfit(topic)
  if (group.classic?.isClassic !== true) {
    return refused('FORBIDDEN', `gRPC consumers have taken over consumer group "${group.name}"`)
  }
  if (group.classic.popped.has(topicId) === isPopped) return DONE
  if (!group.topics.includes(topicId)) {
    return refused('BUSY', `consumer group "${group.name}" has just left topic "${topic.name}"; try again`)
  }
  const consumers = [...group.consumers.values()].filter(
    ({ queue }) => queue.topicId === topicId || queue.topicId === group.retryTopics.get(topicId),
  )
  // Offset and consumer rows will be written again under keys that are deleted here.
  state.rows.expectKeysAgain()
  if (!isPopped) return handToPulls(state, group, consumers, ({ popped }) => popped.delete(topicId))
  changeClassicGroup(state, group).popped.add(topicId)
  handToClaims(state, group, consumers)
  return DONE
}

/** Call it before the group leaves a topic. Its retry topic for that topic stays, and is no longer popped. */
export function endPops(state: MachineState, group: Group, topicId: TopicId): Reply {
  if (group.classic?.popped.has(topicId) !== true) return DONE
  const retryId = group.retryTopics.get(topicId)
  const consumers = [...group.consumers.values()].filter(({ queue }) => queue.topicId === retryId)
  return handToPulls(state, group, consumers, ({ popped }) => popped.delete(topicId))
}

function unfit(topic: Topic | undefined): Reply {
  if (topic === undefined) return refused('TOPIC_NOT_FOUND', 'the topic was deleted meanwhile')
  return refused('FORBIDDEN', `the retry topic "${topic.name}" can only be pulled`)
}
