/**
 * One call on a stream: collects the request, runs the handler and sends the result to the client. State is allocated
 * lazily, so a typical call costs two objects.
 */
import type { X509Certificate } from 'node:crypto'
import { BrokerError, type Outcome } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { Aborter, type Signal } from '../../base/signal.ts'
import type { HeaderList } from '../http2/header-field.ts'
import { headerBlock } from '../http2/hpack-encoder.ts'
import type { Stream, StreamUser } from '../http2/stream.ts'
import {
  BUDGET_EXHAUSTED,
  type ByteBudget,
  ClientBytes,
  type Evictable,
  SMALL_CALL_BYTES_MAX,
} from '../limits/byte-budget.ts'
import { deadlinePassed, evicted, failureOfThrown, stalled } from './call-errors.ts'
import { inflate } from './compression.ts'
import { detached, HEAD_BYTES, type Inflater, MessageReader, onlyMessage, prefixOf } from './framing.ts'
import {
  failureTrailers,
  OK_TRAILERS,
  RESPONSE_HEADERS,
  TIMEOUT_MS_MAX,
  timeoutMs,
  trailersOnly,
} from './headers.ts'
import { messageTooLarge, RequestRefused } from './request-refused.ts'
import { type CallContext, GrpcCode, GrpcFailure, type NotTakenReply } from '../service.ts'
import { failureOf } from '../status.ts'
import type { CallGate, Ends, RestrictedCall } from './transport.ts'

export type { Ends }

/** Up to this many requests may each retain the whole 64 KiB read buffer that they are a view of. */
const VIEWS_MAX = 1_024

/** The client controls how long a stream lasts, so a request above this size counts as waiting for the client. */
export const STREAM_REQUEST_BYTES_MAX = 4 * 1024

/** Shared by all calls of a server. */
export interface CallHost {
  readonly clock: Clock
  readonly logger: Logger
  readonly requestBytesMax: number
  /** The number of requests whose handlers are running. Updated by the calls. */
  handling: number
  readonly budget: ByteBudget
}

/** The base class of all kinds of calls. */
export abstract class Call implements CallContext, StreamUser, Evictable, Inflater {
  protected readonly stream: Stream
  protected readonly host: CallHost
  /** The bytes that wait for the client, in either direction. Rule: empty once the stream is closed. */
  protected readonly held: ClientBytes
  readonly #ends: Ends
  readonly #headers: HeaderList
  readonly #arrivedMono: number
  #aborter: Aborter | undefined
  #disarmDeadline: (() => void) | undefined
  #restriction: RestrictedCall | undefined
  #restrictedBytes = 0
  #watchesDeadline = false
  #ended = false

  constructor(host: CallHost, ends: Ends, stream: Stream, headers: HeaderList) {
    this.host = host
    this.held = new ClientBytes(host.budget, this)
    this.#ends = ends
    this.stream = stream
    this.#headers = headers
    this.#arrivedMono = host.clock.mono()
    stream.user = this
  }

  /** Consumes request bytes. Throws `GrpcFailure` if they are invalid for this call. */
  protected abstract take(chunk: Buffer): void
  /** The client has half-closed the stream. Throws `GrpcFailure` if the request is incomplete. */
  protected abstract halfClosed(): void

  metadata(name: string): string | undefined {
    return this.#headers.get(name)
  }

  get metadataKey(): number {
    return this.#headers.id
  }

  get peer(): string {
    return this.#ends.peer
  }

  get localAddress(): string {
    return this.#ends.localAddress
  }

  get isTls(): boolean {
    return this.#ends.isTls === true
  }

  get clientCertificate(): X509Certificate | undefined {
    return this.#ends.clientCertificate
  }

  get connection(): Ends {
    return this.#ends
  }

  get deadlineMono(): number {
    return this.#arrivedMono + timeoutMs(this.metadata('grpc-timeout'))
  }

  get signal(): Signal {
    return (this.#aborter ??= this.#makeAborter())
  }

  /** Runs admission. Returns false if the call is refused; the refusal has then been sent and the body is discarded. */
  checkGate(gate: CallGate | undefined, path: string): boolean {
    try {
      const verdict = gate?.admit(this, path)
      if (verdict instanceof GrpcFailure) this.fail(verdict)
      else this.#restriction = verdict
    } catch (error) {
      this.fail(error)
    }
    return !this.ended
  }

  /** Starts reading the request, which may already have ended with its headers. */
  start(): void {
    if (this.stream.inputEnded) this.inputEnded()
  }

  data(chunk: Buffer): void {
    if (this.#ended) return
    try {
      this.take(this.#restriction === undefined ? chunk : this.#restricted(chunk, this.#restriction))
    } catch (error) {
      this.fail(error)
    }
  }

  inputEnded(): void {
    if (this.#ended) return
    try {
      this.halfClosed()
    } catch (error) {
      this.fail(error)
    }
  }

  drained(): void {
    // Overridden by calls that wait for backpressure to clear.
  }

  closed(): void {
    this.held.resize(0)
    this.#restriction?.end()
    this.#disarmDeadline?.()
    if (this.#aborter !== undefined) this.#abortUnlessDone(this.#aborter)
  }

  /** Ends the call with RESOURCE_EXHAUSTED. The outcome is unknown to the client: its handler has run. */
  evict(): void {
    this.#terminate(evicted(), true)
  }

  sentBytes(): number {
    return this.stream.dequeuedBytes
  }

  /** Ends the call with UNAVAILABLE, which clients retry. */
  stalled(): void {
    this.#terminate(stalled(this.outcome), false)
  }

  /** Charges the result to the budget immediately, so that a chunk with many messages cannot exceed the budget. */
  inflate(message: Buffer): Buffer {
    const bytesMax = this.#restriction?.requestBytesMax ?? this.host.requestBytesMax
    const inflated = inflate(message, this.metadata('grpc-encoding'), bytesMax)
    if (this.held.resize(this.held.bytes + inflated.length)) return inflated
    throw this.outcome === 'none' ? new RequestRefused('busy', BUDGET_EXHAUSTED) : failureOf(evicted())
  }

  /** Starts the deadline timer, unless the call arrived after `arrivedMonoMax`: then it returns false. */
  watchDeadline(arrivedMonoMax = Infinity): boolean {
    if (this.#watchesDeadline) return true
    if (this.#arrivedMono > arrivedMonoMax) return false
    this.#watchesDeadline = true
    const waitMs = this.deadlineMono - this.host.clock.mono()
    if (waitMs <= TIMEOUT_MS_MAX)
      this.#disarmDeadline = this.host.clock.timer(Math.max(0, waitMs), () => this.#expire())
    return true
  }

  /** The outcome to report if the call is ended now. */
  protected get outcome(): Outcome {
    return 'unknown'
  }

  /** Charges a response until the stream closes. A small one always fits: the work that it reports is done. */
  protected holdResponse(bytes: number): boolean {
    this.held.asReply()
    if (bytes > SMALL_CALL_BYTES_MAX && !this.held.resize(this.held.bytes + bytes)) return false
    if (bytes <= SMALL_CALL_BYTES_MAX) this.held.overdraw(bytes)
    this.held.progressed()
    return true
  }

  /** Whether the stream is closed: it was cancelled, has finished, or lost its connection. */
  protected get gone(): boolean {
    return this.stream.closed
  }

  /** Whether the whole response was passed to the connection without the client cancelling. */
  protected get handedOver(): boolean {
    return this.stream.handedOver
  }

  /** Whether the final status has been queued or the stream is closed. */
  protected get ended(): boolean {
    return this.#ended || this.gone
  }

  /** Sends the headers of a response with messages. */
  protected respond(): void {
    this.stream.respond(RESPONSE_HEADERS)
  }

  /** Writes the message `last`, if given, and ends the call with OK. Does nothing on a closed stream. */
  protected finish(last?: Uint8Array): void {
    this.#ended = true
    if (last !== undefined) this.stream.write(last, prefixOf(last))
    this.stream.end(OK_TRAILERS)
  }

  /** Ends the call with the status for any thrown value. */
  protected fail(error: unknown): void {
    const failure = failureOfThrown(error, this)
    if (this.ended) return
    const trailers = failureTrailers(failure)
    this.#ended = true
    this.stream.resume()
    if (this.stream.headersSent) this.stream.end(headerBlock(trailers))
    else this.stream.respond(trailersOnly(trailers), true)
  }

  /** Returns a copy, because a view would retain, and be charged for, the whole read buffer. */
  #restricted(chunk: Buffer, { requestBytesMax }: RestrictedCall): Buffer {
    this.#restrictedBytes += chunk.length
    const bytes = this.#restrictedBytes - HEAD_BYTES
    if (bytes > requestBytesMax) throw messageTooLarge(bytes, requestBytesMax)
    return Buffer.from(new Uint8Array(chunk).buffer)
  }

  /** Ends the call immediately and discards the unsent output. */
  #terminate(error: BrokerError, mustFree: boolean): void {
    const trailers = failureTrailers(failureOf(error))
    this.#ended = true
    this.stream.abort(this.stream.headersSent ? headerBlock(trailers) : trailersOnly(trailers), mustFree)
  }

  #expire(): void {
    const error = deadlinePassed(this.outcome)
    this.#aborter ??= new Aborter()
    this.#aborter.abort(error)
    this.#terminate(error, false)
  }

  #makeAborter(): Aborter {
    const aborter = new Aborter()
    if (this.gone) {
      this.#abortUnlessDone(aborter)
      return aborter
    }
    this.watchDeadline()
    return aborter
  }

  #abortUnlessDone(aborter: Aborter): void {
    if (!this.#ended || !this.handedOver) {
      aborter.abort(new BrokerError('CANCELLED', 'the client cancelled the call'))
    }
  }
}

/** A call with one request. */
export abstract class SingleRequestCall extends Call {
  #reader: MessageReader | undefined
  #request: Buffer | undefined
  #hasRun = false
  /** Charged to the budget while the handler runs. */
  #handlingBytes = 0
  readonly #notTaken: NotTakenReply | undefined

  constructor(host: CallHost, ends: Ends, stream: Stream, headers: HeaderList, notTaken?: NotTakenReply) {
    super(host, ends, stream, headers)
    stream.needsWholeRequest = true
    this.#notTaken = notTaken
  }

  /** Runs the handler on the complete request. Must call `handled` when the handler finishes, unless it throws. */
  protected abstract run(request: Buffer): void

  protected take(chunk: Buffer): void {
    const whole = this.#reader === undefined ? onlyMessage(chunk) : undefined
    if (whole === undefined) {
      for (const request of this.#gather(chunk)) this.#keep(request)
    } else {
      // A view retains the whole read buffer until the request is complete, which is usually immediately.
      this.#hold(chunk.buffer.byteLength)
      this.#keep(whole)
    }
  }

  /** Whether the client decides how long the handler runs. */
  protected get isStream(): boolean {
    return false
  }

  protected override get outcome(): Outcome {
    return this.#hasRun ? 'unknown' : 'none'
  }

  override evict(): void {
    if (this.#hasRun) super.evict()
    else this.fail(new RequestRefused('busy', BUDGET_EXHAUSTED))
  }

  protected halfClosed(): void {
    const request = this.#request
    if (request === undefined || this.#reader?.atBoundary === false) {
      throw new GrpcFailure(GrpcCode.INTERNAL, 'the request ended inside its message')
    }
    this.#dropRequest()
    if (this.ended) return
    // A copy costs 1% of a send, so requests may retain their read buffers while few handlers are running.
    const own = this.host.handling < VIEWS_MAX ? request : detached(request)
    this.host.handling += 1
    this.#hasRun = true
    if (this.isStream && own.length > STREAM_REQUEST_BYTES_MAX) {
      this.held.overdraw(own.length)
    } else {
      this.#handlingBytes = own.length
      this.host.budget.overdraw(own.length)
    }
    try {
      this.run(own)
    } catch (error) {
      this.handled()
      throw error
    }
  }

  protected override fail(error: unknown): void {
    if (!this.#hasRun) this.#dropRequest()
    if (this.#notTaken === undefined || !(error instanceof RequestRefused) || this.ended) {
      super.fail(error)
      return
    }
    this.respond()
    this.finish(this.#notTaken(error.reason, error.message))
  }

  /** Releases the request after the handler has finished. Call it exactly once. */
  protected handled(): void {
    this.host.handling -= 1
    this.host.budget.release(this.#handlingBytes)
  }

  #keep(request: Buffer): void {
    if (this.#request !== undefined) {
      throw new GrpcFailure(GrpcCode.INTERNAL, 'the call takes one request, but received more')
    }
    this.#request = request
  }

  #gather(chunk: Buffer): readonly Buffer[] {
    if (this.#reader === undefined) {
      this.#reader = new MessageReader(this.host.requestBytesMax, this)
    }
    this.#hold(chunk.length)
    return this.#reader.push(chunk)
  }

  #hold(bytes: number): void {
    if (!this.held.resize(this.held.bytes + bytes)) throw new RequestRefused('busy', BUDGET_EXHAUSTED)
  }

  #dropRequest(): void {
    this.#request = undefined
    this.#reader = undefined
    this.held.resize(0)
  }
}
