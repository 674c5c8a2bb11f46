/**
 * Wildcard groups (RocketMQ: lite.sub.wildcard). Such a group has a position in every lite topic of its parent, and its
 * clients subscribe to none. A new lite topic gets the position when it is created. The leader adds the positions in older
 * lite topics in batches, and the binding reserves room for them, so that a batch is never refused.
 */
import { fitsShare } from '../../../base/access/fair-share.ts'
import { LITE_POSITIONS_MAX } from '../../../base/limits.ts'
import type { Group } from '../catalog/groups.ts'
import { MESSAGE_TYPE_LITE, type Topic } from '../catalog/topics.ts'
import type { Refused } from '../commands.ts'
import { type MachineState, refused } from '../state.ts'

/** Registers a new or loaded binding. Ignores other groups and topics. */
export function listWildcard({ lite }: MachineState, group: Group, topic: Topic): void {
  if (group.isWildcard && topic.messageType === MESSAGE_TYPE_LITE)
    lite.wildcards.set(group.id, { topicId: topic.id, positions: 0 })
}

/** The wildcard groups that are bound to a topic. */
export function wildcardsOf({ lite, groups }: MachineState, topic: Topic): Group[] {
  const found: Group[] = []
  for (const [groupId, { topicId }] of lite.wildcards) {
    const group = topicId === topic.id ? groups.byId.get(groupId) : undefined
    if (group !== undefined) found.push(group)
  }
  return found
}

/** Whether the wildcard groups of a topic may get `growth` more positions. They have one share of the limit together. */
export function fitsWildcardPositions(state: MachineState, topic: Topic, growth: number): boolean {
  if (growth === 0) return true
  const { lite } = state
  const held = wildcardsOf(state, topic).length * lite.of(topic.id).size
  return fitsShare({ capacity: LITE_POSITIONS_MAX, total: lite.positions + lite.reserved, growth }, held)
}

/** Refuses the binding of a wildcard group that could not reach every lite topic. */
export function wildcardBindingFault(state: MachineState, group: Group, topic: Topic): Refused | undefined {
  if (!group.isWildcard || group.topics.includes(topic.id)) return undefined
  return positionsFault(state, group, topic)
}

/**
 * Refuses a change of the attribute, unless it is set for a group that has no position in a lite topic. That repairs a copy
 * which a broker group has stored below level 18, and a group that a client has created before the operator.
 */
export function wildcardChangeFault(
  state: MachineState,
  group: Group,
  parent: Topic | undefined,
): Refused | undefined {
  if (!group.isWildcard && ![...group.consumers.keys()].some((queue) => state.lite.byQueue.has(queue)))
    return parent && positionsFault(state, group, parent)
  const text = `lite.sub.wildcard is fixed once it is set or a client has subscribed to a lite topic; to change it, delete group ${group.name} and create it again`
  return refused('GROUP_EXISTS', text)
}

function positionsFault(state: MachineState, group: Group, topic: Topic): Refused | undefined {
  if (fitsWildcardPositions(state, topic, state.lite.of(topic.id).size)) return undefined
  return refused(
    'LITE_SUBSCRIPTION_QUOTA',
    `wildcard group ${group.name} needs a position in each lite topic of ${topic.name}, and there are too many positions`,
  )
}
