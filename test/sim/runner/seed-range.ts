/** Hands out the consecutive seeds of a run, and tracks where the next run must start. */
import { writeFileSync } from 'node:fs'

export interface SeedBudget {
  readonly first: number
  /** These seeds run however long they take, so a run that gets little CPU time does not pass on little work. */
  readonly count: number
  /** Further seeds start until this time has passed, or until a seed fails. */
  readonly seconds: number
}

export class SeedRange {
  readonly #requiredEnd: number
  readonly #endMs: number
  readonly #nowMs: () => number
  /** The seeds that are running or have failed, in ascending order. */
  readonly #unpassed = new Set<number>()
  #next: number
  #hasFailure = false

  constructor({ first, count, seconds }: SeedBudget, nowMs = (): number => performance.now()) {
    this.#next = first
    this.#requiredEnd = first + count
    this.#nowMs = nowMs
    this.#endMs = nowMs() + seconds * 1000
  }

  get hasTime(): boolean {
    return !this.#hasFailure && this.#nowMs() < this.#endMs
  }

  /** `undefined` when the run is over. */
  take(): number | undefined {
    if (this.#next >= this.#requiredEnd && !this.hasTime) return undefined
    this.#unpassed.add(this.#next)
    return this.#next++
  }

  /** Reports the lowest seed that has not passed to `.ci/run` at once, because a later seed may hang or end the process. */
  finish(seed: number, hasPassed: boolean): void {
    if (hasPassed) this.#unpassed.delete(seed)
    else this.#hasFailure = true
    const [lowest = this.#next] = this.#unpassed
    const file = process.env['NEXT_SEED_FILE']
    if (file !== undefined) writeFileSync(file, String(lowest))
  }
}
