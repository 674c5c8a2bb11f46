/** The requests of one connection that await their results, which come in order. */
import { assert } from '../../../base/assert.ts'
import { DONE, type Request, type Result, type Transfer } from '../../../broker/api/amqp.ts'
import type { Shared } from './shared.ts'

const PENDING_MAX = 4_096
/** Enough pending bytes to fill the batch in flight and the next batch. */
const PENDING_BYTES_MAX = 2 * 1024 * 1024
/** The estimated sizes of a request without its texts and messages, and of a settlement. */
const REQUEST_BYTES = 256
const SETTLEMENT_BYTES = 64

export interface RequestsHost {
  /** A request of this estimated size goes to the log. */
  submitted(bytes: number): void
  /** A request has its result. */
  answered(): void
  /** The log has ended the connection, or the outcome of a request is unknown. No later request may be answered. */
  ended(): void
  failed(error: unknown): void
}

export class Requests {
  readonly #shared: Shared
  readonly #host: RequestsHost
  #count = 0
  #bytes = 0
  #exclusiveCount = 0
  #isShortOfMemory = false
  #isClosed = false

  constructor(shared: Shared, host: RequestsHost) {
    this.#shared = shared
    this.#host = host
  }

  get isEmpty(): boolean {
    return this.#count === 0
  }

  /** Whether the connection must stop reading frames until more results have arrived. */
  get isFull(): boolean {
    if (this.#exclusiveCount > 0 || this.#isShortOfMemory) return true
    return this.#count >= PENDING_MAX || this.#bytes >= PENDING_BYTES_MAX
  }

  /** Submits a request to the log. With `undefined`, `done` is called once all earlier requests have their results. */
  submit(request: Request | undefined, done: (result: Result) => void): void {
    if (this.#isClosed) return
    if (request === undefined && this.isEmpty) return done(DONE)
    const { stream, memory } = this.#shared
    const bytes = bytesOf(request)
    // The result `ended` normally aborts the connection. For `take` and `detach` it may concern only the link, and for
    // `close` it is the desired outcome.
    const expectsEnded = request?.type === 'take' || request?.type === 'detach' || request?.type === 'close'
    // Message bytes do not count toward the user's request rate, because `TemporaryAllowance` limits them.
    if (request !== undefined) this.#host.submitted(bytes - messageBytesOf(request))
    this.#count++
    this.#bytes += bytes
    const settle = (result: Result): void => this.#settle(bytes, expectsEnded, result, done)
    const isDeferred =
      request?.type === 'settle' && request.settlements.every(({ outcome }) => outcome === 'accept')
    stream.submit({
      operation: request,
      bytes,
      owner: undefined,
      recurs: request?.type === 'send',
      isDeferred,
      done: settle,
    })
    if (memory.acquire(bytes)) return
    // The request already occupies memory, so the budget is overdrawn and the connection pauses instead of refusing it.
    memory.overdraw(bytes)
    this.#isShortOfMemory = true
    // The paused connection waits for the result, so an empty operation ends the deferral.
    if (isDeferred) stream.submit({ operation: undefined, bytes: 0, owner: undefined, done: () => undefined })
  }

  after(done: () => void): void {
    this.submit(undefined, done)
  }

  /** As `submit`, but pauses reading until the result, so that the next frame finds the session or link that `done` creates. */
  exclusive(request: Request | undefined, done: (result: Result) => void): void {
    this.#exclusiveCount++
    this.submit(request, (result) => {
      this.#exclusiveCount--
      done(result)
    })
  }

  /** Later requests are dropped, and their `done` is not called. The earlier ones still reach the log. */
  close(): void {
    this.#isClosed = true
  }

  #settle(bytes: number, expectsEnded: boolean, result: Result, done: (result: Result) => void): void {
    assert(this.#count > 0, 'each request has one result')
    this.#shared.memory.release(bytes)
    this.#bytes -= bytes
    if (--this.#count === 0) this.#isShortOfMemory = false
    assert(this.#count > 0 || this.#bytes === 0, 'only pending requests are charged')
    try {
      if (result.type === 'refused' && result.refusal === 'ended' && !expectsEnded) this.#host.ended()
      else done(result)
    } catch (error) {
      this.#host.failed(error)
    }
    this.#host.answered()
  }
}

export function bytesOfMessage({ address, bytes }: Transfer): number {
  return REQUEST_BYTES + address.length + bytes.length
}

function messageBytesOf(request: Request): number {
  if (request.type === 'send') return request.message.bytes.length
  return request.type === 'commit' ? request.messages.reduce((sum, { bytes }) => sum + bytes.length, 0) : 0
}

function bytesOf(request: Request | undefined): number {
  if (request?.type === 'send') return bytesOfMessage(request.message)
  if (request?.type === 'settle') return REQUEST_BYTES + SETTLEMENT_BYTES * request.settlements.length
  if (request?.type === 'explain') return REQUEST_BYTES + request.reason.length
  if (request?.type === 'attach') return REQUEST_BYTES + request.source.selector.length
  if (request?.type !== 'commit') return REQUEST_BYTES
  const bytes = REQUEST_BYTES + SETTLEMENT_BYTES * request.settlements.length
  return request.messages.reduce((sum, message) => sum + bytesOfMessage(message), bytes)
}
