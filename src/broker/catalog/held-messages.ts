/** The messages that consumer groups have in flight or parked below the minimum of their queue, as operators see them. */
import type { GroupId, QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'

export class HeldMessages {
  readonly #view: MachineView
  readonly #groups: ReadonlyMap<QueueNumber, readonly GroupId[]>

  /** Visits every position once. Valid until the next entry. */
  constructor(view: MachineView) {
    this.#view = view
    this.#groups = view.strandedGroups()
  }

  countIn(queues: Iterable<QueueNumber>): number {
    let count = 0
    for (const queue of queues) {
      const groupIds = this.#groups.get(queue)
      if (groupIds !== undefined) count += this.#view.heldBelowMinimum(queue, groupIds)
    }
    return count
  }

  /** The `heldMessages` field of a response. It is omitted if the queues have no held message. */
  fieldOf(queues: Iterable<QueueNumber>): { readonly heldMessages?: number } {
    const heldMessages = this.countIn(queues)
    return heldMessages === 0 ? {} : { heldMessages }
  }
}
