/** The steps and the scope of the running bulk operation (`bulk-operation.ts`). */
import { assert } from '../../../base/assert.ts'
import type { Reply } from '../commands.ts'
import type { GroupId, TopicId } from '../primitives.ts'
import { DONE, type MachineState } from '../state.ts'
import type { BulkStep, InProgress } from './bulk-commands.ts'
import { exceedsOneStep, removeItems } from './bulk-items.ts'
import type { BulkCommand, BulkOperation } from './bulk-row.ts'

/** Replies `done` once the operation is complete. `apply` applies the stored command. */
export function bulkStep(state: MachineState, step: BulkStep, apply: (command: BulkCommand) => Reply): Reply {
  const operation = state.bulk
  if (operation?.index !== step.operation) return DONE
  removeItems(state, operation.command, step.items)
  state.rows.requestDrain()
  if (exceedsOneStep(state, operation.command)) return inProgress(operation, true)
  state.bulk = undefined
  state.rows.remove(operation)
  const reply = apply(operation.command)
  assert(reply.type !== 'refused', 'a bulk operation that has started completes', { reply })
  return DONE
}

export function inProgress({ index }: BulkOperation, isOwn: boolean): InProgress {
  return { type: 'inProgress', operation: index, isOwn }
}

/** Whether a running operation removes state of this group in this topic, so that nothing may be claimed there. */
export function isFencedByBulk(state: MachineState, groupId: GroupId, topicId: TopicId): boolean {
  return state.bulk !== undefined && covers(state, state.bulk.command, groupId, topicId)
}

/** Whether the operation removes state of this group in this topic. No group has the id 0. */
export function covers(state: MachineState, own: BulkCommand, groupId: GroupId, topicId: TopicId): boolean {
  const { groups, topics } = state
  if (own.type === 'resetOffsets') return own.groupId === groupId
  if (own.type === 'deleteGroup') return groups.named(own.name)?.id === groupId
  if (own.type === 'leaveTopic') {
    return groups.named(own.group)?.id === groupId && topics.named(own.topic)?.id === topicId
  }
  const deleted = topics.named(own.name)?.id ?? 0
  return deleted === topicId || groups.byId.get(groupId)?.retryTopics.get(deleted) === topicId
}
