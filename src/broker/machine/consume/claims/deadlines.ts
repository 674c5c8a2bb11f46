/**
 * The times at which claims become visible, across all queues. Only the view uses it. No command's result depends on
 * it, so it may be updated lazily.
 */
import type { Millis } from '../../../../base/brand.ts'
import { ClaimHeap } from './claim-heap.ts'
import type { Claim, Range } from '../consumer.ts'
import type { TopicId } from '../../commands.ts'

/** Finds the next deadline in time proportional to the number of due claims. */
export class Deadlines {
  /** Claims visible after `#askedAfter`, and those pushed since the last query. */
  #later = new ClaimHeap<Claim | Range>()
  /** Claims visible at or before `#askedAfter` that log time has not reached. */
  #due = new ClaimHeap<Claim | Range>()
  #askedAfter = 0

  get isEmpty(): boolean {
    return this.#later.size === 0 && this.#due.size === 0
  }

  push(claim: Claim | Range): void {
    this.#later.push(claim)
  }

  /** Removes the claims that are visible at `now`, and adds their topics to `arrived`. */
  pass(now: Millis, arrived: Set<TopicId>): void {
    if (this.isEmpty) return
    const wake = (claim: Claim | Range): void => void arrived.add(claim.consumer.queue.topicId)
    this.#due.takeUntil(now, wake)
    this.#later.takeUntil(now, wake)
  }

  /** The earliest deadline after `after`, which is not before log time. */
  next(after: Millis): Millis | undefined {
    // The query time can be earlier than the previous one if the clock was set back.
    if (after < this.#askedAfter)
      this.#due.takeUntil(Number.POSITIVE_INFINITY, (claim) => this.#later.push(claim))
    this.#askedAfter = after
    this.#later.takeUntil(after, (claim) => this.#due.push(claim))
    return this.#later.peek()?.visibleAt
  }

  /** Whether the claim's deadline is tracked. For invariant checks only. */
  has(claim: Claim | Range): boolean {
    return this.#later.has(claim) || this.#due.has(claim)
  }
}
