/**
 * Limits how many small claims are in progress. A reply and its acknowledgement cost as much as several messages, so a
 * leader with many active topics serves them in turn, and each reply carries the messages that arrived meanwhile.
 *
 * Rule: a subscription waits only behind claims in progress, for about `COMMITS_MAX` commits at most. No timer is involved.
 */
import { assert } from '../../../base/assert.ts'
import { bytesOf, type Chosen } from '../../delivery/draft.ts'

/** Up to this many small claims never wait. */
export const SMALL_CLAIMS_MIN = 16
/** The limit grows with the queue, so that the whole queue is served in this many commits. */
export const COMMITS_MAX = 8
/** A reply of this size is worth its fixed cost, however few messages it has. */
export const SMALL_REPLY_BYTES_MAX = 64 * 1024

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
    assert(this.#inProgress > 0, 'a subscription waits only behind a claim in progress')
    assert(!this.#deferred.has(subscription), 'a subscription is queued once')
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

  /** A small claim has ended. Calls `resume` for each subscription that leaves the queue; it may start a claim. */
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

/** Whether a reply with these messages has room for more, and would gain from waiting for them. */
export function isSmallReply(chosen: readonly Chosen[], messagesMax: number): boolean {
  return chosen.length < messagesMax && chosen.length > 0 && bytesOf(chosen) < SMALL_REPLY_BYTES_MAX
}
