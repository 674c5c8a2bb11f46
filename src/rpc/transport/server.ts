/**
 * The gRPC server, with one port for plaintext and TLS, distinguished by the first byte. An `Acceptor` owns the listener,
 * and a `Transport` implements HTTP/2 on each connection (docs/decisions/client-protocols.md). It does not decode
 * messages: methods take and return bytes.
 */
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { assert } from '../../base/assert.ts'
import { CLIENT_MEMORY_BYTES_DEFAULT, REQUEST_BYTES_MAX } from '../../base/limits.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { repeat, type Repeater } from '../../base/tasks/repeat.ts'
import { ByteBudget } from '../limits/byte-budget.ts'
import { ConnectionLimit } from '../limits/connection-limit.ts'
import { processDescriptors } from '../limits/file-descriptors.ts'
import type { AcceptedConnection } from './accepted-connection.ts'
import { Acceptor, type Arrival, OPENING_MS_MAX, OVERFLOW_MS_MAX } from './acceptor.ts'
import { type KeyAndCertificate, refuseHttp1, type ServerTls } from './port-gate.ts'
import type { TrustedProxies } from './proxy-gate.ts'
import { builtinTransport } from './builtin-transport.ts'
import type { Overflow, Transport, TransportConnection, TransportFactory } from './transport.ts'
import type { Admit, Method } from '../service.ts'

/** A connection beyond the limit is drained after this time. */
const OVERFLOW_DRAIN_MS = OVERFLOW_MS_MAX / 2
/** The ping interval. A connection that has sent nothing since the previous ping is closed. */
const PING_EVERY_MS = 30_000

/** Serves a connection that is not HTTP. It must pass each request through the admission of `gate`. */
export type OtherProtocol = (socket: Socket, gate: AcceptedConnection) => OtherConnection

/** A connection of `OtherProtocol`. */
export interface OtherConnection {
  /** Closes it once its requests are answered. */
  drain(): void
  close(): void
}

export interface RpcServerOptions {
  /** The address to listen on, for example `0.0.0.0`, `::` or `127.0.0.1`. */
  readonly host: string
  /** 0 takes any free port. */
  readonly port: number
  readonly methods: readonly Method[]
  /** Gets the connections that begin with neither HTTP nor TLS, and TLS connections that do not negotiate HTTP/2. */
  readonly otherProtocol?: OtherProtocol | undefined
  /** Another server starts and stops `connectionLimit`. Default false. */
  readonly sharesLimit?: boolean
  /** Default: the built-in HTTP/2. */
  readonly transport?: TransportFactory
  readonly clock: Clock
  readonly logger: Logger
  /** Without it, or `certificate`, connections that begin with TLS are closed. */
  readonly tls?: ServerTls | undefined
  /** Short for `tls` without a CA. */
  readonly certificate?: KeyAndCertificate
  /** False makes the mode `required` where `tls` gives none. Default true. */
  readonly plaintext?: boolean
  /** The load balancers whose connections begin with a PROXY header. Default: none. */
  readonly proxyProtocol?: TrustedProxies | undefined
  /** Default: every call is `anonymous`. */
  readonly admit?: Admit
  /**
   * While it returns true, connections without an authenticated call have the budgets of `limits/unauthenticated.ts`.
   * Older connections get them within one ping interval. Default false.
   */
  readonly isEnforcing?: () => boolean
  /** Default: a limit of its own, from the descriptors of the process. The server starts and stops it. */
  readonly connectionLimit?: ConnectionLimit
  /** Applies to the default limit only. */
  readonly connectionsMax?: number
  /** The calls that are served beyond the connection limit, so that an operator can inspect a full server. */
  readonly statusPaths?: ReadonlySet<string>
  readonly prefaceMsMax?: number
  readonly pingEveryMs?: number
  readonly requestBytesMax?: number
  /** Default: a separate budget of the default size. */
  readonly budget?: ByteBudget
}

/** A listening server. */
export interface RpcServer extends AsyncDisposable {
  readonly port: number
  /** Open connections, including those that have sent nothing yet. */
  readonly connections: number
  /**
   * Uses another certificate, CA and mode for new connections, and drains those that the mode no longer allows.
   * Throws, and changes nothing, when OpenSSL rejects the key or the certificate.
   */
  setTls(tls: ServerTls | undefined): void
  /** Short for `setTls` as the option `certificate` is for `tls`. */
  setCertificate(certificate: KeyAndCertificate): void
  /**
   * Sends GOAWAY to all connected clients and ends bidirectional streams with OK. Calls in progress continue, and new
   * connections are still accepted.
   */
  startDraining(): void
  /**
   * Stops accepting connections, sends GOAWAY, ends bidirectional streams with OK, waits up to `graceMs` for calls in
   * progress, and destroys the remaining connections. Resolves when every connection is closed.
   */
  close(graceMs: number): Promise<void>
}

/** Listens and serves. Rejects with `BrokerError` CONFIG_INVALID when the address cannot be used. */
export async function startRpcServer(options: RpcServerOptions): Promise<RpcServer> {
  const server = new PortServer(options)
  await server.listen()
  return server
}

class PortServer implements RpcServer {
  readonly #options: RpcServerOptions
  readonly #transport: Transport
  readonly #acceptor: Acceptor
  readonly #limit: ConnectionLimit
  readonly #sessions = new Set<TransportConnection>()
  readonly #others = new Set<OtherConnection>()
  readonly #pings: Repeater

  constructor(options: RpcServerOptions) {
    this.#options = options
    const { host, port, clock, logger, connectionsMax, statusPaths, prefaceMsMax = OPENING_MS_MAX } = options
    const hasOverflow = statusPaths !== undefined
    this.#limit =
      options.connectionLimit ??
      new ConnectionLimit({ descriptors: processDescriptors(), clock, logger, connectionsMax, hasOverflow })
    const methods = new Map(options.methods.map((method) => [method.path, method]))
    assert(methods.size === options.methods.length, 'each path has one method')
    this.#transport = (options.transport ?? builtinTransport)({
      clock,
      logger,
      methods,
      budget: options.budget ?? new ByteBudget(CLIENT_MEMORY_BYTES_DEFAULT, clock, logger),
      requestBytesMax: options.requestBytesMax ?? REQUEST_BYTES_MAX,
      prefaceMsMax,
    })
    this.#acceptor = new Acceptor({
      host,
      port,
      limit: this.#limit,
      proxyProtocol: options.proxyProtocol,
      alpn: ['h2'],
      defaultMode: this.#defaultMode,
      admit: options.admit,
      isEnforcing: options.isEnforcing ?? (() => false),
      openingMsMax: prefaceMsMax,
      keepAliveMs: PING_EVERY_MS,
      plaintext: (socket, protocol, arrival) => {
        if (protocol === 'http2') this.#serve(socket, arrival)
        else if (protocol === 'http1') refuseHttp1(socket)
        else this.#serveOther(socket, arrival)
      },
      secured: (socket, arrival) => {
        if (socket.alpnProtocol === 'h2') this.#serve(socket, arrival)
        else this.#serveOther(socket, arrival)
      },
      clock,
      logger,
    })
    if (options.tls !== undefined) this.setTls(options.tls)
    else if (options.certificate !== undefined) this.setCertificate(options.certificate)
    this.#pings = repeat(clock, options.pingEveryMs ?? PING_EVERY_MS, () => {
      for (const session of this.#sessions) session.ping()
      this.#acceptor.review()
    })
  }

  get port(): number {
    return this.#acceptor.port
  }

  get connections(): number {
    return this.#acceptor.connections
  }

  setTls(tls: ServerTls | undefined): void {
    this.#acceptor.setTls(tls)
  }

  setCertificate({ key, cert }: KeyAndCertificate): void {
    this.setTls({ key, cert, mode: this.#defaultMode })
  }

  get #defaultMode(): ServerTls['mode'] {
    return this.#options.plaintext === false ? 'required' : 'optional'
  }

  async listen(): Promise<void> {
    if (this.#options.sharesLimit !== true) await this.#limit.start()
    try {
      await this.#acceptor.listen()
    } catch (error) {
      if (this.#options.sharesLimit !== true) this.#limit.stop()
      throw error
    }
    this.#pings.start()
  }

  startDraining(): void {
    for (const session of this.#sessions) session.drain()
  }

  async close(graceMs: number): Promise<void> {
    this.#pings.stop()
    if (this.#options.sharesLimit !== true) this.#limit.stop()
    const closed = this.#acceptor.close(graceMs, () => {
      for (const other of this.#others) other.close()
      for (const session of this.#sessions) session.destroy()
    })
    this.startDraining()
    for (const other of this.#others) other.drain()
    await closed
    this.#transport.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close(0)
  }

  #serveOther(socket: Socket, { gate, isOverflow }: Arrival): void {
    const serve = this.#options.otherProtocol
    if (serve === undefined || this.#acceptor.isClosing || isOverflow) {
      socket.destroy()
      return
    }
    const connection = serve(socket, gate)
    this.#others.add(connection)
    socket.once('close', () => this.#others.delete(connection))
    const isTls = socket instanceof TLSSocket
    const clientCertificate = isTls && socket.authorized ? socket.getPeerX509Certificate() : undefined
    // A connection that violates the TLS mode from the start is kept until its first response can report the reason.
    let isNew = true
    const drain = (): void => (isNew ? undefined : connection.drain())
    gate.serve({ ends: { isTls, clientCertificate }, drain, destroy: () => connection.close() })
    isNew = false
  }

  #serve(socket: Socket, { gate, isOverflow }: Arrival): void {
    const { clock, statusPaths = new Set() } = this.#options
    const overflow: Overflow | undefined = isOverflow
      ? { paths: statusPaths, onOtherCall: () => this.#limit.redirect(gate.host) }
      : undefined
    const disarm = overflow && clock.timer(OVERFLOW_DRAIN_MS, () => session.drain())
    const onClose = (): void => {
      this.#sessions.delete(session)
      disarm?.()
    }
    const session: TransportConnection = this.#transport.serve(socket, onClose, overflow, gate)
    gate.serve(session)
    this.#sessions.add(session)
    if (this.#acceptor.isClosing) session.drain()
  }
}
