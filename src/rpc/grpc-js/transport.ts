/**
 * The transport on the server of `@grpc/grpc-js` (docs/decisions/client-protocols.md). Accepted sockets are injected into the library,
 * and an interceptor hands each call of a `Method` to `GrpcJsCall`.
 *
 * It differs from the built-in transport. The byte budget omits up to 64 KiB of input for each call, and what that
 * inflates to. Evicting a call with an unread response closes the connection. A drain refuses the calls in transit. A
 * repeated metadata key has its values joined by commas, instead of the first value.
 */
import {
  constants,
  type Http2Server,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2'
import type { Socket } from 'node:net'
import {
  type ConnectionInjector,
  Server,
  ServerCredentials,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
} from '@grpc/grpc-js'
import { broken } from '../../base/assert.ts'
import { messageOf } from '../../base/errors.ts'
import { Aborter } from '../../base/signal.ts'
import { type CallContext, GrpcFailure } from '../service.ts'
import { TIMEOUT_MS_MAX, timeoutMs } from '../transport/headers.ts'
import { isPlainRequest } from '../transport/http-call.ts'
import { tooManyConnections } from '../transport/request-refused.ts'
import {
  type CallGate,
  CALLS_PER_CONNECTION_MAX,
  type Overflow,
  type Transport,
  type TransportConnection,
  type TransportFactory,
  type TransportOptions,
} from '../transport/transport.ts'
import { type Arrival, closeAfterStatus, GrpcJsCall, statusOf } from './call.ts'
import { GrpcJsConnection } from './connection.ts'
import { serveHttp } from './http-stream.ts'

/** The paths of gRPC's standard services begin with this. */
const STANDARD_PREFIX = '/grpc.'

type AddServices = (server: Server) => Promise<void>

/**
 * `addServices` can register standard services that are written for grpc-js, such as its health and reflection libraries.
 * It runs at the first call of a standard service, and after a failure at the next.
 */
export function grpcJsTransport(addServices?: AddServices): TransportFactory {
  return (options) => new GrpcJsTransport(options, addServices)
}

class GrpcJsTransport implements Transport {
  readonly #options: TransportOptions
  readonly #server: Server
  readonly #injector: ConnectionInjector
  readonly #http2: Http2Server
  /** The stream that grpc-js is dispatching. It runs interceptors synchronously within the `stream` event. */
  #arrival: (Arrival & { readonly connection: GrpcJsConnection }) | undefined
  readonly #connections = new WeakMap<object, GrpcJsConnection>()
  /** `undefined` once the services are registered. */
  #addServices: AddServices | undefined
  #adding: Promise<void> | undefined

  constructor(options: TransportOptions, addServices: AddServices | undefined) {
    this.#options = options
    this.#addServices = addServices
    this.#server = new Server({
      'grpc.enable_channelz': 0,
      'grpc.max_concurrent_streams': CALLS_PER_CONNECTION_MAX,
      'grpc.max_receive_message_length': options.requestBytesMax,
      'grpc.max_send_message_length': -1,
      interceptors: [({ path }, call) => this.#intercept(path, call)],
    })
    const intercepted = (): never => broken('the interceptor serves every method')
    for (const path of options.methods.keys()) {
      this.#server.register(path, intercepted, asBuffer, asBuffer, 'bidi')
    }
    // TLS has been terminated by the port.
    this.#injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure())
    this.#http2 = http2ServerOf(this.#server)
    const dispatch = (this.#http2.listeners('stream')[0] ??
      broken('grpc-js listens for streams')) as unknown as typeof serve
    const serve = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void => {
      // A reset can arrive in the same read as the headers. grpc-js would throw when it answers such a stream.
      if (stream.destroyed || stream.closed) {
        stream.destroy()
        return
      }
      const connection =
        this.#connections.get(stream.session ?? this) ?? broken('a new stream has a connection')
      if (options.http !== undefined && isPlainRequest(headers[':path'], headers['content-type'])) {
        serveHttp(stream, headers, connection, options, options.http)
        return
      }
      this.#arrive(stream, headers, connection)
      dispatch(stream, headers)
    }
    this.#http2
      .removeAllListeners('stream')
      .on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
        stream.on('error', () => undefined)
        if (this.#addServices === undefined || headers[':path']?.startsWith(STANDARD_PREFIX) !== true)
          return serve(stream, headers)
        void this.#addOnce(this.#addServices).then(
          () => serve(stream, headers),
          () => stream.close(constants.NGHTTP2_REFUSED_STREAM),
        )
      })
  }

  serve(
    socket: Socket,
    onClose: () => void,
    overflow: Overflow | undefined,
    gate: CallGate,
  ): TransportConnection {
    const sessions: ServerHttp2Session[] = []
    this.#http2.once('session', (created) => sessions.push(created))
    this.#injector.injectConnection(socket)
    const session = sessions[0] ?? broken('an injected connection has a session at once')
    const connection = new GrpcJsConnection(this.#options, socket, session, overflow, gate)
    this.#connections.set(session, connection)
    socket.once('close', onClose)
    return connection
  }

  close(): void {
    this.#server.forceShutdown()
  }

  #addOnce(addServices: AddServices): Promise<void> {
    this.#adding ??= addServices(this.#server).then(
      () => (this.#addServices = undefined),
      (error: unknown) => {
        this.#adding = undefined
        this.#options.logger.warn({ error: messageOf(error) }, 'cannot load the standard services')
        throw error
      },
    )
    return this.#adding
  }

  #arrive(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, connection: GrpcJsConnection): void {
    const timeout = timeoutMs(headers['grpc-timeout']?.toString())
    // grpc-js truncates a timeout to 32 bits, so one of years, as on a telemetry stream, could expire immediately.
    if (timeout > TIMEOUT_MS_MAX || this.#options.methods.has(headers[':path'] ?? ''))
      delete headers['grpc-timeout']
    this.#arrival = { connection, stream, headers, timeoutMs: timeout, ends: connection.ends }
  }

  #intercept(path: string, call: ServerInterceptingCallInterface): ServerInterceptingCall {
    const arrival = this.#arrival ?? broken('a call is intercepted while its stream is dispatched')
    this.#arrival = undefined
    const { connection, stream } = arrival
    const method = this.#options.methods.get(path)
    if (!connection.serves(path)) {
      call.sendStatus(statusOf(tooManyConnections()))
      connection.redirect()
    } else if (method === undefined) {
      const verdict = connection.gate.admit(libraryContext(arrival), path)
      if (verdict instanceof GrpcFailure) {
        call.sendStatus(statusOf(verdict))
        closeAfterStatus(stream)
      } else {
        stream.once('close', () => verdict?.end())
        connection.addLibraryCall(stream, call)
        return new ServerInterceptingCall(call)
      }
    } else {
      const served = new GrpcJsCall(this.#options, method, call, arrival)
      served.start(connection.gate)
      connection.add(stream, served)
    }
    // A `start` that does not continue keeps the registered handler from running.
    return new ServerInterceptingCall(call, { start: () => undefined })
  }
}

/** The context for the admission of a call that a library serves. */
function libraryContext({ ends, headers }: Arrival): CallContext {
  const metadata = (name: string): string | undefined => headers[name]?.toString()
  return { ...ends, connection: ends, metadata, deadlineMono: Infinity, signal: new Aborter() }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/**
 * The one use of a private field of grpc-js, whose version is pinned. Its public interface cannot drain a single
 * connection, count the bytes of an incomplete request or correct `grpc-timeout`.
 */
function http2ServerOf(server: Server): Http2Server {
  const servers = Reflect.get(server, 'http2Servers') as ReadonlyMap<Http2Server, unknown> | undefined
  const [only] = servers?.keys() ?? []
  return only ?? broken('grpc-js keeps the HTTP/2 server of an injector in http2Servers')
}
