/**
 * Starts the requests of one event loop turn together. Each HTTP/1 request arrives in a socket read of its own, so
 * `SendMerger` would otherwise have nothing to merge. A larger burst is spread over turns, so that Raft runs in between.
 * The users divide each turn, so that nobody waits behind another's burst.
 */
import { setImmediate } from 'node:timers/promises'
import { fitsShare } from '../../base/access/fair-share.ts'
import { RequestRefused } from '../../rpc/transport/request-refused.ts'

export const STARTS_PER_TURN_MAX = 128
export const UNSTARTED_REQUESTS_MAX = 16_384

export class StartGate {
  /** The waiting requests by user, with the user whose turn is next first. Rule: no list is empty. */
  readonly #waiting = new Map<string, (() => void)[]>()
  #count = 0

  /** Resolves in the order of the user's calls. An empty name has no share. Throws `RequestRefused` if too many wait. */
  wait(user: string = ''): Promise<void> {
    const own = this.#waiting.get(user) ?? []
    if (!fitsShare({ capacity: UNSTARTED_REQUESTS_MAX, total: this.#count }, user === '' ? 0 : own.length))
      throw new RequestRefused('busy', `${this.#count} HTTP requests are waiting to start`)
    this.#waiting.set(user, own)
    if (this.#count++ === 0) void this.#startAll()
    return new Promise((start) => void own.push(start))
  }

  async #startAll(): Promise<void> {
    while (this.#count > 0) {
      await setImmediate()
      this.#startBatch()
    }
  }

  #startBatch(): void {
    let room = STARTS_PER_TURN_MAX
    const portion = Math.ceil(room / this.#waiting.size)
    // The iteration reaches a user again after it has moved to the end.
    for (const [user, own] of this.#waiting) {
      const starts = own.splice(0, Math.min(portion, room))
      for (const start of starts) start()
      this.#waiting.delete(user)
      if (own.length > 0) this.#waiting.set(user, own)
      this.#count -= starts.length
      room -= starts.length
      if (room === 0) return
    }
  }
}
