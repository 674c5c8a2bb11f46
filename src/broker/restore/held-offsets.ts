/** Lists the messages that a queue holds, by the same rule in a backup and in a running group. */
import { type QueueOffset, queueOffset } from '../../base/brand.ts'
import { presentRanges } from '../../base/gaps.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'

export class HeldOffsets {
  readonly #view: MachineView
  /** The offsets below the minimum of their queue that a group has in flight or parked. */
  readonly #stranded = new Map<QueueNumber, Set<QueueOffset>>()

  constructor(view: MachineView) {
    this.#view = view
    for (const { queue, offset } of view.stranded())
      this.#stranded.set(queue, (this.#stranded.get(queue) ?? new Set<QueueOffset>()).add(offset))
  }

  /** In ascending order, from `start` on. */
  *of(queue: QueueNumber, start = 0): Generator<QueueOffset> {
    const ranges = presentRanges(this.#view.queue(queue), start)
    yield* [...(this.#stranded.get(queue) ?? [])]
      .filter((offset) => offset >= start)
      .sort((one, other) => one - other)
    for (const range of ranges)
      for (let offset = range.start; offset < range.end; offset++)
        if (!this.#view.redriven(queue).has(offset)) yield queueOffset(offset)
  }
}
