/**
 * Slows senders on the leader while moving falls behind them, so that the log stays near its size limit. It delays the
 * answers to sends and not their entries: the order of the log, the copies and the consumers are unaffected. A delay does not stop
 * senders that are many or do not wait, so at a fixed excess sends are refused.
 */
import { assert } from '../../../base/assert.ts'
import { BrokerError } from '../../../base/errors.ts'
import { RETENTION_CHECK_MS } from '../../../base/limits.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import { repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import type { LimitProgress } from './log-limit.ts'
import { type RiseProgress, sendRateMax } from './size-limit.ts'
import { sharedPauseMs, SLOW_ROUND_MS } from '../../shared-rounds.ts'

/** While entries are appended or the floor is behind. Otherwise the slow round checks. */
const CHECK_EVERY_MS = 1_000
/** The floor is late if it has not reached what was due this long ago. A healthy group needs one round. */
const LATE_MS = 2 * RETENTION_CHECK_MS
/** The longest delay of an answer. It is well below the timeouts of clients. */
const SEND_DELAY_MS_MAX = 1_000
/** From this share of the largest excess on, answers are delayed even if the floor is not late. */
const SLOW_SHARE = 3 / 4

export interface SendPacerOptions {
  readonly progress: () => LimitProgress
  /** `LimitProgress.limitBytes`, which is cheap enough to read for each entry. */
  readonly limitBytes: () => number
  /** The size of the log, with the commands that wait to enter it. */
  readonly logBytes: () => number
  /** Starts a round of retention before it is due. */
  readonly retainNow: () => void
  readonly clock: Clock
  readonly logger: Logger
}

/** What status and metrics read of a `SendPacer`. */
export type SendPacerState = Pick<SendPacer, 'isPacing' | 'isRefusing'>

export class SendPacer {
  readonly health = null
  readonly #options: SendPacerOptions
  readonly #checks: Repeater
  /** The floor's recent progress, oldest first. Rule: only the first sample is `LATE_MS` old or older. */
  #samples: RiseProgress[] = []
  #copiedBytesTotal = 0
  /** The rate at which clients may write, in bytes per millisecond. Rule: above 0. */
  #rate = Number.POSITIVE_INFINITY
  /** The time by which `#rate` covers all bytes that clients have written so far. */
  #paidMono = Number.NEGATIVE_INFINITY
  /** The end of the latest delay. Later answers wait for it, so that answers keep their order. */
  #lastDelay: Promise<void> | undefined
  /**
   * The size from which the excess counts: what the limit allows. Under a lowered limit it follows the shrinking log down,
   * so that the change refuses no sender. It starts with the process, because each election would otherwise raise it.
   */
  #baseBytes: number
  /** The limit to which `#baseBytes` belongs. */
  #limitBytes: number
  /** The sizes of the log at which delays begin, and at which sends are refused. Rule: slowBytes < fullBytes. */
  #bound: { readonly slowBytes: number; readonly fullBytes: number } | undefined
  #wasPacing = false
  /** An entry was appended since the last check. */
  #hasAppended = false
  /** The next check is that of the slow round. */
  #isResting = false

  constructor(options: SendPacerOptions) {
    this.#options = options
    this.#baseBytes = options.logBytes()
    this.#limitBytes = options.progress().limitBytes
    const pauseMs = (): number =>
      sharedPauseMs(options.clock, this.#isResting ? SLOW_ROUND_MS : CHECK_EVERY_MS)
    this.#checks = repeat(options.clock, pauseMs, () => this.#check())
  }

  get isPacing(): boolean {
    return this.#rate < Number.POSITIVE_INFINITY || this.#pressure > 0
  }

  get isRefusing(): boolean {
    return this.#pressure >= 1
  }

  /** The error for new messages and ledger entries while the log is at its bound; otherwise `null`. */
  writeRefusal(): BrokerError | null {
    if (!this.isRefusing) return null
    return new BrokerError(
      'BUSY',
      'the log is too far above retention.bytes until retention has copied the kept data; try again',
    )
  }

  /** Rises from 0 where delays begin to 1 where sends are refused. */
  get #pressure(): number {
    if (this.#bound === undefined) return 0
    const { slowBytes, fullBytes } = this.#bound
    return Math.min(1, Math.max(0, this.#options.logBytes() - slowBytes) / (fullBytes - slowBytes))
  }

  start(): void {
    const progress = this.#options.progress()
    // Another leader lowered the limit, and the log may still be shrinking to it.
    if (progress.limitBytes < this.#limitBytes) this.#baseBytes = this.#options.logBytes()
    this.#limitTo(progress)
    this.#checks.start()
  }

  stop(): void {
    this.#checks.stop()
    this.#isResting = false
    this.#samples = []
    this.#bound = undefined
    this.#wasPacing = false
    this.#rate = Number.POSITIVE_INFINITY
  }

  /** Called for each entry that this leader appends, with the size of its copies and of its other commands. */
  appended(copiedBytes: number, otherBytes: number): void {
    assert(copiedBytes >= 0 && otherBytes >= 0, 'the copies of an entry are a part of it')
    this.#copiedBytesTotal += copiedBytes
    this.#hasAppended = true
    if (this.#isResting || this.#options.limitBytes() !== this.#limitBytes) this.#resume()
    if (!this.isPacing) return
    const now = this.#options.clock.mono()
    const paidMono = Math.max(now, this.#paidMono) + otherBytes / this.#rate
    this.#paidMono = Math.min(now + SEND_DELAY_MS_MAX, paidMono)
  }

  /** Returns `answer` itself unless senders are being slowed. A failure is not delayed. */
  pace<T>(answer: Promise<T>): Promise<T> {
    if (!this.isPacing && this.#lastDelay === undefined) return answer
    return answer.then((value) => this.#delay().then(() => value))
  }

  /** The bound is renewed at once, because the limit has changed, or the log's share of it may have during the rest. */
  #resume(): void {
    this.#isResting = false
    this.#limitTo(this.#options.progress())
    this.#checks.stop()
    this.#checks.start()
  }

  #delay(): Promise<void> {
    const { clock } = this.#options
    const waitMs = Math.max(this.#paidMono - clock.mono(), Math.floor(this.#pressure * SEND_DELAY_MS_MAX))
    const paid = waitMs > 0 ? new Promise<void>((resolve) => clock.timer(waitMs, resolve)) : undefined
    const end = (): void => {
      if (this.#lastDelay === delay) this.#lastDelay = undefined
    }
    const delay = Promise.all([this.#lastDelay, paid]).then(end)
    this.#lastDelay = delay
    return delay
  }

  #limitTo({ limitBytes, allowedBytes, excessBytesMax }: LimitProgress): void {
    const baseBytes = Math.max(allowedBytes, Math.min(this.#baseBytes, this.#options.logBytes()))
    this.#baseBytes = baseBytes
    this.#limitBytes = limitBytes
    this.#bound = Number.isFinite(excessBytesMax)
      ? { slowBytes: baseBytes + SLOW_SHARE * excessBytesMax, fullBytes: baseBytes + excessBytesMax }
      : undefined
    const bound = this.#bound
    assert(bound === undefined || bound.slowBytes < bound.fullBytes, 'delays begin below the bound', bound)
  }

  #check(): void {
    const { retainNow, clock, logger } = this.#options
    const progress = this.#options.progress()
    const { floor, dueFloor, toleranceBytes } = progress
    this.#limitTo(progress)
    // Senders must not reach the bound only because retention pauses between its rounds.
    if (this.#bound !== undefined && dueFloor > floor) retainNow()
    const now = { mono: clock.mono(), floor, dueFloor, copiedBytesTotal: this.#copiedBytesTotal }
    this.#samples.push(now)
    while (now.mono - (this.#samples[1] ?? now).mono >= LATE_MS) this.#samples.shift()
    const [before = now] = this.#samples
    const wasPacing = this.#wasPacing
    this.#rate =
      now.mono - before.mono >= LATE_MS ? sendRateMax(before, now, toleranceBytes) : Number.POSITIVE_INFINITY
    assert(this.#rate > 0, 'pacing never stops senders')
    this.#isResting = !this.#hasAppended && dueFloor <= floor && !this.isPacing
    this.#hasAppended = false
    if (this.isPacing === wasPacing) return
    this.#wasPacing = !wasPacing
    if (wasPacing) logger.info({}, 'sends are no longer slowed for retention')
    else logger.warn({ excessBytes: dueFloor - floor }, 'sends are slowed until retention catches up')
  }
}
