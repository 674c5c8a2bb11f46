/** A plain HTTP request on a stream of the built-in HTTP/2. */
import type { HeaderList } from '../http2/header-field.ts'
import { headerBlock } from '../http2/hpack-encoder.ts'
import type { Stream } from '../http2/stream.ts'
import type { HttpService } from '../service.ts'
import { HttpCall, type HttpHost } from './http-call.ts'
import type { Ends } from './transport.ts'

export function httpCallOn(
  stream: Stream,
  headers: HeaderList,
  ends: Ends,
  host: HttpHost,
  service: HttpService,
): HttpCall {
  const call = new HttpCall(host, service, {
    method: headers.get(':method') ?? '',
    target: headers.get(':path') ?? '',
    ends,
    header: (name) => headers.get(name),
    forEachHeader: (visit) => headers.each(visit),
    respond: (reply) => {
      stream.respond(headerBlock([[':status', String(reply.status)], ...Object.entries(reply.headers)]))
      stream.write(reply.body)
      stream.end()
    },
    proceed: () => stream.inform(headerBlock([[':status', '100']])),
    abort: () => stream.cancel(),
    sentBytes: () => stream.dequeuedBytes,
  })
  stream.needsWholeRequest = true
  stream.user = {
    data: (chunk) => call.data(chunk),
    inputEnded: () => call.inputEnded(),
    drained: () => undefined,
    closed: () => call.closed(stream.handedOver),
  }
  return call
}
