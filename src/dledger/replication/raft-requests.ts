/** Tracks this process's pending requests to its Raft core: reads, leadership transfers and membership changes. */
import type { LogIndex, NodeId } from '../../base/brand.ts'
import { type BrokerError, notLeader } from '../../base/errors.ts'
import type { ChangeOutcome, Input, Ready, Target, TransferOutcome } from '../../raft/types.ts'

const NOT_LEADING = { type: 'refused', reason: 'this node does not lead' } as const

interface Reader {
  readonly resolve: (index: LogIndex) => void
  readonly reject: (error: BrokerError) => void
}

export class RaftRequests {
  readonly #input: (input: Input) => void
  readonly #readers = new Map<number, Reader>()
  #lastRead = 0
  #resolveTransfer: ((outcome: TransferOutcome) => void) | null = null
  /** Resolves the membership change in progress. */
  #resolveChange: ((outcome: ChangeOutcome) => void) | null = null
  #isHandingOver = false
  #isStopping = false
  #isClosed = false

  /** `input` queues an input for the core's next step. */
  constructor(input: (input: Input) => void) {
    this.#input = input
  }

  /** Resolves with the index that a read starting now must see (thesis 6.4). Rejects with NOT_LEADER, outcome none. */
  readIndex(): Promise<LogIndex> {
    if (this.#isClosed) return Promise.reject(notLeader())
    const id = ++this.#lastRead
    return new Promise((resolve, reject) => {
      this.#readers.set(id, { resolve, reject })
      this.#input({ type: 'readIndex', ids: [id] })
    })
  }

  /** Whether a leadership transfer is pending. New commands are queued meanwhile. */
  get isHandingOver(): boolean {
    return this.#isHandingOver
  }

  /**
   * Transfers leadership to `to` (0 for the most up-to-date voter) once `settled` is fulfilled or rejected. New
   * commands are queued meanwhile. One transfer at a time.
   */
  async handOver(settled: Promise<void>, to: NodeId | 0): Promise<TransferOutcome> {
    const isSettled = settled.catch(() => undefined)
    if (this.#isHandingOver) return { type: 'refused', reason: 'leadership is already being handed over' }
    this.#isHandingOver = true
    await isSettled
    const outcome = await this.#transfer(to)
    this.#isHandingOver = false
    return outcome
  }

  /** The process is shutting down, so this member must not campaign again. */
  stopping(): void {
    this.#isStopping = true
    this.#input({ type: 'stopping' })
  }

  get isStopping(): boolean {
    return this.#isStopping
  }

  /**
   * Changes the membership to `target`. Resolves when the configuration is committed or refused, or when this member
   * loses leadership. One change at a time.
   */
  changeMembers(target: Target): Promise<ChangeOutcome> {
    if (this.#isClosed) return Promise.resolve(NOT_LEADING)
    if (this.#resolveChange !== null) {
      return Promise.resolve({ type: 'refused', reason: 'another change is under way' })
    }
    return new Promise((resolve) => {
      this.#resolveChange = resolve
      this.#input({ type: 'changeMembers', ...target })
    })
  }

  /** Completes the requests that a step has finished. At most one transfer and one change are pending. */
  ended({ reads, readsRefused, transfers, changes }: Ready): void {
    for (const { id, index } of reads) this.#take(id)?.resolve(index)
    for (const id of readsRefused) this.#take(id)?.reject(notLeader())
    for (const outcome of transfers) this.#endTransfer(outcome)
    for (const outcome of changes) this.#endChange(outcome)
  }

  /** Ends all pending requests, because the core takes no further steps. */
  stop(): void {
    this.#isClosed = true
    for (const { reject } of this.#readers.values()) reject(notLeader())
    this.#endTransfer(NOT_LEADING)
    this.#endChange({ type: 'unknown' })
    this.#readers.clear()
  }

  #transfer(to: NodeId | 0): Promise<TransferOutcome> {
    if (this.#isClosed) return Promise.resolve(NOT_LEADING)
    return new Promise((resolve) => {
      this.#resolveTransfer = resolve
      this.#input({ type: 'transfer', to })
    })
  }

  #endTransfer(outcome: TransferOutcome): void {
    const resolveTransfer = this.#resolveTransfer
    this.#resolveTransfer = null
    resolveTransfer?.(outcome)
  }

  #endChange(outcome: ChangeOutcome): void {
    const resolveChange = this.#resolveChange
    this.#resolveChange = null
    resolveChange?.(outcome)
  }

  #take(id: number): Reader | undefined {
    const reader = this.#readers.get(id)
    this.#readers.delete(id)
    return reader
  }
}
