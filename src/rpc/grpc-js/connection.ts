/** One client connection on grpc-js: draining, liveness, and the restrictions beyond the connection limit. */
import type { ServerHttp2Session, ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import type { ServerInterceptingCallInterface } from '@grpc/grpc-js'
import type { GrpcFailure } from '../service.ts'
import { failureOf } from '../status.ts'
import { draining } from '../transport/call-errors.ts'
import type { Ends } from '../transport/call.ts'
import { RequestRefused } from '../transport/request-refused.ts'
import {
  type CallGate,
  CONNECTION_WINDOW_BYTES,
  endsOf,
  type Overflow,
  type TransportConnection,
  type TransportOptions,
} from '../transport/transport.ts'
import { closeAfterStatus, statusOf } from './call.ts'

/** Limits the total request bytes of a call that a library serves, because the byte budget does not see them. */
const LIBRARY_CALL_BYTES_MAX = 64 * 1024

/** A call as its connection sees it. */
export interface OpenCall {
  /** A handler is preparing the one reply of the call. */
  readonly isReplyPending: boolean
  /** Ends the call if it would not end by itself. */
  drain(): void
  /** Ends the call if it has waited for its client since the last check. */
  checkStalled(): void
}

/** Supervises the HTTP/2 session that grpc-js runs on a socket. */
export class GrpcJsConnection implements TransportConnection {
  readonly ends: Ends
  readonly gate: CallGate
  readonly #socket: Socket
  readonly #session: ServerHttp2Session
  readonly #overflow: Overflow | undefined
  readonly #calls = new Set<OpenCall>()
  #isRedirected = false
  #isDraining = false
  /** The socket's `bytesRead` at the last ping. */
  #bytesRead = -1

  constructor(
    options: TransportOptions,
    socket: Socket,
    session: ServerHttp2Session,
    overflow: Overflow | undefined,
    gate: CallGate,
  ) {
    this.gate = gate
    this.ends = endsOf(socket)
    this.#socket = socket
    this.#session = session
    this.#overflow = overflow
    session.setLocalWindowSize(CONNECTION_WINDOW_BYTES)
    const disarm = options.clock.timer(options.prefaceMsMax, () => this.destroy())
    session.once('remoteSettings', disarm)
    socket.once('close', disarm)
  }

  /** False for a call that a connection beyond the limit may not make. */
  serves(path: string): boolean {
    return this.#overflow?.paths.has(path) ?? true
  }

  /** Sends a client beyond the connection limit to another server. */
  redirect(): void {
    if (!this.#isRedirected) this.#overflow?.onOtherCall()
    this.#isRedirected = true
    this.drain()
  }

  /** Tracks a call until its stream closes. */
  add(stream: ServerHttp2Stream, call: OpenCall): void {
    this.#calls.add(call)
    stream.once('close', () => this.#calls.delete(call))
    if (this.#isDraining) call.drain()
  }

  /** Tracks a call that a library serves. Its streams, such as a health watch, would otherwise delay a shutdown. */
  addLibraryCall(stream: ServerHttp2Stream, call: ServerInterceptingCallInterface): void {
    const end = (failure: GrpcFailure): void => {
      call.sendStatus(statusOf(failure))
      closeAfterStatus(stream)
    }
    let bytes = 0
    const count = (chunk: Buffer): void => {
      bytes += chunk.byteLength
      if (bytes <= LIBRARY_CALL_BYTES_MAX) return
      stream.off('data', count)
      end(new RequestRefused('tooLarge', `the requests of this call exceed ${LIBRARY_CALL_BYTES_MAX} bytes`))
    }
    stream.prependListener('data', count)
    this.add(stream, {
      isReplyPending: false,
      drain: () => end(failureOf(draining())),
      checkStalled: () => undefined,
    })
  }

  drain(): void {
    this.#isDraining = true
    for (const call of this.#calls) call.drain()
    this.#session.close()
  }

  destroy(): void {
    this.#socket.destroy()
  }

  ping(): void {
    if (this.#socket.bytesRead === this.#bytesRead) {
      this.destroy()
      return
    }
    for (const call of this.#calls) call.checkStalled()
    // Node sends no PING after GOAWAY, so a client that waits for an answer is then allowed to be silent.
    const mayBeSilent = this.#session.closed && [...this.#calls].some((call) => call.isReplyPending)
    this.#bytesRead = mayBeSilent ? -1 : this.#socket.bytesRead
    if (!this.#session.destroyed) this.#session.ping(() => undefined)
  }
}
