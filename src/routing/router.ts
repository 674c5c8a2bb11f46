/**
 * Routes single calls to the leader and retries them unchanged across leader changes. Ledgers use it. Messaging
 * operations travel in batches (messaging/path).
 */
import { BrokerError } from '../base/errors.ts'
import { asBrokerError } from '../base/health/defects.ts'
import type { Clock } from '../base/ports.ts'
import type { Admission } from './admission.ts'
import type { Cluster } from './cluster.ts'
import { type Attempts, isRetryable, type RetriedCall, retryAtLeader } from './retry.ts'

/** Runs a call's leader part on this node. */
export type RunHere<Head, Request, Reply> = (head: Head, request: Request) => Promise<Reply>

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

export interface RoutedCall<Head, Request> extends RetriedCall {
  readonly head: Head
  readonly request: Request
  /** Counts the call until it and all its attempts have finished. */
  readonly admission: Admission
}

/** Keeps no state for a call after its promise settles, except the memory that `admission` still counts. */
export class Router<Head extends RoutedHead, Request extends Sized, Reply> {
  readonly #options: RouterOptions<Head, Request, Reply>

  constructor(options: RouterOptions<Head, Request, Reply>) {
    this.#options = options
  }

  /**
   * Throws BUSY if too many calls are in progress, TIMEOUT with the outcome
   * so far at the deadline, and any error of the leader part that is unrelated to leadership.
   * Rule: once an attempt may have succeeded, a transient refusal is never reported as a definite failure.
   */
  call(call: RoutedCall<Head, Request>): Promise<Reply> {
    const { cluster, clock } = this.#options
    return retryAtLeader(cluster, clock, call, new RoutedAttempts(this.#options, call))
  }
}

class RoutedAttempts<Head extends RoutedHead, Request extends Sized, Reply> implements Attempts<Reply> {
  isUnknown = false
  readonly #options: RouterOptions<Head, Request, Reply>
  readonly #call: RoutedCall<Head, Request>
  /** The last attempt, unless it has failed. */
  #running: Promise<Reply> | undefined

  constructor(options: RouterOptions<Head, Request, Reply>, call: RoutedCall<Head, Request>) {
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
    const { head, request, deadline } = this.#call
    const sent = { ...head, remainingMs: Math.max(0, Math.ceil(deadline.remainingMs())) }
    this.#running =
      place === 'here'
        ? this.#options.runHere(sent, request)
        : this.#options.cluster.callLeader(sent, request, deadline.signal)
    return deadline.wait(this.#running)
  }

  /** After an unknown outcome, BUSY is retried too, because only the leader can tell what happened. */
  failed(error: unknown): error is BrokerError {
    if (error !== this.#call.deadline.over) this.#running = undefined
    return isRetryable(error) || (this.isUnknown && error instanceof BrokerError && error.code === 'BUSY')
  }

  /** An abandoned attempt holds its memory until it finishes. */
  async #leaveUnheard(): Promise<void> {
    const { admission, request } = this.#call
    try {
      await this.#running
    } catch (error) {
      // Reports a defect.
      asBrokerError(error)
    } finally {
      admission.leave(request.byteLength)
    }
  }
}
