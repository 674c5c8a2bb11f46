/** A plain HTTP request on a stream of Node's HTTP/2, which grpc-js never sees. */
import { constants, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import { sentBytesOf } from '../limits/sent-bytes.ts'
import type { HttpService } from '../service.ts'
import { HttpCall, type HttpHost } from '../transport/http-call.ts'
import type { GrpcJsConnection } from './connection.ts'

export function serveHttp(
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  connection: GrpcJsConnection,
  host: HttpHost,
  service: HttpService,
): void {
  const target = headers[':path'] ?? ''
  const abort = (): void => void stream.destroy(new Error('the request was aborted'))
  let hasMoved = true
  const call = new HttpCall(host, service, {
    method: headers[':method'] ?? '',
    target,
    ends: connection.ends,
    header: (name) => headers[name]?.toString(),
    forEachHeader: (visit) => {
      for (const name in headers) visit(name, String(headers[name]))
    },
    respond: (reply) => {
      if (stream.destroyed || stream.closed) return
      hasMoved = true
      stream.respond({ ':status': reply.status, ...reply.headers })
      if (!stream.writableEnded) stream.end(reply.body)
    },
    proceed: () => stream.additionalHeaders({ ':status': 100 }),
    abort,
    sentBytes: () => sentBytesOf(stream.session?.socket),
  })
  stream.on('data', (chunk: Buffer) => {
    hasMoved = true
    call.data(chunk)
  })
  // Node also ends the input of a stream that was reset in the middle of its body.
  stream.on('end', () => stream.aborted || call.inputEnded())
  stream.on('close', () => call.closed(!stream.aborted && stream.rstCode === constants.NGHTTP2_NO_ERROR))
  connection.add(stream, {
    get isReplyPending() {
      return call.isReplyPending
    },
    drain: () => undefined,
    checkStalled: () => {
      if (!hasMoved && !call.isReplyPending) abort()
      hasMoved = false
    },
  })
  const isOverflow = !connection.serves(target)
  call.start(connection.gate, isOverflow)
  if (isOverflow) connection.redirect()
}
