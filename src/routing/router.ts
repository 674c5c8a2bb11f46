/**
 * Routes calls to the leader and retries them across leader changes. A retry carries the same bytes and request key,
 * so that the leader can deduplicate it.
 */
import { BrokerError } from '../base/errors.ts'
import { asBrokerError } from '../base/health/defects.ts'
import { bufferPool } from '../base/memory/buffer-pool.ts'
import type { Clock } from '../base/ports.ts'
import { NEVER_ABORTED, type Signal } from '../base/signal.ts'
import type { Admission } from './admission.ts'
import type { Cluster } from './cluster.ts'
import { type Attempts, isRetryable, type RetriedCall, retryAtLeader } from './retry.ts'

/** Runs a call's leader part on this node. */
export type RunHere<Head, Request, Reply> = (head: Head, request: Request, signal: Signal) => Promise<Reply>

/** The fields of a call's head that the router reads. */
export interface RoutedHead {
  readonly method: string
  readonly remainingMs: number
}
interface Sized {
  readonly byteLength: number
}

export interface RouterOptions<Head, Request, Reply> {
  readonly cluster: Cluster<Head, Request, Reply>
  readonly runHere: RunHere<Head, Request, Reply>
  readonly clock: Clock
}

export interface RoutedCall<Head, Request, Reply> extends RetriedCall {
  readonly head: Head
  readonly request: Request
  /** Subtracted from the remaining time that is reported to the leader. */
  readonly reserveMs: number
  /** Counts the call until it and all its attempts have finished. */
  readonly admission: Admission
  /** Whether a local leader part is aborted at the deadline. This has a cost, so set it only for calls that block. */
  readonly abortable: boolean
  /**
   * Called if the call failed although an attempt may have succeeded: with the late reply if one arrives, or with
   * `undefined` if none does.
   */
  readonly onReplyLost?: (reply: Reply | undefined) => void
}

/** Keeps no state for a call after its promise settles, except the memory that `admission` still counts. */
export class Router<Head extends RoutedHead, Request extends Sized, Reply> {
  readonly #options: RouterOptions<Head, Request, Reply>

  constructor(options: RouterOptions<Head, Request, Reply>) {
    this.#options = options
  }

  /**
   * Returns the bytes of each response message. Throws BUSY if too many calls are in progress, TIMEOUT with the outcome
   * so far at the deadline, and any error of the leader part that is unrelated to leadership.
   * Rule: once an attempt may have succeeded, a transient refusal is never reported as a definite failure.
   */
  call(call: RoutedCall<Head, Request, Reply>): Promise<Reply> {
    const { cluster, clock } = this.#options
    return retryAtLeader(cluster, clock, call, new RoutedAttempts(this.#options, call))
  }
}

class RoutedAttempts<Head extends RoutedHead, Request extends Sized, Reply> implements Attempts<Reply> {
  isUnknown = false
  readonly #options: RouterOptions<Head, Request, Reply>
  readonly #call: RoutedCall<Head, Request, Reply>
  /** The last attempt, unless it has failed. */
  #running: Promise<Reply> | undefined

  constructor(options: RouterOptions<Head, Request, Reply>, call: RoutedCall<Head, Request, Reply>) {
    this.#options = options
    this.#call = call
  }

  get prefix(): string {
    return `${this.#call.head.method}: `
  }

  begin(): void {
    this.#call.admission.enter(this.#call.request.byteLength)
  }

  end(): void {
    if (this.isUnknown) void this.#leaveUnheard()
    else this.#call.admission.leave(this.#call.request.byteLength)
  }

  start(place: 'here' | 'elsewhere'): Promise<Reply> {
    const { head, request, deadline, reserveMs, abortable } = this.#call
    const sent = { ...head, remainingMs: Math.max(0, Math.ceil(deadline.remainingMs() - reserveMs)) }
    this.#running =
      place === 'here'
        ? this.#options.runHere(sent, request, abortable ? deadline.signal : NEVER_ABORTED)
        : this.#options.cluster.callLeader(sent, request, deadline.signal)
    return deadline.wait(this.#running)
  }

  /** After an unknown outcome, BUSY is retried too, because only the leader can tell what happened. */
  failed(error: unknown): error is BrokerError {
    const { request, deadline } = this.#call
    // Never released, because the bytes of a failed attempt can still be queued on a connection.
    if (request instanceof Uint8Array) bufferPool.hold(request)
    if (error !== deadline.over) this.#running = undefined
    return isRetryable(error) || (this.isUnknown && error instanceof BrokerError && error.code === 'BUSY')
  }

  /** An abandoned attempt holds its memory until it finishes. */
  async #leaveUnheard(): Promise<void> {
    const { admission, request, onReplyLost } = this.#call
    try {
      const reply = await this.#running
      onReplyLost?.(reply)
    } catch (error) {
      // Reports a defect. Even a refused or cancelled attempt may have done work that its leader could not undo.
      asBrokerError(error)
      onReplyLost?.(undefined)
    } finally {
      admission.leave(request.byteLength)
    }
  }
}
