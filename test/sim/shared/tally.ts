/** Counts a run's injected faults and the rare states that it reached, by name. */

const MINUTE_MS = 60_000
const FAULT = 'fault: '

export class Tally {
  readonly #counts = new Map<string, number>()
  /** The minutes of the run with at least one fault. */
  readonly #minutes = new Set<number>()
  readonly #nowMs: () => number

  /** `nowMs` returns simulated time. Only `faultyMs` needs it. */
  constructor(nowMs: () => number = () => 0) {
    this.#nowMs = nowMs
  }

  add(name: string, count = 1): void {
    this.#counts.set(name, this.count(name) + count)
    if (name.startsWith(FAULT)) this.#minutes.add(Math.floor(this.#nowMs() / MINUTE_MS))
  }

  count(name: string): number {
    return this.#counts.get(name) ?? 0
  }

  /** The total length of the minutes with at least one fault, in a run of `simulatedMs`. */
  faultyMs(simulatedMs: number): number {
    let sum = 0
    for (const minute of this.#minutes) sum += Math.min(MINUTE_MS, simulatedMs - minute * MINUTE_MS)
    return sum
  }

  /** Adds the counts of another tally. */
  join(other: Readonly<Record<string, number>>): void {
    for (const [name, count] of Object.entries(other)) this.add(name, count)
  }

  /** All counts, by name. */
  get all(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#counts].sort(([a], [b]) => (a < b ? -1 : 1)))
  }
}
