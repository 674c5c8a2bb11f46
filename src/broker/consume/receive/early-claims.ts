/**
 * Plans claims for messages whose sends are not applied yet, so that a claim commits in the same entry as its send.
 * This saves the commit that otherwise precedes a delivery.
 *
 * Normal messages take the queues of their topic in turn, which predicts their offsets. The prediction is wrong after a
 * duplicate, a refused send or another writer. That is safe: `apply` skips a part whose offsets do not exist, and
 * whichever message has a claimed offset is due to the group anyway, because only unfiltered receivers claim early.
 *
 * A wrong prediction uses up the request key of the receive. If its eventual reply is lost, the messages return only
 * after their invisible time.
 */
import { assert } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import type { ClaimPart, GroupId, QueueNumber } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { TopicView } from '../../machine/view.ts'

export interface EarlyClaimOptions {
  readonly view: MachineView
  readonly groupId: GroupId
  readonly topic: TopicView
  /** How many messages of the topic are proposed and not applied. */
  readonly pendingCount: number
  /** Queues with claims in progress. */
  readonly busy: ReadonlySet<QueueNumber>
}

/** The predicted offsets `[start, end)` of one queue that no receiver has got yet. */
interface Run {
  readonly queue: QueueNumber
  start: QueueOffset
  readonly end: QueueOffset
}

/**
 * Hands out the pending messages of one topic to the receivers of one group, each message once. It exhausts one queue
 * before the next, because a claim costs more for each queue than for each message.
 */
export class EarlyClaimPlanner {
  readonly #options: EarlyClaimOptions
  readonly #inFlightMax: number
  /** How many queues were visited, starting at the queue of the first pending message. */
  #visitedCount = 0
  #run: Run | undefined
  #plannedCount = 0

  constructor(options: EarlyClaimOptions) {
    this.#options = options
    this.#inFlightMax = options.view.inFlightMax(options.groupId)
  }

  /** The parts of one receiver's claim. Empty when no pending message is left that can be claimed. */
  plan(messagesMax: number): ClaimPart[] {
    const parts: ClaimPart[] = []
    for (let room = messagesMax; room > 0;) {
      const run = this.#run ?? this.#nextRun()
      if (run === undefined) break
      const { queue, start } = run
      const end = Math.min(run.end, start + room) as QueueOffset
      const offsets: QueueOffset[] = []
      for (let offset = start; offset < end; offset++) offsets.push(offset)
      parts.push({ queue, start, end, offsets, again: [] })
      room -= offsets.length
      this.#plannedCount += offsets.length
      run.start = end
      this.#run = end < run.end ? run : undefined
    }
    assert(this.#plannedCount <= this.#options.pendingCount, 'only pending messages are claimed early')
    return parts
  }

  /** The pending messages of the next queue in which the group has no backlog and has room for claims. */
  #nextRun(): Run | undefined {
    const { view, groupId, topic, pendingCount, busy } = this.#options
    const { writableCount } = topic
    while (this.#visitedCount < Math.min(pendingCount, writableCount)) {
      const turn = this.#visitedCount++
      const queue = topic.queues[(topic.nextQueue + turn) % writableCount] as QueueNumber
      const consumer = busy.has(queue) ? undefined : view.consumer(groupId, queue)
      if (consumer === undefined || consumer.cursor !== view.queue(queue)?.nextOffset) continue
      const pendingInQueue = Math.ceil((pendingCount - turn) / writableCount)
      const count = Math.min(pendingInQueue, this.#inFlightMax - consumer.inFlight)
      if (count > 0) return { queue, start: consumer.cursor, end: (consumer.cursor + count) as QueueOffset }
    }
    return undefined
  }
}
