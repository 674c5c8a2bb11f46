/**
 * The background jobs of a broker. A job is added where it is constructed, and no other list names it.
 *
 * A leader job with nothing due is dormant: it has no timer. Replicated state changes only through applied entries, so one
 * review of the dormant jobs follows any applied entries within `REVIEW_MS`. The slow round repeats the review, so that a job
 * whose state in memory changed without `schedule` is late, and does not stall.
 *
 * A job declares when it runs. For work that depends on replicated state, it has `isDue`. For work that depends on the
 * leader's memory, it also calls `schedule` where that state changes. For work that is not urgent, it has
 * `hasHousekeeping`. To act on each entry of some kind, it has `concerns` and `onApplied`. The simulator fails if it
 * finds a dormant job that is due.
 */
import type { JobHealth } from '../base/health/job-health.ts'
import type { Clock } from '../base/ports.ts'
import { repeat, type Repeater } from '../base/tasks/repeat.ts'
import { type Concern, maskOfConcerns, maskOfEffects } from './concerns.ts'
import type { Effects } from './machine/view.ts'
import { sharedPauseMs, SLOW_ROUND_MS } from './shared-rounds.ts'

/** The shortest period of a job that can be dormant, so that dormancy delays no job. */
export const REVIEW_MS = 250

/** A job runs while this member leads, or for as long as the member is open. */
export type JobScope = 'leader' | 'member'

export interface Job {
  /** Reported by `status` and the metrics; `null` for a job that only polls peers, whose silence is no failure. */
  readonly health: JobHealth | null
  /** Only the start of a member job is awaited. */
  start(): Promise<void> | void
  /** May be called on a stopped job. */
  stop(): void
  /** The job is dormant although something is due. */
  readonly isOverdue?: boolean
  /** Starts a round of a dormant leader job if something is due, or if this is a slow round and the job has housekeeping. */
  review?(isSlowRound: boolean): void
}

/** A job that acts on applied entries. */
export interface EffectsListener {
  readonly concerns: readonly [Concern, ...Concern[]]
  /** Called after entries were applied whose effects have one of the `concerns`; for a leader job, only on the leader. */
  onApplied(effects: Effects): void
}

/** A job that has `onApplied` must declare its concerns. */
type DeclaredJob = Job & (EffectsListener | { readonly onApplied?: never })

/** The jobs of a scope start in the order in which they were added. */
export class Jobs {
  readonly #byScope: Record<JobScope, Job[]> = { leader: [], member: [] }
  readonly #listeners: { readonly scope: JobScope; readonly mask: number; readonly job: EffectsListener }[] =
    []
  /** The leader jobs, and the jobs of front ends that act only on the leader. */
  readonly #reviewed: Job[] = []
  /** The concerns of all listeners. */
  #mask = 0
  /** Runs while this member leads. */
  readonly #reviews: Repeater
  #isReviewDue = false
  /** The number of the last slow round that a review has served, counted on the monotonic clock. */
  #slowRound = 0
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
    const pauseMs = (): number => sharedPauseMs(clock, this.#isReviewDue ? REVIEW_MS : SLOW_ROUND_MS)
    this.#reviews = repeat(clock, pauseMs, () => this.#review())
  }

  add<Added extends DeclaredJob>(scope: JobScope, added: Added): Added {
    const job: DeclaredJob = added
    this.#byScope[scope].push(job)
    if (scope === 'leader') this.addToReviews(job)
    if (job.onApplied !== undefined) {
      const mask = maskOfConcerns(job.concerns)
      this.#listeners.push({ scope, mask, job })
      this.#mask |= mask
    }
    return added
  }

  addToReviews(job: Job): void {
    this.#reviewed.push(job)
  }

  get health(): JobHealth[] {
    return [...this.#byScope.leader, ...this.#byScope.member].flatMap(({ health }) => health ?? [])
  }

  /** The names of the jobs that are due, and that only the next slow round would start. Any result is a bug. */
  get stalled(): string[] {
    const overdue = this.#reviewed.filter(({ isOverdue }) => isOverdue === true)
    return this.#isReviewDue ? [] : overdue.map(({ health }) => health?.name ?? '')
  }

  async startMember(): Promise<void> {
    for (const job of this.#byScope.member) await job.start()
  }

  startLeader(): void {
    this.#slowRound = this.#currentSlowRound()
    this.#reviews.start()
    for (const job of this.#byScope.leader) void job.start()
  }

  stop(scope: JobScope): void {
    if (scope === 'leader') this.#reviews.stop()
    for (const job of this.#byScope[scope]) job.stop()
  }

  applied(effects: Effects, isLeading: boolean): void {
    if (isLeading && !this.#isReviewDue) this.reviewSoon()
    const mask = maskOfEffects(effects)
    if ((mask & this.#mask) === 0) return
    for (const listener of this.#listeners) {
      if ((mask & listener.mask) !== 0 && (isLeading || listener.scope === 'member'))
        listener.job.onApplied(effects)
    }
  }

  /** Call it when something other than an applied entry may have made any job due. */
  reviewSoon(): void {
    if (this.#isReviewDue || !this.#reviews.isRunning) return
    this.#isReviewDue = true
    this.#reviews.stop()
    this.#reviews.start()
  }

  #review(): void {
    const slowRound = this.#currentSlowRound()
    const isSlowRound = slowRound !== this.#slowRound
    this.#slowRound = slowRound
    this.#isReviewDue = false
    for (const job of this.#reviewed) job.review?.(isSlowRound)
  }

  /** Rounds to the nearest review, because a timer can fire a little early. */
  #currentSlowRound(): number {
    return Math.floor((this.#clock.mono() + REVIEW_MS / 2) / SLOW_ROUND_MS)
  }
}
