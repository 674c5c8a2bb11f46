/** The interface between the server's port (`server.ts`) and the implementation of gRPC on its connections. */
import type { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import type { Clock, Logger } from '../../base/ports.ts'
import type { ByteBudget } from '../limits/byte-budget.ts'
import type { CallConnection, CallContext, GrpcFailure, HttpService, Method } from '../service.ts'

/** Further calls wait in the client. */
export const CALLS_PER_CONNECTION_MAX = 2048
/** The HTTP/2 receive window of a connection. */
export const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024

export interface TransportOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** By path. */
  readonly methods: ReadonlyMap<string, Method>
  readonly http?: HttpService | undefined
  readonly budget: ByteBudget
  /** The limit of one request message, before and after decompression. */
  readonly requestBytesMax: number
  /** A client that has not sent its HTTP/2 settings by then is closed. */
  readonly prefaceMsMax: number
}

/** Creates the transport of one server. */
export type TransportFactory = (options: TransportOptions) => Transport

/** Serves calls on connections that the server has accepted. */
export interface Transport {
  /** Takes over a plaintext or TLS socket that begins with an HTTP/2 preface. Calls `onClose` once it is closed. */
  serve(
    socket: Socket,
    onClose: () => void,
    overflow: Overflow | undefined,
    gate: CallGate,
  ): TransportConnection
  /** Called after all connections have closed. */
  close(): void
}

/** Admission control for the calls of one connection. */
export interface CallGate {
  /** Called on the request headers. `undefined` serves the call under the ordinary limits. */
  admit(context: CallContext, path: string): GrpcFailure | RestrictedCall | undefined
  /** Reports that bytes have arrived. A transport that cannot see them may omit it, because budgets are also polled. */
  received(): void
  /** Reports an HTTP request without credentials. Its client may upload the body, and retry on this connection after the 401. */
  challenged(): void
}

/** The restrictions on a call of an unauthenticated connection. */
export interface RestrictedCall {
  /** The limit on the total size of its request messages. */
  readonly requestBytesMax: number
  /** Called once, when its stream closes. */
  end(): void
}

/** One client connection. */
export interface TransportConnection {
  readonly ends: Ends
  /** Sends GOAWAY, ends open-ended streams, and closes when the other calls have ended. */
  drain(): void
  /** Closes the connection and all its calls now. */
  destroy(): void
  /** Called at intervals: closes a connection that was silent since the last time, and ends stalled calls. */
  ping(): void
}

/** The restrictions on a connection beyond the server's limit. */
export interface Overflow {
  /** The only calls that are served. */
  readonly paths: ReadonlySet<string>
  /** Called once, at the first other call. */
  readonly onOtherCall: () => void
}

/** The two ends of a connection. See `CallContext`. */
export interface Ends extends CallConnection {
  readonly peer: string
  readonly localAddress: string
  readonly isTls?: boolean
  readonly clientCertificate?: X509Certificate | undefined
}

/** A socket as handlers see it. */
export function endsOf(socket: Socket): Ends {
  const isTls = socket instanceof TLSSocket
  return {
    isTls,
    clientCertificate: isTls && socket.authorized ? socket.getPeerX509Certificate() : undefined,
    peer: `${hostText(socket.remoteAddress)}:${socket.remotePort ?? 0}`,
    localAddress: `${hostText(socket.localAddress)}:${socket.localPort ?? 0}`,
    onClose: (listener) => (socket.destroyed ? listener() : void socket.once('close', listener)),
  }
}

function hostText(address: string | undefined): string {
  if (address === undefined) return ''
  const plain = address.startsWith('::ffff:') ? address.slice('::ffff:'.length) : address
  return plain.includes(':') ? `[${plain}]` : plain
}
