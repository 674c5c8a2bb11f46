/**
 * The streams that the server closed before the client did. Frames still in flight on them are not client errors (RFC
 * 9113 section 5.1, closed). Only the most recent are remembered, which covers more than one round trip.
 */
const STREAMS_MAX = 4096

export class EndedEarly {
  readonly #streamIds = new Set<number>()

  add(streamId: number): void {
    this.#streamIds.add(streamId)
    if (this.#streamIds.size <= STREAMS_MAX) return
    for (const oldest of this.#streamIds) {
      this.#streamIds.delete(oldest)
      return
    }
  }

  has(streamId: number): boolean {
    return this.#streamIds.has(streamId)
  }
}
