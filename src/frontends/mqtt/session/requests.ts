/** The requests of one connection that await their results, which come in order. */
import { assert } from '../../../base/assert.ts'
import { MQTT_IN_FLIGHT_MAX } from '../../../base/mqtt/mqtt-limits.ts'
import type { Publication } from '../../../broker/api/messages.ts'
import type { Operation, Result } from '../../../broker/api/mqtt.ts'
import { ProtocolFault } from '../codec/packets.ts'
import { ENDED } from './batches.ts'
import { FAULTS } from './refusals.ts'
import type { Shared } from './shared.ts'

const PENDING_MAX = 2 * MQTT_IN_FLIGHT_MAX
const PENDING_BYTES_MAX = 1024 * 1024
/** The estimated size of an operation, without its texts and payload. */
const OPERATION_BYTES = 256
/** The name, the client id and the properties of a message are stored in several forms. */
const STORED_FORMS = 4
/** The estimated memory of a decoded topic filter, without its text. */
const FILTER_BYTES = 128

export interface RequestsHost {
  /** A request of this estimated size goes to the log. */
  submitted(bytes: number): void
  /** A request has its result. */
  answered(): void
  /** The connection must close without another answer. */
  failed(error: unknown): void
}

export class Requests {
  /** The connection sets this flag when it closes. Requests that have not been sent to the log are then dropped. */
  isCancelled = false
  readonly #shared: Shared
  readonly #host: RequestsHost
  #count = 0
  #bytes = 0
  #isShortOfMemory = false
  /** A packet has filters that `forFilters` has not submitted yet. */
  #isInPacket = false

  constructor(shared: Shared, host: RequestsHost) {
    this.#shared = shared
    this.#host = host
  }

  get isEmpty(): boolean {
    return this.#count === 0
  }

  /** Whether the connection must stop reading packets until more results have arrived. */
  get isFull(): boolean {
    return (
      this.#count >= PENDING_MAX ||
      this.#bytes >= PENDING_BYTES_MAX ||
      this.#isShortOfMemory ||
      this.#isInPacket
    )
  }

  /**
   * `done` is always called. If the connection has closed by then, its result may be `ENDED`. With `isRefusalFatal`,
   * `done` must close the connection on a refusal.
   */
  submit(
    operation: Operation<Publication> | undefined,
    done: (result: Result) => void,
    isRefusalFatal = false,
  ): void {
    if (this.isCancelled) return done(ENDED)
    const { stream, memory } = this.#shared
    const bytes = bytesOf(operation)
    if (operation !== undefined) this.#host.submitted(bytes)
    this.#count++
    this.#bytes += bytes
    const settle = (result: Result): void => this.#settle(bytes, result, done)
    const recurs = operation?.type === 'publish' && operation.message.qos === 1
    stream.submit({ operation, bytes, owner: this, isRefusalFatal, recurs, done: settle })
    if (memory.acquire(bytes)) return
    // The packet already occupies memory, so the budget is overdrawn and the connection pauses instead of refusing it.
    memory.overdraw(bytes)
    this.#isShortOfMemory = true
  }

  /** Calls `done` after the results of all earlier requests. */
  after(done: () => void): void {
    if (this.isEmpty) done()
    else this.submit(undefined, done)
  }

  /**
   * Calls `submit` for each filter of a packet, and `done` after the results. A long list goes in slices, each after the
   * results of the previous one, and the connection reads no packet meanwhile.
   */
  forFilters<Filter>(
    filters: readonly Filter[],
    submit: (filter: Filter, at: number) => void,
    done: () => void,
    start = 0,
  ): void {
    const { memory, work } = this.#shared
    const end = start + PENDING_MAX
    if (!this.isCancelled)
      for (const [at, filter] of filters.slice(start, end).entries()) submit(filter, start + at)
    this.#isInPacket = end < filters.length && !this.isCancelled
    if (!this.#isInPacket) return start === 0 ? this.after(done) : this.submit(undefined, done)
    memory.overdraw(filters.length * FILTER_BYTES)
    const next = (): void => {
      memory.release(filters.length * FILTER_BYTES)
      this.forFilters(filters, submit, done, end)
    }
    this.after(() => work.add(next))
  }

  #settle(bytes: number, result: Result, done: (result: Result) => void): void {
    assert(this.#count > 0, 'each request has one result')
    this.#shared.memory.release(bytes)
    this.#bytes -= bytes
    if (--this.#count === 0) this.#isShortOfMemory = false
    assert(this.#count > 0 || this.#bytes === 0, 'only pending requests are charged')
    if (result.type === 'refused' && result.refusal === 'ended' && !this.isCancelled)
      this.#host.failed(new ProtocolFault(FAULTS.ended.reason, FAULTS.ended.text))
    try {
      done(result)
    } catch (error) {
      this.#host.failed(error)
    }
    this.#host.answered()
  }
}

function bytesOf(operation: Operation<Publication> | undefined): number {
  if (operation?.type === 'subscribe' || operation?.type === 'unsubscribe')
    return OPERATION_BYTES + Buffer.byteLength(operation.text)
  const message =
    operation?.type === 'publish'
      ? operation.message
      : operation?.type === 'connect'
        ? operation.will
        : undefined
  if (message === undefined) return OPERATION_BYTES
  const { name, clientId, properties, payload } = message
  const textBytes = Buffer.byteLength(name) + Buffer.byteLength(clientId) + properties.length
  return OPERATION_BYTES + payload.length + STORED_FORMS * textBytes
}
