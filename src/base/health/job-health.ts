/** The failure record of one background job, which `status` and the metrics report. */
import { rethrowInvariant } from '../assert.ts'
import { BrokerError, type ErrorCode, messageOf } from '../errors.ts'
import type { Clock, Logger } from '../ports.ts'
import { failingJobText, type Problem } from './problems.ts'

/** A job counts as failing after this many consecutive failures that span at least `FAILING_MS_MIN`. */
const FAILURES_MIN = 3
const FAILING_MS_MIN = 5_000
/** A job that keeps failing is logged at most this often. */
const LOG_EVERY_MS = 60_000

/** Only this member's own log and leader operations raise it in a job, so it proves that the member stopped leading. */
const DEPOSED: ReadonlySet<ErrorCode> = new Set(['NOT_LEADER'])
/** A shutdown raises these, but so do a read of deleted records and a broken connection. */
const ABORTED: ReadonlySet<ErrorCode> = new Set(['CLOSED', 'CANCELLED'])
/** Backpressure is routine, so it is logged only once it makes the job count as failing. */
const BACKPRESSURE: ReadonlySet<ErrorCode> = new Set(['BUSY', 'DISK_FULL'])

export interface JobHealthOptions {
  readonly clock: Pick<Clock, 'mono'>
  readonly logger: Logger
  /** Whether the job's owner has stopped it. Only then is an aborted run an interruption rather than a failure. */
  readonly isStopped?: () => boolean
}

interface FailureStreak {
  readonly firstMono: number
  lastMono: number
  loggedMono: number
  count: number
  error: string
}

/** A job reports the outcome of each run here. */
export class JobHealth {
  /** The value of the metric label `job_name`. */
  readonly name: string
  readonly #phrase: string
  readonly #options: JobHealthOptions
  #failuresTotal = 0
  #streak: FailureStreak | undefined

  /** `phrase` is the log message for a failure. */
  constructor(name: string, phrase: string, options: JobHealthOptions) {
    this.name = name
    this.#phrase = phrase
    this.#options = options
  }

  get failuresTotal(): number {
    return this.#failuresTotal
  }

  /** For `status`, while the job keeps failing; otherwise `undefined`. */
  get problem(): Problem | undefined {
    const streak = this.#streak
    if (streak === undefined || !isFailing(streak)) return undefined
    const { count: failures, error } = streak
    return { code: 'job-failing', job: this.name, failures, text: failingJobText(this.name, failures, error) }
  }

  /** The job succeeded, or no longer runs on this member. */
  clear(): void {
    this.#streak = undefined
  }

  /** Records a failed run. Throws an `InvariantError` again, which ends the process. */
  failed(error: unknown, facts: Readonly<Record<string, unknown>> = {}): void {
    rethrowInvariant(error)
    if (hasCodeIn(error, DEPOSED)) return
    if (hasCodeIn(error, ABORTED) && this.#options.isStopped?.() === true) return
    const mono = this.#options.clock.mono()
    this.#failuresTotal++
    this.#streak ??= { firstMono: mono, lastMono: mono, loggedMono: -Infinity, count: 0, error: '' }
    const streak = this.#streak
    streak.lastMono = mono
    streak.count++
    streak.error = messageOf(error)
    if (mono - streak.loggedMono < LOG_EVERY_MS) return
    if (hasCodeIn(error, BACKPRESSURE) && !isFailing(streak)) return
    streak.loggedMono = mono
    const record = { ...facts, job: this.name, failures: streak.count, error: streak.error }
    this.#options.logger.warn(record, this.#phrase)
  }
}

function isFailing({ count, firstMono, lastMono }: FailureStreak): boolean {
  return count >= FAILURES_MIN && lastMono - firstMono >= FAILING_MS_MIN
}

function hasCodeIn(error: unknown, codes: ReadonlySet<ErrorCode>): boolean {
  return error instanceof BrokerError && codes.has(error.code)
}
