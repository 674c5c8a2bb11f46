/**
 * The single limit on the bytes that a process holds for client calls, inbound and outbound (docs/decisions/overload.md).
 *
 * Bytes that the server is processing are released as it progresses. Bytes that wait for a client (`ClientBytes`) may
 * never be released, so when memory is needed, calls that have waited for STALLED_MS are evicted, oldest first,
 * unless they hold little (`isMinor`). A charge that still does not fit is refused; a read from the log waits instead
 * (`replyMemory`).
 *
 * Eviction alone does not protect other clients, because the stalled program's next reply takes the freed memory. A
 * share for each user or connection does not help either: programs share users, and one program can use many
 * connections and consumer groups. So the replies that were waiting when an unread reply was evicted are deferred
 * (`DEFERRED_SHARE`), and medium calls have room that bulk replies cannot take.
 */
import { assert } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import type { ReplyMemory } from '../../base/memory/memory-port.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import { DeferredQueue } from './deferred-queue.ts'
import { FairQueue } from './fair-queue.ts'
import { RefusalLog } from './refusal-log.ts'

/** A call up to this size can use the whole budget: acknowledgements, heartbeats, `status`, ordinary sends. */
export const SMALL_CALL_BYTES_MAX = 128 * 1024
/** Larger calls are limited to this share, so that they cannot starve the small ones. */
const LARGE_SHARE = 7 / 8
/** Large reads have a smaller share, because they can wait and their results must fit afterwards. */
const READ_SHARE = 3 / 4
/** A reply of this size is a bulk reply. A large call below this size is a medium call. */
const BULK_BYTES_MIN = 1024 * 1024
/** While bulk replies cause the shortage, medium calls pass the waiting reads and may fill this share. */
const MEDIUM_SHARE = 15 / 16
/** Bulk replies cause the shortage if all other charges are within this share. */
const BESIDE_BULK_SHARE = 1 / 8
/** A deferred reply starts only while replies hold at most this share, which leaves room for the largest read. */
const DEFERRED_SHARE = 1 / 4
/** A delivery that has been deferred for `READ_WAIT_MS_MAX` starts if replies then hold at most this share. */
const OVERDUE_SHARE = 1 / 2
/** Replies that their clients read slowly are not evicted, up to this share. */
const SLOW_SHARE = DEFERRED_SHARE
/** The read of a small reply has room that large calls cannot take, and still leaves some to other small calls. */
const SMALL_READ_SHARE = 31 / 32
/** In a scarce budget, an upload may become large only below this share, not counting replies, so that uploads in progress can finish. */
const START_SHARE = 1 / 2
/** The copies of a reply while it is built. A scarce budget charges for them, up to `COPIES_SHARE` of its limit. */
const READ_COPIES = 3
const COPIES_SHARE = 1 / 8
/** In a scarce budget, a call that grows by this much has not stalled. */
export const PROGRESS_BYTES = 256 * 1024
/** A call whose bytes have waited this long for its client can be evicted. */
export const STALLED_MS = 1_000
/** Replies are deferred until no unread reply has been evicted for this long. */
const DEFERRAL_MS = 2 * STALLED_MS
/** However few calls wait for their clients, one that has this share of the used memory can be evicted. */
const MINOR_SHARE_MAX = 1 / 16
/** A read that has waited this long for memory is refused. */
export const READ_WAIT_MS_MAX = 5_000
/** While reads wait, the budget looks for stalled calls at this interval. */
const RETRY_MS = 100
/** While large replies are unread, the budget samples their progress at this interval. */
const SAMPLE_MS = 200
/** The largest request that may be a periodic call between idle members. */
const POLL_BYTES_MAX = 512

/** The error text of every call that the budget refuses or evicts. */
export const BUDGET_EXHAUSTED =
  'flow limit: the memory for client calls (clients.memoryBytes) is exhausted, try again later'

interface WaitingRead {
  readonly owner: string
  readonly bytes: number
  /** The share of the limit that the read may fill. */
  readonly share: number
  readonly signal: Signal
  readonly dueMono: number
  readonly grant: () => void
  readonly reject: (error: BrokerError) => void
}

type ReadQueue = FairQueue<WaitingRead> | DeferredQueue<WaitingRead>

/** Rule: `usedBytes` exceeds `limitBytes` only through `overdraw`, and nothing is admitted while it does. */
export class ByteBudget {
  readonly limitBytes: number
  /**
   * Set for a budget that ordinary load can fill. Uploads in progress then take priority over new ones; otherwise many
   * large uploads evict each other and none completes. Reads are also charged for their copies, as no memory is spare.
   */
  isScarce = false
  /** Called when a request or a reply is charged, except for the small calls with which members poll each other. */
  onUse: () => void = () => undefined
  /** Calls that were refused because their bytes did not fit. */
  readonly refused: RefusalLog
  /** Stalled calls that were ended to free memory. */
  readonly evicted: RefusalLog
  readonly #clock: Clock
  /** The sentinel of a circular list of all non-empty `ClientBytes`. Its `next` is the oldest. */
  readonly #ring: ClientBytes
  readonly #smallReads = new FairQueue<WaitingRead>()
  readonly #largeReads = new FairQueue<WaitingRead>()
  readonly #deferredReads = new DeferredQueue<WaitingRead>()
  /** An unread reply was evicted while reads waited, and those reads have yet to be deferred. */
  #mustDefer = false
  #replyEvictedMono = Number.NEGATIVE_INFINITY
  #isSampling = false
  #timer: { readonly ms: number; readonly cancel: () => void } | undefined
  #usedBytes = 0
  /** The reserved and the unread replies. Rule: `#bulkBytes <= #replyBytes <= #usedBytes`. */
  #replyBytes = 0
  #bulkBytes = 0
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
    return this.#smallReads.length + this.#largeReads.length + this.#deferredReads.length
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
    this.onUse()
    return this.#acquire(bytes, holder)
  }

  #acquire(bytes: number, holder?: ClientBytes): boolean {
    if (this.#tryChargeMedium(bytes, bytes + (holder?.bytes ?? 0))) return true
    const mayStart = holder === undefined || !this.#isDeferred(holder, bytes) || this.#admitsDeferred(holder)
    if (mayStart && this.#tryCharge(bytes, this.#shareOf(bytes, holder), holder)) return true
    holder?.refused(this.#clock.mono())
    this.refused.add({ usedBytes: this.#usedBytes, limitBytes: this.limitBytes })
    return false
  }

  /** Charges bytes whether they fit or not. For bytes that change owner, and for those with a bound of their own. */
  overdraw(bytes: number): void {
    this.onUse()
    this.#usedBytes += bytes
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes
    assert(this.#usedBytes >= 0, 'no more bytes are released than were charged')
    // Deferred, so that bytes that only change owner are charged again first.
    if (this.waitingReads > 0) this.#serveReadsIn(0)
  }

  /** Runs `work`, the call of another member, with `bytes` charged. Throws `BrokerError` BUSY, outcome none, when they do not fit. */
  async during<T>(bytes: number, work: () => Promise<T>): Promise<T> {
    if (bytes > POLL_BYTES_MAX) this.onUse()
    if (!this.#acquire(bytes)) throw new BrokerError('BUSY', BUDGET_EXHAUSTED)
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
    let size = 0
    const release = (): void => {
      if (reserved === 0) return
      this.countReply(-reserved, size)
      this.release(reserved)
      reserved = 0
    }
    const granted = (): void => {
      reserved = this.#readCharge(size)
      this.countReply(reserved, size)
    }
    const tryReserve = (replyBytes: number): boolean => {
      this.onUse()
      release()
      size = replyBytes
      const bytes = this.#readCharge(size)
      const fits =
        this.#tryChargeMedium(bytes, size) ||
        (this.#queueOf(owner, size).length === 0 && this.#tryCharge(bytes, readShareOf(size)))
      if (fits) granted()
      return fits
    }
    const reserve = async (replyBytes: number): Promise<void> => {
      if (!tryReserve(replyBytes)) await this.#waitToRead(owner, replyBytes, signal, granted)
    }
    return { reserve, tryReserve, release }
  }

  /** Records a `change` of the charged bytes that belong to a reply of `replyBytes`. */
  countReply(change: number, replyBytes: number): void {
    this.#replyBytes += change
    if (replyBytes >= BULK_BYTES_MIN) this.#bulkBytes += change
    assert(this.#bulkBytes <= this.#replyBytes, 'bulk replies are a part of all replies')
  }

  /** Samples the progress of large unread replies until none is left. Called by `ClientBytes`. */
  watchReplies(): void {
    if (this.#isSampling) return
    this.#isSampling = true
    this.#clock.timer(SAMPLE_MS, () => {
      this.#isSampling = false
      const now = this.#clock.mono()
      for (let holder = this.#ring.next; holder !== this.#ring; holder = holder.next) holder.sample(now)
    })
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

  #shareOf(bytes: number, holder: ClientBytes | undefined): number {
    const heldBytes = holder?.bytes ?? 0
    if (bytes + heldBytes <= SMALL_CALL_BYTES_MAX) return 1
    // An upload grows in small steps. A large request that has arrived whole is charged in one.
    const becomesLarge = bytes <= SMALL_CALL_BYTES_MAX && heldBytes <= SMALL_CALL_BYTES_MAX
    if (!this.isScarce || !becomesLarge || holder?.isReply === true) return LARGE_SHARE
    return Math.min(LARGE_SHARE, START_SHARE + this.#replyBytes / this.limitBytes)
  }

  #readCharge(replyBytes: number): number {
    if (!this.isScarce) return replyBytes
    return Math.min(READ_COPIES * replyBytes, replyBytes + Math.floor(COPIES_SHARE * this.limitBytes))
  }

  #queueOf(owner: string, replyBytes: number): ReadQueue {
    if (replyBytes <= SMALL_CALL_BYTES_MAX) return this.#smallReads
    return this.#deferredReads.has(owner) && this.#isDeferring ? this.#deferredReads : this.#largeReads
  }

  get #isDeferring(): boolean {
    return this.#clock.mono() - this.#replyEvictedMono < DEFERRAL_MS
  }

  #isDeferred({ refusals }: ClientBytes, bytes: number): boolean {
    if (refusals === undefined || !this.#isDeferring) return false
    const now = this.#clock.mono()
    if (now - refusals.lastMono >= DEFERRAL_MS) return false
    const isOverdue = now - refusals.firstMono >= READ_WAIT_MS_MAX
    return !isOverdue || this.#replyBytes + bytes > OVERDUE_SHARE * this.limitBytes
  }

  /** Evicts stalled calls other than `spared` until a deferred reply may start. */
  #admitsDeferred(spared?: ClientBytes): boolean {
    while (this.#replyBytes > DEFERRED_SHARE * this.limitBytes) if (!this.#evictOne(spared)) return false
    return true
  }

  #tryChargeMedium(bytes: number, callBytes: number): boolean {
    if (this.#bulkBytes === 0 || callBytes >= BULK_BYTES_MIN) return false
    if (this.#usedBytes - this.#bulkBytes > BESIDE_BULK_SHARE * this.limitBytes) return false
    if (this.#usedBytes + bytes > MEDIUM_SHARE * this.limitBytes) return false
    this.#usedBytes += bytes
    return true
  }

  #tryCharge(bytes: number, share: number, spared?: ClientBytes): boolean {
    if (!this.#makeRoom(bytes, share, spared)) return false
    this.#usedBytes += bytes
    return true
  }

  /** Evicts stalled calls other than `spared` until the bytes fit into a share of the limit. */
  #makeRoom(bytes: number, share: number, spared?: ClientBytes): boolean {
    while (this.#usedBytes + bytes > this.limitBytes * share) if (!this.#evictOne(spared)) return false
    return true
  }

  #evictOne(spared: ClientBytes | undefined): boolean {
    const stalled = this.#oldestStalled(spared)
    if (stalled === undefined) return false
    if (stalled.isReply) {
      this.#replyEvictedMono = this.#clock.mono()
      this.#mustDefer = this.#smallReads.length + this.#largeReads.length > 0
    }
    this.evicted.add({ bytes: stalled.bytes, limitBytes: this.limitBytes })
    stalled.evict()
    return true
  }

  #oldestStalled(spared: ClientBytes | undefined): ClientBytes | undefined {
    const stalledMono = this.#clock.mono() - STALLED_MS
    let slowBytes = 0
    for (let next = this.#ring.next; next !== this.#ring && next.sinceMono <= stalledMono;) {
      const holder = next
      next = holder.next
      if (holder === spared) continue
      const isSlow = holder.readMono !== undefined && holder.readMono > stalledMono
      if (this.isMinor(holder.bytes)) this.track(holder)
      else if (isSlow && slowBytes + holder.bytes <= SLOW_SHARE * this.limitBytes) slowBytes += holder.bytes
      else return holder
    }
    return undefined
  }

  /** `granted` runs as soon as the bytes are charged, before the next read is considered. */
  #waitToRead(owner: string, replyBytes: number, signal: Signal, granted: () => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const queue = this.#queueOf(owner, replyBytes)
      queue.push({
        owner,
        bytes: this.#readCharge(replyBytes),
        share: readShareOf(replyBytes),
        signal,
        dueMono: this.#clock.mono() + READ_WAIT_MS_MAX,
        grant: () => {
          granted()
          resolve()
        },
        reject,
      })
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
    this.#serveQueue(this.#smallReads, () => !this.#mustDefer)
    this.#serveQueue(this.#largeReads, () => !this.#mustDefer)
    if (this.#mustDefer) this.#deferReads()
    this.#serveQueue(this.#deferredReads, () => this.#admitsDeferred() || !this.#isDeferring)
    if (this.waitingReads > 0) this.#serveReadsIn(RETRY_MS)
  }

  #deferReads(): void {
    this.#mustDefer = false
    this.#deferredReads.defer(
      [this.#smallReads, this.#largeReads].flatMap((queue) => queue.remove(() => true)),
    )
  }

  #serveQueue(queue: ReadQueue, mayStart: () => boolean): void {
    for (const read of queue.remove(({ signal }) => signal.aborted))
      read.reject(new BrokerError('CANCELLED', 'the caller is gone'))
    queue.serve((read) => {
      // Making room can evict an unread reply, which defers this read too.
      if (!mayStart() || !this.#makeRoom(read.bytes, read.share) || !mayStart()) return false
      this.#usedBytes += read.bytes
      read.grant()
      return true
    })
    const now = this.#clock.mono()
    for (const read of queue.remove(({ dueMono }) => dueMono <= now)) {
      this.refused.add({ usedBytes: this.#usedBytes, limitBytes: this.limitBytes })
      read.reject(new BrokerError('BUSY', BUDGET_EXHAUSTED))
    }
  }
}

function readShareOf(replyBytes: number): number {
  return replyBytes <= SMALL_CALL_BYTES_MAX ? SMALL_READ_SHARE : READ_SHARE
}

/** A call that can be ended to free memory. */
export interface Evictable {
  /** Ends the call and drops its buffers. */
  evict(): void
  /** A count that grows while the client reads the call's reply. */
  sentBytes?(): number
  /**
   * A refused reply is offered again, as in MQTT and AMQP, so a refusal can defer it. Other replies are deferred only
   * before their read, because a refusal discards them.
   */
  readonly retriesReplies?: boolean
}

/** The bytes of one call that wait for its client: an incomplete request, or a response that it has not read. */
export class ClientBytes {
  readonly #budget: ByteBudget
  readonly #call: Evictable
  #bytes = 0
  #changes = 0
  #isReply = false
  /** `sentBytes` at the last sample of the current reply. */
  #sampledBytes: number | undefined
  // Owned by the budget. The list is intrusive because every call passes through it.
  previous: ClientBytes = this
  next: ClientBytes = this
  sinceMono = 0
  /** When a sample last showed that the client reads. */
  readMono: number | undefined
  /** The latest series of refusals of replies that are offered again. */
  refusals: { readonly firstMono: number; lastMono: number } | undefined

  constructor(budget: ByteBudget, call: Evictable) {
    this.#budget = budget
    this.#call = call
  }

  get bytes(): number {
    return this.#bytes
  }

  get isReply(): boolean {
    return this.#isReply
  }

  /** From now on, the bytes are output that the client has to read. */
  asReply(): this {
    if (!this.#isReply) this.#budget.countReply(this.#bytes, this.#bytes)
    this.#isReply = true
    return this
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

  /** Called by the budget. */
  refused(nowMono: number): void {
    if (this.#call.retriesReplies !== true) return
    if (this.refusals !== undefined && nowMono - this.refusals.lastMono < DEFERRAL_MS)
      this.refusals.lastMono = nowMono
    else this.refusals = { firstMono: nowMono, lastMono: nowMono }
  }

  /** Called by the budget. The first bytes of a reply show no progress, because they only fill the socket's buffers. */
  sample(nowMono: number): void {
    if (!this.#isWatched) return
    this.#budget.watchReplies()
    if (nowMono - this.sinceMono < SAMPLE_MS) return
    const sentBytes = this.#call.sentBytes?.() ?? 0
    if (sentBytes > (this.#sampledBytes ?? sentBytes)) this.readMono = nowMono
    this.#sampledBytes = sentBytes
  }

  get #isWatched(): boolean {
    return this.#bytes > SMALL_CALL_BYTES_MAX && this.#isReply && this.#call.sentBytes !== undefined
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
    if (this.#isReply) {
      this.#budget.countReply(-this.#bytes, this.#bytes)
      this.#budget.countReply(bytes, bytes)
    }
    this.#bytes = bytes
    if (this.#isWatched) this.#budget.watchReplies()
    else this.#sampledBytes = undefined
  }
}
