/** The rate of a counter as an exponential moving average, as under Mosquitto's `$SYS/broker/load/`. */

const MINUTE_MS = 60_000

export class Load {
  perMinute = 0
  readonly #windowMinutes: number
  readonly #count: () => number
  #sampledCount = 0
  #sampledMono: number

  constructor(windowMinutes: number, count: () => number, nowMono: number) {
    this.#windowMinutes = windowMinutes
    this.#count = count
    this.#sampledMono = nowMono
  }

  /** The growth since the previous sample counts as evenly spread, so the intervals may differ. */
  sample(nowMono: number): void {
    const minutes = (nowMono - this.#sampledMono) / MINUTE_MS
    if (minutes <= 0) return
    const count = this.#count()
    const rate = (count - this.#sampledCount) / minutes
    this.perMinute = rate + (this.perMinute - rate) * Math.exp(-minutes / this.#windowMinutes)
    this.#sampledCount = count
    this.#sampledMono = nowMono
  }
}
