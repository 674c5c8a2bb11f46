/** Terminates TLS on the HTTP listener with the current certificate and mode of the client port. */
import type { Socket } from 'node:net'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { HARDENED_TLS_OPTIONS } from '../../rpc/tls/tls-options.ts'
import type { ServerTls } from '../../rpc/transport/port-gate.ts'

const HANDSHAKE_MS_MAX = 10_000

export class TlsTerminator {
  readonly #settings: () => ServerTls | undefined
  readonly #secured: (socket: TLSSocket) => void
  #current: { readonly tls: ServerTls; readonly server: Server } | undefined
  /** The settings under which each connection was verified. */
  readonly #verifiedWith = new WeakMap<Socket, ServerTls>()

  /** `settings` is `undefined` while the member has no certificate. */
  constructor(settings: () => ServerTls | undefined, secured: (socket: TLSSocket) => void) {
    this.#settings = settings
    this.#secured = secured
  }

  take(socket: Socket): void {
    const tls = this.#settings()
    if (tls === undefined) return void socket.destroy()
    // A new server has new ticket keys, so no session is resumed under other settings.
    if (this.#current === undefined || !isSame(this.#current.tls, tls)) {
      this.#current = { tls, server: this.#createServer(tls) }
    }
    this.#current.server.emit('connection', socket)
  }

  /** Whether a reload now demands a client certificate that this TLS connection was not verified for. */
  isOutdated(socket: Socket): boolean {
    const then = this.#verifiedWith.get(socket)
    const now = then && this.#settings()
    return now?.mode === 'mutual' && (then?.mode !== 'mutual' || String(then.ca) !== String(now.ca))
  }

  #createServer(tls: ServerTls): Server {
    const { key, cert, ca, mode } = tls
    const options = {
      ...HARDENED_TLS_OPTIONS,
      ALPNProtocols: ['http/1.1'],
      handshakeTimeout: HANDSHAKE_MS_MAX,
      // A browser prompts for a certificate whenever one is requested, so only `mutual` requests one.
      requestCert: mode === 'mutual',
      rejectUnauthorized: mode === 'mutual',
    }
    const server = createServer({ ...options, key, cert, ca }, (socket) => {
      if (tls.revocations?.admit(socket) === false) return
      this.#verifiedWith.set(socket, tls)
      this.#secured(socket)
    })
    server.on('tlsClientError', (_error, socket) => socket.destroy())
    return server
  }
}

function isSame(a: ServerTls, b: ServerTls): boolean {
  return (['mode', 'key', 'cert', 'ca'] as const).every((part) => String(a[part]) === String(b[part]))
}
