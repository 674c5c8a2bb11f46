/**
 * Simulated time for asynchronous code: runs events in time order, and drains all microtasks after each event. Only
 * events resolve promises, so a run is deterministic regardless of the host.
 */
import { assert } from '../../../src/base/assert.ts'
import { Heap } from './heap.ts'

/** Events with the same time run in insertion order, provided that fewer than this many are pending. */
const SAME_TIME_MAX = 2 ** 20
/** The number of `setImmediate` callbacks scheduled at a time. Microtasks run between any two of them. */
const TURNS = 32

/** An event queue with time in microseconds. */
export class Scheduler {
  readonly #events = new Heap<() => void>()
  #added = 0
  #now = 0
  #pauses = 0
  /** Continues a `runTo` that met a pause. */
  #continue: (() => void) | undefined
  #failure: { readonly error: unknown } | null = null

  /** Microseconds since the start. */
  get now(): number {
    return this.#now
  }

  /** Schedules `run` at `time`, or now if that has passed, after the events already scheduled for that time. */
  at(time: number, run: () => void): void {
    const when = Math.max(Math.ceil(time), this.#now)
    this.#events.push(when * SAME_TIME_MAX + (this.#added++ % SAME_TIME_MAX), run)
  }

  /** Aborts the current run: `runTo` rejects with the first error passed here. */
  fail(error: unknown): void {
    this.#failure ??= { error }
  }

  /** Runs no event during real I/O, so that its duration cannot affect the run. */
  paused<T>(work: () => Promise<T>): Promise<T> {
    this.#addPauses(1)
    return work().finally(() => this.#addPauses(-1))
  }

  /** Within `paused`, runs work that needs simulated time. */
  resumed<T>(work: () => Promise<T>): Promise<T> {
    this.#addPauses(-1)
    return work().finally(() => this.#addPauses(1))
  }

  #addPauses(count: number): void {
    this.#pauses += count
    this.#continue?.()
    this.#continue = undefined
  }

  /** Runs all events up to `end`. Rejects if an event throws or `fail` is called. */
  runTo(end: number): Promise<void> {
    return new Promise((resolve, reject) => {
      let turnsLeft = 0
      let isDone = false
      const turn = (): void => {
        turnsLeft--
        if (isDone) return
        if (this.#pauses > 0) {
          if (turnsLeft === 0) this.#continue = ask
          return
        }
        if (this.#failure === null && this.#runNext(end)) {
          if (turnsLeft === 0) ask()
          return
        }
        isDone = true
        if (this.#failure === null) resolve()
        else reject(this.#failure.error as Error)
      }
      const ask = (): void => {
        turnsLeft = TURNS
        for (let i = 0; i < TURNS; i++) setImmediate(turn)
      }
      ask()
    })
  }

  #runNext(end: number): boolean {
    const key = this.#events.peekKey()
    const when = key === undefined ? Number.POSITIVE_INFINITY : Math.floor(key / SAME_TIME_MAX)
    if (when > end) {
      this.#now = end
      return false
    }
    assert(when >= this.#now, 'time goes on', { when, now: this.#now })
    this.#now = when
    try {
      this.#events.pop()?.()
    } catch (error) {
      this.fail(error)
    }
    return true
  }
}
