/**
 * Slows senders on the leader while moving falls behind them, so that the log stays near its size limit. It delays the
 * answers to sends and not their entries: the order of the log, the copies and the consumers are unaffected, and nothing is refused.
 */
import { RETENTION_CHECK_MS } from '../../base/limits.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { repeat, type Repeater } from '../../base/tasks/repeat.ts'
import { type RiseProgress, sendRateMax } from './size-limit.ts'

const CHECK_EVERY_MS = 1_000
/** The floor is late if it has not reached what was due this long ago. A healthy group needs one round. */
const LATE_MS = 2 * RETENTION_CHECK_MS
/** The longest delay of an answer. It is well below the timeouts of clients. */
const SEND_DELAY_MS_MAX = 1_000

export interface SendPacerOptions {
  readonly progress: () => Pick<RiseProgress, 'floor' | 'dueFloor'> & { readonly toleranceBytes: number }
  readonly clock: Clock
  readonly logger: Logger
}

export class SendPacer {
  readonly health = null
  readonly #options: SendPacerOptions
  readonly #checks: Repeater
  /** The floor's recent progress, oldest first. Rule: only the first sample is `LATE_MS` old or older. */
  #samples: RiseProgress[] = []
  #copiedBytesTotal = 0
  /** The rate at which clients may write, in bytes per millisecond. */
  #rate = Number.POSITIVE_INFINITY
  /** The time by which `#rate` covers all bytes that clients have written so far. */
  #paidMono = Number.NEGATIVE_INFINITY
  /** The end of the latest delay. Later answers wait for it, so that answers keep their order. */
  #lastDelay: Promise<void> | undefined

  constructor(options: SendPacerOptions) {
    this.#options = options
    this.#checks = repeat(options.clock, CHECK_EVERY_MS, () => this.#check())
  }

  get isPacing(): boolean {
    return this.#rate < Number.POSITIVE_INFINITY
  }

  start(): void {
    this.#checks.start()
  }

  stop(): void {
    this.#checks.stop()
    this.#samples = []
    this.#rate = Number.POSITIVE_INFINITY
  }

  /** Called for each entry that this leader appends, with the size of its copies and of its other commands. */
  appended(copiedBytes: number, otherBytes: number): void {
    this.#copiedBytesTotal += copiedBytes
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

  #delay(): Promise<void> {
    const { clock } = this.#options
    const waitMs = this.#paidMono - clock.mono()
    const paid = waitMs > 0 ? new Promise<void>((resolve) => clock.timer(waitMs, resolve)) : undefined
    const end = (): void => {
      if (this.#lastDelay === delay) this.#lastDelay = undefined
    }
    const delay = Promise.all([this.#lastDelay, paid]).then(end)
    this.#lastDelay = delay
    return delay
  }

  #check(): void {
    const { progress, clock, logger } = this.#options
    const { floor, dueFloor, toleranceBytes } = progress()
    const now = { mono: clock.mono(), floor, dueFloor, copiedBytesTotal: this.#copiedBytesTotal }
    this.#samples.push(now)
    while (now.mono - (this.#samples[1] ?? now).mono >= LATE_MS) this.#samples.shift()
    const [before = now] = this.#samples
    const wasPacing = this.isPacing
    this.#rate =
      now.mono - before.mono >= LATE_MS ? sendRateMax(before, now, toleranceBytes) : Number.POSITIVE_INFINITY
    if (this.isPacing === wasPacing) return
    if (wasPacing) logger.info({}, 'sends are no longer slowed for retention')
    else logger.warn({ excessBytes: dueFloor - floor }, 'sends are slowed until retention catches up')
  }
}
