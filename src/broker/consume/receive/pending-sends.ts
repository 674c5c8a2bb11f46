/** The normal messages that the leader has proposed and not yet applied, by topic. */
import { assert, broken } from '../../../base/assert.ts'
import type { TopicId } from '../../machine/commands.ts'

export interface PendingMessages {
  readonly count: number
  readonly bytes: number
}

export class PendingSends {
  readonly #topics = new Map<TopicId, { count: number; bytes: number; sendCount: number }>()

  /** Only topics with at least one pending send. */
  get topics(): ReadonlyMap<TopicId, PendingMessages> {
    return this.#topics
  }

  /** A send was proposed. The caller must `remove` it when the proposal ends, whatever its result. */
  add(topicId: TopicId, { count, bytes }: PendingMessages): void {
    const pending = this.#topics.get(topicId)
    if (pending === undefined) {
      this.#topics.set(topicId, { count, bytes, sendCount: 1 })
      return
    }
    pending.count += count
    pending.bytes += bytes
    pending.sendCount++
  }

  remove(topicId: TopicId, { count, bytes }: PendingMessages): void {
    const pending = this.#topics.get(topicId) ?? broken('only a pending send is removed')
    pending.count -= count
    pending.bytes -= bytes
    if (--pending.sendCount > 0) return
    this.#topics.delete(topicId)
    assert(pending.count === 0, 'the sends of a topic remove the messages that they added')
    assert(pending.bytes === 0, 'the sends of a topic remove the bytes that they added')
  }
}
