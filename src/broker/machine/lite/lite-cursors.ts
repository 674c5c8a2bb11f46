/** Manages the positions of groups in lite topics, and deletes lite topics and subscriptions. */
import { assert } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import type { Topic } from '../catalog/topics.ts'
import { Consumer } from '../consume/consumer.ts'
import type { Group } from '../catalog/groups.ts'
import { endConsumer } from '../consume/claims/claim-ownership.ts'
import { noteWork } from '../fifo/lane-updates.ts'
import { beforeNewLiteReader } from '../retention/first-reader.ts'
import { changeQueues } from './lite-idle.ts'
import { isLiteQueue } from './lite-queue-id.ts'
import type { LiteSubscription, LiteTopic } from './lite-topics.ts'
import { forgetAllMoved } from '../retention/move-up.ts'
import { forgetPullOffset } from '../consume/offsets/pull-offset-commands.ts'
import { keyText, type MachineState } from '../state.ts'

/** Creates a group's position in a lite topic. */
export function addLitePosition(
  state: MachineState,
  group: Group,
  lite: LiteTopic,
  offset: QueueOffset,
): void {
  assert(!lite.positions.has(group.id), 'a group has one position in a lite topic')
  beforeNewLiteReader(state, lite)
  lite.source.unowned?.receiveFrom(state.rows, group.id, offset)
  const consumer = new Consumer(group, lite.source, offset)
  group.consumers.set(lite.queue, consumer)
  state.rows.touch(consumer)
  listLitePosition(state, consumer)
}

/** Registers a new or loaded position with its lite topic. Ignores other queues. */
export function listLitePosition(state: MachineState, consumer: Consumer): void {
  const { queue, groupId } = consumer
  const lite = isLiteQueue(queue) ? state.lite.byQueue.get(queue.queue) : undefined
  if (lite === undefined) return
  if (!lite.positions.has(groupId)) state.lite.countPosition(groupId, 1)
  lite.positions.set(groupId, consumer)
  consumer.readers = 0
  for (const reader of lite.readers) if (reader.groupId === groupId) consumer.readers++
  noteWork(consumer)
}

/** Deletes a group's position in a lite topic, with its in-flight messages. */
export function endLitePosition(state: MachineState, group: Group, lite: LiteTopic): void {
  const consumer = group.consumers.get(lite.queue)
  if (consumer !== undefined) endConsumer(state, group, consumer)
  forgetPullOffset(state, group, lite.queue)
  if (consumer === undefined) return
  lite.source.unowned?.forget(state.rows, group.id)
  group.consumers.delete(lite.queue)
  consumer.laneSet?.work.delete(lite.queue)
  lite.positions.delete(group.id)
  state.lite.countPosition(group.id, -1)
}

/** The lite topics of a topic in which a group has a position or a stored offset. */
export function* liteTopicsOfGroup(state: MachineState, group: Group, topic: Topic): Generator<LiteTopic> {
  for (const queues of [group.consumers, group.pullOffsets]) {
    for (const queue of queues.keys()) {
      const lite = state.lite.byQueue.get(queue)
      if (lite?.topicId === topic.id) yield lite
    }
  }
}

/** Deletes a group's positions and subscriptions in the lite topics of a topic. */
export function endLitePositions(state: MachineState, group: Group, topic: Topic): void {
  for (const lite of liteTopicsOfGroup(state, group, topic)) endLitePosition(state, group, lite)
  state.lite.wildcards.delete(group.id)
  for (const subscription of state.lite.subscriptions.get(group.id)?.values() ?? []) {
    endSubscription(state, subscription)
  }
}

/** Deletes a lite topic and every group's position in it. It must have no subscribers. */
export function endLiteTopic(state: MachineState, lite: LiteTopic): void {
  assert(lite.subscribers === 0, 'the lite topic to remove has no subscribers')
  for (const groupId of lite.positions.keys()) {
    const group = state.groups.byId.get(groupId)
    if (group !== undefined) endLitePosition(state, group, lite)
  }
  forgetAllMoved(state, lite.source)
  lite.source.remove(state.rows)
  state.topics.removeQueue(lite.source)
  state.lite.remove(lite)
  state.rows.remove(lite)
  state.mayDangle = true
}

/** Deletes a client's subscription. Its group's positions remain. */
export function endSubscription(state: MachineState, subscription: LiteSubscription): void {
  changeQueues(state, subscription, new Set())
  state.lite.removeSubscription(subscription, keyText(subscription.client))
  // The client may subscribe again before the deletion is written.
  state.rows.expectKeysAgain()
  state.rows.remove(subscription)
}
