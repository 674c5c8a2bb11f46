/**
 * Bulk operations: deletions and offset resets that would remove too much state for one apply.
 *
 * Such a command is stored as a row instead of being applied. The leader then proposes steps, each of which removes a
 * bounded list of items (`bulk-items.ts`). The step after which little enough remains applies the stored command. The
 * row makes the operation survive a restart, a failover and a snapshot transfer.
 *
 * One operation runs at a time. Meanwhile nothing is delivered within its scope, and the catalog changes that could
 * make the stored command fail wait for it, so a started operation always completes.
 */
import { assert } from '../../../base/assert.ts'
import type { LogIndex } from '../../../base/brand.ts'
import type { BulkStep, InProgress } from './bulk-commands.ts'
import { exceedsOneStep, removeItem } from './bulk-items.ts'
import { type BulkCommand, BulkOperation, isBulkCommand } from './bulk-row.ts'
import type { Command, GroupId, Reply, TopicId } from '../commands.ts'
import { BULK_LEVEL } from '../levels.ts'
import { type MachineState, refused } from '../state.ts'

const DONE: Reply = { type: 'done' }
const NOTHING_CLAIMED: Reply = { type: 'claimed', messages: [] }
const FENCED = refused('BUSY', 'the topic or the group is being deleted or reset; try again')

/** The reply to a command that starts an operation or is fenced by one; `undefined` when it is to be applied now. */
export function interceptForBulk(state: MachineState, command: Command): Reply | undefined {
  if (state.bulk !== undefined) return fence(state, state.bulk, command)
  if (state.level < BULK_LEVEL || !isBulkCommand(command) || !exceedsOneStep(state, command)) return undefined
  const operation = BulkOperation.of((state.appliedIndex + 1) as LogIndex, command)
  state.bulk = operation
  // The row of the previous operation, under the same key, may still await its deletion.
  state.rows.expectKeysAgain()
  state.rows.touch(operation)
  return inProgress(operation, true)
}

/** Replies `done` once the operation is complete. `apply` applies the stored command. */
export function bulkStep(state: MachineState, step: BulkStep, apply: (command: BulkCommand) => Reply): Reply {
  const operation = state.bulk
  if (operation?.index !== step.operation) return DONE
  for (const item of step.items) removeItem(state, operation.command, item)
  state.rows.requestDrain()
  if (exceedsOneStep(state, operation.command)) return inProgress(operation, true)
  state.bulk = undefined
  state.rows.remove(operation)
  const reply = apply(operation.command)
  assert(reply.type !== 'refused', 'a bulk operation that has started completes', { reply })
  return DONE
}

function inProgress({ index }: BulkOperation, isOwn: boolean): InProgress {
  return { type: 'inProgress', operation: index, isOwn }
}

function fence(state: MachineState, operation: BulkOperation, command: Command): Reply | undefined {
  const own = operation.command
  if (isBulkCommand(command) || command.type === 'updateTopic' || command.type === 'updateGroup') {
    return inProgress(operation, operation.isOf(command))
  }
  if (command.type === 'createTopic' || command.type === 'createGroup') {
    const deletion = command.type === 'createTopic' ? 'deleteTopic' : 'deleteGroup'
    return own.type === deletion && own.name === command.name ? inProgress(operation, false) : undefined
  }
  if (command.type === 'claim') {
    const topics = command.parts.map(({ queue }) => state.topics.queues.get(queue)?.topicId ?? 0)
    return topics.some((id) => covers(state, own, command.groupId, id)) ? NOTHING_CLAIMED : undefined
  }
  if (command.type === 'claimInOrder') {
    return covers(state, own, command.groupId, command.topicId) ? NOTHING_CLAIMED : undefined
  }
  if (command.type === 'contact' && command.topicId !== null) {
    const groupId = state.groups.named(command.group)?.id ?? 0
    return covers(state, own, groupId, command.topicId) ? FENCED : undefined
  }
  if (command.type === 'setProtocol' || command.type === 'requeue') {
    const topicId = command.type === 'requeue' ? command.topicId : 0
    return covers(state, own, command.groupId, topicId) ? FENCED : undefined
  }
  if (command.type === 'setQueueMapping') return FENCED
  if (command.type === 'setPopped')
    return covers(state, own, command.groupId, command.topicId) ? FENCED : undefined
  if (command.type === 'syncLite' || command.type === 'openLite') {
    const groupId = command.type === 'syncLite' ? command.groupId : 0
    return covers(state, own, groupId, command.topicId) ? FENCED : undefined
  }
  return undefined
}

/** Whether a running operation removes state of this group in this topic, so that nothing may be claimed there. */
export function isFencedByBulk(state: MachineState, groupId: GroupId, topicId: TopicId): boolean {
  return state.bulk !== undefined && covers(state, state.bulk.command, groupId, topicId)
}

/** Whether the operation removes state of this group in this topic. No group has the id 0. */
function covers(state: MachineState, own: BulkCommand, groupId: GroupId, topicId: TopicId): boolean {
  const { groups, topics } = state
  if (own.type === 'resetOffsets') return own.groupId === groupId
  if (own.type === 'deleteGroup') return groups.named(own.name)?.id === groupId
  if (own.type === 'leaveTopic') {
    return groups.named(own.group)?.id === groupId && topics.named(own.topic)?.id === topicId
  }
  const deleted = topics.named(own.name)?.id ?? 0
  return deleted === topicId || groups.byId.get(groupId)?.retryTopics.get(deleted) === topicId
}
