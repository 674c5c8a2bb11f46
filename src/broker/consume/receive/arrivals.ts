/**
 * Pulls that wait on the leader for a message in a queue. There is no polling: applying the entry with the message
 * wakes the waiter.
 */
import { assert, broken } from '../../../base/assert.ts'
import { BrokerError, notLeader } from '../../../base/errors.ts'
import { RECEIVERS_PARKED_MAX } from '../../../base/limits.ts'
import type { Clock } from '../../../base/ports.ts'
import type { Signal } from '../../../base/signal.ts'
import type { TopicId } from '../../machine/commands.ts'

interface Waiter {
  isDue(): boolean
  wake(): void
  fail(error: BrokerError): void
}

export class Arrivals {
  readonly #clock: Clock
  readonly #waiting = new Map<TopicId, Set<Waiter>>()
  #parked = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** The number of waiting callers. */
  get parked(): number {
    return this.#parked
  }

  /**
   * Resolves when `isDue` holds after a change of the topic or the catalog, at the monotonic deadline, or when the signal
   * aborts. Throws BUSY if too many callers wait, and NOT_LEADER with outcome `none` if this member loses its leadership.
   */
  wait(topicId: TopicId, untilMono: number, signal: Signal, isDue: () => boolean): Promise<void> {
    if (this.#parked >= RECEIVERS_PARKED_MAX) {
      return Promise.reject(new BrokerError('BUSY', 'too many callers are waiting'))
    }
    if (signal.aborted) return Promise.resolve()
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        cancelTimer()
        signal.removeEventListener('abort', wake)
        this.#remove(topicId, waiter)
      }
      const wake = (): void => {
        leave()
        resolve()
      }
      const fail = (error: BrokerError): void => {
        leave()
        reject(error)
      }
      const waiter: Waiter = { isDue, wake, fail }
      this.#add(topicId, waiter)
      const cancelTimer = this.#clock.timer(Math.max(0, untilMono - this.#clock.mono()), wake)
      signal.addEventListener('abort', wake, { once: true })
    })
  }

  /** Messages arrived in these topics, or a group's position in them changed. */
  arrived(topicIds: Iterable<TopicId>): void {
    if (this.#waiting.size === 0) return
    for (const topicId of topicIds) for (const waiter of this.#of(topicId)) if (waiter.isDue()) waiter.wake()
  }

  /** Any topic may have been closed or deleted, and any group paused. */
  catalogChanged(): void {
    this.arrived(this.#waiting.keys())
  }

  /** Fails every waiter, so that it retries at the new leader. */
  leadershipLost(): void {
    const error = notLeader()
    for (const topicId of this.#waiting.keys()) for (const waiter of this.#of(topicId)) waiter.fail(error)
    assert(this.#parked === 0, 'no waiter outlasts the leadership')
  }

  #of(topicId: TopicId): Iterable<Waiter> {
    return this.#waiting.get(topicId) ?? []
  }

  #add(topicId: TopicId, waiter: Waiter): void {
    const waiting = this.#waiting.get(topicId)
    if (waiting === undefined) this.#waiting.set(topicId, new Set([waiter]))
    else waiting.add(waiter)
    this.#parked++
  }

  #remove(topicId: TopicId, waiter: Waiter): void {
    const waiting = this.#waiting.get(topicId)
    if (waiting?.delete(waiter) !== true) broken('a waiter leaves once')
    if (waiting.size === 0) this.#waiting.delete(topicId)
    this.#parked--
    assert(
      (this.#parked === 0) === (this.#waiting.size === 0),
      'topics are listed exactly while callers wait',
    )
  }
}
