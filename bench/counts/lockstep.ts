/**
 * Runs the clients of this process and the members of a group one at a time, each until it is idle. What arrives in one read,
 * and so what shares a log entry, is then independent of the host's speed and load.
 */
import { setImmediate } from 'node:timers/promises'
import type { Member } from '../../harness/member.ts'
import type { Order } from './probe.ts'
import type { Reading } from './meter.ts'
import { Pipes } from './pipes.ts'

/** The turns of the event loop that a client library may need to react. */
const CLIENT_TURNS = 6
/** The rounds for the work that follows the last response, such as committing an acknowledgement. */
const TRAILING_ROUNDS = 3
const ROUNDS_MAX = 5_000

export interface Metered {
  readonly rounds: number
  /** In the order of the members. */
  readonly readings: readonly Reading[]
}

export class Lockstep {
  readonly #members: Pipes<Order, Reading | null>[]
  #rounds = 0

  /** The members must have loaded `probe.ts`. */
  constructor(members: readonly Member[]) {
    for (const { configFile } of members) Pipes.create(configFile)
    for (const member of members) member.process?.kill('SIGUSR2')
    this.#members = members.map(({ configFile }) => new Pipes(configFile, 'driver'))
    for (const member of this.#members) member.receive()
  }

  /** Runs rounds until `work` has settled. */
  async finish<T>(work: Promise<T>): Promise<T> {
    let roundsLeft = Number.POSITIVE_INFINITY
    const settled = (): void => void (roundsLeft = TRAILING_ROUNDS)
    work.then(settled, settled)
    for (let round = 0; roundsLeft > 0; round++, roundsLeft--) {
      if (round === ROUNDS_MAX) throw new Error('a step does not end; it may wait for a background timer')
      for (let turn = 0; turn < CLIENT_TURNS; turn++) await setImmediate()
      this.#order('turn')
      this.#rounds++
    }
    return work
  }

  async repeat(steps: number, step: () => Promise<unknown>): Promise<void> {
    for (let n = 0; n < steps; n++) await this.finish(step())
  }

  async measure(steps: number, step: () => Promise<unknown>): Promise<Metered> {
    this.#order('start')
    this.#rounds = 0
    await this.repeat(steps, step)
    return { rounds: this.#rounds, readings: this.#order('stop') }
  }

  #order(order: Order): Reading[] {
    return this.#members.flatMap((member) => {
      member.send(order)
      return member.receive() ?? []
    })
  }
}
