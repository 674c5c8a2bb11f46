/** Logs that a peer cannot be reached, at a bounded rate, and once that it can be reached again. */
import type { NodeId } from '../../base/brand.ts'
import type { Clock, Logger } from '../../base/ports.ts'

/** Members that start together miss each other briefly, which is not worth a warning. */
export const UNREACHABLE_GRACE_MS = 2_000
export const UNREACHABLE_REPEAT_MS = 30_000

/** One for each peer. */
export class ReachabilityLog {
  readonly #peer: NodeId
  readonly #clock: Clock
  readonly #logger: Logger
  #outage: { readonly startMono: number; warnMono: number; isLogged: boolean } | null = null

  constructor(peer: NodeId, clock: Clock, logger: Logger) {
    this.#peer = peer
    this.#clock = clock
    this.#logger = logger
  }

  /** An attempt to connect to `address` failed. */
  failed(address: string, cause: string): void {
    const now = this.#clock.mono()
    this.#outage ??= { startMono: now, warnMono: now + UNREACHABLE_GRACE_MS, isLogged: false }
    if (now < this.#outage.warnMono) return
    this.#outage.warnMono = now + UNREACHABLE_REPEAT_MS
    this.#outage.isLogged = true
    const forMs = Math.round(now - this.#outage.startMono)
    this.#logger.warn({ peer: this.#peer, address, cause, forMs }, 'peer unreachable')
  }

  connected(address: string): void {
    if (this.#outage?.isLogged === true) {
      const afterMs = Math.round(this.#clock.mono() - this.#outage.startMono)
      this.#logger.warn({ peer: this.#peer, address, afterMs }, 'peer reachable again')
    }
    this.#outage = null
  }
}
