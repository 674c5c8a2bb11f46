/**
 * Sends clients to other members when this one has been without a leader for longer than an election takes: it may
 * be the only one that hears nobody, and the others go on. Clients with several addresses, or a name or a balancer
 * that stands for several members, connect elsewhere; who has nowhere else to go comes back, and
 * its calls wait for a leader as before. A member that its group refuses for good sends them away at once.
 */
import type { Clock } from '../base/ports.ts'
import type { Cluster } from './cluster.ts'

const FIRST_MS = 2_000
/** Those that came back are sent away again, each time after twice as long. */
const PAUSE_MS_MAX = 60_000

export interface DrainOptions {
  readonly cluster: Pick<Cluster, 'leaderPlace' | 'leaderChange'>
  readonly clock: Clock
  /** Tells all clients that are connected now to go elsewhere. */
  readonly sendAway: () => void
}

/** Runs until the signal aborts. */
export async function drainClients(options: DrainOptions, signal: AbortSignal): Promise<void> {
  const { cluster, clock, sendAway } = options
  let pauseMs = FIRST_MS
  let isRefused = false
  while (!signal.aborted) {
    const changed = new AbortController()
    const waiting = AbortSignal.any([signal, changed.signal])
    const change = cluster.leaderChange(waiting).then(
      () => changed.abort(),
      () => undefined,
    )
    const place = cluster.leaderPlace()
    if (place === 'here' || place === 'elsewhere') {
      pauseMs = FIRST_MS
      await change
      continue
    }
    if (place === 'never' && !isRefused) {
      isRefused = true
      sendAway()
    }
    const isOver = await clock.sleep(pauseMs, waiting).then(
      () => true,
      () => false,
    )
    changed.abort()
    if (!isOver) continue
    sendAway()
    pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)
  }
}
