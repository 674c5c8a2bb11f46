/** Serves a `Zone` over UDP and TCP. */
import { createSocket, type Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer, isIPv6, type Socket } from 'node:net'
import { asBrokerError } from '../../../base/health/defects.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import type { Family } from '../../../observe/prometheus.ts'
import { listenError } from '../../../rpc/bind-address.ts'
import { type Rcode, respond, type Zone } from './dns-zone.ts'

/** A larger query gets no response. */
const QUERY_BYTES_MAX = 1_232
/** Over TCP, each message follows its length as a u16. */
const LENGTH_BYTES = 2
/** One more closes the oldest. */
export const CONNECTIONS_MAX = 32
/** The lifetime of a TCP connection. */
const CONNECTION_MS_MAX = 10_000
const UNREAD_BYTES_MAX = 64 * 1024

export interface DnsServerOptions {
  readonly zone: Zone
  /** An IP address. */
  readonly host: string
  readonly port: number
  readonly clock: Clock
  readonly logger: Logger
}

export class DnsServer {
  readonly #options: DnsServerOptions
  readonly #udp: UdpSocket
  readonly #tcp = createServer({ noDelay: true }, (socket) => this.#serve(socket))
  readonly #connections = new Set<Socket>()
  readonly #responseCounts = new Map<Rcode, number>()

  private constructor(options: DnsServerOptions) {
    this.#options = options
    this.#udp = createSocket(isIPv6(options.host) ? 'udp6' : 'udp4', (query, from) => {
      const response = from.port === 0 ? undefined : this.#respond(query, 'udp')
      // The resolver repeats a query whose response is lost.
      if (response !== undefined) this.#udp.send(response, from.port, from.address, () => undefined)
    })
  }

  /** Rejects with `BrokerError` CONFIG_INVALID if the address cannot be bound. */
  static async listen(options: DnsServerOptions): Promise<DnsServer> {
    const { host, port, logger } = options
    const server = new DnsServer(options)
    try {
      await once(server.#tcp.listen({ host, port }), 'listening')
      await once(server.#udp.bind({ address: host, port }), 'listening')
    } catch (cause) {
      await server.close()
      throw listenError({ host, port }, cause)
    }
    const warn = (error: Error): void => logger.warn({ error: error.message }, 'receiving a DNS query failed')
    server.#udp.on('error', warn)
    server.#tcp.on('error', warn)
    return server
  }

  metrics(): Family[] {
    return [
      {
        type: 'counter',
        name: 'rocketmq_dledger_remoting_dns_responses_total',
        help: 'Responses to DNS queries for remoting.failover.name, by response code.',
        samples: [...this.#responseCounts].map(([code, value]) => ({ labels: { code }, value })),
      },
    ]
  }

  async close(): Promise<void> {
    for (const socket of this.#connections) socket.destroy()
    await Promise.all([once(this.#udp.close(), 'close'), once(this.#tcp.close(), 'close')])
  }

  #respond(query: Buffer, transport: 'udp' | 'tcp'): Buffer | undefined {
    if (query.length > QUERY_BYTES_MAX) return undefined
    try {
      const response = respond(this.#options.zone, query, transport)
      if (response !== undefined)
        this.#responseCounts.set(response.rcode, (this.#responseCounts.get(response.rcode) ?? 0) + 1)
      return response?.bytes
    } catch (error) {
      asBrokerError(error, { request: 'dns' })
      return undefined
    }
  }

  #serve(socket: Socket): void {
    const [oldest] = this.#connections
    if (oldest !== undefined && this.#connections.size >= CONNECTIONS_MAX) this.#drop(oldest)
    this.#connections.add(socket)
    const cancel = this.#options.clock.timer(CONNECTION_MS_MAX, () => this.#drop(socket))
    socket.on('error', () => this.#drop(socket))
    socket.on('close', () => {
      cancel()
      this.#drop(socket)
    })
    let input: Buffer = Buffer.alloc(0)
    socket.on('data', (chunk: Buffer) => {
      input = Buffer.concat([input, chunk])
      while (input.length >= LENGTH_BYTES) {
        const length = input.readUInt16BE(0)
        if (length > QUERY_BYTES_MAX || socket.writableLength > UNREAD_BYTES_MAX) return this.#drop(socket)
        if (input.length < LENGTH_BYTES + length) return
        const response = this.#respond(input.subarray(LENGTH_BYTES, LENGTH_BYTES + length), 'tcp')
        if (response === undefined) return this.#drop(socket)
        socket.write(Buffer.concat([Uint8Array.of(response.length >> 8, response.length), response]))
        input = input.subarray(LENGTH_BYTES + length)
      }
    })
  }

  #drop(socket: Socket): void {
    this.#connections.delete(socket)
    socket.destroy()
  }
}
