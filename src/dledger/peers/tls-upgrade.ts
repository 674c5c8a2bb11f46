/**
 * Moves plaintext connections to TLS in mode `prefer`. A trial connection must first succeed, so that a wrong
 * certificate or a peer without TLS never interrupts a working connection.
 */
import type { NodeId } from '../../base/brand.ts'
import type { Prng } from '../../base/prng.ts'
import type { PeerHandlers, PeerTransportOptions } from './api.ts'
import type { Dialer } from './dialer.ts'
import { probePeer } from './probe.ts'

/** Failed trials are this many of the longest redial pauses apart. */
const PAUSES_PER_ATTEMPT = 5

export class TlsUpgrade {
  readonly #options: PeerTransportOptions
  readonly #handlers: PeerHandlers
  readonly #prng: Prng
  /** When each peer may be tried again; infinite during a trial. */
  readonly #dueMono = new Map<NodeId, number>()
  /** The last failure that was logged for each peer. */
  readonly #logged = new Map<NodeId, string>()

  constructor(options: PeerTransportOptions, handlers: PeerHandlers, prng: Prng) {
    this.#options = options
    this.#handlers = handlers
    this.#prng = prng
  }

  /** Starts the trials that are due. */
  tick(dialers: readonly Dialer[]): void {
    const tls = this.#options.tls?.()
    if (tls?.mode !== 'prefer') return
    const { clock } = this.#options
    for (const { peer, address, up } of dialers) {
      if (up === null || up.isTls || clock.mono() < (this.#dueMono.get(peer.id) ?? 0)) continue
      this.#dueMono.set(peer.id, Number.POSITIVE_INFINITY)
      const strict: PeerTransportOptions = { ...this.#options, tls: () => ({ ...tls, mode: 'required' }) }
      const own = dialers.filter((dialer) => dialer.peer.id === peer.id)
      const target = { id: peer.id, host: address.host, port: address.port }
      void probePeer(strict, this.#handlers, target, this.#prng).then((fault) =>
        this.#tried(peer.id, own, fault),
      )
    }
  }

  #tried(peer: NodeId, dialers: readonly Dialer[], fault: string | undefined): void {
    const { clock, logger, redialMs } = this.#options
    this.#dueMono.set(peer, clock.mono() + PAUSES_PER_ATTEMPT * redialMs.max)
    if (this.#options.tls?.()?.mode !== 'prefer') return
    for (const dialer of dialers) {
      if (dialer.up?.isTls !== false) continue
      if (fault === undefined) dialer.reconnect('the connection moves to TLS')
      else dialer.tlsFailure = fault
    }
    if (fault !== undefined && fault !== this.#logged.get(peer)) {
      logger.warn({ peer, cause: fault }, 'peer connection stays plaintext')
    }
    this.#logged.set(peer, fault ?? '')
  }
}
