/** Counts the events that Probe.java prints. Pure. */

/** The two kinds of sends and the two consumers. */
export const CLIENTS = ['plain', 'selector', 'concurrent', 'orderly'] as const
export type Client = (typeof CLIENTS)[number]

interface Progress {
  /** The keys that were sent with SEND_OK, or consumed. */
  readonly keys: Set<string>
  lastMs: number
  pauseMsMax: number
  failed: number
}

/** What the clients have seen. Times are milliseconds on one clock. */
export class Tally {
  /** The first error since `reset`. */
  firstError = ''
  readonly #progress = new Map<string, Progress>(
    CLIENTS.map((client) => [client, { keys: new Set(), lastMs: 0, pauseMsMax: 0, failed: 0 }]),
  )

  /** Takes one line. A repeated delivery is no progress, so it does not end a pause. */
  add(line: string, nowMs: number): void {
    const [client = '', outcome, key = ''] = line.split(' ')
    const progress = this.#progress.get(client)
    if (progress === undefined) return
    if (outcome === 'failed') {
      progress.failed++
      this.firstError ||= line
    } else if (!progress.keys.has(key)) {
      progress.keys.add(key)
      progress.pauseMsMax = Math.max(progress.pauseMsMax, nowMs - progress.lastMs)
      progress.lastMs = nowMs
    }
  }

  /** Forgets the failures and pauses so far. */
  reset(nowMs: number): void {
    this.firstError = ''
    for (const progress of this.#progress.values())
      Object.assign(progress, { lastMs: nowMs, pauseMsMax: 0, failed: 0 })
  }

  succeeded(client: Client): number {
    return this.#progress.get(client)?.keys.size ?? 0
  }

  failed(client: Client): number {
    return this.#progress.get(client)?.failed ?? 0
  }

  /** The longest time without progress, including a pause that lasts until `nowMs`. */
  pauseMsMax(client: Client, nowMs: number): number {
    const { pauseMsMax = 0, lastMs = nowMs } = this.#progress.get(client) ?? {}
    return Math.max(pauseMsMax, nowMs - lastMs)
  }

  /** The keys that were sent with SEND_OK. */
  acknowledged(): string[] {
    return [...this.#keysOf('plain'), ...this.#keysOf('selector')]
  }

  /** How many of `keys` one of the consumers has not received. */
  missing(keys: readonly string[]): number {
    return keys.filter((key) => !this.#keysOf('concurrent').has(key) || !this.#keysOf('orderly').has(key))
      .length
  }

  #keysOf(client: Client): ReadonlySet<string> {
    return this.#progress.get(client)?.keys ?? new Set()
  }
}
