/**
 * The time that one call has. It gives up what the call waits for when the time is over, or when the client
 * is gone.
 */
import { BrokerError } from '../base/errors.ts'
import { ANSWER_BEFORE_DEADLINE_MS } from '../base/limits.ts'
import type { Clock } from '../base/ports.ts'
import { Aborter, type Signal } from '../base/signal.ts'

/** Of the time that a client gives, so much stays for the way back of the answer, however short it is. */
const RESERVE_MS_MIN = 300
/** How long a call without a deadline waits for a leader. */
const WITHOUT_DEADLINE_MS = 10_000
/** A call with a far deadline is not kept longer: its client can ask again. */
const WAIT_MS_MAX = 60_000

/** Thrown into whatever a call waits for when its time is over. */
export class DeadlineExceeded extends BrokerError {
  constructor() {
    super('TIMEOUT', 'the time for the request is over')
    this.name = 'DeadlineExceeded'
  }
}

/** Closed by its maker. */
export class Deadline {
  readonly #clock: Clock
  readonly #dueMono: number
  readonly #client: Signal | undefined
  readonly #cancelTimer: () => void
  #aborter: Aborter | undefined
  #over: BrokerError | undefined
  #giveUp: ((reason: BrokerError) => void) | undefined

  /** `client` aborts when the client is gone; without it the call is waited for to its end. */
  constructor(clock: Clock, dueMono: number, client?: Signal) {
    this.#clock = clock
    this.#dueMono = dueMono
    this.#client = client
    this.#cancelTimer = clock.timer(Math.max(0, dueMono - clock.mono()), () =>
      this.#end(new DeadlineExceeded()),
    )
    if (client?.aborted === true) this.#clientGone()
    else client?.addEventListener('abort', this.#clientGone, { once: true })
  }

  /** What ended the call's time; `undefined` while there is some left. */
  get over(): BrokerError | undefined {
    return this.#over
  }

  /** Milliseconds that are left, 0 or more. */
  remainingMs(): number {
    return Math.max(0, this.#dueMono - this.#clock.mono())
  }

  /** Aborts when the time is over. Made when it is first asked for: most calls need none. */
  get signal(): Signal {
    if (this.#aborter === undefined) {
      this.#aborter = new Aborter()
      if (this.#over !== undefined) this.#aborter.abort(this.#over)
    }
    return this.#aborter
  }

  /** What `promise` settles to, or a rejection when the time is over before. One at a time. */
  wait<T>(promise: Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      promise.then(resolve, reject)
      if (this.#over === undefined) this.#giveUp = reject
      else reject(this.#over)
    })
  }

  /** Ends the call's time now, for example because the node stops. */
  abandon(): void {
    this.#end(new BrokerError('CLOSED', 'the node stops'))
  }

  close(): void {
    this.#giveUp = undefined
    this.#cancelTimer()
    this.#client?.removeEventListener('abort', this.#clientGone)
  }

  readonly #clientGone = (): void => this.#end(new BrokerError('CANCELLED', 'the client is gone'))

  #end(reason: BrokerError): void {
    if (this.#over !== undefined) return
    this.#over = reason
    this.#aborter?.abort(reason)
    this.#giveUp?.(reason)
  }
}

/**
 * The monotonic time at which the answer must go out: half a second before the deadline, less before a near
 * one but never less than 300 ms.
 */
export function dueMonoOf(deadlineMono: number, nowMono: number): number {
  const left = deadlineMono - nowMono
  if (left === Number.POSITIVE_INFINITY) return nowMono + WITHOUT_DEADLINE_MS
  const reserve = Math.max(RESERVE_MS_MIN, Math.min(ANSWER_BEFORE_DEADLINE_MS, left / 2))
  return nowMono + Math.min(Math.max(0, left - reserve), WAIT_MS_MAX)
}
