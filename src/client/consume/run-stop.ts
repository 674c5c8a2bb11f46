/** The time limits of a `consumer.run` that has been told to stop. */
import { assert } from '../../base/assert.ts'
import { onAbort } from '../../base/on-abort.ts'
import type { Clock } from '../../base/ports.ts'
import { scopeOf } from '../calls/scope.ts'

/** How long a stopping run waits for the broker after its last handler, whatever the client's timeouts are. */
const SETTLE_MS_MAX = 15_000
/**
 * The wait ends this long after the stop, because a handler may already have spent a timeout on the same absent broker.
 * With `close`, the worker then ends within 30 s, the default grace period of Kubernetes.
 */
const SETTLED_AFTER_STOP_MS = 25_000
/** A handler that ends late still gets this long, so that its finished work is acknowledged. */
const SETTLE_MS_MIN = 5_000

export interface StopLimits {
  /** How long the polls that are running at the stop may take. */
  readonly pollMs: number
  /** The application's limit for the whole stop. */
  readonly stopMs: number | undefined
  /** Whether the application has limited the time of each handler. */
  readonly hasHandlerTimeout: boolean
}

export interface StopSignals {
  /** Aborts at a stop, and at the close of the client. */
  readonly stopped: AbortSignal
  readonly closed: AbortSignal
}

export class RunStop {
  readonly #clock: Pick<Clock, 'mono' | 'timer'>
  readonly #stopped: AbortSignal
  readonly #closed: AbortSignal
  readonly #forgetClose: () => void
  readonly #whole = scopeOf()
  readonly #polls = scopeOf(this.#whole.signal)
  readonly #cancelTimers: (() => void)[] = []
  #cancelSettleTimer: (() => void) | undefined
  #handlers = 0
  #stopMono: number | undefined

  constructor(clock: Pick<Clock, 'mono' | 'timer'>, { stopped, closed }: StopSignals, limits: StopLimits) {
    const { pollMs, stopMs, hasHandlerTimeout } = limits
    this.#clock = clock
    this.#stopped = stopped
    this.#closed = closed
    onAbort(stopped, () => {
      if (closed.aborted) return
      this.#cancelTimers.push(clock.timer(pollMs, () => this.#polls.end()))
      if (stopMs !== undefined) this.#cancelTimers.push(clock.timer(stopMs, () => this.abandon()))
      this.countHandler(0)
    })
    // A closed client has no timer, so the application's time limits end at the close.
    this.#forgetClose = onAbort(closed, () => {
      if (stopMs !== undefined || hasHandlerTimeout) this.abandon()
      else this.#clearTimers()
    })
  }

  get pollsOverdue(): AbortSignal {
    return this.#polls.signal
  }

  /** Aborts when the run no longer waits for anything. */
  get abandoned(): AbortSignal {
    return this.#whole.signal
  }

  countHandler(change: number): void {
    this.#handlers += change
    assert(this.#handlers >= 0, 'only a running handler ends')
    if (!this.#stopped.aborted || this.#closed.aborted || this.abandoned.aborted) return
    this.#cancelSettleTimer?.()
    this.#stopMono ??= this.#clock.mono()
    if (this.#handlers > 0) return
    const leftMs = this.#stopMono + SETTLED_AFTER_STOP_MS - this.#clock.mono()
    const settleMs = Math.min(Math.max(leftMs, SETTLE_MS_MIN), SETTLE_MS_MAX)
    this.#cancelSettleTimer = this.#clock.timer(settleMs, () => this.abandon())
  }

  /** Also cancels the timers. */
  abandon(): void {
    this.#forgetClose()
    this.#clearTimers()
    this.#whole.end()
  }

  #clearTimers(): void {
    for (const cancel of this.#cancelTimers) cancel()
    this.#cancelSettleTimer?.()
  }
}
