/** Machines whose counters stand just below a boundary, as after years of use. */
import type { LogIndex, QueueOffset } from '../../../../src/base/brand.ts'
import { QUEUE_PAGE_POINTERS } from '../../../../src/base/limits.ts'
import type { BrokerMachine } from '../../../../src/broker/machine/machine.ts'
import type { MachineState } from '../../../../src/broker/machine/state.ts'
import type { Harness } from './harness.ts'

export function stateOf(machine: BrokerMachine): MachineState {
  return Reflect.get(machine, 'state') as MachineState
}

/** Moves the log index, the log position and the empty rings to just below `boundary`, and all empty queues to it. */
export function age(harness: Harness, boundary: number): void {
  const state = stateOf(harness.machine)
  state.appliedIndex = (boundary - 3) as LogIndex
  harness.skipTo(boundary - 100)
  const offset = (boundary - QUEUE_PAGE_POINTERS) as QueueOffset
  for (const { ring } of [state.dedupe, state.requests, state.ended]) {
    if (ring.head === 0) ring.head = ring.tail = offset
  }
  for (const queue of state.topics.queues.values()) {
    queue.minOffset = queue.released = queue.keptFrom = queue.nextOffset = offset
    state.rows.touch(queue)
  }
  for (const group of state.groups.byId.values()) {
    for (const consumer of group.consumers.values()) {
      consumer.cursor = consumer.settled = offset
      state.rows.touch(consumer)
    }
  }
}

/** Appends full pages to an empty queue. With `sinceSeconds` the pointers are late, and their positions descend to 1. */
export function fillQueue(machine: BrokerMachine, queue: number, pages: number, sinceSeconds = 0): void {
  const { topics, rows } = stateOf(machine)
  const found = topics.queues.get(queue)
  for (let left = pages * QUEUE_PAGE_POINTERS; left > 0; left--)
    found?.append(rows, sinceSeconds > 0 ? left : 1, 1, 0, sinceSeconds)
}
