/** How groups stand with a message, for people who ask. */
import type { GroupId } from '../primitives.ts'
import type { QueuePlace } from '../fifo/parked.ts'
import type { MachineState } from '../state.ts'
import type { MessageStand } from '../view.ts'

/** `undefined` when the group does not read the queue. Walks the lanes of a fifo group. */
export function messageState(
  state: MachineState,
  groupId: GroupId,
  place: QueuePlace,
): MessageStand | undefined {
  const consumer = state.groups.consumer(groupId, place.queue)
  if (consumer === undefined) return undefined
  const claim = consumer.inFlight.get(place.offset)
  if (claim?.acked === true) return 'done'
  if (claim !== undefined) return claim.visibleAt > state.ledNow ? 'inFlight' : 'visible'
  if (place.offset >= consumer.cursor) return 'waiting'
  for (const { parked } of consumer.book?.lanes.values() ?? []) if (parked.has(place)) return 'waiting'
  return 'done'
}
