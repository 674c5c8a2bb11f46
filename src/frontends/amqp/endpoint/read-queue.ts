/**
 * Runs the reads of all links, in rotation by user. Few reads run at once, because messages are charged to the memory
 * budget only after they have been read.
 */
import { assert } from '../../../base/assert.ts'
import { appendTo } from '../../../base/collections.ts'

const READS_MAX = 32
/** Further slots for users without a running read, because another user's scans may wait long for the scheduler. */
const RESERVED_READS_MAX = 8

/** Rule: a read never rejects. */
type Read = () => Promise<void>

export class ReadQueue {
  /** The waiting reads of each user, with the users in the order of the rotation. Rule: no list is empty. */
  readonly #waiting = new Map<string, Read[]>()
  /** The user of each running read. */
  readonly #running: string[] = []

  add(user: string, read: Read): void {
    appendTo(this.#waiting, user, read)
    this.#startNext()
  }

  #startNext(): void {
    if (this.#running.length >= READS_MAX + RESERVED_READS_MAX) return
    for (const [user, reads] of this.#waiting) {
      if (this.#running.length >= READS_MAX && this.#running.includes(user)) continue
      const read = reads.shift()
      this.#waiting.delete(user)
      if (reads.length > 0) this.#waiting.set(user, reads)
      this.#running.push(user)
      void read?.().then(() => this.#ended(user))
      return
    }
  }

  #ended(user: string): void {
    assert(this.#running.includes(user), 'only a running read ends')
    this.#running.splice(this.#running.indexOf(user), 1)
    this.#startNext()
  }
}
