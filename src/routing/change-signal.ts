/** A notification that any number of callers can wait for. */
import type { Signal } from '../base/signal.ts'

export class ChangeSignal {
  #waiting = new Set<() => void>()

  /** Resolves at the next `notify`. Rejects with the signal's reason. */
  next(signal: Signal): Promise<void> {
    return new Promise((resolve, reject) => {
      const wake = (): void => {
        signal.removeEventListener('abort', onAbort)
        resolve()
      }
      const onAbort = (): void => {
        this.#waiting.delete(wake)
        reject(signal.reason as Error)
      }
      if (signal.aborted) return onAbort()
      signal.addEventListener('abort', onAbort, { once: true })
      this.#waiting.add(wake)
    })
  }

  notify(): void {
    const waiting = this.#waiting
    this.#waiting = new Set()
    for (const wake of waiting) wake()
  }
}
