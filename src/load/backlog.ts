/** Links the producer and the consumer of one run: it limits the unconsumed messages, and knows when each was due. */

/** Due times are kept for this many of the latest messages. */
export const TIMED_MESSAGES_MAX = 2 ** 20

export class Backlog {
  readonly #dueAt = new Float64Array(TIMED_MESSAGES_MAX)
  readonly #messagesMax: number
  #messages = 0
  #nextNumber = 0

  constructor(messagesMax: number) {
    this.#messagesMax = messagesMax
  }

  get isFull(): boolean {
    return this.#messages >= this.#messagesMax
  }

  /** The producer has started the next `count` messages. */
  started(count: number, dueAt: number): void {
    this.#messages += count
    for (let n = 0; n < count; n += 1) this.#dueAt[this.#nextNumber++ % TIMED_MESSAGES_MAX] = dueAt
  }

  /** A message of another producer has arrived. Its acknowledgment must not free the place of one of ours. */
  foreign(): void {
    this.#messages += 1
  }

  /** So many messages were acknowledged or given up. A redelivered message is released twice. */
  release(count: number): void {
    this.#messages = Math.max(0, this.#messages - count)
  }

  /** When the message with this number, modulo 2^32, was due; `undefined` if that is no longer known. */
  dueAt(number: number): number | undefined {
    const age = (this.#nextNumber - number) >>> 0
    return age > TIMED_MESSAGES_MAX ? undefined : this.#dueAt[number % TIMED_MESSAGES_MAX]
  }
}
