/** The lite topic invariants that hold between any two entries. Scans the whole state; see `invariants.ts`. */
import { isLiteQueue, liteQueueId } from './lite-queue-id.ts'
import { liteKeyOf } from './lite-topics.ts'
import { keyText, type MachineState } from '../state.ts'
import { MESSAGE_TYPE_LITE } from '../catalog/topics.ts'

/** Violated invariants, as sentences. */
export function liteFaults(state: MachineState): string[] {
  const faults: string[] = []
  const rule = (holds: boolean, sentence: string): void => {
    if (!holds) faults.push(sentence)
  }
  const { lite } = state
  let positions = 0
  const subscribers = new Map<number, number>()
  for (const [groupId, ofGroup] of lite.subscriptions) {
    rule(ofGroup.size > 0, 'a group that is listed has subscriptions')
    const group = state.groups.byId.get(groupId)
    for (const [client, subscription] of ofGroup) {
      rule(client === keyText(subscription.client), 'a subscription is listed under its client')
      rule(
        group?.topics.includes(subscription.topicId) === true,
        'a subscriber belongs to a group of the parent',
      )
      rule(subscription.renewedAt <= state.now, 'a subscription was renewed before now')
      for (const queue of subscription.queues) {
        subscribers.set(queue, (subscribers.get(queue) ?? 0) + 1)
        rule(lite.byQueue.get(queue)?.topicId === subscription.topicId, 'what is subscribed to is there')
        rule(lite.byQueue.get(queue)?.positions.has(groupId) === true, 'a subscribing group has a position')
      }
    }
  }
  for (const [number, topic] of lite.byQueue) {
    const parent = state.topics.byId.get(topic.topicId)
    positions += topic.positions.size
    rule(parent?.messageType === MESSAGE_TYPE_LITE, 'a lite topic has a parent')
    rule(topic.queue === number && topic.source.queueId === liteQueueId(number), 'a lite topic has its queue')
    rule(state.topics.queues.get(number) === topic.source, 'the queue of a lite topic is found by its number')
    rule(number < state.nextQueue, 'queue numbers are not given out twice')
    rule(lite.find(topic.topicId, liteKeyOf(topic.name)) === topic, 'a lite topic is found by its name')
    rule(topic.subscribers === (subscribers.get(number) ?? 0), 'subscribers are counted')
    for (const [groupId, consumer] of topic.positions) {
      rule(
        state.groups.consumer(groupId, number) === consumer,
        'a position in a lite topic belongs to its group',
      )
      const { cursor, inFlight, parked, laneSet, group } = consumer
      const readers = [...topic.readers].filter((reader) => reader.groupId === groupId).length
      rule(consumer.readers === readers, 'the readers of a lite topic are counted')
      const [hasNew, hasLane] = [cursor < topic.source.nextOffset, inFlight.size + parked > 0]
      const hasWork = group.isWildcard ? hasNew && !hasLane : readers > 0 && (hasNew || hasLane)
      rule(laneSet?.work.has(number) === hasWork, 'a lite topic is listed while there is something to get')
    }
  }
  rule(positions === lite.positions, 'positions in lite topics are counted')
  const subscribed = [...subscribers.values()].reduce((sum, count) => sum + count, 0)
  rule(subscribed === lite.subscribed, 'subscriptions are counted')
  for (const groupId of lite.wildcards.keys())
    rule(state.groups.byId.has(groupId), 'a listed wildcard group exists')
  for (const group of state.groups.byId.values()) {
    const binding = lite.wildcards.get(group.id)
    const parent = group.topics.find((id) => state.topics.byId.get(id)?.messageType === MESSAGE_TYPE_LITE)
    rule(binding?.topicId === (group.isWildcard ? parent : undefined), 'a bound wildcard group is listed')
    if (binding !== undefined) {
      const held = [...group.consumers.keys()].filter((queue) => lite.byQueue.has(queue))
      rule(binding.positions === held.length, 'the positions of a wildcard group are counted')
      rule(!lite.subscriptions.has(group.id), 'the clients of a wildcard group subscribe to nothing')
    }
    for (const { queue } of group.consumers.values()) {
      const isListed = lite.byQueue.get(queue.queue)?.positions.has(group.id) === true
      rule(isListed === isLiteQueue(queue), 'a position in a lite topic is listed')
    }
    for (const laneSet of group.laneSets()) {
      for (const queue of laneSet.work) rule(lite.byQueue.has(queue), 'work is of lite topics that are there')
    }
  }
  return faults
}
