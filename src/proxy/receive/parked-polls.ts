/** Tracks the long polls that wait on this member, so that they do not delay its shutdown. */
import type { Clock } from '../../base/ports.ts'
import type { Deadline } from '../../routing/deadline.ts'

/** A poll this recent may have messages in transit. Ending it would leave them invisible to other consumers. */
const YOUNG_MS = 100

export class ParkedPolls {
  readonly #clock: Pick<Clock, 'mono' | 'timer'>
  /** The monotonic start time of each poll. */
  readonly #waiting = new Map<Deadline, number>()
  #isOver = false

  constructor(clock: Pick<Clock, 'mono' | 'timer'>) {
    this.#clock = clock
  }

  /** Tracks a poll's deadline until `leave`. During shutdown, the poll ends immediately. */
  enter(deadline: Deadline): void {
    if (this.#isOver) deadline.abandon()
    else this.#waiting.set(deadline, this.#clock.mono())
  }

  leave(deadline: Deadline): void {
    this.#waiting.delete(deadline)
  }

  /** Ends all current and future polls as if they had timed out. Recent ones get `YOUNG_MS` more. */
  end(): void {
    this.#isOver = true
    this.#endThoseOf(this.#clock.mono() - YOUNG_MS)
    if (this.#waiting.size > 0) this.#clock.timer(YOUNG_MS, () => this.#endThoseOf(Number.POSITIVE_INFINITY))
  }

  #endThoseOf(latestMono: number): void {
    for (const [deadline, since] of this.#waiting) {
      if (since > latestMono) continue
      this.#waiting.delete(deadline)
      deadline.abandon()
    }
  }
}
