/** One plain HTTP request on the gRPC port, in either HTTP version: its admission, its memory and its cancellation. */
import { BrokerError } from '../../base/errors.ts'
import { asBrokerError } from '../../base/health/defects.ts'
import { Aborter } from '../../base/signal.ts'
import { BUDGET_EXHAUSTED, ClientBytes, PROGRESS_BYTES, SMALL_CALL_BYTES_MAX } from '../limits/byte-budget.ts'
import {
  type CallContext,
  GrpcFailure,
  type HttpReply,
  type HttpRequest,
  type HttpService,
} from '../service.ts'
import { messageTooLarge, RequestRefused, tooManyConnections } from './request-refused.ts'
import type { CallGate, Ends, RestrictedCall, TransportOptions } from './transport.ts'

const EMPTY = Buffer.alloc(0)

/** The part of a request that depends on the HTTP version. */
export interface HttpWire extends Omit<HttpRequest, 'context'> {
  readonly ends: Ends
  readonly header: (name: string) => string | undefined
  respond(reply: HttpReply): void
  /** Sends `100 Continue`. */
  proceed(): void
  abort(): void
}

export type HttpHost = Pick<TransportOptions, 'budget' | 'requestBytesMax'>

export class HttpCall {
  readonly #host: HttpHost
  readonly #service: HttpService
  readonly #wire: HttpWire
  readonly #request: HttpRequest
  readonly #held: ClientBytes
  readonly #aborter = new Aborter()
  #state: 'reading' | 'handling' | 'writing' | 'closed' = 'reading'
  #restriction: RestrictedCall | undefined
  /** Reported after the body has been discarded, because many clients lose a response that arrives during their upload. */
  #refusal: GrpcFailure | undefined
  /** Begins with the body so far. A list of tiny chunks would take many times their size. */
  #buffer = EMPTY
  #bytes = 0
  #announcedBytes = 0
  #onLost: (() => void) | undefined

  constructor(host: HttpHost, service: HttpService, wire: HttpWire) {
    const { method, target, ends, header } = wire
    this.#host = host
    this.#service = service
    this.#wire = wire
    this.#held = new ClientBytes(host.budget, this)
    const context: CallContext = {
      metadata: header,
      peer: ends.peer,
      localAddress: ends.localAddress,
      isTls: ends.isTls === true,
      connection: ends,
      deadlineMono: Infinity,
      signal: this.#aborter,
    }
    this.#request = { method, target, context }
  }

  /** Whether the server, and not the client, has to act next. */
  get isReplyPending(): boolean {
    return this.#state === 'handling'
  }

  /** Authenticates the request and charges its announced body, before any of the body is read. */
  start(gate: CallGate | undefined, isOverflow: boolean): void {
    const { context, target } = this.#request
    try {
      const verdict = isOverflow ? tooManyConnections() : gate?.admit(context, this.#service.pathOf(target))
      if (verdict instanceof GrpcFailure) this.#refuse(verdict)
      else this.#restriction = verdict
      if (this.#refusal !== undefined && context.metadata('authorization') === undefined) gate?.challenged()
      this.#announcedBytes = Number.parseInt(context.metadata('content-length') ?? '', 10) || 0
      this.#reserve(this.#announcedBytes)
      if (context.metadata('expect') === undefined) return
      if (this.#refusal === undefined) this.#wire.proceed()
      else this.#run(this.#refusal)
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Copies the chunk. */
  data(chunk: Uint8Array): void {
    if (this.#state !== 'reading') return
    const start = this.#bytes
    this.#bytes += chunk.length
    if (this.#bytes > this.#held.bytes) this.#reserve(this.#bytes)
    if (this.#refusal === undefined) this.#append(chunk, start)
    if (this.#refusal !== undefined && this.#bytes > 2 * this.#host.requestBytesMax) this.#run(this.#refusal)
  }

  inputEnded(): void {
    if (this.#state !== 'reading') return
    if (this.#refusal === undefined) {
      if (this.#bytes < this.#announcedBytes) return this.#wire.abort()
      // The service keeps an encoded copy next to the body.
      if (!this.#held.resize(this.#held.bytes + this.#bytes)) this.evict()
    }
    this.#run(this.#refusal ?? this.#buffer.subarray(0, this.#bytes))
  }

  closed(isDelivered: boolean): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    this.#held.resize(0)
    this.#restriction?.end()
    if (isDelivered) return
    this.#aborter.abort(new BrokerError('CANCELLED', 'the client cancelled the request'))
    this.#onLost?.()
  }

  evict(): void {
    if (this.#state === 'reading') this.#refuse(new RequestRefused('busy', BUDGET_EXHAUSTED))
    else this.#wire.abort()
  }

  #reserve(bytes: number): void {
    if (this.#refusal !== undefined) return
    const { requestBytesMax } = this.#restriction ?? this.#host
    const charge = Math.max(bytes, Math.min(2 * this.#held.bytes, requestBytesMax))
    if (bytes > requestBytesMax) this.#refuse(messageTooLarge(bytes, requestBytesMax))
    else if (!this.#held.resize(charge)) this.evict()
  }

  #append(chunk: Uint8Array, start: number): void {
    // Evicting another call can have closed this call's connection.
    if (this.#state !== 'reading') return
    if (this.#bytes > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], this.#held.bytes)
    this.#buffer.set(chunk, start)
    // An announced body is charged at once, so the budget does not see its progress.
    const hasAdvanced = Math.floor(this.#bytes / PROGRESS_BYTES) > Math.floor(start / PROGRESS_BYTES)
    if (hasAdvanced && this.#host.budget.isScarce) this.#held.progressed()
  }

  #refuse(refusal: GrpcFailure): void {
    this.#refusal = refusal
    this.#buffer = EMPTY
    this.#held.resize(0)
  }

  #run(body: Buffer | GrpcFailure): void {
    if (this.#state !== 'reading') return
    this.#state = 'handling'
    this.#buffer = EMPTY
    void this.#answer(body)
  }

  async #answer(body: Buffer | GrpcFailure): Promise<void> {
    const { bytes } = this.#held
    this.#held.resize(0)
    this.#host.budget.overdraw(bytes)
    try {
      const reply = await this.#service.handle(this.#request, body)
      if (this.#hold(reply.body.length)) return this.#write(reply)
      reply.onLost?.()
      // A refusal means that nothing happened, which holds only if the work was undone.
      if (reply.onLost === undefined || this.#state === 'closed') this.#wire.abort()
      else await this.#answer(new RequestRefused('busy', BUDGET_EXHAUSTED))
    } catch (error) {
      this.#fail(error)
    } finally {
      this.#host.budget.release(bytes)
    }
  }

  /** A small response always fits, because the work that it reports is done. */
  #hold(bytes: number): boolean {
    if (this.#state === 'closed') return false
    if (bytes > SMALL_CALL_BYTES_MAX) return this.#held.resize(bytes)
    this.#held.overdraw(bytes)
    return true
  }

  #write(reply: HttpReply): void {
    this.#state = 'writing'
    this.#onLost = reply.onLost
    this.#wire.respond(reply)
  }

  #fail(error: unknown): void {
    asBrokerError(error)
    this.closed(false)
    this.#wire.abort()
  }
}

/** Tells plain requests, including those with a wrong path, from gRPC calls on an HTTP/2 connection. */
export function isPlainRequest(path: string = '', contentType: string = ''): boolean {
  return path.startsWith('/v1/') || !contentType.startsWith('application/grpc')
}
