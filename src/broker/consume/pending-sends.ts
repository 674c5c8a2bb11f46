/** The normal messages that the leader has proposed and not yet applied, by topic. */
import type { TopicId } from '../machine/commands.ts'

export interface PendingMessages {
  readonly count: number
  readonly bytes: number
}

export class PendingSends {
  readonly #topics = new Map<TopicId, { count: number; bytes: number }>()

  /** Only topics with at least one pending message. */
  get topics(): ReadonlyMap<TopicId, PendingMessages> {
    return this.#topics
  }

  /** A send was proposed. The caller must `remove` it when the proposal ends, whatever its result. */
  add(topicId: TopicId, { count, bytes }: PendingMessages): void {
    const pending = this.#topics.get(topicId)
    if (pending === undefined) {
      this.#topics.set(topicId, { count, bytes })
      return
    }
    pending.count += count
    pending.bytes += bytes
  }

  remove(topicId: TopicId, { count, bytes }: PendingMessages): void {
    const pending = this.#topics.get(topicId)
    if (pending === undefined) return
    pending.count -= count
    pending.bytes -= bytes
    if (pending.count <= 0) this.#topics.delete(topicId)
  }
}
