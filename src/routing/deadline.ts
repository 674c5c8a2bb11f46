/** The deadline of one call. It aborts the call's waits when it expires or the client disconnects. */
import { BrokerError } from '../base/errors.ts'
import { ANSWER_BEFORE_DEADLINE_MS } from '../base/limits.ts'
import type { Clock } from '../base/ports.ts'
import { Aborter, type Signal } from '../base/signal.ts'

/** The minimum part of a client's timeout that is reserved for sending the response. */
const RESERVE_MS_MIN = 300
/** How long a call without a deadline waits for a leader. */
const WITHOUT_DEADLINE_MS = 10_000
/** Caps a long client timeout. The client can retry. */
const WAIT_MS_MAX = 60_000

/** The error with which a call's waits fail when its deadline expires. */
export class DeadlineExceeded extends BrokerError {
  constructor() {
    super('TIMEOUT', 'the request deadline has passed')
    this.name = 'DeadlineExceeded'
  }
}

/** The creator must close it. */
export class Deadline {
  readonly dueMono: number
  readonly #clock: Clock
  readonly #client: Signal | undefined
  readonly #clientGone: (() => void) | undefined
  #cancelTimer: (() => void) | undefined
  #isClosed = false
  #aborter: Aborter | undefined
  #over: BrokerError | undefined
  #giveUp: ((reason: BrokerError) => void) | undefined

  /**
   * `client` aborts when the client disconnects. Without it, a disconnect does not end the call. A `lazy` timer starts
   * at the first use of `over`, `signal` or `wait`, so a send that shares another's call never has one.
   */
  constructor(clock: Clock, dueMono: number, client?: Signal, timer: 'eager' | 'lazy' = 'eager') {
    this.#clock = clock
    this.dueMono = dueMono
    this.#client = client
    if (timer === 'eager') this.#startTimer()
    if (client === undefined) return
    this.#clientGone = () => this.#end(new BrokerError('CANCELLED', 'the client is gone'))
    if (client.aborted) this.#clientGone()
    else client.addEventListener('abort', this.#clientGone, { once: true })
  }

  /** Why the call was ended; `undefined` while it may continue. */
  get over(): BrokerError | undefined {
    this.#startTimer()
    return this.#over
  }

  /** Never negative. */
  remainingMs(): number {
    return Math.max(0, this.dueMono - this.#clock.mono())
  }

  /** Aborts when `over` is set. Created lazily, because most calls do not need it. */
  get signal(): Signal {
    if (this.#aborter === undefined) {
      this.#aborter = new Aborter()
      if (this.over !== undefined) this.#aborter.abort(this.over)
    }
    return this.#aborter
  }

  /** Settles like `promise`, or rejects with `over` if that is set first. Only one wait may be pending at a time. */
  wait<T>(promise: Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      promise.then(resolve, reject)
      if (this.over === undefined) this.#giveUp = reject
      else reject(this.#over)
    })
  }

  /** Ends the call immediately, for example because the member is stopping. */
  abandon(): void {
    this.#end(new BrokerError('CLOSED', 'the node is stopping'))
  }

  close(): void {
    this.#giveUp = undefined
    this.#isClosed = true
    this.#cancelTimer?.()
    if (this.#clientGone !== undefined) this.#client?.removeEventListener('abort', this.#clientGone)
  }

  #startTimer(): void {
    if (this.#isClosed) return
    this.#cancelTimer ??= this.#clock.timer(this.remainingMs(), () => this.#end(new DeadlineExceeded()))
  }

  #end(reason: BrokerError): void {
    if (this.#over !== undefined) return
    this.#over = reason
    this.#aborter?.abort(reason)
    this.#giveUp?.(reason)
  }
}

/**
 * The monotonic time at which the response must be sent: 500 ms before the client's deadline. The margin shrinks for
 * a near deadline, but never below 300 ms.
 */
export function dueMonoOf(deadlineMono: number, nowMono: number): number {
  const left = deadlineMono - nowMono
  if (left === Number.POSITIVE_INFINITY) return nowMono + WITHOUT_DEADLINE_MS
  const reserve = Math.max(RESERVE_MS_MIN, Math.min(ANSWER_BEFORE_DEADLINE_MS, left / 2))
  return nowMono + Math.min(Math.max(0, left - reserve), WAIT_MS_MAX)
}
