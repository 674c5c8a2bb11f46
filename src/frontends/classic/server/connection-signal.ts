/** The signal that all requests of a connection share. Unlike an `Aborter`, it stays cheap with thousands of waiting pulls. */
import { BrokerError } from '../../../base/errors.ts'
import type { Signal } from '../../../base/signal.ts'

export class ConnectionSignal implements Signal {
  aborted = false
  reason: BrokerError | undefined
  readonly #listeners = new Set<() => void>()

  addEventListener(_type: 'abort', listener: () => void): void {
    if (!this.aborted) this.#listeners.add(listener)
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.delete(listener)
  }

  abort(): void {
    this.aborted = true
    this.reason ??= new BrokerError('CANCELLED', 'the client is gone, or the member stops')
    for (const listener of this.#listeners) listener()
    this.#listeners.clear()
  }
}
