/** Sets the release marks of the messages that an older format level stored. */
import { KEPT_MESSAGES_LEVEL, RELEASE_MARK_LEVEL } from '../levels.ts'
import type { MachineState } from '../state.ts'
import { raiseMarks } from './release-mark.ts'

/**
 * Call it before the level rises to `level`. Below `KEPT_MESSAGES_LEVEL` a long retention time kept nothing and needed no
 * quota, so the messages of that time stay subject to the retention of the log.
 */
export function releaseUnadmitted(state: MachineState, level: number): void {
  if (state.level >= KEPT_MESSAGES_LEVEL || level < RELEASE_MARK_LEVEL) return
  for (const queue of state.topics.queues.values()) {
    const topic = state.topics.byId.get(state.topics.queueOfTopic(queue.queue)?.topicId ?? 0)
    if (topic !== undefined && topic.retentionMs > 0)
      raiseMarks(state, queue, { released: queue.nextOffset, keptFrom: queue.nextOffset })
  }
}
