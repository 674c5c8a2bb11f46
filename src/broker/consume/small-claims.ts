/**
 * Limits how many small claims are in progress. A reply and its acknowledgement cost as much as several messages, so a
 * leader with many active topics serves them in turn, and each reply carries the messages that arrived meanwhile.
 *
 * No timer is involved: a subscription waits only behind claims in progress, for about `COMMITS_MAX` commits at most.
 */
import { assert } from '../../base/assert.ts'

/** Up to this many small claims never wait. */
export const SMALL_CLAIMS_MIN = 16
/** The limit grows with the queue, so that the whole queue is served in this many commits. */
export const COMMITS_MAX = 8

export class SmallClaims<Subscription> {
  /** In the order of arrival. Rule: empty unless a claim is in progress. */
  readonly #deferred = new Set<Subscription>()
  #inProgress = 0
  /** Grows with the queue, and falls back only when the queue is empty, so that its tail is served as fast as its head. */
  #limit = SMALL_CLAIMS_MIN

  /** Whether a subscription that is not queued may start a small claim now. */
  get isOpen(): boolean {
    return this.#deferred.size === 0 && this.#inProgress < SMALL_CLAIMS_MIN
  }

  isDeferred(subscription: Subscription): boolean {
    return this.#deferred.has(subscription)
  }

  defer(subscription: Subscription): void {
    if (this.#deferred.size === 0) this.#limit = SMALL_CLAIMS_MIN
    this.#deferred.add(subscription)
    this.#limit = Math.max(this.#limit, this.#deferred.size / COMMITS_MAX)
  }

  /** Removes a subscription from the queue. False if it was not queued. */
  cancel(subscription: Subscription): boolean {
    return this.#deferred.delete(subscription)
  }

  started(): void {
    this.#inProgress++
  }

  /** A small claim has ended. Calls `resume` for each subscription whose turn has come; it may start a claim. */
  ended(resume: (subscription: Subscription) => void): void {
    assert(this.#inProgress > 0, 'a claim is in progress')
    this.#inProgress--
    for (const subscription of this.#deferred) {
      if (this.#inProgress >= this.#limit) return
      this.#deferred.delete(subscription)
      resume(subscription)
    }
  }
}
