/**
 * Mutual TLS on peer connections (docs/decisions/security.md). Each side verifies the other's chain and then asks
 * `certificateFault` whether the certificate is that of a member. Host names are not checked, because members move.
 */
import { X509Certificate } from 'node:crypto'
import type { Socket, TcpNetConnectOpts } from 'node:net'
import { connect, createSecureContext, createServer, type SecureContext, type TLSSocket } from 'node:tls'
import { HARDENED_TLS_OPTIONS } from '../../rpc/tls/tls-options.ts'
import type { Revocations } from '../../rpc/tls/revocation-list.ts'

/** TLS 1.3 has neither renegotiation nor weak ciphers, and both ends run dledger. */
const PROTOCOL = { ...HARDENED_TLS_OPTIONS, minVersion: 'TLSv1.3' } as const
const TLS_HANDSHAKE_RECORD = 0x16

/** PEM texts. */
export interface PeerCredentials {
  readonly cert: string
  readonly key: string
  readonly ca: string
}

/** The TLS settings of a member at one time. A member whose mode is `off` has none. */
export interface PeerTls {
  /** `accept` dials plaintext; `prefer` dials TLS and falls back; `required` neither dials nor accepts plaintext. */
  readonly mode: 'accept' | 'prefer' | 'required'
  readonly credentials: PeerCredentials
  /** The names that `certificateFault` accepts besides the URI of a member. */
  readonly names: readonly string[]
  /** Why a certificate with a valid chain is not that of a member of `group` (default: this one), if it is not. */
  readonly certificateFault: (certificate: X509Certificate, group?: string) => string | undefined
  /** Closes the connections of keys that are revoked later. `certificateFault` refuses those that already are. */
  readonly revocations?: Revocations | undefined
}

const contexts = new WeakMap<PeerCredentials, SecureContext>()

/** Dials with TLS. The socket emits `secureConnect` only if the server has proved to be a member. */
export function connectTls(target: TcpNetConnectOpts, tls: PeerTls): TLSSocket {
  const { credentials, certificateFault, revocations } = tls
  const secureContext = contexts.get(credentials) ?? createSecureContext({ ...credentials, ...PROTOCOL })
  contexts.set(credentials, secureContext)
  const socket = connect({
    ...target,
    secureContext,
    rejectUnauthorized: true,
    checkServerIdentity: (_host, { raw }) => {
      const fault = certificateFault(new X509Certificate(raw))
      return fault === undefined ? undefined : new Error(fault)
    },
  })
  return socket.once('secureConnect', () => revocations?.admit(socket))
}

/** Calls `decided` when the first byte has arrived, and leaves that byte unread. */
export function detectTls(socket: Socket, decided: (isTls: boolean) => void): void {
  const readable = (): void => {
    const chunk = socket.read() as Buffer | null
    if (chunk === null) return
    socket.removeListener('readable', readable)
    socket.unshift(chunk)
    decided(chunk[0] === TLS_HANDSHAKE_RECORD)
  }
  socket.on('readable', readable)
}

/** The result of a handshake. The client is not authenticated until `clientFault` has found no fault. */
export type Secured = (socket: TLSSocket) => void

/** Why the client of an accepted socket is not a member of `group` (default: this one); `undefined` if it is. */
export function clientFault(socket: TLSSocket, tls: PeerTls, group?: string): string | undefined {
  const certificate = socket.getPeerX509Certificate()
  if (certificate === undefined) return 'no certificate was presented'
  if (!socket.authorized) return `the certificate fails verification (${String(socket.authorizationError)})`
  return tls.certificateFault(certificate, group)
}

/** Performs the server side of handshakes with one set of settings. The caller limits their number and duration. */
export class TlsAcceptor {
  readonly tls: PeerTls
  readonly #server: ReturnType<typeof createServer>
  /** By `endsOf`, because the server reports a new socket that wraps the accepted one. */
  readonly #pending = new Map<string, Secured>()

  constructor(tls: PeerTls, failed: (from: string | undefined, reason: string) => void) {
    this.tls = tls
    // The certificate is checked here and not by Node, so that the reason can be sent to a misconfigured member.
    const options = { ...tls.credentials, ...PROTOCOL, requestCert: true, rejectUnauthorized: false }
    this.#server = createServer(options, (socket) => {
      const secured = this.#pending.get(endsOf(socket))
      if (secured === undefined) socket.destroy()
      else {
        tls.revocations?.watch(socket)
        secured(socket)
      }
    })
    this.#server.on('tlsClientError', (error, socket) => {
      failed(socket.remoteAddress, tlsErrorText(error))
      socket.destroy()
    })
  }

  /** Destroying `socket` ends the handshake. */
  accept(socket: Socket, secured: Secured): void {
    const ends = endsOf(socket)
    this.#pending.set(ends, secured)
    socket.once('close', () => {
      if (this.#pending.get(ends) === secured) this.#pending.delete(ends)
    })
    this.#server.emit('connection', socket)
  }
}

/** OpenSSL's reason without its source location. */
export function tlsErrorText(error: Error): string {
  return 'reason' in error && typeof error.reason === 'string' ? error.reason : error.message
}

/** Whether `next` lacks a CA or a name of `previous`, so that established connections may no longer be trusted. */
export function withdrawsTrust(previous: PeerTls | undefined, next: PeerTls | undefined): boolean {
  if (previous === undefined || next === undefined) return false
  if (previous.names.some((name) => !next.names.includes(name))) return true
  const kept = certificatesIn(next.credentials.ca)
  return certificatesIn(previous.credentials.ca).some((certificate) => !kept.includes(certificate))
}

function certificatesIn(pem: string): readonly string[] {
  return pem.replaceAll(/\s/g, '').match(/(?<=BEGINCERTIFICATE-----)[^-]+/g) ?? []
}

function endsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`
}
