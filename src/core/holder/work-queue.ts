/** Runs tasks in order under the scheduler, so that a fan-out to thousands of connections does not delay Raft's heartbeats. */
import { asBrokerError } from '../../base/health/defects.ts'
import { CONNECTIONS, ITEM_UNITS, type Scheduler } from '../../base/scheduler.ts'

export type Task = () => void

export class WorkQueue {
  readonly #scheduler: Scheduler
  readonly #schedule: (run: () => void) => void
  readonly #tasks = new Set<Task>()
  #isScheduled = false

  constructor(scheduler: Scheduler, schedule: (run: () => void) => void) {
    this.#scheduler = scheduler
    this.#schedule = schedule
  }

  /** A task that is already queued keeps its place. */
  add(task: Task): void {
    this.#tasks.add(task)
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#schedule(this.#run)
  }

  readonly #run = (): void => {
    for (const task of this.#tasks) {
      if (this.#scheduler.isSpent) return this.#scheduler.later(CONNECTIONS, this.#run)
      this.#scheduler.charge(ITEM_UNITS)
      this.#tasks.delete(task)
      try {
        task()
      } catch (error) {
        asBrokerError(error)
      }
    }
    this.#isScheduled = false
  }
}
