/** Writes the frames of one connection, and joins the dispositions of consecutive deliveries into ranges. */
import { FRAME_BYTES_MAX } from '../../../base/amqp/amqp-limits.ts'
import type { Output } from '../../../core/holder/output.ts'
import type { Task, WorkQueue } from '../../../core/holder/work-queue.ts'
import { encodeFrame } from '../codec/encode.ts'
import type { AmqpError, DeliveryState, Performative, Role, Transfer } from '../codec/performatives.ts'
import { CONDITION, faultOf } from './faults.ts'
import type { Fault } from './ports.ts'

/** Every peer must take a frame of this size. */
export const FRAME_BYTES_MIN = 512
/** The largest size of a frame that carries an error, without the error's description. */
const ERROR_FRAME_BYTES = 192
const DESCRIPTION_BYTES_MAX = 1_024

interface Range {
  readonly type: 'disposition'
  readonly role: Role
  readonly first: number
  last: number
  readonly settled: true
  readonly state: DeliveryState
}

export class FrameWriter {
  /** The smaller of the client's and the server's `max-frame-size`. */
  frameBytesMax = FRAME_BYTES_MIN
  readonly #output: Output
  readonly #work: WorkQueue
  readonly #fail: (fault: Fault) => void
  #range: Range | undefined
  #rangeChannel = 0

  constructor(output: Output, work: WorkQueue, fail: (fault: Fault) => void) {
    this.#output = output
    this.#work = work
    this.#fail = fail
  }

  get isBlocked(): boolean {
    return this.#output.isBlocked
  }

  negotiate(maxFrameSize: number): void {
    this.frameBytesMax = Math.max(FRAME_BYTES_MIN, Math.min(maxFrameSize, FRAME_BYTES_MAX))
  }

  send(channel: number, performative: Performative): void {
    this.#flushRange()
    const frame = encodeFrame(channel, performative)
    if (frame.length <= this.frameBytesMax) return this.#output.answer(frame)
    const text = `the ${performative.type} frame has ${frame.length} bytes, more than max-frame-size`
    this.#fail(faultOf(CONDITION.frameSize, text))
  }

  transfer(channel: number, transfer: Transfer, payload: Uint8Array): void {
    this.#output.write(encodeFrame(channel, transfer, payload.length))
    this.#output.write(payload)
  }

  /** Settles a delivery. Consecutive ids share one disposition only if their `state` is the same object. */
  settle(channel: number, role: Role, id: number, state: DeliveryState): void {
    const range = this.#range
    if (
      range?.state === state &&
      range.role === role &&
      this.#rangeChannel === channel &&
      id === range.last + 1
    )
      range.last = id
    else {
      this.#flushRange()
      this.#range = { type: 'disposition', role, first: id, last: id, settled: true, state }
      this.#rangeChannel = channel
      this.#work.add(this.#flushRange)
    }
  }

  /** Truncates the description, which may quote the client's input, so that the error fits into a frame. */
  errorOf(fault: Fault): AmqpError {
    const bytesMax = Math.min(DESCRIPTION_BYTES_MAX, this.frameBytesMax - ERROR_FRAME_BYTES)
    const bytes = Buffer.from(fault.description)
    return bytes.length <= bytesMax ? fault : { ...fault, description: bytes.toString('utf8', 0, bytesMax) }
  }

  readonly #flushRange: Task = () => {
    const range = this.#range
    this.#range = undefined
    if (range !== undefined) this.send(this.#rangeChannel, range)
  }
}
