/** Derives dead peers and refusals from connection events. */
import type { NodeId } from '../../base/brand.ts'
import type { Clock } from '../../base/ports.ts'
import type { ConnectionEvent } from './index.ts'
import { PeerFailureDetector } from './peer-failure-detector.ts'

/** A refused peer keeps redialling, so a refusal that has not recurred for this long has expired. */
const REFUSAL_STALE_MS = 10_000

/** The replicated log's handlers for these findings. */
export interface WatchedLog {
  gone(peer: NodeId): void
  unreachable(peer: NodeId): void
  refuse(reason: string): void
}

export class ConnectionMonitor {
  readonly #refusals = new Map<NodeId, { readonly reason: string; readonly mono: number }>()
  readonly #exited = new Set<NodeId>()
  readonly #watch = new PeerFailureDetector()
  readonly #log: WatchedLog
  readonly #clock: Clock

  constructor(log: WatchedLog, clock: Clock) {
    this.#log = log
    this.#clock = clock
  }

  /** Why this member and `peer` refuse each other, in one sentence; empty if they do not. */
  refusalOf(peer: NodeId, isConnected: boolean): string {
    const refusal = this.#refusals.get(peer)
    if (refusal === undefined) return ''
    return isConnected && this.#clock.mono() - refusal.mono > REFUSAL_STALE_MS ? '' : refusal.reason
  }

  /** Whether the peer's process was seen to exit, and has not connected since. Silence does not count. */
  hasExited(peer: NodeId): boolean {
    return this.#exited.has(peer)
  }

  changed(event: ConnectionEvent): void {
    if (this.#watch.sees(event)) {
      this.#exited.add(event.peer)
      this.#log.gone(event.peer)
    }
    if (event.type === 'up') {
      this.#exited.delete(event.peer)
      this.#refusals.delete(event.peer)
      return
    }
    if (event.type === 'refused') {
      this.#refusals.set(event.peer, { reason: event.reason, mono: this.#clock.mono() })
      if (event.refused === 'own' && event.folderRefused) this.#log.refuse(event.reason)
      return
    }
    const lost = event.type === 'down' && event.channel === 'raft' && event.direction === 'out'
    if (lost) this.#log.unreachable(event.peer)
  }
}
