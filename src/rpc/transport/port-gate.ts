/**
 * Detects the protocol of a new connection from its first bytes: TLS (0x16, a ClientHello), plaintext HTTP/2 (its
 * preface), HTTP/1, or something else. The bytes that were read are pushed back onto the socket.
 */
import type { Socket } from 'node:net'
import { createServer, type Server as TlsServer, type TLSSocket } from 'node:tls'
import { assert } from '../../base/assert.ts'
import { HARDENED_TLS_OPTIONS, listenerAuthorities } from '../tls/tls-options.ts'
import type { Revocations } from '../tls/revocation-list.ts'
import { readBuffered } from './read-buffered.ts'

/** The protocol of a connection. */
export type DetectedProtocol = 'tls' | 'http2' | 'http1' | 'unknown'

/** A key and its certificate chain, PEM. */
export interface KeyAndCertificate {
  readonly key: string | Buffer
  readonly cert: string | Buffer
}

/** `optional` serves plaintext too; `mutual` needs a client certificate. */
export type TlsMode = 'optional' | 'required' | 'mutual'

/** The TLS configuration of a port. */
export interface ServerTls extends KeyAndCertificate {
  /** Verifies client certificates, PEM. `mutual` needs it. */
  readonly ca?: string | Buffer | undefined
  readonly mode: TlsMode
  readonly revocations?: Revocations | undefined
}

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
const TLS_HANDSHAKE = 0x16
/** `P` alone may be POST. The fourth byte decides. */
const DECIDING_BYTES = 4
const HTTP1_METHODS = 'This port speaks gRPC over HTTP/2.\n'
const HTTP1_ANSWER = [
  'HTTP/1.1 505 HTTP Version Not Supported',
  'connection: close',
  'content-type: text/plain',
  `content-length: ${HTTP1_METHODS.length}`,
  '',
  HTTP1_METHODS,
].join('\r\n')

/** The protocol that the first bytes indicate; `undefined` if more bytes are needed. */
export function detectProtocol(bytes: Buffer): DetectedProtocol | undefined {
  const first = bytes[0]
  if (first === undefined) return undefined
  if (first === TLS_HANDSHAKE) return 'tls'
  const known = Math.min(bytes.byteLength, PREFACE.byteLength)
  if (PREFACE.subarray(0, known).equals(bytes.subarray(0, known))) {
    return bytes.byteLength < DECIDING_BYTES ? undefined : 'http2'
  }
  return /^[A-Z]{1,8}( |$)/.test(bytes.subarray(0, 9).toString('latin1')) ? 'http1' : 'unknown'
}

/** Calls `decided` once with the socket's protocol. If the socket ends first, its 'close' handler must clean up. */
export function listenFirst(socket: Socket, decided: (protocol: DetectedProtocol) => void): void {
  peek(socket, detectProtocol, (protocol, seen) => {
    socket.unshift(seen)
    decided(protocol)
  })
}

/** Reads until `parse` has a result, which it must have after a bounded number of bytes. `done` gets all that were read. */
export function peek<Result>(
  socket: Socket,
  parse: (bytes: Buffer) => Result | undefined,
  done: (result: Result, seen: Buffer) => void,
): void {
  let seen: Buffer = Buffer.alloc(0)
  const readable = (): void => {
    const chunk = readBuffered(socket)
    if (chunk === undefined) return
    seen = seen.byteLength === 0 ? chunk : Buffer.concat([seen, chunk])
    const result = parse(seen)
    if (result === undefined) return
    socket.removeListener('readable', readable)
    done(result, seen)
  }
  socket.on('readable', readable)
  // Bytes that an earlier `peek` has pushed back raise no new event.
  if (socket.readableLength > 0) readable()
}

/** Sends an HTTP/1 error response and closes the socket. */
export function refuseHttp1(socket: Socket): void {
  socket.end(HTTP1_ANSWER, () => socket.destroy())
}

/** Terminates TLS on sockets accepted elsewhere. A new configuration gets a new instance, and so new ticket keys. */
export class TlsGate {
  readonly mode: TlsMode
  readonly #server: TlsServer

  /** Calls `secured` for each client that completes the handshake within `handshakeMsMax`, with or without a protocol of `alpn`. */
  constructor(
    tls: ServerTls,
    alpn: readonly string[],
    handshakeMsMax: number,
    secured: (socket: TLSSocket) => void,
  ) {
    const { key, cert, ca, mode, revocations } = tls
    assert(mode !== 'mutual' || ca !== undefined, 'mutual TLS has a CA')
    this.mode = mode
    const options = {
      ...(alpn.length > 0 && { ALPNProtocols: [...alpn] }),
      ...HARDENED_TLS_OPTIONS,
      handshakeTimeout: handshakeMsMax,
      // Without `ca`, Node would verify clients against the public roots.
      requestCert: ca !== undefined,
      rejectUnauthorized: mode === 'mutual',
    }
    this.#server = createServer({ ...options, key, cert, ca: listenerAuthorities(cert, ca) }, (socket) => {
      socket.on('error', () => socket.destroy())
      if (revocations?.admit(socket) !== false) secured(socket)
    })
    this.#server.on('tlsClientError', (_error, socket) => socket.destroy())
  }

  take(socket: Socket): void {
    this.#server.emit('connection', socket)
  }
}
