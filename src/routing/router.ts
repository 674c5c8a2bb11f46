/**
 * Brings calls to the leader, wherever it is, and stays with them through a change of leader: the same bytes
 * under the same request key, so that what had happened already does not happen again.
 */
import { bufferPool } from '../base/buffer-pool.ts'
import { asBrokerError } from '../base/defects.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock } from '../base/ports.ts'
import type { Signal } from '../base/signal.ts'
import type { Admission } from './admission.ts'
import type { CallHead } from './call-head.ts'
import type { Cluster } from './cluster.ts'
import { DeadlineExceeded, type Deadline } from './deadline.ts'
import { isMomentary, isPassing, mayHaveWorked } from './retry.ts'

/** Runs a call's leader part on this node. */
export type RunHere<Head = CallHead, Request = Uint8Array, Reply = readonly Uint8Array[]> = (
  head: Head,
  request: Request,
  signal: Signal,
) => Promise<Reply>

/** What a router needs to know of a call's head and of its request. */
interface RoutedHead {
  readonly method: string
  readonly remainingMs: number
}
interface Sized {
  readonly byteLength: number
}

/** What a router works with. */
export interface RouterOptions<Head = CallHead, Request = Uint8Array, Reply = readonly Uint8Array[]> {
  readonly cluster: Cluster<Head, Request, Reply>
  readonly runHere: RunHere<Head, Request, Reply>
  readonly clock: Clock
}

/** A call on its way. */
export interface RoutedCall<Head = CallHead, Request = Uint8Array, Reply = readonly Uint8Array[]> {
  readonly head: Head
  readonly request: Request
  readonly patience: Deadline
  /** The leader is told so much less than the time that is left here. */
  readonly reserveMs: number
  /** Where the call counts until it and everything that it started is over. */
  readonly admission: Admission
  /** Repeating the call after an unknown outcome does no harm. */
  readonly repeatable: boolean
  /** The leader part is told when the call's time is over. Costs something, so only for calls that wait there. */
  readonly abortable: boolean
  /**
   * Called when the call ended though a try may have worked: with the answer if that still comes, without one if it was
   * lost.
   */
  readonly unheard?: (reply: Reply | undefined) => void
  /** Asked between tries. True ends the call with NO_LEADER and the outcome so far, while time is left for another group. */
  readonly givesUp?: (mayHaveWorked: boolean) => boolean
}

const PAUSE_MS_FIRST = 20
const PAUSE_MS_MAX = 500
const GIVE_UP_CHECK_MS = 100
const NEVER_ABORTED = new AbortController().signal

/** Owns no call: each is over when its promise is settled, but for the memory that `admission` still counts. */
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
   * The bytes of each response message. Throws BUSY when too many calls are under way, TIMEOUT with the
   * outcome so far when the time is over, and what the leader part throws if that is no matter of leadership.
   * Rule: once a try may have worked, nothing that the leader refuses for the moment is told as a failure.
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

  /** What was started and not waited for still holds its memory. */
  async #leaveUnheard(
    { admission, request, unheard }: RoutedCall<Head, Request, Reply>,
    attempts: Attempts<Reply>,
  ): Promise<void> {
    try {
      const reply = await attempts.running
      unheard?.(reply)
    } catch (error) {
      if (isLost(asBrokerError(error))) unheard?.(undefined)
    } finally {
      admission.leave(request.byteLength)
    }
  }

  async #attempt(call: RoutedCall<Head, Request, Reply>, attempts: Attempts<Reply>): Promise<Reply> {
    const { patience } = call
    for (let pauseMs = PAUSE_MS_FIRST; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      if (patience.over !== undefined) throw this.#overdue(call, attempts, patience.over)
      const place = this.#options.cluster.leaderPlace()
      if (place === 'never') throw refusedHere(call.head.method, attempts, this.#options.cluster.outage)
      const nobody = place === 'nobody'
      if (!nobody) {
        try {
          const running = this.#start(call)
          attempts.running = running
          const reply = await patience.wait(running)
          attempts.running = undefined
          attempts.unknown = false
          return reply
        } catch (error) {
          // Never released, because the bytes of a failed try can still be queued on a connection.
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
    patience,
    reserveMs,
    abortable,
  }: RoutedCall<Head, Request, Reply>): Promise<Reply> {
    const remainingMs = Math.max(0, Math.ceil(patience.remainingMs() - reserveMs))
    const sent = { ...head, remainingMs }
    if (this.#options.cluster.leaderPlace() === 'here') {
      return this.#options.runHere(sent, request, abortable ? patience.signal : NEVER_ABORTED)
    }
    return this.#options.cluster.callLeader(sent, request, patience.signal)
  }

  /** Returns when the call is worth another try; otherwise throws what its client is to be told. */
  #judge(call: RoutedCall<Head, Request, Reply>, attempts: Attempts<Reply>, error: unknown): void {
    const { over } = call.patience
    if (over !== undefined && error === over) {
      // The attempt was under way: it may have done its work.
      attempts.unknown = true
      throw this.#overdue(call, attempts, over)
    }
    attempts.running = undefined
    if (!isPassing(error)) {
      if (!attempts.unknown || !isMomentary(error)) throw error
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

  /** Waits for a change of leadership, at most so long, and not beyond the call's time. */
  async #change({ patience }: RoutedCall<Head, Request, Reply>, pauseMs: number): Promise<void> {
    const { cluster, clock } = this.#options
    const aborter = new AbortController()
    const cancelTimer = Number.isFinite(pauseMs) ? clock.timer(pauseMs, () => aborter.abort()) : undefined
    const change = cluster.leaderChange(aborter.signal)
    try {
      await patience.wait(change)
    } catch (error) {
      // Its own signal's end and the end of the call's time are seen by the caller; nothing else comes.
      if (!aborter.signal.aborted && patience.over === undefined) throw error
    } finally {
      cancelTimer?.()
      aborter.abort()
    }
  }
}

/** Whether an answer may have been on its way. A leader that was told in time that nobody waits takes back what it did. */
function isLost(error: BrokerError): boolean {
  return error.outcome === 'unknown' && error.code !== 'CANCELLED'
}

/** Its client does better to ask another node at once than to wait here. */
function refusedHere(
  method: string,
  { unknown }: Pick<Attempts<unknown>, 'unknown'>,
  outage = 'the group does not take this node, ask another one',
): BrokerError {
  const message = `${method}: ${outage}`
  return new BrokerError('NO_LEADER', message, { outcome: unknown ? 'unknown' : 'none' })
}

/** What is known of the tries so far. */
interface Attempts<Reply> {
  /** One of them may have done its work. */
  unknown: boolean
  /** The one that is not over. */
  running: Promise<Reply> | undefined
}
