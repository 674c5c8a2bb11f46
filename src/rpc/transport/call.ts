/**
 * One call on a stream: gathers the request, tells the handler about it and brings the outcome to the
 * client. Nothing is made before it is asked for: the usual call costs two objects.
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
import { apart, framed, HEAD_BYTES, type Inflater, MessageReader, onlyMessage } from './framing.ts'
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

/** So many requests may each keep a whole read of 64 KiB. */
const VIEWS_MAX = 1_024

/** A stream can last as long as its client likes, so a request above this size counts as waiting for the client. */
export const STREAM_REQUEST_BYTES_MAX = 4 * 1024

/** What all calls of a server share. */
export interface CallHost {
  readonly clock: Clock
  readonly logger: Logger
  readonly requestBytesMax: number
  /** Requests whose handlers are at work. Changed by the calls. */
  handling: number
  readonly budget: ByteBudget
}

/** The part that all kinds of calls share. */
export abstract class Call implements CallContext, StreamUser, Evictable, Inflater {
  protected readonly stream: Stream
  protected readonly host: CallHost
  /** What waits for the client, in either direction. Rule: nothing once the stream is closed. */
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

  /** Takes what arrives. Throws `GrpcFailure` when it is not what the call expects. */
  protected abstract take(chunk: Buffer): void
  /** The client has sent everything. Throws `GrpcFailure` when something is missing. */
  protected abstract half(): void

  metadata(name: string): string | undefined {
    return this.#headers.get(name)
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

  get connection(): object {
    return this.#ends
  }

  get deadlineMono(): number {
    return this.#arrivedMono + timeoutMs(this.metadata('grpc-timeout'))
  }

  get signal(): Signal {
    return (this.#aborter ??= this.#makeAborter())
  }

  /** Asks the gate. False when it refuses: the call has been answered then, and its body is discarded. */
  pass(gate: CallGate | undefined, path: string): boolean {
    try {
      const verdict = gate?.admit(this, path)
      if (verdict instanceof GrpcFailure) this.fail(verdict)
      else this.#restriction = verdict
    } catch (error) {
      this.fail(error)
    }
    return !this.ended
  }

  /** Starts to read the request, of which nothing more comes when it ended with its headers. */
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
      this.half()
    } catch (error) {
      this.fail(error)
    }
  }

  drained(): void {
    // Only a call that waits for it cares.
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

  /** Ends the call with UNAVAILABLE, which clients retry. */
  stalled(): void {
    this.#terminate(stalled(this.outcome), false)
  }

  /** The result is charged to the budget at once, so one chunk of many messages cannot exceed it. */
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

  /** What the client may assume if the call is ended now. */
  protected get outcome(): Outcome {
    return 'unknown'
  }

  /** Charges a response until the stream closes. A small one always fits: the work that it reports is done. */
  protected holdResponse(bytes: number): boolean {
    if (bytes > SMALL_CALL_BYTES_MAX && !this.held.resize(this.held.bytes + bytes)) return false
    if (bytes <= SMALL_CALL_BYTES_MAX) this.held.overdraw(bytes)
    this.held.progressed()
    return true
  }

  /** The stream takes no more bytes: cancelled, over, or its connection is closed. */
  protected get gone(): boolean {
    return this.stream.closed
  }

  /** Everything was handed to the connection and the client has not cancelled. */
  protected get handedOver(): boolean {
    return this.stream.handedOver
  }

  /** The outcome is on its way or nobody waits for it any more. */
  protected get ended(): boolean {
    return this.#ended || this.gone
  }

  /** Sends the headers of a response with messages. */
  protected respond(): void {
    this.stream.respond(RESPONSE_HEADERS)
  }

  /** No more messages follow: the call ends well with `last`, if the stream is still there. */
  protected finish(last?: Uint8Array): void {
    this.#ended = true
    if (last !== undefined) this.stream.write(last)
    this.stream.end(OK_TRAILERS)
  }

  /** Ends the call with anything that was thrown. */
  protected fail(error: unknown): void {
    const failure = failureOfThrown(error, this)
    if (this.ended) return
    const trailers = failureTrailers(failure)
    this.#ended = true
    this.stream.resume()
    if (this.stream.headersSent) this.stream.end(headerBlock(trailers))
    else this.stream.respond(trailersOnly(trailers), true)
  }

  /** Returns a copy, because a view would keep, and be charged for, the whole read that it came with. */
  #restricted(chunk: Buffer, { requestBytesMax }: RestrictedCall): Buffer {
    this.#restrictedBytes += chunk.length
    const bytes = this.#restrictedBytes - HEAD_BYTES
    if (bytes > requestBytesMax) throw messageTooLarge(bytes, requestBytesMax)
    return Buffer.from(new Uint8Array(chunk).buffer)
  }

  /** Ends the call now and drops what the client has not read. */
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

  /** The request is complete. Calls `handled` when the handler is done, unless this throws. */
  protected abstract run(request: Buffer): void

  protected take(chunk: Buffer): void {
    const whole = this.#reader === undefined ? onlyMessage(chunk) : undefined
    if (whole === undefined) {
      for (const request of this.#gather(chunk)) this.#keep(request)
    } else {
      // A view keeps all that was read with it until the request ends, usually at once.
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

  protected half(): void {
    const request = this.#request
    if (request === undefined || this.#reader?.atBorder === false) {
      throw new GrpcFailure(GrpcCode.INTERNAL, 'the request ended before its message did')
    }
    this.#dropRequest()
    if (this.ended) return
    // A copy costs a hundredth of a send: while few requests are at work, they may keep what was read with them.
    const own = this.host.handling < VIEWS_MAX ? request : apart(request)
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
    this.finish(framed(this.#notTaken(error.reason, error.message)))
  }

  /** The handler needs the request no more. Called once by who runs it. */
  protected handled(): void {
    this.host.handling -= 1
    this.host.budget.release(this.#handlingBytes)
  }

  #keep(request: Buffer): void {
    if (this.#request !== undefined) {
      throw new GrpcFailure(GrpcCode.INTERNAL, 'the call takes one request, more have come')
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
