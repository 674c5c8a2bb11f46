/** What one connection has charged to the member's memory budget, except for its requests. */
import { assert } from '../../base/assert.ts'
import type { FrameBuffer } from '../../base/memory/frame-buffer.ts'
import type { Clock } from '../../base/ports.ts'
import { type ByteBudget, ClientBytes, PROGRESS_BYTES } from '../../rpc/limits/byte-budget.ts'
import { InputWait } from '../../rpc/limits/input-wait.ts'
import type { ClientMemory, Transport, WaitingBytes } from './ports.ts'

/** `keep` charges nothing up to this size, so that a client with a few topic aliases is never evicted. */
const KEPT_FREE_BYTES = 4 * 1024
/** Once this much of a packet has arrived, its full size is charged, so that partial packets cannot deadlock on the budget. */
const RESERVE_FROM_BYTES = 64 * 1024

export class ConnectionMemory {
  /** The output that the client has not read yet. */
  readonly output: WaitingBytes
  readonly #memory: ClientMemory
  readonly #exhausted: () => void
  readonly #partial: WaitingBytes
  readonly #kept: WaitingBytes
  readonly #wait: InputWait
  /** How many times `PROGRESS_BYTES` of the current packet have arrived. */
  #arrivedSteps = 0
  #keptBytes = 0
  #parkedBytes = 0
  #isClosed = false

  /** `exhausted` must close the connection. */
  constructor(memory: ClientMemory, clock: Clock, transport: Transport, exhausted: () => void) {
    this.#wait = new InputWait(clock)
    this.#memory = memory
    this.#exhausted = exhausted
    this.output = memory.unread(transport, exhausted)
    this.#partial = memory.waiting(exhausted)
    this.#kept = memory.waiting(exhausted)
  }

  /**
   * Charges a partial packet whose rest the client has yet to send. If it does not fit, the connection pauses and asks
   * again, while the budget evicts the stalled clients that hold the memory.
   */
  awaitInput({ heldBytes, arrivedBytes, frameBytes }: FrameBuffer): 'read' | 'pause' | 'close' {
    this.#park(0)
    if (
      !this.#partial.resize(arrivedBytes > RESERVE_FROM_BYTES ? Math.max(heldBytes, frameBytes) : heldBytes)
    )
      return this.#wait.extend(heldBytes) ? 'pause' : 'close'
    this.#wait.end()
    const steps = Math.floor(arrivedBytes / PROGRESS_BYTES)
    if (steps > this.#arrivedSteps) this.#partial.progressed()
    this.#arrivedSteps = steps
    return 'read'
  }

  /** Charges input that is buffered because the server has paused reading. The client is not evicted for these bytes. */
  parkInput(bytes: number): void {
    this.#partial.resize(0)
    this.#park(bytes)
  }

  /** Records a complete packet, which releases the buffered input and shows that the client has not stalled. */
  progressed(): void {
    this.parkInput(0)
    this.#kept.progressed()
  }

  /** Charges lasting state, such as topic aliases, packet ids, links and unsettled deliveries. A negative change releases memory. */
  keep(change: number): void {
    if (this.#isClosed) return
    this.#keptBytes += change
    assert(this.#keptBytes >= 0, 'a connection releases only what it has kept')
    const bytes = Math.max(0, this.#keptBytes - KEPT_FREE_BYTES)
    if (this.#kept.resize(bytes)) return this.#kept.progressed()
    if (!this.#isClosed && this.#memory.isMinor(bytes)) return this.#kept.overdraw(bytes - this.#kept.bytes)
    this.close()
    this.#exhausted()
  }

  close(): void {
    this.#isClosed = true
    this.parkInput(0)
    this.output.resize(0)
    this.#kept.resize(0)
  }

  #park(bytes: number): void {
    if (bytes > this.#parkedBytes) this.#memory.overdraw(bytes - this.#parkedBytes)
    if (bytes < this.#parkedBytes) this.#memory.release(this.#parkedBytes - bytes)
    this.#parkedBytes = bytes
  }
}

export function clientMemoryOf(budget: ByteBudget): ClientMemory {
  return {
    limitBytes: budget.limitBytes,
    acquire: (bytes) => budget.acquire(bytes),
    overdraw: (bytes) => budget.overdraw(bytes),
    release: (bytes) => budget.release(bytes),
    isMinor: (bytes) => budget.isMinor(bytes),
    waiting: (evict) => new ClientBytes(budget, { evict }),
    unread: (transport, evict) =>
      new ClientBytes(budget, {
        evict,
        sentBytes: () => transport.sentBytes ?? 0,
        retriesReplies: true,
      }).asReply(),
  }
}
