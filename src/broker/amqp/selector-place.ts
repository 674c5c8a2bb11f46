/** How far the selector of one link has examined a queue, so that the link does not reread the messages that did not match. */
import { NEVER } from '../delivery/verdict.ts'
import type { Position } from '../machine/amqp/positions.ts'

export class SelectorPlace {
  /** The queue's count of offset resets. Another reset invalidates this record, because it brings back unexamined messages. */
  readonly resets: number
  /** The end of the examined offsets. Rule: an unconsumed message below `end` does not match, unless it is in `#due`. */
  end = 0
  /** By offset, the time from which a message must be examined again. */
  readonly #due = new Map<number, number>()

  constructor(resets: number) {
    this.resets = resets
  }

  isLeft(offset: number, now: number): boolean {
    return offset < this.end && (this.#due.get(offset) ?? NEVER) > now
  }

  /**
   * Records an examined message. `dueMs` is 0 if the message may match, and otherwise its expiry time. Rule: all unconsumed
   * messages before `offset` have been noted.
   */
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
