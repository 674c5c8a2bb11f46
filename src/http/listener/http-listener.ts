/** Serves HTTP/1.1 in plaintext and over TLS on one port, with bounded connections. The first byte tells them apart. */
import { once } from 'node:events'
import { createServer as createHttpServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { BrokerError } from '../../base/errors.ts'
import { listenFirst, type ServerTls } from '../../rpc/transport/port-gate.ts'
import { ConnectionPools } from './connection-pools.ts'
import { TlsTerminator } from './tls-terminator.ts'

/** A silent connection is closed after this long. It exceeds the deadline of a console request. */
const IDLE_MS_MAX = 45_000
/** Longer than the console's polling interval, so that a poll does not race with the close. */
const KEEP_ALIVE_MS = 15_000

export interface HttpListenerOptions {
  readonly address: { readonly host: string; readonly port: number }
  readonly tls: () => ServerTls | undefined
  /** Called for each connection that is closed because there are too many. */
  readonly onRefused: () => void
  readonly poolOf: (request: IncomingMessage) => 'monitoring' | 'console'
  readonly handle: (request: IncomingMessage, response: ServerResponse) => void
}

export interface HttpListener {
  readonly port: number
  close(): Promise<void>
}

/** Rejects with CONFIG_INVALID when the address cannot be used. */
export async function startHttpListener(options: HttpListenerOptions): Promise<HttpListener> {
  const { address, onRefused } = options
  const pools = new ConnectionPools(onRefused)
  // Node does not expose the TCP socket under a TLS socket, so it is found by its addresses.
  const accepted = new Map<string, Socket>()
  const terminator = new TlsTerminator(options.tls, (socket) => http.emit('connection', socket))
  const http = createHttpServer({ keepAliveTimeout: KEEP_ALIVE_MS }, (request, response) => {
    const socket = accepted.get(keyOf(request.socket))
    if (socket === undefined || !pools.hasRoom(socket) || terminator.isOutdated(request.socket)) {
      request.socket.destroy()
      return
    }
    response.once('close', pools.beginRequest(socket, options.poolOf(request)))
    options.handle(request, response)
  })
  http.timeout = IDLE_MS_MAX
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
    const key = keyOf(socket)
    const close = (): void => void socket.destroy()
    accepted.set(key, socket)
    socket.once('close', () => accepted.get(key) === socket && accepted.delete(key))
    socket.on('error', close).once('end', close).setTimeout(IDLE_MS_MAX, close)
    pools.accept(socket)
    listenFirst(socket, (speech) => {
      socket.off('end', close).setTimeout(0, close)
      if (speech === 'tls') terminator.take(socket)
      else http.emit('connection', socket)
    })
  })
  try {
    server.listen(address)
    await once(server, 'listening')
  } catch (cause) {
    throw new BrokerError('CONFIG_INVALID', `cannot listen on ${address.host}:${address.port}`, { cause })
  }
  // A failed accept, for example for lack of descriptors, must not end the process.
  server.on('error', onRefused)
  return {
    port: (server.address() as AddressInfo).port,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        pools.closeAll()
      }),
  }
}

function keyOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`
}
