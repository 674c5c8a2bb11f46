/** Reads a log continuously from its start, so that every acknowledged write is eventually read. */
import { BrokerError } from '../../src/base/errors.ts'
import type { Operation, SeenMessage } from '../history.ts'
import type { Workers } from './workers.ts'

export interface LogReaderOptions {
  /** The offset or index of the first entry. */
  readonly first: number
  readonly operation: (from: number) => Operation
  /** Reads the entries from `from` on. May wait for new ones. */
  readonly read: (from: number) => Promise<readonly SeenMessage[]>
}

export class LogReader {
  #next: number
  #acknowledged: number

  constructor(workers: Workers, options: LogReaderOptions) {
    this.#next = options.first
    this.#acknowledged = options.first - 1
    workers.receives(1, async (_, process) => {
      const from = this.#next
      const answer = await workers.once(process, options.operation(from), async () => ({
        seen: await options.read(from),
      }))
      if (answer instanceof BrokerError) return false
      this.#next = from + answer.seen.length
      return answer.seen.length > 0
    })
  }

  /** Records a write acknowledged at `at`, which must be read. */
  expect(at: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, at)
  }

  /** The number of unread entries up to the last acknowledged one. */
  get missing(): number {
    return Math.max(0, this.#acknowledged + 1 - this.#next)
  }
}
