/** Loads the rows of forwards. */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import { BytesError, Reader } from '../../../base/bytes.ts'
import { TopicForward } from './forwards.ts'
import type { FoundRow } from '../rows/load-rows.ts'
import type { MachineState } from '../state.ts'

const KEY_START = 2
const VALUE_START = 1

/** Reads the row of a forward. All topics and queues must be loaded. Throws `BytesError` for an invalid row. */
export function readForwardRow(state: MachineState, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value, VALUE_START)
  const from = state.topics.byId.get(key.uint32())
  const to = state.topics.byId.get(key.uint32())
  if (from === undefined || to === undefined) throw new BytesError('a forward refers to a missing topic')
  const forward = new TopicForward(from.id, to.id, value.uint64() as Millis)
  forward.forwarded = value.uint64()
  forward.missed = value.uint64()
  for (let left = value.uint32(); left > 0; left--) {
    const queue = state.topics.queues.get(value.uint32())
    const offset = value.uint64() as QueueOffset
    if (queue?.topicId !== from.id || offset > queue.nextOffset) {
      throw new BytesError('the position of a forward does not match its queue')
    }
    forward.places.set(queue.queue, offset)
  }
  key.end()
  value.end()
  state.forwards.all.add(forward)
  state.rows.restore(forward, row.key, row.value)
}
