/**
 * The gRPC server, with one port for plaintext and TLS, distinguished by the first byte. It owns the listener, TLS, the
 * connection limit and shutdown; a `Transport` implements HTTP/2 on each connection (docs/decisions/client-protocols.md). It does not
 * decode messages: methods take and return bytes.
 */
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { once } from 'node:events'
import { assert } from '../../base/assert.ts'
import { CLIENT_MEMORY_BYTES_DEFAULT, REQUEST_BYTES_MAX } from '../../base/limits.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { listenError } from '../bind-address.ts'
import { ByteBudget } from '../limits/byte-budget.ts'
import { ConnectionLimit } from '../limits/connection-limit.ts'
import { processDescriptors } from '../limits/file-descriptors.ts'
import { UnauthenticatedConnections } from '../limits/unauthenticated.ts'
import { AcceptedConnection, type AdmissionPolicy } from './accepted-connection.ts'
import {
  type KeyAndCertificate,
  listenFirst,
  refuseHttp1,
  type ServerTls,
  type DetectedProtocol,
  TlsGate,
} from './port-gate.ts'
import { connectionKey, ProxyGate, type TrustedProxies } from './proxy-gate.ts'
import { builtinTransport } from './builtin-transport.ts'
import type { Overflow, Transport, TransportConnection, TransportFactory } from './transport.ts'
import type { Admit, Method } from '../service.ts'

/** A connection beyond the limit is drained after this time, and closed after twice as long. */
const OVERFLOW_MS = 2_000
/** The timeout for each step of opening a connection: the PROXY header with the first bytes, TLS, and the HTTP/2 settings. */
const PREFACE_MS_MAX = 10_000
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
  readonly clock: Clock
  readonly logger: Logger
  readonly prefaceMsMax: number
  readonly #transport: Transport
  readonly #options: RpcServerOptions
  readonly #listener: Server
  readonly #sockets = new Set<Socket>()
  /** Sockets whose protocol is not known yet. */
  readonly #silent = new Set<Socket>()
  readonly #sessions = new Set<TransportConnection>()
  readonly #others = new Set<OtherConnection>()
  /** Keyed by `connectionKey`, because TLS wraps a socket in another one. */
  readonly #accepted = new Map<string, AcceptedConnection>()
  readonly #policy: AdmissionPolicy
  /** Counts overflow connections separately, because evicting one of them would free no slot. */
  readonly #overflowPolicy: AdmissionPolicy
  #tls: TlsGate | undefined
  readonly #proxies: ProxyGate
  readonly #limit: ConnectionLimit
  /** Connections beyond the limit, keyed by `connectionKey`. */
  readonly #overflow = new Set<string>()
  #closing = false
  #stopPings: () => void = () => undefined

  constructor(options: RpcServerOptions) {
    this.#options = options
    this.clock = options.clock
    this.logger = options.logger
    const { clock, logger, connectionsMax, statusPaths } = options
    const hasOverflow = statusPaths !== undefined
    this.#limit =
      options.connectionLimit ??
      new ConnectionLimit({ descriptors: processDescriptors(), clock, logger, connectionsMax, hasOverflow })
    this.#proxies = new ProxyGate(options.proxyProtocol, clock, logger)
    this.prefaceMsMax = options.prefaceMsMax ?? PREFACE_MS_MAX
    const methods = new Map(options.methods.map((method) => [method.path, method]))
    assert(methods.size === options.methods.length, 'each path has one method')
    this.#transport = (options.transport ?? builtinTransport)({
      clock,
      logger,
      methods,
      budget: options.budget ?? new ByteBudget(CLIENT_MEMORY_BYTES_DEFAULT, clock, logger),
      requestBytesMax: options.requestBytesMax ?? REQUEST_BYTES_MAX,
      prefaceMsMax: this.prefaceMsMax,
    })
    this.#policy = {
      admit: options.admit,
      isEnforcing: options.isEnforcing ?? (() => false),
      tlsMode: () => this.#tls?.mode ?? this.#defaultMode,
      unauthenticated: new UnauthenticatedConnections(clock, logger),
    }
    this.#overflowPolicy = { ...this.#policy, unauthenticated: new UnauthenticatedConnections(clock, logger) }
    if (options.tls !== undefined) this.setTls(options.tls)
    else if (options.certificate !== undefined) this.setCertificate(options.certificate)
    const keepAlive = { keepAlive: true, keepAliveInitialDelay: PING_EVERY_MS }
    this.#listener = createServer({ noDelay: true, ...keepAlive }, (socket) => this.#admit(socket))
  }

  get port(): number {
    return (this.#listener.address() as AddressInfo).port
  }

  get connections(): number {
    return this.#sockets.size
  }

  setTls(tls: ServerTls | undefined): void {
    this.#tls =
      tls &&
      new TlsGate(
        tls,
        this.prefaceMsMax,
        (socket) => this.#serve(this.#proxies.label(socket)),
        (socket) => this.#serveOther(this.#proxies.label(socket)),
      )
    for (const connection of this.#accepted.values()) connection.review()
  }

  setCertificate({ key, cert }: KeyAndCertificate): void {
    this.setTls({ key, cert, mode: this.#defaultMode })
  }

  get #defaultMode(): ServerTls['mode'] {
    return this.#options.plaintext === false ? 'required' : 'optional'
  }

  async listen(): Promise<void> {
    const { host, port } = this.#options
    if (this.#options.sharesLimit !== true) await this.#limit.start()
    try {
      this.#listener.listen({ host, port, backlog: 1024 })
      await once(this.#listener, 'listening')
    } catch (cause) {
      if (this.#options.sharesLimit !== true) this.#limit.stop()
      throw listenError({ host, port }, cause)
    }
    this.#listener.on('error', (error) => this.logger.warn({ error: error.message }, 'accepting failed'))
    this.#pingLater()
  }

  startDraining(): void {
    for (const session of this.#sessions) session.drain()
  }

  async close(graceMs: number): Promise<void> {
    if (!this.#closing) {
      this.#closing = true
      this.#stopPings()
      if (this.#options.sharesLimit !== true) this.#limit.stop()
      this.#listener.close()
    }
    const closed = Promise.all([...this.#sockets].map((socket) => whenClosed(socket)))
    for (const socket of this.#silent) socket.destroy()
    this.startDraining()
    for (const other of this.#others) other.drain()
    const cut = (): void => {
      for (const other of this.#others) other.close()
      for (const session of this.#sessions) session.destroy()
      for (const socket of this.#sockets) socket.destroy()
    }
    const disarm = this.clock.timer(graceMs, cut)
    await closed
    disarm()
    this.#transport.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close(0)
  }

  #admit(socket: Socket): void {
    socket.on('error', () => socket.destroy())
    if (this.#limit.count >= this.#limit.max) this.#policy.unauthenticated.evictOne()
    const verdict = this.#closing ? 'refused' : this.#limit.admit(socket)
    if (verdict === 'refused') {
      socket.destroy()
      return
    }
    if (verdict === 'overflow') this.#keepBriefly(socket)
    this.#sockets.add(socket)
    this.#silent.add(socket)
    const disarm = this.clock.timer(this.prefaceMsMax, () => socket.destroy())
    const spoke = (): void => {
      this.#silent.delete(socket)
      disarm()
    }
    socket.once('close', () => {
      this.#sockets.delete(socket)
      spoke()
    })
    this.#proxies.take(socket, () => {
      this.#accept(socket, verdict === 'overflow' ? this.#overflowPolicy : this.#policy)
      listenFirst(socket, (protocol) => {
        spoke()
        this.#route(socket, protocol)
      })
    })
  }

  /** Budgets are kept by source address, so they start when that is known. */
  #accept(socket: Socket, policy: AdmissionPolicy): void {
    const key = connectionKey(socket)
    const accepted = new AcceptedConnection(socket, policy, () => this.#limit.release(socket))
    this.#accepted.set(key, accepted)
    socket.once('close', () => this.#accepted.get(key) === accepted && this.#accepted.delete(key))
  }

  #keepBriefly(socket: Socket): void {
    const ends = connectionKey(socket)
    this.#overflow.add(ends)
    const disarm = this.clock.timer(2 * OVERFLOW_MS, () => socket.destroy())
    socket.once('close', () => {
      this.#overflow.delete(ends)
      disarm()
    })
  }

  #overflowOf(socket: Socket): Overflow | undefined {
    if (!this.#overflow.has(connectionKey(socket))) return undefined
    const host = socket.remoteAddress
    return { paths: this.#options.statusPaths ?? new Set(), onOtherCall: () => this.#limit.redirect(host) }
  }

  #route(socket: Socket, protocol: DetectedProtocol): void {
    if (protocol === 'tls' && this.#tls !== undefined) this.#tls.take(socket)
    else if (protocol === 'http2') this.#serve(socket)
    else if (protocol === 'http1') refuseHttp1(socket)
    else if (protocol === 'unknown') this.#serveOther(socket)
    else socket.destroy()
  }

  #serveOther(socket: Socket): void {
    const accepted = this.#accepted.get(connectionKey(socket))
    const serve = this.#options.otherProtocol
    if (
      serve === undefined ||
      accepted === undefined ||
      this.#closing ||
      this.#overflow.has(connectionKey(socket))
    ) {
      socket.destroy()
      return
    }
    const connection = serve(socket, accepted)
    this.#others.add(connection)
    socket.once('close', () => this.#others.delete(connection))
    const isTls = socket instanceof TLSSocket
    const clientCertificate = isTls && socket.authorized ? socket.getPeerX509Certificate() : undefined
    // A connection that violates the TLS mode from the start is kept until its first response can report the reason.
    let isNew = true
    const drain = (): void => (isNew ? undefined : connection.drain())
    accepted.serve({ ends: { isTls, clientCertificate }, drain, destroy: () => connection.close() })
    isNew = false
  }

  #serve(socket: Socket): void {
    const accepted = this.#accepted.get(connectionKey(socket))
    if (accepted === undefined) {
      socket.destroy()
      return
    }
    const overflow = this.#overflowOf(socket)
    const disarm = overflow && this.clock.timer(OVERFLOW_MS, () => session.drain())
    const onClose = (): void => {
      this.#sessions.delete(session)
      disarm?.()
    }
    const session: TransportConnection = this.#transport.serve(socket, onClose, overflow, accepted)
    accepted.serve(session)
    this.#sessions.add(session)
    if (this.#closing) session.drain()
  }

  #pingLater(): void {
    this.#stopPings = this.clock.timer(this.#options.pingEveryMs ?? PING_EVERY_MS, () => {
      for (const session of this.#sessions) session.ping()
      for (const connection of this.#accepted.values()) connection.review()
      this.#pingLater()
    })
  }
}

async function whenClosed(socket: Socket): Promise<void> {
  if (!socket.closed) await new Promise((resolve) => socket.once('close', resolve))
}
