/** One HTTP/1 connection on the gRPC port. The fast path or Node parses it, and the port's pings bound how long it waits for its client. */
import { createServer, type IncomingMessage, maxHeaderSize, type ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { sentBytesOf } from '../limits/sent-bytes.ts'
import type { HttpReply, HttpService } from '../service.ts'
import { HttpCall, type HttpHost } from './http-call.ts'
import { type BodyReader, Http1FastPath, type RequestHead, responseHead } from './http1-fast-path.ts'
import { headersTooLarge, UnreadableRequest } from './request-refused.ts'
import { originFormOf } from './request-target.ts'
import { type CallGate, type Ends, endsOf, type Overflow, type TransportConnection } from './transport.ts'

/** Over ten minutes, so that a load balancer closes an idle connection first and never sends into a closing one. */
const IDLE_PINGS_MAX = 22
const STALLED_PINGS_MAX = 2
/** The time for a client that has gone to answer the start of a response with a TCP reset. */
const RESET_WAIT_MS = 250
const PIPELINED_REQUESTS_MAX = 32
/** Takes the place of the fast path's unanswered request in Node's queue of responses, which keeps them in order. */
const PLACEHOLDER_REQUEST = Buffer.from('POST / HTTP/1.1\r\nHost: placeholder\r\n\r\n')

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
  #isHalfClosed = false
  /** The requests that arrived behind the last one that a draining connection answers. */
  #ignoredCount = 0
  /** The newest request, until the end of its body. */
  #upload: { readonly request: IncomingMessage; readonly call: HttpCall } | undefined
  /** Why Node has stopped parsing, and the socket's `bytesRead` at that time. */
  #fault: { readonly error: UnreadableRequest; readonly bytesRead: number } | undefined
  /** Set while the fast path owes a response. Makes its call answer through a response of Node instead. */
  #adopt: ((response: ServerResponse) => void) | undefined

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
    socket.allowHalfOpen = true
    // Node's parser can report the end of the last body after the end of the socket.
    socket.once('end', () => setImmediate(() => this.#halfClosed()))
    const fastPath: Http1FastPath = new Http1FastPath(socket, {
      // With TLS, the next request can arrive before the write of the last response is confirmed.
      isReady: () => this.#adopt === undefined && this.#calls.size <= 1 && !this.#isDraining,
      serve: (head) => this.#serveFast(fastPath, head),
      fallBack: (unread) => this.#parseWithNode(unread),
    })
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

  readonly #sentBytes = (): number => sentBytesOf(this.#socket)

  get #isIdle(): boolean {
    return this.#calls.size === 0 && this.#socket.bytesRead === this.#answeredBytes
  }

  #serveFast(fastPath: Http1FastPath, { target, headers }: RequestHead): BodyReader {
    let isAnswered = false
    let adopted: ServerResponse | undefined
    const call: HttpCall = new HttpCall(this.#host, this.#service, {
      method: 'POST',
      target,
      ends: this.ends,
      header: (name) => headers.get(name),
      forEachHeader: (visit) => headers.forEach((value, name) => visit(name, value)),
      respond: (reply) => {
        if (adopted !== undefined) return this.#respond(call, adopted, reply)
        isAnswered = true
        this.#adopt = undefined
        if (!this.#doubtsReader(reply))
          return fastPath.respond(reply, this.#isLast(call), (isComplete) => this.#answered(call, isComplete))
        this.#socket.write(responseHead(reply, true), 'latin1')
        setTimeout(() => this.#socket.write(reply.body, () => this.#answered(call, true)), RESET_WAIT_MS)
      },
      sentBytes: this.#sentBytes,
      proceed: () => undefined,
      abort: () => this.destroy(),
    })
    this.#adopt = (response) => {
      this.#adopt = undefined
      adopted = response.on('finish', () => this.#answered(call, true))
    }
    this.#start(call)
    return { data: (chunk) => this.#received(call, chunk, isAnswered), inputEnded: () => call.inputEnded() }
  }

  #parseWithNode(unread: Buffer): void {
    const serve = this.#serve.bind(this)
    const endListeners = this.#socket.rawListeners('end')
    createServer({ keepAliveTimeout: 0 }, serve)
      .on('checkContinue', serve)
      .on('clientError', (error) => this.#failed(error))
      .emit('connection', this.#socket)
    // Node's own listener would end the socket before the pending responses are written.
    for (const listener of this.#socket.rawListeners('end'))
      if (!endListeners.includes(listener)) this.#socket.off('end', listener as () => void)
    // Behind an unread response Node pauses after the first chunk, and a second one would fail its assertion.
    const chunk = this.#adopt === undefined ? unread : Buffer.concat([PLACEHOLDER_REQUEST, unread])
    this.#socket.resume().emit('data', chunk)
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    if (this.#adopt !== undefined) return this.#adopt(response)
    if (this.#calls.size + this.#ignoredCount >= PIPELINED_REQUESTS_MAX) return this.destroy()
    // A client may repeat the requests that follow `Connection: close`, so they must have no effect (RFC 9112, 9.6).
    if (!this.#socket.writable || (this.#isDraining && this.#calls.size > 0)) {
      this.#ignoredCount++
      request.resume()
      return
    }
    // HTTP/1.0 has no interim responses (RFC 9110, 10.1.1).
    if (request.httpVersion !== '1.1') delete request.headers.expect
    const call: HttpCall = new HttpCall(this.#host, this.#service, {
      method: request.method ?? '',
      target: originFormOf(request.url ?? ''),
      ends: this.ends,
      header: (name) => request.headers[name]?.toString(),
      forEachHeader: (visit) => {
        const { headers } = request
        for (const name in headers) visit(name, String(headers[name]))
      },
      respond: (reply) => this.#respond(call, response, reply),
      sentBytes: this.#sentBytes,
      proceed: () => response.writeContinue(),
      abort: () => this.destroy(),
    })
    this.#upload = { request, call }
    response.on('finish', () => this.#answered(call, request.complete))
    request.on('data', (chunk: Buffer) => this.#received(call, chunk, response.headersSent))
    request.on('end', () => {
      if (this.#upload?.call === call) this.#upload = undefined
      call.inputEnded()
    })
    request.on('error', () => this.destroy())
    this.#start(call)
  }

  #start(call: HttpCall): void {
    this.#pings = 0
    this.#calls.add(call)
    this.#overflow?.onOtherCall()
    call.start(this.#gate, this.#overflow !== undefined)
  }

  #received(call: HttpCall, chunk: Buffer, isAnswered: boolean): void {
    if (!isAnswered) this.#pings = 0
    this.#gate.received()
    call.data(chunk)
  }

  #respond(call: HttpCall, response: ServerResponse, reply: HttpReply): void {
    const { status, headers, body } = reply
    const isDelayed = this.#doubtsReader(reply)
    if (this.#isLast(call)) response.shouldKeepAlive = false
    response.writeHead(status, headers)
    // In a response that waits for its turn, `end` would queue the head in front of `100 Continue`.
    if (response.socket === null || isDelayed) response.flushHeaders()
    if (isDelayed) setTimeout(() => response.end(body), RESET_WAIT_MS)
    else response.end(body)
  }

  /**
   * Whether the body follows the head after a delay. A close looks like a half-close until the client answers the head
   * with a reset. The write of the body then fails, which undoes the reply.
   */
  #doubtsReader({ onLost }: HttpReply): boolean {
    return this.#socket.readableEnded && onLost !== undefined
  }

  #halfClosed(): void {
    this.#isHalfClosed = true
    for (const call of this.#calls) call.halfClosed()
    if (this.#calls.size === 0) this.#socket.end()
  }

  /** Whether the connection closes after the response to `call`. */
  #isLast(call: HttpCall): boolean {
    return this.#overflow !== undefined || (this.#isDraining && [...this.#calls].at(-1) === call)
  }

  #answered(call: HttpCall, isRequestComplete: boolean): void {
    this.#calls.delete(call)
    this.#pings = 0
    this.#answeredBytes = this.#socket.bytesRead
    call.closed(!this.#socket.destroyed && this.#socket.errored === null)
    this.#reportFault()
    if (this.#isHalfClosed && this.#calls.size === 0) this.#socket.end()
    if (this.#isDraining && isRequestComplete) this.drain()
  }

  /** Node's own response has no body, and is lost because Node closes at once. Each later read repeats the error. */
  #failed({ code = '', message }: NodeJS.ErrnoException): void {
    if (!code.startsWith('HPE_')) return this.destroy()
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
      respond: (reply) => void this.#socket.end(responseHead(reply, true) + reply.body.toString()),
      proceed: () => undefined,
      abort: () => this.destroy(),
    })
    this.#calls.add(call)
    call.start(this.#gate, this.#overflow !== undefined, this.#fault.error)
    call.inputEnded()
  }
}
