/** The messages that consumer groups have in flight or parked below the minimum of their queue, as operators see them. */
import type { QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'

export class HeldMessages {
  readonly #view: MachineView
  /** A count visits every group, so only the queues that have such messages are counted. */
  readonly #queues = new Set<QueueNumber>()

  /** Visits every position once. Valid until the next entry. */
  constructor(view: MachineView) {
    this.#view = view
    for (const { queue } of view.stranded()) this.#queues.add(queue)
  }

  countIn(queues: Iterable<QueueNumber>): number {
    let count = 0
    for (const queue of queues) if (this.#queues.has(queue)) count += this.#view.heldBelowMinimum(queue)
    return count
  }

  /** The field of a response, which is absent without any. */
  fieldOf(queues: Iterable<QueueNumber>): { readonly heldMessages?: number } {
    const heldMessages = this.countIn(queues)
    return heldMessages === 0 ? {} : { heldMessages }
  }
}
