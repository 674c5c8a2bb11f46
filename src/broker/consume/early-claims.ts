/**
 * Plans claims for messages whose sends are not applied yet, so that a claim commits in the same entry as its send.
 *
 * Normal messages take the queues of their topic in turn, which predicts their offsets. The prediction is wrong after a
 * duplicate, a refused send or another writer. That is safe: `apply` skips a part whose offsets do not exist, and
 * whichever message has a claimed offset is due to the group anyway, because only unfiltered receivers claim early.
 */
import type { QueueOffset } from '../../base/brand.ts'
import type { ClaimPart, GroupId, QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { TopicView } from '../machine/view.ts'

export interface EarlyClaimOptions {
  readonly view: MachineView
  readonly groupId: GroupId
  readonly topic: TopicView
  /** How many messages of the topic are proposed and not applied. */
  readonly pendingCount: number
  /** Queues with claims in progress. */
  readonly busy: ReadonlySet<QueueNumber>
}

/** Hands out the pending messages of one topic to the receivers of one group, each message once. */
export class EarlyClaimPlanner {
  readonly #options: EarlyClaimOptions
  readonly #inFlightMax: number
  /** The next pending message, counted in the order of proposal. */
  #next = 0

  constructor(options: EarlyClaimOptions) {
    this.#options = options
    this.#inFlightMax = options.view.inFlightMax(options.groupId)
  }

  /** The parts of one receiver's claim. Empty when no pending message is left that can be claimed. */
  plan(messagesMax: number): ClaimPart[] {
    const { topic, pendingCount } = this.#options
    const parts = new Map<QueueNumber, ClaimPart & { end: QueueOffset; offsets: QueueOffset[] }>()
    for (let count = 0; count < messagesMax && this.#next < pendingCount; this.#next++) {
      const queue = topic.queues[(topic.nextQueue + this.#next) % topic.writableCount] as QueueNumber
      const offset = this.#offsetOf(queue, Math.floor(this.#next / topic.writableCount))
      if (offset === undefined) continue
      const part = parts.get(queue) ?? { queue, start: offset, end: offset, offsets: [], again: [] }
      part.offsets.push(offset)
      part.end = (offset + 1) as QueueOffset
      parts.set(queue, part)
      count++
    }
    return [...parts.values()]
  }

  /** The offset of a message that follows `before` other pending ones in its queue; `undefined` if it cannot be claimed. */
  #offsetOf(queue: QueueNumber, before: number): QueueOffset | undefined {
    const { view, groupId, busy } = this.#options
    const consumer = busy.has(queue) ? undefined : view.consumer(groupId, queue)
    if (consumer === undefined || consumer.cursor !== view.queue(queue)?.nextOffset) return undefined
    return consumer.inFlight + before < this.#inFlightMax
      ? ((consumer.cursor + before) as QueueOffset)
      : undefined
  }
}
