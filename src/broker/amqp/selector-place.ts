/** How far the selector of one link has examined a queue, so that it does not read the messages that it left again. */
import { NEVER } from '../delivery/verdict.ts'
import type { Position } from '../machine/amqp/positions.ts'

export class SelectorPlace {
  /** An offset reset brings back messages that the selector has not examined. */
  readonly resets: number
  /** Rule: an unconsumed message before it does not match, unless it is in `#due`. */
  end = 0
  /** By offset, the time from which a message must be examined again. */
  readonly #due = new Map<number, number>()

  constructor(resets: number) {
    this.resets = resets
  }

  isLeft(offset: number, now: number): boolean {
    return offset < this.end && (this.#due.get(offset) ?? NEVER) > now
  }

  /** `dueMs` is 0 for a message that may match, or else its expiry. Rule: every unconsumed one before it was noted. */
  note(offset: number, dueMs: number): void {
    if (dueMs === NEVER) this.#due.delete(offset)
    else this.#due.set(offset, dueMs)
    this.end = Math.max(this.end, offset + 1)
  }

  forgetConsumed(position: Position): void {
    for (const offset of this.#due.keys())
      if (offset < position.cursor && position.claimAt(offset) === undefined) this.#due.delete(offset)
  }
}
