/** `GET /metrics` over HTTP, for Prometheus. */
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { BrokerError, messageOf } from '../base/errors.ts'

const CLOSE_WAIT_MS = 1000
/** A further connection replaces the oldest one, so that idle connections cannot lock a scraper out. */
export const METRICS_CONNECTIONS_MAX = 16

export interface MetricsEndpoint {
  readonly port: number
  close(): Promise<void>
}

/**
 * Listens. Rejects with `BrokerError` CONFIG_INVALID when the address cannot be used. `page` is read on demand;
 * `onRefused` is called for each connection that is closed because there are too many.
 */
export async function startMetricsEndpoint(
  address: { readonly host: string; readonly port: number },
  page: () => string,
  onRefused: () => void = () => undefined,
): Promise<MetricsEndpoint> {
  const server = createServer({ requestTimeout: CLOSE_WAIT_MS }, (request, response) => {
    const found = request.method === 'GET' && (request.url ?? '').split('?')[0] === '/metrics'
    const answer = found ? read(page) : { statusCode: 404, text: 'metrics are at /metrics\n' }
    response.setHeader('content-type', 'text/plain; version=0.0.4; charset=utf-8')
    response.statusCode = answer.statusCode
    response.end(answer.text)
  })
  limitConnections(server, onRefused)
  try {
    server.listen(address)
    await once(server, 'listening')
  } catch (cause) {
    throw new BrokerError('CONFIG_INVALID', `cannot listen on ${address.host}:${address.port}`, { cause })
  }
  // A failed accept, for example for lack of descriptors, must not end the process.
  server.on('error', onRefused)
  return { port: (server.address() as AddressInfo).port, close: () => closed(server) }
}

function limitConnections(server: Server, onRefused: () => void): void {
  const sockets = new Set<Socket>()
  server.on('connection', (socket) => {
    const [oldest] = sockets
    if (oldest !== undefined && sockets.size >= METRICS_CONNECTIONS_MAX) {
      sockets.delete(oldest)
      oldest.destroy()
      onRefused()
    }
    sockets.add(socket)
    socket.once('close', () => sockets.delete(socket))
  })
}

/** Who only looks must never end the process. */
function read(page: () => string): { readonly statusCode: number; readonly text: string } {
  try {
    return { statusCode: 200, text: page() }
  } catch (error) {
    return { statusCode: 500, text: `the metrics cannot be read just now: ${messageOf(error)}\n` }
  }
}

async function closed(server: Server): Promise<void> {
  server.close()
  server.closeAllConnections()
  if (server.listening) await once(server, 'close')
}
