/** The HTTP listener: `/metrics` for Prometheus, and `/livez` and `/readyz` for probes. */
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { BrokerError, messageOf } from '../base/errors.ts'

const CLOSE_WAIT_MS = 1000
/** A further connection replaces the oldest one, so that idle connections cannot lock a scraper out. */
export const METRICS_CONNECTIONS_MAX = 16

interface Answer {
  readonly statusCode: number
  readonly text: string
}

export interface MetricsEndpoint {
  readonly port: number
  close(): Promise<void>
}

/**
 * Listens. Rejects with `BrokerError` CONFIG_INVALID when the address cannot be used. `page` is read on demand,
 * and is `undefined` while there are no metrics; `onRefused` is called for each connection that is closed because there
 * are too many; `unready` says why clients cannot be served, or `undefined` when they can.
 */
export async function startMetricsEndpoint(
  address: { readonly host: string; readonly port: number },
  page: () => string | undefined,
  onRefused: () => void = () => undefined,
  unready: () => string | undefined = () => undefined,
): Promise<MetricsEndpoint> {
  const server = createServer({ requestTimeout: CLOSE_WAIT_MS }, (request, response) => {
    const isRead = request.method === 'GET' || request.method === 'HEAD'
    const path = isRead ? (request.url ?? '').split('?')[0] : undefined
    const answer = answerTo(path, page, unready)
    const version = path === '/metrics' ? ' version=0.0.4;' : ''
    response.setHeader('content-type', `text/plain;${version} charset=utf-8`)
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

function answerTo(
  path: string | undefined,
  page: () => string | undefined,
  unready: () => string | undefined,
): Answer {
  if (path === '/metrics') return read(page, unready)
  if (path === '/livez') return { statusCode: 200, text: 'ok\n' }
  if (path !== '/readyz')
    return { statusCode: 404, text: 'metrics are at /metrics, probes at /livez and /readyz\n' }
  const reason = unready()
  return reason === undefined
    ? { statusCode: 200, text: 'ok\n' }
    : { statusCode: 503, text: `not ready: ${reason}\n` }
}

/** Who only looks must never end the process. */
function read(page: () => string | undefined, unready: () => string | undefined): Answer {
  try {
    const text = page()
    if (text !== undefined) return { statusCode: 200, text }
    return { statusCode: 503, text: `no metrics: ${unready() ?? 'the member is not open'}\n` }
  } catch (error) {
    return { statusCode: 500, text: `the metrics cannot be read just now: ${messageOf(error)}\n` }
  }
}

async function closed(server: Server): Promise<void> {
  server.close()
  server.closeAllConnections()
  if (server.listening) await once(server, 'close')
}
