/** Derives dead peers and refusals from connection events. */
import type { NodeId } from '../../base/brand.ts'
import type { Problem, ProblemCode } from '../../base/health/problems.ts'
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
  readonly #refusals = new Map<NodeId, { readonly problem: Problem; readonly mono: number }>()
  readonly #exited = new Set<NodeId>()
  readonly #failureDetector = new PeerFailureDetector()
  readonly #log: WatchedLog
  readonly #clock: Clock
  #ownRefusalCode: ProblemCode | undefined

  constructor(log: WatchedLog, clock: Clock) {
    this.#log = log
    this.#clock = clock
  }

  /** The code of the first permanent refusal of this member, which is the one that the log keeps. */
  get ownRefusalCode(): ProblemCode | undefined {
    return this.#ownRefusalCode
  }

  /** Why this member and `peer` refuse each other; `undefined` if they do not. */
  refusalOf(peer: NodeId, isConnected: boolean): Problem | undefined {
    const refusal = this.#refusals.get(peer)
    if (refusal === undefined) return undefined
    return isConnected && this.#clock.mono() - refusal.mono > REFUSAL_STALE_MS ? undefined : refusal.problem
  }

  /** Whether the peer's process was seen to exit, and has not connected since. Silence does not count. */
  hasExited(peer: NodeId): boolean {
    return this.#exited.has(peer)
  }

  changed(event: ConnectionEvent): void {
    if (this.#failureDetector.provesExit(event)) {
      this.#exited.add(event.peer)
      this.#log.gone(event.peer)
    }
    if (event.type === 'up') {
      this.#exited.delete(event.peer)
      this.#refusals.delete(event.peer)
      return
    }
    if (event.type === 'refused') {
      const { code = 'other', reason: text, meantFor } = event
      const problem = { code, text, ...(meantFor !== undefined && { memberId: meantFor }) }
      this.#refusals.set(event.peer, { problem, mono: this.#clock.mono() })
      if (event.refused !== 'own' || !event.folderRefused) return
      this.#ownRefusalCode ??= code
      this.#log.refuse(event.reason)
      return
    }
    const lost = event.type === 'down' && event.channel === 'raft' && event.direction === 'out'
    if (lost) this.#log.unreachable(event.peer)
  }
}
