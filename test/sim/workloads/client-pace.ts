/**
 * Schedules the actions of clients. By default each client pauses after each action (closed loop). At a steady rate,
 * actions become due whether or not the client is served, and the client catches up on its backlog (open loop). A run
 * therefore keeps its rate, with a burst after each leaderless period.
 */
import type { Prng } from '../../../src/base/prng.ts'

/** The combined rate of all clients. */
export interface Steady {
  readonly operationsPerSecond: number
  /** Clients wake together, at multiples of this. */
  readonly roundUnits: number
}

export interface PaceSettings {
  readonly clientCount: number
  /** The mean pause of a client between two actions, unless the rate is steady. */
  readonly pauseUnits: number
  /** `null`: each client pauses after each action. */
  readonly steady: Steady | null
}

/** The retry delay at a steady rate. Without a leader, every client retries. */
const RETRY_UNITS = 80
/** A unit is 10 ms. */
const UNITS_PER_SECOND = 100

export class ClientPace {
  readonly #settings: PaceSettings
  readonly #unit: number
  readonly #round: number
  /** When each client's next action is due. */
  readonly #due: number[] = []

  /** In the caller's time: `unit` is 10 ms, and `round` is the wake-up granularity unless the rate is steady. */
  constructor(settings: PaceSettings, unit: number, round: number) {
    this.#settings = settings
    this.#unit = unit
    this.#round = settings.steady === null ? round : settings.steady.roundUnits * unit
  }

  /** The time of a client's next action. `served`: its previous action succeeded. */
  next(client: number, now: number, served: boolean, prng: Prng): number {
    const { steady, clientCount } = this.#settings
    let time = now
    if (steady === null) time += prng.below(this.#settings.pauseUnits * 2, 1) * this.#unit
    else {
      const pause = Math.round((clientCount * UNITS_PER_SECOND * 2) / steady.operationsPerSecond)
      if (served) this.#due[client] = (this.#due[client] ?? now) + prng.below(pause, 1) * this.#unit
      const pauseUnits = served ? 1 : RETRY_UNITS
      time = Math.max(now + pauseUnits * this.#unit, this.#due[client] ?? 0)
    }
    return Math.ceil(time / this.#round) * this.#round
  }
}
