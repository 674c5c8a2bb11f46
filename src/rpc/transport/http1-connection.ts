/** One HTTP/1 connection on the gRPC port. Node parses it, and the port's pings bound how long it waits for its client. */
import {
  createServer,
  type IncomingMessage,
  maxHeaderSize,
  type ServerResponse,
  STATUS_CODES,
} from 'node:http'
import type { Socket } from 'node:net'
import type { HttpService } from '../service.ts'
import { HttpCall, type HttpHost } from './http-call.ts'
import { headersTooLarge, UnreadableRequest } from './request-refused.ts'
import { type CallGate, type Ends, endsOf, type Overflow, type TransportConnection } from './transport.ts'

/** Over ten minutes, so that a load balancer closes an idle connection first and never sends into a closing one. */
const IDLE_PINGS_MAX = 22
const STALLED_PINGS_MAX = 2
const PIPELINED_REQUESTS_MAX = 32

export class Http1Connection implements TransportConnection {
  readonly ends: Ends
  readonly #host: HttpHost
  readonly #service: HttpService
  readonly #socket: Socket
  readonly #gate: CallGate
  readonly #overflow: Overflow | undefined
  readonly #calls = new Set<HttpCall>()
  /** The socket's `bytesRead` at the end of the last response. */
  #answeredBytes = -1
  /** The pings since the last progress of a request. */
  #pings = 0
  #isDraining = false
  /** The requests that arrived behind the last one that a draining connection answers. */
  #ignoredCount = 0
  /** The newest request, until the end of its body. */
  #upload: { readonly request: IncomingMessage; readonly call: HttpCall } | undefined
  /** Why Node has stopped parsing, and the socket's `bytesRead` at that time. */
  #fault: { readonly error: UnreadableRequest; readonly bytesRead: number } | undefined

  constructor(host: HttpHost, service: HttpService, socket: Socket, gate: CallGate, overflow?: Overflow) {
    this.ends = endsOf(socket)
    this.#host = host
    this.#service = service
    this.#socket = socket
    this.#gate = gate
    this.#overflow = overflow
    socket.once('close', () => {
      for (const call of this.#calls) call.closed(false)
    })
    const serve = this.#serve.bind(this)
    createServer({ keepAliveTimeout: 0 }, serve)
      .on('checkContinue', serve)
      .on('clientError', (error) => this.#failed(error))
      .emit('connection', socket)
  }

  drain(): void {
    this.#isDraining = true
    if (this.#isIdle) this.#socket.destroySoon()
  }

  destroy(): void {
    this.#socket.destroy()
  }

  ping(): void {
    this.#pings = [...this.#calls].some((call) => call.isReplyPending) ? 0 : this.#pings + 1
    if (this.#pings > (this.#isIdle ? IDLE_PINGS_MAX : STALLED_PINGS_MAX)) this.destroy()
  }

  get #isIdle(): boolean {
    return this.#calls.size === 0 && this.#socket.bytesRead === this.#answeredBytes
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    if (this.#calls.size + this.#ignoredCount >= PIPELINED_REQUESTS_MAX) return this.destroy()
    // A client may repeat the requests that follow `Connection: close`, so they must have no effect (RFC 9112, 9.6).
    if (!this.#socket.writable || (this.#isDraining && this.#calls.size > 0)) {
      this.#ignoredCount++
      request.resume()
      return
    }
    const call: HttpCall = new HttpCall(this.#host, this.#service, {
      method: request.method ?? '',
      target: request.url ?? '',
      ends: this.ends,
      header: (name) => request.headers[name]?.toString(),
      forEachHeader: (visit) => {
        const { headers } = request
        for (const name in headers) visit(name, String(headers[name]))
      },
      respond: ({ status, headers, body }) => {
        const isLast = this.#isDraining && [...this.#calls].at(-1) === call
        if (isLast || this.#overflow !== undefined) response.shouldKeepAlive = false
        response.writeHead(status, headers).end(body)
      },
      proceed: () => response.writeContinue(),
      abort: () => this.destroy(),
    })
    this.#pings = 0
    this.#calls.add(call)
    this.#upload = { request, call }
    response.on('finish', () => {
      this.#calls.delete(call)
      this.#pings = 0
      this.#answeredBytes = this.#socket.bytesRead
      call.closed(!this.#socket.destroyed)
      this.#reportFault()
      if (this.#isDraining && request.complete) this.drain()
    })
    request.on('data', (chunk: Buffer) => {
      if (!response.headersSent) this.#pings = 0
      this.#gate.received()
      call.data(chunk)
    })
    request.on('end', () => {
      if (this.#upload?.call === call) this.#upload = undefined
      call.inputEnded()
    })
    request.on('error', () => this.destroy())
    this.#overflow?.onOtherCall()
    call.start(this.#gate, this.#overflow !== undefined)
  }

  /** Node's own response has no body, and is lost because Node closes at once. Each later read repeats the error. */
  #failed({ code = '', message }: NodeJS.ErrnoException): void {
    if (!code.startsWith('HPE_') || code === 'HPE_INVALID_EOF_STATE') return this.destroy()
    const { bytesRead } = this.#socket
    if (this.#fault !== undefined) {
      if (bytesRead - this.#fault.bytesRead > this.#host.requestBytesMax) this.destroy()
      return
    }
    if (this.#upload?.request.complete === false) {
      if (!this.#calls.delete(this.#upload.call)) return this.destroy()
      this.#upload.call.closed(false)
    }
    const error =
      code === 'HPE_HEADER_OVERFLOW'
        ? headersTooLarge(maxHeaderSize)
        : new UnreadableRequest('malformed', `the request is not valid HTTP: ${message}`)
    this.#fault = { error, bytesRead }
    this.#reportFault()
  }

  /** Waits for the responses to earlier requests. The socket is only half closed, so that the client can finish its upload. */
  #reportFault(): void {
    if (this.#fault === undefined || this.#calls.size > 0 || !this.#socket.writable) return
    const call = new HttpCall(this.#host, this.#service, {
      method: '',
      target: '',
      ends: this.ends,
      header: () => undefined,
      forEachHeader: () => undefined,
      respond: ({ status, headers, body }) => {
        const lines = Object.entries({ ...headers, connection: 'close' }).map(
          ([name, value]) => `${name}: ${value}\r\n`,
        )
        this.#socket.end(
          `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${lines.join('')}\r\n${body.toString()}`,
        )
      },
      proceed: () => undefined,
      abort: () => this.destroy(),
    })
    this.#calls.add(call)
    call.start(this.#gate, this.#overflow !== undefined, this.#fault.error)
    call.inputEnded()
  }
}
