/**
 * Routes calls to the leader and retries them across leader changes. A retry carries the same bytes and request key,
 * so that the leader can deduplicate it.
 */
import { bufferPool } from '../base/memory/buffer-pool.ts'
import { asBrokerError } from '../base/health/defects.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock } from '../base/ports.ts'
import type { Signal } from '../base/signal.ts'
import type { Admission } from './admission.ts'
import type { CallHead } from './call-head.ts'
import type { Cluster } from './cluster.ts'
import { DeadlineExceeded, type Deadline } from './deadline.ts'
import { isTransientRefusal, isRetryable, mayHaveWorked } from './retry.ts'

/** Runs a call's leader part on this node. */
export type RunHere<Head = CallHead, Request = Uint8Array, Reply = readonly Uint8Array[]> = (
  head: Head,
  request: Request,
  signal: Signal,
) => Promise<Reply>

/** The fields of a call's head that the router reads. */
interface RoutedHead {
  readonly method: string
  readonly remainingMs: number
}
interface Sized {
  readonly byteLength: number
}

export interface RouterOptions<Head = CallHead, Request = Uint8Array, Reply = readonly Uint8Array[]> {
  readonly cluster: Cluster<Head, Request, Reply>
  readonly runHere: RunHere<Head, Request, Reply>
  readonly clock: Clock
}

export interface RoutedCall<Head = CallHead, Request = Uint8Array, Reply = readonly Uint8Array[]> {
  readonly head: Head
  readonly request: Request
  readonly deadline: Deadline
  /** Subtracted from the remaining time that is reported to the leader. */
  readonly reserveMs: number
  /** Counts the call until it and all its attempts have finished. */
  readonly admission: Admission
  /** Whether the call is safe to retry after an unknown outcome. */
  readonly repeatable: boolean
  /** Whether a local leader part is aborted at the deadline. This has a cost, so set it only for calls that block. */
  readonly abortable: boolean
  /**
   * Called if the call failed although an attempt may have succeeded: with the late reply if one arrives, or with
   * `undefined` if it was lost.
   */
  readonly onReplyLost?: (reply: Reply | undefined) => void
  /** Checked between attempts. True fails the call with NO_LEADER and the outcome so far, to try another group. */
  readonly givesUp?: (mayHaveWorked: boolean) => boolean
}

const PAUSE_MS_FIRST = 20
const PAUSE_MS_MAX = 500
const GIVE_UP_CHECK_MS = 100
const NEVER_ABORTED = new AbortController().signal

/** Keeps no state for a call after its promise settles, except the memory that `admission` still counts. */
export class Router<
  Head extends RoutedHead = CallHead,
  Request extends Sized = Uint8Array,
  Reply = readonly Uint8Array[],
> {
  readonly #options: RouterOptions<Head, Request, Reply>

  constructor(options: RouterOptions<Head, Request, Reply>) {
    this.#options = options
  }

  /**
   * Returns the bytes of each response message. Throws BUSY if too many calls are in progress, TIMEOUT with the outcome
   * so far at the deadline, and any error of the leader part that is unrelated to leadership.
   * Rule: once an attempt may have succeeded, a transient refusal is never reported as a definite failure.
   */
  async call(call: RoutedCall<Head, Request, Reply>): Promise<Reply> {
    const bytes = call.request.byteLength
    call.admission.enter(bytes)
    const attempts: Attempts<Reply> = { unknown: false, running: undefined }
    try {
      return await this.#attempt(call, attempts)
    } finally {
      if (attempts.running === undefined && !attempts.unknown) call.admission.leave(bytes)
      else void this.#leaveUnheard(call, attempts)
    }
  }

  /** An abandoned attempt holds its memory until it finishes. */
  async #leaveUnheard(
    { admission, request, onReplyLost }: RoutedCall<Head, Request, Reply>,
    attempts: Attempts<Reply>,
  ): Promise<void> {
    try {
      const reply = await attempts.running
      onReplyLost?.(reply)
    } catch (error) {
      if (isLost(asBrokerError(error))) onReplyLost?.(undefined)
    } finally {
      admission.leave(request.byteLength)
    }
  }

  async #attempt(call: RoutedCall<Head, Request, Reply>, attempts: Attempts<Reply>): Promise<Reply> {
    const { deadline } = call
    for (let pauseMs = PAUSE_MS_FIRST; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      if (deadline.over !== undefined) throw this.#overdue(call, attempts, deadline.over)
      const place = this.#options.cluster.leaderPlace()
      if (place === 'never') throw refusedHere(call.head.method, attempts, this.#options.cluster.outage)
      const nobody = place === 'nobody'
      if (!nobody) {
        try {
          const running = this.#start(call)
          attempts.running = running
          const reply = await deadline.wait(running)
          attempts.running = undefined
          attempts.unknown = false
          return reply
        } catch (error) {
          // Never released, because the bytes of a failed attempt can still be queued on a connection.
          if (call.request instanceof Uint8Array) bufferPool.hold(call.request)
          this.#judge(call, attempts, error)
        }
      }
      if (call.givesUp?.(attempts.unknown) === true) {
        const outcome = attempts.unknown ? 'unknown' : 'none'
        throw new BrokerError('NO_LEADER', `${call.head.method}: the broker group has no leader`, { outcome })
      }
      const waitMs = nobody ? Number.POSITIVE_INFINITY : pauseMs
      await this.#change(call, call.givesUp === undefined ? waitMs : Math.min(waitMs, GIVE_UP_CHECK_MS))
    }
  }

  #start({
    head,
    request,
    deadline,
    reserveMs,
    abortable,
  }: RoutedCall<Head, Request, Reply>): Promise<Reply> {
    const remainingMs = Math.max(0, Math.ceil(deadline.remainingMs() - reserveMs))
    const sent = { ...head, remainingMs }
    if (this.#options.cluster.leaderPlace() === 'here') {
      return this.#options.runHere(sent, request, abortable ? deadline.signal : NEVER_ABORTED)
    }
    return this.#options.cluster.callLeader(sent, request, deadline.signal)
  }

  /** Returns if the call should be retried; otherwise throws the error for the client. */
  #judge(call: RoutedCall<Head, Request, Reply>, attempts: Attempts<Reply>, error: unknown): void {
    const { over } = call.deadline
    if (over !== undefined && error === over) {
      // The attempt was in progress, so it may have taken effect.
      attempts.unknown = true
      throw this.#overdue(call, attempts, over)
    }
    attempts.running = undefined
    if (!isRetryable(error)) {
      if (!attempts.unknown || !isTransientRefusal(error)) throw error
      if (error.code === 'BUSY') return
      throw mayHaveWorked(call.head.method, error)
    }
    if (error.outcome === 'unknown') {
      attempts.unknown = true
      if (!call.repeatable) throw error
    }
  }

  #overdue(
    call: RoutedCall<Head, Request, Reply>,
    attempts: Attempts<Reply>,
    over: BrokerError,
  ): BrokerError {
    const outcome = attempts.unknown ? 'unknown' : 'none'
    const nobody = this.#options.cluster.leaderPlace() === 'nobody'
    const message = attempts.unknown
      ? 'the request was not confirmed in time'
      : nobody
        ? 'no leader was elected in time, nothing was done'
        : 'the leader was not reached in time, nothing was done'
    const code = over instanceof DeadlineExceeded && nobody ? 'NO_LEADER' : over.code
    return new BrokerError(code, `${call.head.method}: ${message}`, { outcome, cause: over })
  }

  /** Waits for a leadership change, for at most `pauseMs` and not beyond the call's deadline. */
  async #change({ deadline }: RoutedCall<Head, Request, Reply>, pauseMs: number): Promise<void> {
    const { cluster, clock } = this.#options
    const aborter = new AbortController()
    const cancelTimer = Number.isFinite(pauseMs) ? clock.timer(pauseMs, () => aborter.abort()) : undefined
    const change = cluster.leaderChange(aborter.signal)
    try {
      await deadline.wait(change)
    } catch (error) {
      // The end of the pause and the expired deadline are handled by the caller. No other error is expected.
      if (!aborter.signal.aborted && deadline.over === undefined) throw error
    } finally {
      cancelTimer?.()
      aborter.abort()
    }
  }
}

/** Whether a reply may have been lost in flight. A leader that receives a cancellation in time undoes its work. */
function isLost(error: BrokerError): boolean {
  return error.outcome === 'unknown' && error.code !== 'CANCELLED'
}

/** Fails fast, because the client is better off trying another member than waiting here. */
function refusedHere(
  method: string,
  { unknown }: Pick<Attempts<unknown>, 'unknown'>,
  outage = 'the group rejects this node, try another one',
): BrokerError {
  const message = `${method}: ${outage}`
  return new BrokerError('NO_LEADER', message, { outcome: unknown ? 'unknown' : 'none' })
}

/** The state of a call's attempts so far. */
interface Attempts<Reply> {
  /** Whether an attempt may have taken effect. */
  unknown: boolean
  /** The attempt in progress. */
  running: Promise<Reply> | undefined
}
