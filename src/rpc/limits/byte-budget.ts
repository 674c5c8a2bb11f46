/**
 * The single limit on the bytes that a process holds for client calls, inbound and outbound (docs/decisions/overload.md).
 *
 * Bytes that the server is processing are released as it progresses. Bytes that wait for a client (`ClientBytes`) may
 * never be released, so when memory is needed, calls that have waited for STALLED_MS are evicted, oldest first,
 * unless they hold little (`isMinor`). A charge that still does not fit is refused; a read from the log waits instead
 * (`replyMemory`).
 */
import { assert } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import type { ReplyMemory } from '../../base/memory/memory-port.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import { FairQueue } from './fair-queue.ts'
import { RefusalLog } from './refusal-log.ts'

/** A call up to this size can use the whole budget: acknowledgements, heartbeats, `status`, ordinary sends. */
export const SMALL_CALL_BYTES_MAX = 128 * 1024
/** Larger calls are limited to this share, so that they cannot starve the small ones. */
const LARGE_SHARE = 7 / 8
/** Large reads have a smaller share, because they can wait and their results must fit afterwards. */
const READ_SHARE = 3 / 4
/** The read of a small reply has room that large calls cannot take, and still leaves some to other small calls. */
const SMALL_READ_SHARE = 15 / 16
/** In a scarce budget, an upload may become large only below this share, so that uploads in progress can finish. */
const START_SHARE = 1 / 2
/** The copies of a reply while it is built. A scarce budget charges for them, up to `COPIES_SHARE` of its limit. */
const READ_COPIES = 3
const COPIES_SHARE = 1 / 8
/** In a scarce budget, a call that grows by this much has not stalled. */
export const PROGRESS_BYTES = 256 * 1024
/** A call whose bytes have waited this long for its client can be evicted. */
export const STALLED_MS = 1_000
/** However few calls wait for their clients, one that has this share of the used memory can be evicted. */
const MINOR_SHARE_MAX = 1 / 16
/** A read that has waited this long for memory is refused. */
export const READ_WAIT_MS_MAX = 5_000
/** While reads wait, the budget looks for stalled calls at this interval. */
const RETRY_MS = 100

/** The error text of every call that the budget refuses or evicts. */
export const BUDGET_EXHAUSTED =
  'flow limit: the memory for client calls (clients.memoryBytes) is exhausted, try again later'

interface WaitingRead {
  readonly owner: string
  readonly bytes: number
  readonly signal: Signal
  readonly dueMono: number
  readonly grant: () => void
  readonly reject: (error: BrokerError) => void
}

/** The waiting reads of one size class, and the share of the limit that they may fill. */
interface ReadClass {
  readonly queue: FairQueue<WaitingRead>
  readonly share: number
}

/** Rule: `usedBytes` exceeds `limitBytes` only through `overdraw`, and nothing is admitted while it does. */
export class ByteBudget {
  readonly limitBytes: number
  /**
   * Set for a budget that ordinary load can fill. Uploads in progress then take priority over new ones; otherwise many
   * large uploads evict each other and none completes. Reads are also charged for their copies, as no memory is spare.
   */
  isScarce = false
  /** Calls that were refused because their bytes did not fit. */
  readonly refused: RefusalLog
  /** Stalled calls that were ended to free memory. */
  readonly evicted: RefusalLog
  readonly #clock: Clock
  /** The sentinel of a circular list of all non-empty `ClientBytes`. Its `next` is the oldest. */
  readonly #ring: ClientBytes
  readonly #smallReads: ReadClass = { queue: new FairQueue(), share: SMALL_READ_SHARE }
  readonly #largeReads: ReadClass = { queue: new FairQueue(), share: READ_SHARE }
  #timer: { readonly ms: number; readonly cancel: () => void } | undefined
  #usedBytes = 0
  /** The length of the list at `#ring`. */
  #holderCount = 0

  constructor(limitBytes: number, clock: Clock, logger: Logger) {
    this.limitBytes = limitBytes
    this.#clock = clock
    this.#ring = new ClientBytes(this, { evict: () => undefined })
    this.refused = new RefusalLog(clock, logger, PHRASES.memoryExhausted)
    this.evicted = new RefusalLog(clock, logger, PHRASES.callEvicted)
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get waitingReads(): number {
    return this.#smallReads.queue.length + this.#largeReads.queue.length
  }

  /** Whether a call that holds `bytes` is not the cause of a shortage. All such calls together hold under half of the used memory. */
  isMinor(bytes: number): boolean {
    return (
      bytes <
      Math.min(this.#usedBytes, this.limitBytes) * Math.min(MINOR_SHARE_MAX, 1 / (2 * this.#holderCount))
    )
  }

  /** Charges `bytes`, or returns false and counts a refusal. `holder` has the bytes that the call already holds. */
  acquire(bytes: number, holder?: ClientBytes): boolean {
    if (this.#tryCharge(bytes, this.#shareOf(bytes, holder?.bytes ?? 0), holder)) return true
    this.refused.add({ usedBytes: this.#usedBytes, limitBytes: this.limitBytes })
    return false
  }

  /** Charges bytes whether they fit or not. For bytes that change owner, and for those with a bound of their own. */
  overdraw(bytes: number): void {
    this.#usedBytes += bytes
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes
    assert(this.#usedBytes >= 0, 'no more bytes are released than were charged')
    // Deferred, so that bytes that only change owner are charged again first.
    if (this.waitingReads > 0) this.#serveReadsIn(0)
  }

  /** Runs `work` with `bytes` charged. Throws `BrokerError` BUSY, outcome none, when they do not fit. */
  async during<T>(bytes: number, work: () => Promise<T>): Promise<T> {
    if (!this.acquire(bytes)) throw new BrokerError('BUSY', BUDGET_EXHAUSTED)
    try {
      return await work()
    } finally {
      this.release(bytes)
    }
  }

  /**
   * The memory for the replies of one call, one reply at a time. `signal` aborts when the caller disconnects. Waiting reads
   * take turns by `owner`, which is a consumer group or a ledger.
   */
  replyMemory(signal: Signal, owner = ''): ReplyMemory {
    let reserved = 0
    const release = (): void => {
      if (reserved > 0) this.release(reserved)
      reserved = 0
    }
    const reserve = async (replyBytes: number): Promise<void> => {
      release()
      const bytesMax = replyBytes + Math.floor(COPIES_SHARE * this.limitBytes)
      const bytes = this.isScarce ? Math.min(READ_COPIES * replyBytes, bytesMax) : replyBytes
      const { queue, share } = replyBytes <= SMALL_CALL_BYTES_MAX ? this.#smallReads : this.#largeReads
      if (queue.length > 0 || !this.#tryCharge(bytes, share))
        await this.#waitToRead(queue, owner, bytes, signal)
      reserved = bytes
    }
    return { reserve, release }
  }

  /** Called by `ClientBytes` when its wait for the client starts or restarts. */
  track(holder: ClientBytes): void {
    this.untrack(holder)
    this.#holderCount++
    holder.sinceMono = this.#clock.mono()
    holder.next = this.#ring
    holder.previous = this.#ring.previous
    holder.previous.next = holder
    this.#ring.previous = holder
  }

  /** Called by `ClientBytes` when it becomes empty. */
  untrack(holder: ClientBytes): void {
    if (holder.next === holder) return
    this.#holderCount--
    holder.previous.next = holder.next
    holder.next.previous = holder.previous
    holder.next = holder
    holder.previous = holder
  }

  #shareOf(bytes: number, heldBytes: number): number {
    if (bytes + heldBytes <= SMALL_CALL_BYTES_MAX) return 1
    // An upload grows in small steps. A large response, whose work is done, is charged in one.
    const becomesLarge = bytes <= SMALL_CALL_BYTES_MAX && heldBytes <= SMALL_CALL_BYTES_MAX
    return this.isScarce && becomesLarge ? START_SHARE : LARGE_SHARE
  }

  /** Evicts stalled calls other than `spared` until the bytes fit into a share of the limit. */
  #tryCharge(bytes: number, share: number, spared?: ClientBytes): boolean {
    while (this.#usedBytes + bytes > this.limitBytes * share) {
      const first = this.#ring.next
      const oldest = first === spared ? first.next : first
      if (oldest === this.#ring || this.#clock.mono() - oldest.sinceMono < STALLED_MS) return false
      if (this.isMinor(oldest.bytes)) {
        this.track(oldest)
        continue
      }
      this.evicted.add({ bytes: oldest.bytes, limitBytes: this.limitBytes })
      oldest.evict()
    }
    this.#usedBytes += bytes
    return true
  }

  #waitToRead(queue: ReadClass['queue'], owner: string, bytes: number, signal: Signal): Promise<void> {
    return new Promise((grant, reject) => {
      queue.push({ owner, bytes, signal, dueMono: this.#clock.mono() + READ_WAIT_MS_MAX, grant, reject })
      // The read may be next in turn, and fit although the reads that already wait do not.
      this.#serveReadsIn(queue.length > 1 ? 0 : RETRY_MS)
    })
  }

  #serveReadsIn(ms: number): void {
    if (this.#timer !== undefined && this.#timer.ms <= ms) return
    this.#timer?.cancel()
    this.#timer = { ms, cancel: this.#clock.timer(ms, () => this.#serveReads()) }
  }

  #serveReads(): void {
    this.#timer = undefined
    this.#serveClass(this.#smallReads)
    this.#serveClass(this.#largeReads)
    if (this.waitingReads > 0) this.#serveReadsIn(RETRY_MS)
  }

  #serveClass({ queue, share }: ReadClass): void {
    for (const read of queue.remove(({ signal }) => signal.aborted))
      read.reject(new BrokerError('CANCELLED', 'the caller is gone'))
    queue.serve((read) => {
      const fits = this.#tryCharge(read.bytes, share)
      if (fits) read.grant()
      return fits
    })
    const now = this.#clock.mono()
    for (const read of queue.remove(({ dueMono }) => dueMono <= now)) {
      this.refused.add({ usedBytes: this.#usedBytes, limitBytes: this.limitBytes })
      read.reject(new BrokerError('BUSY', BUDGET_EXHAUSTED))
    }
  }
}

/** A call that can be ended to free memory. */
export interface Evictable {
  /** Ends the call and drops its buffers. */
  evict(): void
}

/** The bytes of one call that wait for its client: an incomplete request, or a response that it has not read. */
export class ClientBytes {
  readonly #budget: ByteBudget
  readonly #call: Evictable
  #bytes = 0
  #changes = 0
  // Owned by the budget. The list is intrusive because every call passes through it.
  previous: ClientBytes = this
  next: ClientBytes = this
  sinceMono = 0

  constructor(budget: ByteBudget, call: Evictable) {
    this.#budget = budget
    this.#call = call
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Sets the total to `bytes`. Returns false, without growing, if they do not fit or an eviction ended this call. */
  resize(bytes: number): boolean {
    const growth = bytes - this.#bytes
    if (growth > 0 && !this.#grow(growth)) return false
    if (growth < 0) this.#budget.release(-growth)
    const advanced =
      this.#budget.isScarce && Math.floor(bytes / PROGRESS_BYTES) > Math.floor(this.#bytes / PROGRESS_BYTES)
    this.#set(bytes)
    if (advanced) this.progressed()
    return true
  }

  /** Holds `bytes` more, whether they fit or not. */
  overdraw(bytes: number): void {
    this.#budget.overdraw(bytes)
    this.#set(this.#bytes + bytes)
  }

  /** Restarts the stall timer, because the client has made progress. */
  progressed(): void {
    if (this.#bytes > 0) this.#budget.track(this)
  }

  /** Called by the budget. */
  evict(): void {
    this.#call.evict()
    this.resize(0)
  }

  /** Evicting another call can close this call's connection, which releases this call's bytes. */
  #grow(growth: number): boolean {
    const changes = this.#changes
    if (!this.#budget.acquire(growth, this)) return false
    if (this.#changes === changes) return true
    this.#budget.release(growth)
    return false
  }

  #set(bytes: number): void {
    this.#changes++
    if (bytes === 0) this.#budget.untrack(this)
    else if (this.#bytes === 0) this.#budget.track(this)
    this.#bytes = bytes
  }
}
