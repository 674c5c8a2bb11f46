/**
 * Batches topic queries to one broker group. One call is in flight at a time, so responses arrive in order, and each
 * query is answered by a call that started after it.
 */
import { BrokerError } from '../../base/errors.ts'
import { Mutex } from '../../base/tasks/mutex.ts'

const TOPICS_PER_CALL_MAX = 2_000

interface Batch {
  readonly topics: Set<string>
  readonly answered: Promise<boolean>
}

/** One for each group of the cluster. */
export class RouteQuery {
  readonly #fetch: (topics: readonly string[]) => Promise<void>
  readonly #calls = new Mutex()
  #waiting: Batch | undefined

  /** `fetch` makes one call and records its answer. It must end in bounded time. */
  constructor(fetch: (topics: readonly string[]) => Promise<void>) {
    this.#fetch = fetch
  }

  /** Resolves to whether the group answered. */
  ask(topics: Iterable<string>): Promise<boolean> {
    this.#waiting ??= this.#nextBatch()
    for (const topic of topics) this.#waiting.topics.add(topic)
    return this.#waiting.answered
  }

  #nextBatch(): Batch {
    const topics = new Set<string>()
    const answered = this.#calls.run(() => {
      this.#waiting = undefined
      return this.#run([...topics])
    })
    return { topics, answered }
  }

  async #run(topics: readonly string[]): Promise<boolean> {
    try {
      for (let start = 0; start < topics.length; start += TOPICS_PER_CALL_MAX) {
        await this.#fetch(topics.slice(start, start + TOPICS_PER_CALL_MAX))
      }
      return true
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      return false
    }
  }
}
