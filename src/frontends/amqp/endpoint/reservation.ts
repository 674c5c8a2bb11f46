/**
 * The message bytes that one connection buffers: incomplete transfers and transactions, or deliveries that await a window.
 * While `clients.memoryBytes` is exhausted, an idle transaction counts as stalled. Its connection can then be closed, and
 * that rollback uses an attempt.
 */
import { assert } from '../../../base/assert.ts'
import type { Clock } from '../../../base/ports.ts'
import type { ClientMemory, WaitingBytes } from '../../../core/holder/ports.ts'
import { InputWait } from '../../../rpc/limits/input-wait.ts'

/** A connection that buffers more than this share of the budget causes the shortage itself, so it may not wait for memory. */
const WAITING_SHARE_MAX = 1 / 4

export class Reservation {
  readonly #memory: ClientMemory
  readonly #charged: WaitingBytes
  readonly #wait: InputWait
  /** The input that did not fit the budget. These bytes are charged as an overdraft until `retry` can reserve them. */
  #overdrawnBytes = 0
  #isClosed = false

  constructor(memory: ClientMemory, clock: Clock, charged: WaitingBytes) {
    this.#memory = memory
    this.#charged = charged
    this.#wait = new InputWait(clock)
  }

  /** Whether input waits for memory. Meanwhile the connection must read nothing, and call `retry` at intervals. */
  get isWaiting(): boolean {
    return this.#wait.isWaiting
  }

  /** False if the bytes do not fit. */
  reserve(bytes: number): boolean {
    if (this.#isClosed || !this.#charged.resize(this.#charged.bytes + bytes)) return false
    this.#charged.progressed()
    return true
  }

  /**
   * As `reserve`, for input that has already been read. Input that does not fit is overdrawn and sets `isWaiting`. Returns
   * false if the connection may not wait, for example because its last wait timed out.
   */
  reserveInput(bytes: number): boolean {
    if (this.reserve(bytes)) return true
    const heldBytes = this.#charged.bytes + bytes
    if (this.#isClosed || this.#overdrawnBytes > 0 || heldBytes > WAITING_SHARE_MAX * this.#memory.limitBytes)
      return false
    this.#overdraw(bytes)
    return this.#wait.extend(heldBytes)
  }

  retry(): void {
    if (!this.isWaiting) return
    const bytes = this.#overdrawnBytes
    this.#overdraw(0)
    if (this.reserve(bytes) || this.#isClosed) return this.#wait.end()
    this.#overdraw(bytes)
    // The server has paused the client, so the client has not stalled.
    this.#charged.progressed()
    if (!this.#wait.extend(this.#charged.bytes)) this.#wait.end()
  }

  release(bytes: number): void {
    if (this.#isClosed || bytes === 0) return
    assert(bytes <= this.#charged.bytes + this.#overdrawnBytes, 'only reserved bytes are released')
    const repaidBytes = Math.min(bytes, this.#overdrawnBytes)
    this.#overdraw(this.#overdrawnBytes - repaidBytes)
    this.#charged.resize(this.#charged.bytes - bytes + repaidBytes)
    this.#charged.progressed()
  }

  close(): void {
    this.#isClosed = true
    this.#overdraw(0)
    this.#charged.resize(0)
  }

  #overdraw(totalBytes: number): void {
    if (totalBytes === this.#overdrawnBytes) return
    this.#memory.overdraw(totalBytes)
    this.#memory.release(this.#overdrawnBytes)
    this.#overdrawnBytes = totalBytes
  }
}
