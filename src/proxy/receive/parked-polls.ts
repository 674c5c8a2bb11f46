/** The polls that wait on this node for messages, so that none holds up a node that stops. */
import type { Clock } from '../../base/ports.ts'
import type { Deadline } from '../../routing/deadline.ts'

/** Messages for a poll that began so shortly before may be on their way to it: nobody else would get them for long. */
const YOUNG_MS = 100

export class ParkedPolls {
  readonly #clock: Pick<Clock, 'mono' | 'timer'>
  /** And since when. */
  readonly #waiting = new Map<Deadline, number>()
  #isOver = false

  constructor(clock: Pick<Clock, 'mono' | 'timer'>) {
    this.#clock = clock
  }

  /** Takes over the time of a poll until it `leaves`. It ends at once when the node stops already. */
  enter(patience: Deadline): void {
    if (this.#isOver) patience.abandon()
    else this.#waiting.set(patience, this.#clock.mono())
  }

  leave(patience: Deadline): void {
    this.#waiting.delete(patience)
  }

  /**
   * Ends all polls, young ones a moment later, and each that still comes: they are answered as if their time were over.
   */
  end(): void {
    this.#isOver = true
    this.#endThoseOf(this.#clock.mono() - YOUNG_MS)
    if (this.#waiting.size > 0) this.#clock.timer(YOUNG_MS, () => this.#endThoseOf(Number.POSITIVE_INFINITY))
  }

  #endThoseOf(latestMono: number): void {
    for (const [patience, since] of this.#waiting) {
      if (since > latestMono) continue
      this.#waiting.delete(patience)
      patience.abandon()
    }
  }
}
