/** Applies the commands that start, advance and stop forwards. */
import { viewOf } from '../../../base/bytes.ts'
import { countOutside, NO_GAPS, skipGap } from '../../../base/gaps.ts'
import { FORWARDS_MAX } from '../../../base/limits.ts'
import type { Reply } from '../commands.ts'
import { beforeNewReader } from '../retention/first-reader.ts'
import type { Forward, StartForward, StopForward } from './forward-commands.ts'
import { forwardFault, TopicForward } from './forwards.ts'
import { queueOf } from '../queue/queue-choice.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import { orderHashOf, TYPED_VERSION } from '../queue/stored-message.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_NORMAL, type Topic } from '../catalog/topics.ts'

/** Fixes the start positions of a forward. An existing forward continues unchanged. */
export function startForward(state: MachineState, command: StartForward): Reply {
  const { forwards, rows } = state
  const from = state.topics.byId.get(command.from)
  const to = state.topics.byId.get(command.to)
  if (from === undefined || to === undefined) return refused('TOPIC_NOT_FOUND', 'a topic does not exist')
  if (forwards.find(from.id, to.id) !== undefined) return DONE
  const fault = forwardFault(from, to)
  if (fault !== undefined) return refused('ILLEGAL_OPERATION', fault)
  if (forwards.leads(to.id, from.id)) {
    return refused(
      'ILLEGAL_OPERATION',
      `${to.name} leads back to ${from.name}: messages would go round for ever`,
    )
  }
  if (forwards.all.size >= FORWARDS_MAX) {
    return refused('LIMIT_REACHED', `${FORWARDS_MAX} topics are forwarded already: stop one first`)
  }
  const forward = new TopicForward(from.id, to.id, state.now)
  beforeNewReader(state, from)
  for (const { queue, minOffset, nextOffset, unowned } of from.queueList) {
    forward.places.set(queue, command.start === 'earliest' ? minOffset : nextOffset)
    unowned?.receiveFrom(rows, -to.id, forward.place(queue))
  }
  forwards.all.add(forward)
  rows.touch(forward)
  state.markCatalogChanged()
  return DONE
}

/** Applies atomically, and only if all start positions match. `bodyPosition` is the log position of the body. */
export function forward(state: MachineState, command: Forward, bodyPosition: number): Reply {
  const known = state.forwards.find(command.from, command.to)
  const to = state.topics.byId.get(command.to)
  const fits = command.parts.every(({ queue, start, end }) => {
    const { topicId, nextOffset = 0 } = state.topics.queues.get(queue) ?? {}
    return topicId === command.from && known?.place(queue) === start && start < end && end <= nextOffset
  })
  if (known === undefined || to === undefined || !fits) return { type: 'changedMeanwhile' }
  let passed = 0
  for (const { queue, start, end } of command.parts) {
    // The messages of a gap were counted as missed when it was cut.
    const gaps = state.topics.queues.get(queue)?.gaps ?? NO_GAPS
    known.places.set(queue, skipGap(gaps, end))
    passed += countOutside(gaps, start, end)
  }
  let position = bodyPosition + messagesAt(command)
  for (const message of command.messages) {
    append(state, to, message, position)
    position += message.byteLength
  }
  known.forwarded += command.messages.length
  known.missed += Math.max(0, passed - command.messages.length)
  state.rows.touch(known)
  if (command.messages.length === 0) return DONE
  state.rows.touch(to)
  state.arrived.add(to.id)
  return DONE
}

function append(state: MachineState, to: Topic, message: Uint8Array, position: number): void {
  const view = viewOf(message)
  const type = view.getUint8(0) === TYPED_VERSION ? view.getUint8(1) : MESSAGE_TYPE_NORMAL
  const orderHash = type === MESSAGE_TYPE_FIFO ? orderHashOf(view.getUint32(56)) : 0
  const queue = queueOf(to, type, view, 0)
  queue.append(state.rows, position, message.byteLength, view.getUint32(16), 0, orderHash)
  to.sent.add(state.now, 1, message.byteLength)
  state.observer?.stored(to.id, type, message.byteLength)
}

/** Idempotent. */
export function stopForward(state: MachineState, { from, to }: StopForward): Reply {
  const known = state.forwards.find(from, to)
  if (known !== undefined) end(state, known)
  return DONE
}

/** Stops all forwards from and to a topic that is being deleted. */
export function endForwardsOf(state: MachineState, topic: Topic): void {
  for (const known of state.forwards.all) {
    if (known.from === topic.id || known.to === topic.id) end(state, known)
  }
}

function end(state: MachineState, known: TopicForward): void {
  state.forwards.all.delete(known)
  for (const { unowned } of state.topics.byId.get(known.from)?.queueList ?? [])
    unowned?.forget(state.rows, -known.to)
  // A forward between the same topics may start before the deletion is written.
  state.rows.expectKeysAgain()
  state.rows.remove(known)
  state.markCatalogChanged()
}

/** The offset of the first message in the body: after two topic ids, two counts and 20 bytes for each part. */
function messagesAt({ parts }: Forward): number {
  return 16 + 20 * parts.length
}
