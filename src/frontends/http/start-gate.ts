/**
 * Starts the requests of one event loop turn together. Each HTTP/1 request arrives in a socket read of its own, so
 * `SendMerger` would otherwise have nothing to merge. A larger burst is spread over turns, so that Raft runs in between.
 */
import { setImmediate } from 'node:timers/promises'
import { RequestRefused } from '../../rpc/transport/request-refused.ts'

export const STARTS_PER_TURN_MAX = 128
export const UNSTARTED_REQUESTS_MAX = 16_384

export class StartGate {
  /** Resolves when the newest batch of requests may start. */
  #batch: Promise<void> = Promise.resolve()
  #room = 0
  #batchCount = 0

  /** Resolves in the order of the calls. Throws `RequestRefused` if too many wait. */
  wait(): Promise<void> {
    if (this.#room === 0) {
      if (this.#batchCount * STARTS_PER_TURN_MAX >= UNSTARTED_REQUESTS_MAX)
        throw new RequestRefused('busy', `${UNSTARTED_REQUESTS_MAX} HTTP requests are waiting to start`)
      this.#batch = this.#turnAfter(this.#batch)
      this.#room = STARTS_PER_TURN_MAX
    }
    this.#room--
    return this.#batch
  }

  async #turnAfter(previous: Promise<void>): Promise<void> {
    this.#batchCount++
    await previous
    await setImmediate()
    if (--this.#batchCount === 0) this.#room = 0
  }
}
