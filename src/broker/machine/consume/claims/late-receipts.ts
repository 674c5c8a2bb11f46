/** Decides whether a delivery whose invisible time has ended can still be acknowledged or changed. */
import { Writer } from '../../../../base/bytes.ts'
import type { Delivery } from '../../commands.ts'
import { REQUEST_KINDS } from '../../dedupe/request-window.ts'
import { REQUEST_KEY_BYTES } from '../../primitives.ts'
import type { MachineState } from '../../state.ts'
import type { Claim } from '../consumer.ts'

/**
 * The claim of a delivery that is still the latest of its message, whatever its deadline. A released claim has no batch. A
 * claim has `repeat` once an earlier message of its lane was delivered again, and ending it then would break the order.
 */
export function latestDelivery(state: MachineState, delivery: Delivery): Claim | undefined {
  const claim = state.groups.consumer(delivery.groupId, delivery.queue)?.inFlight.get(delivery.offset)
  const isLatest = claim?.delivery === delivery.attempt && claim.batch !== undefined && !claim.repeat
  return isLatest ? claim : undefined
}

/**
 * Records a late acknowledgement in the request window. An ended message leaves no row, so a repeat could otherwise not be
 * told from a receipt whose message became a dead letter, or was consumed by another receiver.
 */
export function rememberLateAck(state: MachineState, delivery: Delivery): void {
  if (!wasAckedLate(state, delivery))
    state.requests.rememberAck(keyOf(delivery), [true], state.timeWithLeader)
}

export function wasAckedLate(state: MachineState, delivery: Delivery): boolean {
  return state.requests.find(keyOf(delivery), REQUEST_KINDS.ack, state.timeWithLeader) >= 0
}

/** u32 group, u32 queue, the low 32 bits of the offset, u32 delivery number. */
function keyOf({ groupId, queue, offset, attempt }: Delivery): Uint8Array {
  const into = new Writer(REQUEST_KEY_BYTES).uint32(groupId).uint32(queue)
  return into
    .uint32(offset >>> 0)
    .uint32(attempt)
    .done()
}
