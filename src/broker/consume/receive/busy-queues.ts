/**
 * The queues in which a wait list has claims that are proposed and not yet applied. The group's position in such a queue is
 * unknown, so planners skip it.
 *
 * Rule: a queue has at most one round of claims in progress. The claims of one round may share queues.
 */
import { assert } from '../../../base/assert.ts'
import type { QueueNumber } from '../../machine/commands.ts'

export class BusyQueues {
  readonly #queues = new Set<QueueNumber>()

  get queues(): ReadonlySet<QueueNumber> {
    return this.#queues
  }

  /** Starts a round with the queues of each of its plans. Returns the argument of `release`. */
  occupy(plans: readonly (readonly QueueNumber[])[]): ReadonlySet<QueueNumber> {
    const round = new Set<QueueNumber>()
    for (const queues of plans) for (const queue of queues) round.add(queue)
    assert(round.size > 0, 'a round has a queue')
    const busyCount = this.#queues.size + round.size
    for (const queue of round) this.#queues.add(queue)
    assert(this.#queues.size === busyCount, 'a queue has at most one round of claims in progress')
    return round
  }

  release(round: ReadonlySet<QueueNumber>): void {
    const busyCount = this.#queues.size - round.size
    for (const queue of round) this.#queues.delete(queue)
    assert(this.#queues.size === busyCount, 'a queue is busy until its round ends')
  }
}
