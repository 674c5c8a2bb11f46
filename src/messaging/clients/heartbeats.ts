/**
 * Reports to the leader the liveness of clients whose calls this member answers locally, because any call on any member
 * proves that a client is alive. Reports are rate-limited for each client.
 */
import type { Clock } from '../../base/ports.ts'
import type { Client } from '../caller.ts'

const REPORT_INTERVAL_MS = 15_000
const CLIENTS_MAX = 50_000

export class Heartbeats {
  readonly #clock: Clock
  readonly #report: (client: Client) => void
  /** The time of the last report, by client id. */
  #reportedMono = new Map<string, number>()

  constructor(clock: Clock, report: (client: Client) => void) {
    this.#clock = clock
    this.#report = report
  }

  seen(client: Client): void {
    const now = this.#clock.mono()
    const last = this.#reportedMono.get(client.clientId)
    if (last !== undefined && now - last < REPORT_INTERVAL_MS) return
    // Clearing the map is rare, and costs only one extra call per client.
    if (this.#reportedMono.size >= CLIENTS_MAX) this.#reportedMono = new Map()
    this.#reportedMono.set(client.clientId, now)
    this.#report(client)
  }
}
