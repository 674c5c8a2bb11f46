/**
 * Reports to the leader the liveness of clients whose calls this member answers locally, because any call on any member
 * proves that a client is alive. Reports are rate-limited for each client.
 */
import type { Clock } from '../../base/ports.ts'
import type { Caller } from '../caller.ts'

const TELL_EVERY_MS = 15_000
const CLIENTS_MAX = 50_000

export class Heartbeats {
  readonly #clock: Clock
  readonly #tell: (caller: Caller) => void
  /** The time of the last report, by client id. */
  #told = new Map<string, number>()

  constructor(clock: Clock, tell: (caller: Caller) => void) {
    this.#clock = clock
    this.#tell = tell
  }

  seen(caller: Caller): void {
    const now = this.#clock.mono()
    const last = this.#told.get(caller.clientId)
    if (last !== undefined && now - last < TELL_EVERY_MS) return
    // Clearing the map is rare, and costs only one extra call per client.
    if (this.#told.size >= CLIENTS_MAX) this.#told = new Map()
    this.#told.set(caller.clientId, now)
    this.#tell(caller)
  }
}
