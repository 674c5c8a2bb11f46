/** The background jobs of a broker. A job is added where it is constructed, and no other list names it. */
import type { JobHealth } from '../base/health/job-health.ts'
import type { Effects } from './machine/view.ts'

/** A job runs while this member leads, or for as long as the member is open. */
export type JobScope = 'leader' | 'member'

export interface Job {
  /** Reported by `status` and the metrics; `null` for a job that only polls peers, whose silence is no failure. */
  readonly health: JobHealth | null
  /** Only the start of a member job is awaited. */
  start(): Promise<void> | void
  /** May be called on a stopped job. */
  stop(): void
  /** Called after entries were applied; for a leader job, only on the leader. */
  onApplied?(effects: Effects): void
}

/** The jobs of a scope start in the order in which they were added. */
export class Jobs {
  readonly #byScope: Record<JobScope, Job[]> = { leader: [], member: [] }
  /** The jobs with `onApplied`, kept apart because every applied batch visits them. */
  readonly #observers: Record<JobScope, Job[]> = { leader: [], member: [] }

  add<Added extends Job>(scope: JobScope, job: Added): Added {
    this.#byScope[scope].push(job)
    if (job.onApplied !== undefined) this.#observers[scope].push(job)
    return job
  }

  get health(): JobHealth[] {
    return [...this.#byScope.leader, ...this.#byScope.member].flatMap(({ health }) => health ?? [])
  }

  async startMember(): Promise<void> {
    for (const job of this.#byScope.member) await job.start()
  }

  startLeader(): void {
    for (const job of this.#byScope.leader) void job.start()
  }

  stop(scope: JobScope): void {
    for (const job of this.#byScope[scope]) job.stop()
  }

  applied(scope: JobScope, effects: Effects): void {
    for (const job of this.#observers[scope]) job.onApplied?.(effects)
  }
}
