/** The ordering model of one message group or lite topic, for one consumer group. */
import { assert } from '../../../../src/base/assert.ts'

interface Held {
  readonly attempt: number
  /** The claim's deadline, in log time excluding leaderless periods. */
  until: number
}

/** Messages are numbered in log order. */
export class OrderModel {
  readonly #attemptsMax: number
  sent = 0
  /** All messages before this number are consumed. */
  #committed = 0
  /** The next message of the delivery in progress. */
  #next = 0
  readonly #acked = new Set<number>()
  readonly #held = new Map<number, Held>()

  constructor(attemptsMax: number) {
    this.#attemptsMax = attemptsMax
  }

  /** A delivery starts at the first unconsumed message, and only when no message is in flight. */
  begin(now: number): void {
    for (const [number, { until }] of this.#held) {
      assert(until <= now, 'nothing comes while something is held', { number, until, now })
    }
    this.#acked.clear()
    this.#next = this.#committed
  }

  deliver(number: number, attempt: number, until: number): void {
    assert(number === this.#next, 'what is next comes, and nothing else', { number, expected: this.#next })
    assert(number < this.sent, 'what is delivered was sent', { number })
    this.#next++
    this.#acked.delete(number)
    this.#held.set(number, { attempt, until })
  }

  heldBy(number: number, attempt: number, now: number): Held | undefined {
    const held = this.#held.get(number)
    return held?.attempt === attempt && held.until > now ? held : undefined
  }

  ack(number: number, attempt: number, now: number, isValid: boolean): void {
    if (this.heldBy(number, attempt, now) === undefined) return
    assert(isValid, 'who holds a message can ack it', { number })
    this.#end(number)
  }

  /** Dead-letters the message if it is the first unconsumed one, its claim has expired and it has no attempts left. */
  moveToDeadLetters(number: number, now: number): void {
    const held = this.#held.get(number)
    const isOver = held !== undefined && held.until <= now && held.attempt >= this.#attemptsMax
    if (number === this.#committed && isOver) this.#end(number)
  }

  #end(number: number): void {
    this.#held.delete(number)
    this.#acked.add(number)
    while (this.#acked.delete(this.#committed)) this.#committed++
  }
}
