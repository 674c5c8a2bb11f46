/**
 * A lightweight `AbortController` and `AbortSignal`, for calls that are created thousands of times a second. It has
 * none of the event machinery of `EventTarget`.
 */

/** The subset of `AbortSignal` that callees use. */
export interface Signal {
  readonly aborted: boolean
  /** The argument of `abort`. */
  readonly reason: unknown
  /** `listener` is called once on abort, and never if the signal has already aborted. */
  addEventListener(type: 'abort', listener: () => void, options?: { readonly once: true }): void
  removeEventListener(type: 'abort', listener: () => void): void
}

/** Keeps no listeners, so any number of calls can share it. */
export const NEVER_ABORTED: Signal = {
  aborted: false,
  reason: undefined,
  addEventListener: () => undefined,
  removeEventListener: () => undefined,
}

/** The owner aborts through this class; other code sees only the `Signal`. */
export class Aborter implements Signal {
  #aborted = false
  #reason: unknown
  #listeners: readonly (() => void)[] = NO_LISTENERS

  get aborted(): boolean {
    return this.#aborted
  }

  get reason(): unknown {
    return this.#reason
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    if (!this.#aborted) this.#listeners = [...this.#listeners, listener]
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners = this.#listeners.filter((other) => other !== listener)
  }

  /** Only the first call has an effect. */
  abort(reason: Error): void {
    if (this.#aborted) return
    this.#aborted = true
    this.#reason = reason
    for (const listener of this.#listeners) {
      // An earlier listener may have removed this one.
      if (this.#listeners.includes(listener)) listener()
    }
    this.#listeners = NO_LISTENERS
  }
}

const NO_LISTENERS: readonly (() => void)[] = []
