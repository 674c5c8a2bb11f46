/** Paces the log writes of users who have neither Pub nor Sub: connects, links and other requests that need no permission. */
import type { Clock } from '../base/ports.ts'
import type { Principal } from './principal.ts'

const PACED_BYTES_PER_SECOND = 16 * 1024
const BURST_MS = 1_000

export class WritePacer {
  readonly #clock: Clock
  /** By user, the time at which the rate covers its writes so far. */
  readonly #paidMono = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  charge({ name, mayPubOrSub }: Principal, bytes: number): void {
    if (mayPubOrSub) return
    const nowMono = this.#clock.mono()
    for (const [user, paidMono] of this.#paidMono) if (paidMono <= nowMono) this.#paidMono.delete(user)
    this.#paidMono.set(name, (this.#paidMono.get(name) ?? nowMono) + (1_000 * bytes) / PACED_BYTES_PER_SECOND)
  }

  mustWait({ name, mayPubOrSub }: Principal): boolean {
    return !mayPubOrSub && (this.#paidMono.get(name) ?? 0) > this.#clock.mono() + BURST_MS
  }
}
