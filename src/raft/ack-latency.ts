/** Measures how long one peer takes to make entries durable, by timing one append at a time. */
import type { LogIndex } from '../base/brand.ts'

/** Each sample reduces the remembered peak to this share. */
const PEAK_DECAY = 0.75

/** The recent peak of the time from an append to its acknowledgement, in the leader's ticks. */
export class AckLatency {
  /** The last index of the append that is being timed; 0 when none is. */
  #index = 0
  #sentTick = 0
  #peakTicks = 0

  /** An append with entries up to `last` was sent. */
  sent(last: LogIndex, tick: number): void {
    if (this.#index !== 0) return
    this.#index = last
    this.#sentTick = tick
  }

  /** The peer has everything up to `index` on its disk. */
  acknowledged(index: LogIndex, tick: number): void {
    if (this.#index === 0 || index < this.#index) return
    this.#index = 0
    this.#peakTicks = Math.max(tick - this.#sentTick, Math.floor(this.#peakTicks * PEAK_DECAY))
  }

  /** The timed append may be lost, so its delay says nothing about the peer's disk. */
  abandon(): void {
    this.#index = 0
  }

  /** The ticks since the last timed append was sent; 0 while that one is unacknowledged. */
  idleTicks(now: number): number {
    return this.#index === 0 ? now - this.#sentTick : 0
  }

  /** The recent peak, or the age of the unacknowledged append if that is longer. */
  ticks(now: number): number {
    return this.#index === 0 ? this.#peakTicks : Math.max(this.#peakTicks, now - this.#sentTick)
  }
}
