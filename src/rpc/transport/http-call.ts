/** One plain HTTP request on the gRPC port, in either HTTP version: its admission, its memory and its cancellation. */
import { createGunzip } from 'node:zlib'
import { BrokerError, messageOf } from '../../base/errors.ts'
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
import { messageTooLarge, RequestRefused, tooManyConnections, UnreadableRequest } from './request-refused.ts'
import type { CallGate, Ends, RestrictedCall, TransportOptions } from './transport.ts'

/** The age at which a half-closed request stops waiting. The time suffices to claim the messages that are ready. */
const HALF_CLOSED_WAIT_MS = 1_000
const EMPTY = Buffer.alloc(0)
/** The window, the state and the output buffers of one decompression. */
const GUNZIP_BYTES = 96 * 1024
/** Other values of Content-Encoding are ignored, because many Java programs put a character set there. */
const COMPRESSION = /\b(?:gzip|deflate|br|zstd|compress|snappy|lz4|bzip2|xz)\b/
/** For a connection with a body to decompress, resolves when its complete requests have started, which they do in order. */
const decompressions = new WeakMap<Ends, Promise<void>>()

/** The part of a request that depends on the HTTP version. */
export interface HttpWire extends Omit<HttpRequest, 'context'> {
  readonly ends: Ends
  readonly header: (name: string) => string | undefined
  respond(reply: HttpReply): void
  /** Sends `100 Continue`. */
  proceed(): void
  abort(): void
  /** As `Evictable.sentBytes`. */
  sentBytes?(): number
}

export type HttpHost = Pick<TransportOptions, 'budget' | 'requestBytesMax'>

export class HttpCall {
  readonly #host: HttpHost
  readonly #service: HttpService
  readonly #wire: HttpWire
  readonly #request: HttpRequest
  readonly #held: ClientBytes
  readonly #aborter = new Aborter()
  readonly #startedMono = performance.now()
  #waitTimer: NodeJS.Timeout | undefined
  #state: 'reading' | 'handling' | 'writing' | 'closed' = 'reading'
  #restriction: RestrictedCall | undefined
  /** Reported after the body has been discarded, because many clients lose a response that arrives during their upload. */
  #refusal: Error | undefined
  /** Begins with the body so far. A list of tiny chunks would take many times their size. */
  #buffer = EMPTY
  #bytes = 0
  #announcedBytes = 0
  #isGzip = false
  #hasInputEnded = false
  #onLost: (() => void) | undefined

  constructor(host: HttpHost, service: HttpService, wire: HttpWire) {
    const { method, target, ends, header, forEachHeader } = wire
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
    this.#request = { method, target, forEachHeader, context }
  }

  /** Whether the server, and not the client, has to act next. */
  get isReplyPending(): boolean {
    return this.#state === 'handling' || (this.#state === 'reading' && this.#hasInputEnded)
  }

  /** Decides all that the URL and the headers allow, before any of the body is read. With a `fault`, they are incomplete. */
  start(gate: CallGate | undefined, isOverflow: boolean, fault?: UnreadableRequest): void {
    const { context, target } = this.#request
    try {
      const path = fault === undefined ? this.#service.pathOf(target) : ''
      const verdict = isOverflow ? tooManyConnections() : gate?.admit(context, path)
      this.#announcedBytes = Number.parseInt(context.metadata('content-length') ?? '', 10) || 0
      if (verdict instanceof GrpcFailure) {
        this.#refusal = verdict
      } else {
        this.#restriction = verdict
        this.#refusal = fault ?? this.#service.screen?.(this.#request) ?? this.#readBodyHeaders()
      }
      // Without a method, the credentials were not verified.
      if (this.#refusal !== undefined && (path === '' || context.metadata('authorization') === undefined))
        gate?.challenged()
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
    if (this.#state !== 'reading' || this.#hasInputEnded) return
    if (this.#refusal !== undefined) return this.#run(this.#refusal)
    if (this.#bytes < this.#announcedBytes) return this.#wire.abort()
    this.#hasInputEnded = true
    const { ends } = this.#wire
    const earlier = decompressions.get(ends)
    if (earlier === undefined && !this.#isGzip) return this.#complete()
    const started: Promise<void> = this.#completeAfter(earlier).finally(() => {
      if (decompressions.get(ends) === started) decompressions.delete(ends)
    })
    decompressions.set(ends, started)
  }

  /**
   * The client has closed its side of the connection. TCP does not show whether it still reads, so every request is
   * answered, but one that needs a reader stops waiting early.
   */
  halfClosed(): void {
    if (this.#state === 'reading' && !this.#hasInputEnded) {
      const cause = 'the client closed its side of the connection before the end of the body'
      this.#run(this.#refusal ?? new UnreadableRequest('malformed', cause))
    } else if (this.isReplyPending && this.#service.needsReader?.(this.#request.target) === true) {
      this.#waitTimer = setTimeout(
        () =>
          this.#aborter.abort(new BrokerError('CANCELLED', 'the client closed its side of the connection')),
        Math.max(0, this.#startedMono + HALF_CLOSED_WAIT_MS - performance.now()),
      )
    }
  }

  closed(isDelivered: boolean): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    clearTimeout(this.#waitTimer)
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

  sentBytes(): number {
    return this.#wire.sentBytes?.() ?? 0
  }

  get #bytesMax(): number {
    return (this.#restriction ?? this.#host).requestBytesMax
  }

  get #takesBody(): boolean {
    return this.#state === 'reading' && this.#refusal === undefined
  }

  #readBodyHeaders(): Error | undefined {
    if (this.#announcedBytes > this.#bytesMax) return messageTooLarge(this.#announcedBytes, this.#bytesMax)
    const encoding = this.#wire.header('content-encoding')?.toLowerCase() || 'identity'
    this.#isGzip = encoding === 'gzip' || encoding === 'x-gzip'
    if (this.#isGzip || !COMPRESSION.test(encoding)) return undefined
    return new UnreadableRequest(
      'unsupportedCoding',
      `Content-Encoding ${encoding} is not supported; use gzip or none`,
    )
  }

  async #completeAfter(earlier: Promise<void> | undefined): Promise<void> {
    try {
      await earlier
      if (this.#isGzip && this.#takesBody && this.#bytes > 0) await this.#decompress()
      this.#complete()
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Works off the main thread, because a few bytes can expand a thousandfold. The output is charged like an upload. */
  async #decompress(): Promise<void> {
    const compressed = this.#buffer.subarray(0, this.#bytes)
    const charge = this.#held.bytes + GUNZIP_BYTES
    if (!this.#held.resize(charge)) return this.evict()
    this.#held.resize(0)
    this.#host.budget.overdraw(charge)
    this.#buffer = EMPTY
    this.#bytes = 0
    this.#announcedBytes = 0
    try {
      const chunks: AsyncIterable<Buffer> = createGunzip().end(compressed)
      for await (const chunk of chunks) {
        if (this.#bytes + chunk.length <= this.#bytesMax) this.data(chunk)
        else
          this.#refuse(
            new RequestRefused(
              'tooLarge',
              `the body is larger than ${this.#bytesMax} bytes after decompression`,
            ),
          )
        if (!this.#takesBody) break
      }
    } catch (error) {
      if (!(error instanceof Error && 'errno' in error)) throw error
      this.#refuse(new UnreadableRequest('malformed', `the body is not valid gzip: ${messageOf(error)}`))
    } finally {
      this.#host.budget.release(charge)
    }
  }

  #complete(): void {
    // The service keeps an encoded copy next to the body.
    if (this.#takesBody && !this.#held.resize(this.#held.bytes + this.#bytes)) this.evict()
    this.#run(this.#refusal ?? this.#buffer.subarray(0, this.#bytes))
  }

  /** Rule: the charge is at most twice the bytes that have arrived, so an announced length reserves nothing. */
  #reserve(bytes: number): void {
    if (this.#refusal !== undefined) return
    const expectedBytes = bytes <= this.#announcedBytes ? this.#announcedBytes : this.#bytesMax
    const charge = Math.max(bytes, Math.min(2 * this.#held.bytes, expectedBytes))
    if (bytes > this.#bytesMax) this.#refuse(messageTooLarge(bytes, this.#bytesMax))
    else if (!this.#held.resize(charge)) this.evict()
  }

  #append(chunk: Uint8Array, start: number): void {
    // Evicting another call can have closed this call's connection.
    if (this.#state !== 'reading') return
    if (this.#bytes > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], this.#held.bytes)
    this.#buffer.set(chunk, start)
    // The charge grows only by doubling, so progress between two charges is reported to the budget separately.
    const hasAdvanced = Math.floor(this.#bytes / PROGRESS_BYTES) > Math.floor(start / PROGRESS_BYTES)
    if (hasAdvanced && this.#host.budget.isScarce) this.#held.progressed()
  }

  #refuse(refusal: Error): void {
    this.#refusal = refusal
    this.#buffer = EMPTY
    this.#held.resize(0)
  }

  #run(body: Buffer | Error): void {
    if (this.#state !== 'reading') return
    this.#state = 'handling'
    this.#buffer = EMPTY
    void this.#answer(body)
  }

  async #answer(body: Buffer | Error): Promise<void> {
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
    this.#held.asReply()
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
