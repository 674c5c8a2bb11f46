/**
 * The offsets that queries find: those that are present in a queue, and the earlier ones that a consumer group holds in flight
 * or parked. Pure.
 */
import { queueOffset } from '../../base/brand.ts'
import { isInGap, presentCount, skipGap } from '../../base/gaps.ts'
import type { GroupId, QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { QueueView } from '../machine/view.ts'

/** A search that has passed this many ended messages discards the cached offsets. */
const ENDED_MAX = 1_024

/** Only a rise of the minimum adds held messages below it, so both lists remain supersets until then. */
interface Held {
  readonly minOffset: number
  readonly groupIds: readonly GroupId[]
  /** Ascending. Listed on first use. */
  offsets: Float64Array | undefined
}

export class RetainedOffsets {
  readonly #view: MachineView
  readonly #held = new WeakMap<QueueView, Held>()

  constructor(view: MachineView) {
    this.#view = view
  }

  has(number: QueueNumber, offset: number): boolean {
    const queue = this.#view.queue(number)
    if (queue === undefined) return false
    if (offset >= queue.minOffset) return !isInGap(queue.gaps, offset)
    return this.#view.isStranded(number, queueOffset(offset), this.#heldIn(queue).groupIds)
  }

  /** The first retained offset from `start` on. It can be the end of the queue. */
  firstFrom(number: QueueNumber, start: number): number {
    const queue = this.#view.queue(number)
    if (queue === undefined) return start
    if (start >= queue.minOffset) return skipGap(queue.gaps, start)
    return this.#nearestHeld(queue, start, 1) ?? queue.minOffset
  }

  /** The end of the retained offsets before `end`; 0 if there is none. */
  endBefore(number: QueueNumber, end: number): number {
    const queue = this.#view.queue(number)
    if (queue === undefined) return 0
    if (end > queue.minOffset)
      return queue.gaps.find((gap) => gap.start < end && end <= gap.end)?.start ?? end
    return (this.#nearestHeld(queue, end, -1) ?? -1) + 1
  }

  /** An upper bound of the retained messages from `start` on. */
  countFrom(queue: QueueView, start: number): number {
    if (start >= queue.minOffset) return presentCount(queue, start)
    const offsets = this.#offsetsIn(queue)
    return offsets.length - countBelow(offsets, start) + presentCount(queue)
  }

  /** The first held offset from `bound` on, or with a `step` of -1 the last one before it. */
  #nearestHeld(queue: QueueView, bound: number, step: 1 | -1): number | undefined {
    const offsets = this.#offsetsIn(queue)
    const first = countBelow(offsets, bound) + Math.min(0, step)
    for (let ended = 0; ; ended++) {
      const offset = offsets[first + step * ended]
      if (offset === undefined || this.has(queue.queue, offset)) return offset
      if (ended === ENDED_MAX) this.#held.delete(queue)
    }
  }

  #offsetsIn(queue: QueueView): Float64Array {
    const held = this.#heldIn(queue)
    held.offsets ??= Float64Array.from(
      held.groupIds.flatMap((id) => [...this.#view.strandedIn(id, queue.queue, { withAcked: true })]),
    ).sort()
    return held.offsets
  }

  /** Visits every group once after each trim of the queue, as the trim itself does. */
  #heldIn(queue: QueueView): Held {
    const known = this.#held.get(queue)
    if (known?.minOffset === queue.minOffset) return known
    const groupIds = Array.from(this.#view.groups(), ({ id }) => id).filter(
      (id) => this.#view.strandedIn(id, queue.queue, { withAcked: true }).next().done !== true,
    )
    const held = { minOffset: queue.minOffset, groupIds, offsets: undefined }
    this.#held.set(queue, held)
    return held
  }
}

function countBelow(ascending: Float64Array, bound: number): number {
  let [low, high] = [0, ascending.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((ascending[middle] ?? bound) < bound) low = middle + 1
    else high = middle
  }
  return low
}
