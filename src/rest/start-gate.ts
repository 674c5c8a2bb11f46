/**
 * Starts the requests of one event loop turn together. Each HTTP/1 request arrives in a socket read of its own, so
 * `SendMerger` would otherwise have nothing to merge. A larger burst is spread over turns, so that Raft runs in between.
 */
import { setImmediate } from 'node:timers/promises'

export const STARTS_PER_TURN_MAX = 128

export class StartGate {
  /** Resolves when the newest batch of requests may start. */
  #batch: Promise<void> = Promise.resolve()
  #room = 0

  /** Resolves in the order of the calls. */
  wait(): Promise<void> {
    if (this.#room === 0) {
      const batch = this.#batch.then(async () => {
        await setImmediate()
        if (this.#batch === batch) this.#room = 0
      })
      this.#batch = batch
      this.#room = STARTS_PER_TURN_MAX
    }
    this.#room--
    return this.#batch
  }
}
