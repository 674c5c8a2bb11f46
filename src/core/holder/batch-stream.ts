/**
 * Sends the operations of all connections of this member to the log, in order and exactly once. One batch is in flight,
 * and is repeated through elections until it has results. Operations gather meanwhile, so batches grow with the load.
 */
import { assert } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { asBrokerError } from '../../base/health/defects.ts'
import { HOLDER_LEASE_MS } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import { Aborter, type Signal } from '../../base/signal.ts'
import type { HolderBatch } from '../../broker/api/holders.ts'
import { isRetryable } from '../../routing/retry.ts'

const BATCH_OPERATIONS_MAX = 1_024
const BATCH_BYTES_TARGET = 1024 * 1024
const RETRY_MS = 50
const LINGER_MS_MAX = 5
const DEFERRAL_MS_MAX = 5
const RENEW_MS = HOLDER_LEASE_MS / 5
/** After this long without a result, the connections are given up so that their clients try another member. */
export const STALL_MS_MAX = 15_000

export interface BatchProtocol<Request, Result> {
  /** The result of an item without an operation. */
  readonly done: Result
  /**
   * The result of an operation whose connection is gone, although an earlier attempt may have applied the operation. This
   * value also takes the operation's place when its batch is sent again.
   */
  readonly ended: Request & Result
  /** Makes an operation depend on the one at `position` of its batch. See `Queued.isRefusalFatal`. */
  readonly requiring?: (operation: Request, position: number) => Request
}

interface Submitted<Result> {
  readonly index: number
  /** The results of the operations that the leader took, a prefix of the batch; `undefined` if the member's lease has expired. */
  readonly results: readonly Result[] | undefined
}

export interface BatchStreamOptions<Request, Result> {
  readonly protocol: BatchProtocol<Request, Result>
  readonly store: { submit(batch: HolderBatch<Request>, signal: Signal): Promise<Submitted<Result>> }
  /** The broker group and id of this member. */
  readonly member: string
  /** A random number below 2^48. */
  readonly random: () => number
  readonly clock: Clock
  readonly schedule: (run: () => void) => void
  /** Whether the member has connections, which need the lease. */
  readonly isHolding: () => boolean
  /** Called when the lease is lost: the member's connections no longer exist in the log, or soon will not. */
  readonly lost: (error: BrokerError) => void
}

export interface Queued<Request, Result> {
  /** `undefined` submits nothing, and only calls `done` after the results of all earlier operations. */
  readonly operation: Request | undefined
  readonly bytes: number
  /** Once its owner is cancelled, an operation is dropped, unless an earlier attempt has applied it. */
  readonly owner: Owner | undefined
  /**
   * A refusal of this operation closes its connection. The connection's later operations in the batch are made to depend
   * on this one (`requiring`), so that none is stored ahead of the client's resend.
   */
  readonly isRefusalFatal?: boolean
  /** The client probably waits for the result and then sends another such operation. See `#linger`. */
  readonly recurs?: boolean
  /** No client waits for the result, so the operation waits up to `DEFERRAL_MS_MAX` for the batch of another one. */
  readonly isDeferred?: boolean
  readonly done: (result: Result) => void
}

interface Owner {
  readonly isCancelled: boolean
}

interface Sent<Request> {
  readonly owner: Owner | undefined
  readonly operation: Request
}

export class BatchStream<Request, Result> {
  /** The log index of the last batch that has results. */
  index = 0
  readonly #options: BatchStreamOptions<Request, Result>
  /** The operations without a result, in order. The batch in flight is at the front. */
  #queue: Queued<Request, Result>[] = []
  #incarnation = 0
  /** Batch 0 has had no answer. Its incarnation is kept, because its late arrival would revoke the lease of a newer one. */
  #isOpening = false
  /** The sequence number of the next batch. 0 starts a new incarnation. */
  #sequence = 0
  #renewedMono = Number.NEGATIVE_INFINITY
  /** Aborts the batch in flight, and is replaced when the incarnation is lost. */
  #aborter = new Aborter()
  #running: Promise<void> | undefined
  #pause:
    | { readonly endsWith: (queued: Queued<Request, Result>) => boolean; readonly end: () => void }
    | undefined

  constructor(options: BatchStreamOptions<Request, Result>) {
    this.#options = options
  }

  /** Each `done` is called once, in the order of the calls. */
  submit(queued: Queued<Request, Result>): void {
    this.#queue.push(queued)
    if (this.#pause?.endsWith(queued) === true) this.#pause.end()
    this.#start()
  }

  /** Renews the lease when that is due. Call it several times a second. */
  tick(): void {
    if (this.#isRenewalDue) this.#start()
  }

  /** Resolves when nothing is queued or in flight. */
  async settled(): Promise<void> {
    await this.#running
  }

  /** Gives up the lease, and answers all queued operations with `ended`. The next operation starts a new incarnation. */
  lose(error: BrokerError): void {
    const dropped = this.#queue
    this.#aborter.abort(error)
    this.#aborter = new Aborter()
    this.#pause?.end()
    this.#running = undefined
    this.#sequence = 0
    this.#queue = []
    // The log may have been restored from a backup, and a read must not wait for an index that no longer exists.
    this.index = 0
    this.#options.lost(error)
    for (const { done } of dropped) done(this.#options.protocol.ended)
  }

  get #isRenewalDue(): boolean {
    const { clock, isHolding } = this.#options
    return isHolding() && clock.mono() - this.#renewedMono >= RENEW_MS
  }

  #start(): void {
    this.#running ??= this.#run(this.#aborter)
  }

  async #run(aborter: Aborter): Promise<void> {
    const { clock, isHolding, random, schedule } = this.#options
    await new Promise<void>((resolve) => schedule(resolve))
    if (aborter.aborted) return
    try {
      // The lease of an idle member has expired or is about to, so the member starts a new incarnation.
      if (!isHolding() && clock.mono() - this.#renewedMono > 2 * RENEW_MS) this.#sequence = 0
      if (this.#sequence === 0) {
        if (!this.#isOpening) this.#incarnation = random()
        this.#isOpening = true
        await this.#send([], aborter)
      }
      while (!aborter.aborted && (this.#queue.length > 0 || this.#isRenewalDue)) {
        if (!this.#isRenewalDue && !this.#queue.some(isUrgent)) {
          await this.#wait(DEFERRAL_MS_MAX, isUrgent)
          await new Promise<void>((resolve) => schedule(resolve))
        }
        if (!aborter.aborted) await this.#commit(aborter)
      }
      if (!aborter.aborted) this.#running = undefined
    } catch (error) {
      if (!aborter.aborted) this.lose(asBrokerError(error))
    }
  }

  async #commit(aborter: Aborter): Promise<void> {
    const { protocol } = this.#options
    const queuedCount = this.#queue.length
    const sent: Sent<Request>[] = []
    /** The result of each item of this batch; `undefined` where the log will supply it. */
    const known: (Result | undefined)[] = []
    let batchBytes = 0
    /** By owner, the position of the last operation whose refusal is fatal. */
    const lastFatal = new Map<Owner | undefined, number>()
    for (const { operation, bytes, owner, isRefusalFatal } of this.#queue) {
      if (known.length === BATCH_OPERATIONS_MAX || batchBytes >= BATCH_BYTES_TARGET) break
      if (owner?.isCancelled === true) known.push(protocol.ended)
      else if (operation === undefined) known.push(protocol.done)
      else {
        known.push(undefined)
        const requires = lastFatal.get(owner)
        if (isRefusalFatal === true) lastFatal.set(owner, sent.length)
        const dependent = requires === undefined ? undefined : protocol.requiring?.(operation, requires)
        sent.push({ operation: dependent ?? operation, owner })
        batchBytes += bytes
      }
    }
    const results = sent.length > 0 || this.#isRenewalDue ? await this.#send(sent, aborter) : []
    if (aborter.aborted) return
    // The leader may have taken only the first operations. The others stay queued.
    const taken: Result[] = []
    let next = 0
    for (const one of known) {
      const result = one ?? results[next++]
      if (result === undefined) break
      taken.push(result)
    }
    const answered = this.#queue.splice(0, taken.length)
    assert(answered.length === taken.length, 'the batch in flight stays queued until it has results')
    const isCutShort = answered.length < queuedCount
    const lingered = this.#linger(isCutShort ? 0 : answered.filter(({ recurs }) => recurs).length)
    for (const [at, { done }] of answered.entries()) done(taken[at] ?? protocol.ended)
    await lingered
  }

  /**
   * Delays the next batch until `count` answered clients have sent again, for at most half the time that the last batch
   * took. Otherwise they would miss that batch, and each entry would carry only half of the clients.
   */
  async #linger(count: number): Promise<void> {
    const { clock } = this.#options
    const ms = Math.min(LINGER_MS_MAX, Math.floor((clock.mono() - this.#renewedMono) / 2))
    if (count < 2 || ms === 0) return
    let missing = count
    await this.#wait(ms, ({ recurs }) => recurs === true && --missing === 0)
  }

  /** Resolves after `ms`, or when an operation is submitted for which `endsWith` holds. */
  #wait(ms: number, endsWith: (queued: Queued<Request, Result>) => boolean): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        this.#pause = undefined
        cancelTimer()
        resolve()
      }
      const cancelTimer = this.#options.clock.timer(ms, end)
      this.#pause = { endsWith, end }
    })
  }

  async #send(sent: readonly Sent<Request>[], aborter: Aborter): Promise<readonly Result[]> {
    const { protocol, store, member, clock } = this.#options
    const [incarnation, sequence] = [this.#incarnation, this.#sequence]
    const startedMono = clock.mono()
    let failure = 'no leader answered'
    const cancelTimer = clock.timer(STALL_MS_MAX, () => {
      if (!aborter.aborted)
        this.lose(
          new BrokerError('NO_LEADER', `nothing could be committed for ${STALL_MS_MAX} ms: ${failure}`),
        )
    })
    let submitted: Submitted<Result> | undefined
    try {
      while (submitted === undefined) {
        // Positions stay the same, so the results fit whichever attempt the log has applied.
        const operations = sent.map(({ operation, owner }) =>
          owner?.isCancelled === true ? protocol.ended : operation,
        )
        const batch = { member, incarnation, sequence, operations }
        submitted = await store.submit(batch, aborter).catch(async (error: unknown) => {
          if (!(error instanceof BrokerError) || (error.code !== 'BUSY' && !isRetryable(error))) throw error
          failure = error.message
          await clock.sleep(RETRY_MS, aborter)
          return undefined
        })
      }
    } finally {
      cancelTimer()
    }
    if (aborter.aborted) return []
    this.#isOpening = false
    if (submitted.results === undefined)
      throw new BrokerError('CLOSED', 'the lease of this member has expired')
    assert(incarnation === this.#incarnation, 'results belong to the current incarnation')
    assert(sequence === this.#sequence, 'one batch is in flight')
    this.index = submitted.index
    this.#sequence++
    this.#renewedMono = startedMono
    return submitted.results
  }
}

function isUrgent({ isDeferred }: { readonly isDeferred?: boolean }): boolean {
  return isDeferred !== true
}
