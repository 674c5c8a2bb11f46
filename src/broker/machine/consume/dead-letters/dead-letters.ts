/** Moves exhausted messages, and those that a receiver gives up on, to their group's dead letter topic as pointers. */
import type { DeadLetter, Pointer, Reply } from '../../commands.ts'
import { REQUEST_KINDS } from '../../dedupe/request-window.ts'
import type { ForwardDead } from '../consume-commands.ts'
import type { Claim } from '../consumer.ts'
import type { Group } from '../../catalog/groups.ts'
import { endClaim } from '../claims/claim-ownership.ts'
import { deadLetterTopic } from '../../catalog/topic-lifecycle.ts'
import { LEGACY_CLAIMS } from '../legacy.ts'
import { countLoss } from '../../retention/losses.ts'
import { heldDelivery, isOfNow } from '../claims/pop.ts'
import { DONE, type MachineState, refused } from '../../state.ts'
import { collect } from '../../amqp/common-dead-letters.ts'

/**
 * Moves the listed messages that are visible and exhausted, and skips the rest. It also skips a message below the
 * rising floor: that must be moved up first, and its new position then overrides the listed one. A claim on bytes
 * below the floor itself is dropped as a loss, whatever its state.
 */
export function deadLetter(state: MachineState, command: DeadLetter): Reply {
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
  const consumer = group.consumers.get(command.queue)
  for (const item of command.items) {
    const { offset } = item
    const held = consumer?.inFlight.get(offset)
    if (held === undefined) continue
    const { position, size, tagHash } = held.consumer.queue.moved.get(offset) ?? item
    if (endIfUnreadable(state, held, position)) continue
    if (held.visibleAt > state.timeWithLeader || !held.exhausted) continue
    // Within a lane, earlier messages must be consumed first.
    if (held.lane !== undefined && held.lane.open[0] !== held) continue
    if (position < state.rising) continue
    moveToDeadLetters(state, group, held, { position, size, tagHash })
  }
  return DONE
}

/**
 * Moves the message that the receipt's delivery holds. If it is no longer in flight, it was acked or dead-lettered.
 * The reply is success in that case too, because receivers retry until they get one.
 */
export function forwardDead(state: MachineState, command: ForwardDead): Reply {
  const { receipt, request } = command
  const kind = REQUEST_KINDS.forwardDead
  const repeat = state.requests.find(request, kind, state.timeWithLeader)
  if (repeat >= 0) return { type: 'acked', valid: [state.requests.doneAnswer(repeat)] }
  const group = state.groups.byId.get(receipt.groupId)
  const consumer = group?.consumers.get(receipt.queue)
  let valid = false
  if (group !== undefined && consumer !== undefined) {
    const held = heldDelivery(state, receipt)
    const isConsumed = !consumer.inFlight.has(receipt.offset) && receipt.offset < consumer.cursor
    valid = held !== undefined || (isConsumed && isOfNow(consumer, receipt))
    if (held !== undefined) {
      const pointer = consumer.queue.moved.get(receipt.offset)?.pointer() ?? command.pointer
      if (pointer.position >= state.rising) moveToDeadLetters(state, group, held, pointer)
      else if (!endIfUnreadable(state, held, pointer.position)) {
        return refused('BUSY', 'the message is being moved; try again')
      }
    }
  }
  state.requests.rememberDone(request, kind, state.timeWithLeader, valid)
  return { type: 'acked', valid: [valid] }
}

/** A message whose bytes are below the floor can be neither delivered nor moved, so its claim would never end. */
function endIfUnreadable(state: MachineState, held: Claim, position: number): boolean {
  const legacy = LEGACY_CLAIMS[state.level]
  if (legacy?.ignoresUnreadable || position >= state.floor) return false
  if (!(legacy?.provesLoss ?? provesLoss)(held, position)) return false
  if (!held.acked) countLoss(state, held.consumer.groupId, 'unacknowledged', 1)
  endClaim(state, held, 'lost')
  return true
}

/** The page may hold a newer position than the leader read. Only a moved row or the placeholder, position 0, proves a loss. */
function provesLoss({ consumer, offset }: Claim, position: number): boolean {
  return position === 0 || consumer.queue.moved.has(offset)
}

function moveToDeadLetters(
  state: MachineState,
  group: Group,
  held: Claim,
  { position, size, tagHash }: Pointer,
): void {
  endClaim(state, held, 'deadLettered')
  const topic = deadLetterTopic(state, group)
  collect(state, topic)
  const { amqp } = state
  const dead = topic.takeQueue()
  const text = amqp.reasons.take({ group: group.id, queue: held.consumer.queue.queue, offset: held.offset })
  if (text !== undefined)
    amqp.reasons.set(amqp.takeId(), { group: 0, queue: dead.queue, offset: dead.nextOffset, text })
  dead.append(state.rows, position, size, tagHash, Math.floor(state.now / 1000))
  state.rows.touch(topic)
  state.arrived.add(topic.id)
  state.observer?.deadLettered(group.id, held.consumer.queue.topicId)
}
