/**
 * Removes references to deleted queues and groups that the deletion cannot find because there is no reverse index.
 * From `DANGLING_ROWS_LEVEL` on they are removed at the end of the entry that deleted something, and of the entry that
 * activated the level. The result does not depend on the order of maps, so restarted members agree with the others.
 */
import { forgetPullOffset } from '../consume/offsets/pull-offset-commands.ts'
import { DANGLING_ROWS_LEVEL } from '../levels.ts'
import { ALL_GROUPS, pruneLosses } from '../retention/losses.ts'
import type { MachineState } from '../state.ts'

/** Called after each entry. Visits every stored offset and lock, but only if the entry deleted something. */
export function removeDangling(state: MachineState): void {
  if (!state.mayDangle) return
  state.mayDangle = false
  if (state.level < DANGLING_ROWS_LEVEL) return
  const { queues } = state.topics
  for (const group of state.groups.byId.values()) {
    for (const queue of group.pullOffsets.keys())
      if (!queues.has(queue)) forgetPullOffset(state, group, queue)
    const { classic } = group
    if (classic === undefined) continue
    for (const queue of classic.locks.keys()) {
      if (queues.has(queue)) continue
      classic.locks.delete(queue)
      state.rows.touch(classic)
    }
  }
  pruneLosses(state)
}

/** Violated invariants, as sentences. Locks are exempt: one that is granted during a deletion ends with its lease. */
export function danglingFaults({ level, topics, groups, losses }: MachineState): string[] {
  if (level < DANGLING_ROWS_LEVEL) return []
  const faults: string[] = []
  for (const { pullOffsets } of groups.byId.values()) {
    for (const queue of pullOffsets.keys()) {
      if (!topics.queues.has(queue)) faults.push('a stored offset is in a queue that exists')
    }
  }
  for (const id of losses.keys()) {
    if (id !== ALL_GROUPS && !groups.byId.has(id)) faults.push('recorded losses refer to an existing group')
  }
  return faults
}
