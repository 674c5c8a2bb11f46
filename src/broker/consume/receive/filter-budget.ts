/**
 * Charges the planning of a list of receivers or watchers to the member's scheduler, because planning runs their filters.
 *
 * Rule: a list that has never had a filter is planned immediately. Any other list is planned when the scheduler allows it,
 * and has at most one pass queued.
 */
import { assert } from '../../../base/assert.ts'
import type { Owner, Scheduler } from '../../../base/scheduler.ts'
import { ALL_MESSAGES } from '../../filter/tag-filter.ts'
import type { ReceiveRequest } from '../../leader-port.ts'

export class FilterBudget {
  readonly #scheduler: Scheduler
  /** The user of the latest request with a filter. */
  #owner: Owner | undefined
  #isPassQueued = false

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  /** Whether the scheduler may have cut a filter's scan short. */
  get isSpent(): boolean {
    return this.#owner !== undefined && this.#scheduler.isSpent
  }

  get isPassQueued(): boolean {
    return this.#isPassQueued
  }

  /** Notes a request that joins the list. */
  add(request: Pick<ReceiveRequest, 'filter' | 'user'>): void {
    this.#owner = filterOwnerOf(request) ?? this.#owner
  }

  /** Runs a planning pass, unless one is queued already. A queued pass sees the state of the time at which it runs. */
  runPass(pass: () => void): void {
    if (this.#owner === undefined) return pass()
    if (this.#isPassQueued) return
    this.#isPassQueued = true
    this.#scheduler.run(this.#owner, () => {
      assert(this.#isPassQueued, 'a queued pass runs once')
      this.#isPassQueued = false
      pass()
    })
  }

  /** Runs a step that plans, and that no other pass can replace. */
  runStep(step: () => void): void {
    if (this.#owner === undefined) step()
    else this.#scheduler.run(this.#owner, step)
  }
}

/** The owner that the request's filter is charged to; `undefined` without a filter. */
export function filterOwnerOf({ filter, user }: Pick<ReceiveRequest, 'filter' | 'user'>): Owner | undefined {
  return filter === ALL_MESSAGES ? undefined : (user ?? '')
}
