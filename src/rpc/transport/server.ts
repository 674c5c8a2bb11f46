/**
 * The gRPC server: one port for plaintext and TLS, told apart by the first byte. It owns the listener, TLS, the
 * connection limit and shutdown; a `Transport` speaks HTTP/2 on each connection (docs/decisions/0012). It knows no messages: methods take and give bytes.
 */
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import { once } from 'node:events'
import { assert } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { CLIENT_MEMORY_BYTES_DEFAULT, REQUEST_BYTES_MAX } from '../../base/limits.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { ByteBudget } from '../limits/byte-budget.ts'
import { ConnectionLimit } from '../limits/connection-limit.ts'
import { processDescriptors } from '../limits/file-descriptors.ts'
import { type KeyAndCertificate, listenFirst, refuseHttp1, type Speech, TlsGate } from './port-gate.ts'
import { builtinTransport } from './builtin-transport.ts'
import type { Overflow, Transport, TransportConnection, TransportFactory } from './transport.ts'
import type { Method } from '../service.ts'

/** A connection beyond the limit is told to leave after this time, and closed after twice as long. */
const OVERFLOW_MS = 2_000
/** Each step of opening a connection may take so long: the first bytes, TLS, the settings of HTTP/2. */
const PREFACE_MS_MAX = 10_000
/** Connections are asked for a sign of life so often; one that gave none since the last time is closed. */
const PING_EVERY_MS = 30_000

/** How to serve. */
export interface RpcServerOptions {
  /** The address to listen on, for example `0.0.0.0`, `::` or `127.0.0.1`. */
  readonly host: string
  /** 0 takes any free port. */
  readonly port: number
  readonly methods: readonly Method[]
  /** Default: the built-in HTTP/2. */
  readonly transport?: TransportFactory
  readonly clock: Clock
  readonly logger: Logger
  /** Without it connections that begin with TLS are closed. */
  readonly certificate?: KeyAndCertificate
  /** False closes connections without TLS. Default true. */
  readonly plaintext?: boolean
  /** Default: a limit of its own, from the descriptors of the process. The server starts and stops it. */
  readonly connectionLimit?: ConnectionLimit
  /** Of the default limit. */
  readonly connectionsMax?: number
  /** The calls that are served beyond the connection limit, so that an operator can inspect a full server. */
  readonly statusPaths?: ReadonlySet<string>
  readonly prefaceMsMax?: number
  readonly pingEveryMs?: number
  readonly requestBytesMax?: number
  /** Default: one of its own, of the default size. */
  readonly budget?: ByteBudget
}

/** A server that listens. */
export interface RpcServer extends AsyncDisposable {
  readonly port: number
  /** Open connections, those that have not said anything included. */
  readonly connections: number
  /** Uses another certificate for connections from now on. */
  setCertificate(certificate: KeyAndCertificate): void
  /**
   * Tells all clients that are connected to go elsewhere (GOAWAY) and ends two-way streams with OK. Calls under way
   * go on, and new connections are taken as ever.
   */
  sendAway(): void
  /**
   * Stops to accept, tells clients to go elsewhere (GOAWAY), ends two-way streams with OK, waits up to
   * `graceMs` for calls under way and cuts what is left. Resolves when every connection is closed.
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
  /** Sockets that have not said yet what they speak. */
  readonly #silent = new Set<Socket>()
  readonly #sessions = new Set<TransportConnection>()
  readonly #tls: TlsGate | undefined
  readonly #limit: ConnectionLimit
  /** Connections beyond the limit, by `endsOf`: TLS wraps a socket in another one. */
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
    if (options.certificate !== undefined) {
      this.#tls = new TlsGate(options.certificate, this.prefaceMsMax, (socket) => this.#serve(socket))
    }
    const keepAlive = { keepAlive: true, keepAliveInitialDelay: PING_EVERY_MS }
    this.#listener = createServer({ noDelay: true, ...keepAlive }, (socket) => this.#admit(socket))
  }

  get port(): number {
    return (this.#listener.address() as AddressInfo).port
  }

  get connections(): number {
    return this.#sockets.size
  }

  setCertificate(certificate: KeyAndCertificate): void {
    assert(this.#tls !== undefined, 'a server that speaks TLS gets another certificate')
    this.#tls.setCertificate(certificate)
  }

  async listen(): Promise<void> {
    const { host, port } = this.#options
    await this.#limit.start()
    try {
      this.#listener.listen({ host, port, backlog: 1024 })
      await once(this.#listener, 'listening')
    } catch (cause) {
      this.#limit.stop()
      throw new BrokerError('CONFIG_INVALID', `cannot listen on ${host}:${port}`, { cause })
    }
    this.#listener.on('error', (error) => this.logger.warn({ error: error.message }, 'accepting failed'))
    this.#pingLater()
  }

  sendAway(): void {
    for (const session of this.#sessions) session.drain()
  }

  async close(graceMs: number): Promise<void> {
    if (!this.#closing) {
      this.#closing = true
      this.#stopPings()
      this.#limit.stop()
      this.#listener.close()
    }
    const closed = Promise.all([...this.#sockets].map((socket) => whenClosed(socket)))
    for (const socket of this.#silent) socket.destroy()
    this.sendAway()
    const cut = (): void => {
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
    listenFirst(socket, (speech) => {
      spoke()
      this.#route(socket, speech)
    })
  }

  #keepBriefly(socket: Socket): void {
    const ends = endsOf(socket)
    this.#overflow.add(ends)
    const disarm = this.clock.timer(2 * OVERFLOW_MS, () => socket.destroy())
    socket.once('close', () => {
      this.#overflow.delete(ends)
      disarm()
    })
  }

  #overflowOf(socket: Socket): Overflow | undefined {
    if (!this.#overflow.has(endsOf(socket))) return undefined
    const host = socket.remoteAddress
    return { paths: this.#options.statusPaths ?? new Set(), onOtherCall: () => this.#limit.redirect(host) }
  }

  #route(socket: Socket, speech: Speech): void {
    if (speech === 'tls' && this.#tls !== undefined) this.#tls.take(socket)
    else if (speech === 'http2' && this.#options.plaintext !== false) this.#serve(socket)
    else if (speech === 'http1') refuseHttp1(socket)
    else socket.destroy()
  }

  #serve(socket: Socket): void {
    const overflow = this.#overflowOf(socket)
    const disarm = overflow && this.clock.timer(OVERFLOW_MS, () => session.drain())
    const onClose = (): void => {
      this.#sessions.delete(session)
      disarm?.()
    }
    const session: TransportConnection = this.#transport.serve(socket, onClose, overflow)
    this.#sessions.add(session)
    if (this.#closing) session.drain()
  }

  #pingLater(): void {
    this.#stopPings = this.clock.timer(this.#options.pingEveryMs ?? PING_EVERY_MS, () => {
      for (const session of this.#sessions) session.ping()
      this.#pingLater()
    })
  }
}

function endsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`
}

async function whenClosed(socket: Socket): Promise<void> {
  if (!socket.closed) await new Promise((resolve) => socket.once('close', resolve))
}
