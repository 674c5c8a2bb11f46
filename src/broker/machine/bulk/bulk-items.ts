/**
 * The state that a bulk command removes, as items that can be removed one by one. The state is valid after each item.
 *
 * The order of maps differs between a member that restarted and one that did not. So the leader chooses the items of a
 * step and names them in the command, and `apply` depends only on their total cost, which is the same in any order.
 * A cost of 1 is about the work of deleting one row.
 */
import { unreachable } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import { uint32At, Writer } from '../../../base/bytes.ts'
import { DELETED_TOPICS_PER_GROUP_MAX } from '../../../base/limits.ts'
import type { BulkItem } from './bulk-commands.ts'
import type { BulkCommand } from './bulk-row.ts'
import type { Queue } from '../queue/consume-queue.ts'
import type { Consumer } from '../consume/consumer.ts'
import type { Group } from '../catalog/groups.ts'
import { endLitePosition, endLiteTopic, endSubscription, liteTopicsOfGroup } from '../lite/lite-cursors.ts'
import { forgetDeletedTopic, forgetTopic, removeTopic } from '../catalog/topic-lifecycle.ts'
import { removeMovedRow } from '../retention/move-up.ts'
import { forgetPullOffset } from '../consume/offsets/pull-offset-commands.ts'
import { pendingTargets } from '../consume/offsets/reset-offsets.ts'
import {
  isRestarted,
  removableCount,
  removeParked,
  restartClaim,
  type Targets,
} from '../consume/offsets/restart-positions.ts'
import { keyText, type MachineState } from '../state.ts'
import { isRetryTopic, MESSAGE_TYPE_LITE, type Topic } from '../catalog/topics.ts'
import type { TransactionNumber } from '../transaction/transaction-commands.ts'
import { lanesOf } from '../consume/claims/held-messages.ts'

/** Parked messages that one item removes. */
const PARKED_PER_ITEM_MAX = 4_096
/** Visiting this many entries of a map or list costs as much as deleting one row. */
const VISITS_PER_COST = 16

/** A deletion skips every held message. */
const NO_TARGETS: Targets = new Map()

interface CostedItem extends BulkItem {
  readonly cost: number
}

type Items = Generator<CostedItem>

/** Whether applying the whole command would exceed the cost limit of one step. */
export function exceedsOneStep(state: MachineState, command: BulkCommand): boolean {
  let total = 0
  for (const { cost } of itemsOf(state, command)) {
    total += cost
    if (total > state.bulkStepCostMax) return true
  }
  return false
}

/** The items of the next step. Their cost exceeds the limit by less than the cost of the last one. */
export function nextItems(state: MachineState, command: BulkCommand): BulkItem[] {
  const items: BulkItem[] = []
  let total = 0
  for (const { cost, ...item } of itemsOf(state, command)) {
    items.push(item)
    total += cost
    if (total >= state.bulkStepCostMax) break
  }
  return items
}

/** Yields nothing for a command that would be refused. An item comes after the items that it contains. */
function* itemsOf(state: MachineState, command: BulkCommand): Items {
  switch (command.type) {
    case 'deleteTopic': {
      const topic = state.topics.named(command.name)
      if (topic !== undefined) yield* topicItems(state, topic)
      return
    }
    case 'deleteGroup': {
      const group = state.groups.named(command.name)
      if (group !== undefined) yield* groupItems(state, group)
      return
    }
    case 'leaveTopic': {
      const group = state.groups.named(command.group)
      const topic = state.topics.named(command.topic)
      if (group === undefined || topic === undefined || isRetryTopic(topic.name)) return
      yield* consumptionItems(state, group, topic)
      return
    }
    case 'resetOffsets': {
      const group = state.groups.byId.get(command.groupId)
      const targets = pendingTargets(state, command)
      const consumers = [...targets.keys()].flatMap((queue) => group?.consumers.get(queue) ?? [])
      if (group !== undefined) yield* deliveryItems(state, group, consumers, targets)
      return
    }
    default:
      unreachable(command)
  }
}

function* topicItems(state: MachineState, topic: Topic): Items {
  for (const group of state.groups.byId.values()) {
    yield* retryTopicItems(state, group, topic.id)
    yield* subscriptionItems(state, group, topic)
  }
  for (const queue of topic.queueList) yield* movedItems(queue)
  for (const lite of state.lite.of(topic.id).values()) {
    yield* movedItems(lite.source)
    yield item('liteTopic', 0, lite.queue, 0, 3)
  }
  for (const { transaction } of state.transactions.ofTopic(topic.id))
    yield item('transaction', 0, 0, transaction)
}

function* groupItems(state: MachineState, group: Group): Items {
  for (const topicId of group.retryTopics.keys()) yield* retryTopicItems(state, group, topicId)
  for (const topicId of group.topics) {
    const topic = state.topics.byId.get(topicId)
    if (topic !== undefined && !isRetryTopic(topic.name)) yield* subscriptionItems(state, group, topic)
  }
  for (const queue of group.pullOffsets.keys()) yield item('pullOffset', group.id, queue)
}

function* retryTopicItems(state: MachineState, group: Group, topicId: number): Items {
  const retry = state.topics.byId.get(group.retryTopics.get(topicId) ?? 0)
  if (retry === undefined) return
  yield* consumptionItems(state, group, retry)
  for (const queue of retry.queueList) yield* movedItems(queue)
  // Removing a topic visits every group and every open transaction.
  yield item(
    'retryTopic',
    group.id,
    topicId,
    0,
    costOfVisits(state.groups.byId.size + state.transactions.count),
  )
}

function* subscriptionItems(state: MachineState, group: Group, topic: Topic): Items {
  const isReader = group.consumers.has(topic.queues[0] ?? 0)
  if (isReader) yield* consumptionItems(state, group, topic)
  const hasOffsets = group.pullOffsets.size > 0 && topic.queues.some((queue) => group.pullOffsets.has(queue))
  // A retry topic is deleted with its subscription in place: its group must read it for as long as it exists.
  if ((isReader || hasOffsets) && !isRetryTopic(topic.name)) {
    // Two lists of the group are rewritten: its topics and its deleted topics.
    const listsCost = costOfVisits(group.topics.length + DELETED_TOPICS_PER_GROUP_MAX)
    yield item('subscription', group.id, topic.id, 0, topic.queues.length + listsCost)
  }
}

/** The state of a group in a topic, apart from its positions in the topic's own queues. */
function* consumptionItems(state: MachineState, group: Group, topic: Topic): Items {
  yield* deliveryItems(
    state,
    group,
    topic.queues.flatMap((queue) => group.consumers.get(queue) ?? []),
  )
  if (topic.messageType !== MESSAGE_TYPE_LITE || !group.consumers.has(topic.queues[0] ?? 0)) return
  for (const { client, queues } of state.lite.subscriptions.get(group.id)?.values() ?? []) {
    yield item('liteSubscription', group.id, uint32At(client, 0), uint32At(client, 4), 1 + queues.size)
  }
  for (const { queue, positions: places } of liteTopicsOfGroup(state, group, topic)) {
    const consumer = places.get(group.id)
    if (consumer !== undefined) yield* deliveryItems(state, group, [consumer])
    yield item('litePlace', group.id, queue)
  }
}

/** Parked messages and claims, except those that a restart at `targets` leaves as they are. */
function* deliveryItems(
  state: MachineState,
  group: Group,
  consumers: readonly Consumer[],
  targets: Targets = NO_TARGETS,
): Items {
  for (const lane of lanesOf(consumers)) {
    for (let left = removableCount(group, lane, targets); left > 0; left -= PARKED_PER_ITEM_MAX) {
      const cost = costOfVisits(Math.min(left, PARKED_PER_ITEM_MAX))
      yield item('parked', group.id, lane.topicId, lane.key, cost)
    }
  }
  for (const { queue, groupId, inFlight } of consumers) {
    for (const claim of inFlight.values()) {
      const { offset } = claim
      if (isRestarted(claim, targets)) continue
      // Deleting the row of a moved message first checks that no other group needs it.
      const cost = queue.moved.has(offset) ? 1 + costOfVisits(state.groups.byId.size) : 1
      yield item('claim', groupId, queue.queue, offset, cost)
    }
  }
}

function* movedItems({ queue, moved }: Queue): Items {
  for (const offset of moved.keys()) yield item('moved', 0, queue, offset)
}

function item(kind: BulkItem['kind'], groupId: number, id: number, detail = 0, cost = 1): CostedItem {
  return { kind, groupId, id, detail, cost }
}

function costOfVisits(count: number): number {
  return 1 + Math.floor(count / VISITS_PER_COST)
}

/** Removes items of `command`. An item that is already gone is skipped. */
export function removeItems(state: MachineState, command: BulkCommand, items: readonly BulkItem[]): void {
  const targets = command.type === 'resetOffsets' ? pendingTargets(state, command) : NO_TARGETS
  for (const one of items) removeItem(state, command, targets, one)
}

function removeItem(
  state: MachineState,
  command: BulkCommand,
  targets: Targets,
  { kind, groupId, id, detail }: BulkItem,
): void {
  const group = state.groups.byId.get(groupId)
  switch (kind) {
    case 'parked': {
      const lane = group?.laneSet(id)?.lanes.get(detail)
      if (group !== undefined && lane !== undefined)
        removeParked(state, group, lane, targets, PARKED_PER_ITEM_MAX)
      return
    }
    case 'claim': {
      const claim = group?.consumers.get(id)?.inFlight.get(detail as QueueOffset)
      if (claim !== undefined) restartClaim(state, claim, targets)
      return
    }
    case 'liteSubscription': {
      const client = keyText(new Writer(8).uint32(id).uint32(detail).done())
      const subscription = state.lite.subscription(groupId, client)
      if (subscription !== undefined) endSubscription(state, subscription)
      return
    }
    case 'litePlace': {
      const lite = state.lite.byQueue.get(id)
      if (group !== undefined && lite !== undefined) endLitePosition(state, group, lite)
      return
    }
    case 'subscription': {
      const topic = state.topics.byId.get(id)
      if (group === undefined || topic === undefined) return
      if (command.type === 'deleteTopic') forgetDeletedTopic(state, group, topic)
      else forgetTopic(state, group, topic)
      return state.markCatalogChanged()
    }
    case 'pullOffset':
      if (group !== undefined) forgetPullOffset(state, group, id)
      return
    case 'moved':
      return removeMoved(state, id, detail as QueueOffset)
    case 'retryTopic': {
      const retry = state.topics.byId.get(group?.retryTopics.get(id) ?? 0)
      group?.retryTopics.delete(id)
      if (retry !== undefined) removeTopic(state, retry)
      return
    }
    case 'liteTopic': {
      const lite = state.lite.byQueue.get(id)
      if (lite?.subscribers === 0) endLiteTopic(state, lite)
      return
    }
    case 'transaction': {
      const open = state.transactions.byNumber.get(detail as TransactionNumber)
      if (open === undefined) return
      state.transactions.remove(open)
      return state.rows.remove(open)
    }
    default:
      unreachable(kind)
  }
}

function removeMoved(state: MachineState, number: number, offset: QueueOffset): void {
  const queue = state.topics.queues.get(number)
  const moved = queue?.moved.get(offset)
  if (queue === undefined || moved === undefined) return
  removeMovedRow(state, queue, moved)
}
