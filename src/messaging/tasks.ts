/** Owns the messaging service's background work, so that no promise floats. */
import { asBrokerError } from '../base/health/defects.ts'
import type { Logger } from '../base/ports.ts'

/** Holds each promise until it is settled. */
export class Tasks {
  readonly #logger: Logger
  readonly #running = new Set<Promise<void>>()

  constructor(logger: Logger) {
    this.#logger = logger
  }

  get size(): number {
    return this.#running.size
  }

  /** Takes ownership of a promise. A rejection is only logged, with `phrase` as the message. */
  add(work: Promise<unknown>, phrase: string): void {
    const task = work.then(
      () => undefined,
      (thrown: unknown) => {
        const error = asBrokerError(thrown)
        this.#logger.debug({ code: error.code, outcome: error.outcome, error: error.message }, phrase)
      },
    )
    this.#running.add(task)
    void task.finally(() => this.#running.delete(task))
  }

  /** Resolves when all tasks added so far have settled. */
  async idle(): Promise<void> {
    await Promise.all(this.#running)
  }
}
