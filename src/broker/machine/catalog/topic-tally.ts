/** A count for each topic, derived from the state and never stored. */
import type { TopicId } from '../commands.ts'

/** A topic whose count is 0 has no entry. */
export class TopicTally extends Map<TopicId, number> {
  add(topicId: TopicId, delta: number): void {
    const count = (this.get(topicId) ?? 0) + delta
    if (count === 0) this.delete(topicId)
    else this.set(topicId, count)
  }
}
