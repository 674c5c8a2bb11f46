/** Tracks the long polls that wait on this member, so that they do not delay its shutdown. */
import type { Deadline } from '../../../routing/deadline.ts'

export class ParkedPolls {
  readonly #waiting = new Set<Deadline>()
  #isDraining = false

  /** Tracks a poll's deadline until `leave`. During shutdown, the poll ends immediately. */
  enter(deadline: Deadline): void {
    if (this.#isDraining) deadline.abandon()
    else this.#waiting.add(deadline)
  }

  leave(deadline: Deadline): void {
    this.#waiting.delete(deadline)
  }

  /** Ends all current and future polls as if they had timed out. */
  end(): void {
    this.#isDraining = true
    for (const deadline of this.#waiting) deadline.abandon()
  }
}
