/**
 * The leader's checks for a confined call (`CallHead.isConfined`). The client's member authorizes the names in a
 * request, but it may lag, so the leader decides whether they exist and which topic a receipt handle belongs to.
 */
import { confirmGroup, isRetryTopic } from '../../../broker/api/catalog.ts'
import type { MachineView, Receipt } from '../../../broker/api/state.ts'
import type { CallHead } from '../legacy/call-head.ts'
import type { LeaderContext } from '../../../messaging/leader-context.ts'

/** Throws GROUP_NOT_FOUND unless the group appears after a read barrier. A deposed leader throws NOT_LEADER. */
export function requireGroup({ operations, view }: LeaderContext, group: string): Promise<void> {
  return confirmGroup(view, operations.confirmAbsent(), group)
}

/**
 * True if a confined call presents a handle of a topic other than the one that it names. Handles are not signed, so a
 * consumer can compute one for any message that its group holds. A retry topic is exempt because it belongs to the
 * group: it holds the group's redriven dead letters, which keep the name of their original topic.
 */
export function isOfOtherTopic(view: MachineView, head: CallHead, receipt: Receipt, topic: string): boolean {
  if (head.isConfined !== true) return false
  const queue = view.queue(receipt.queue)
  // The queue was deleted, so the handle names no message. The machine answers as it does for any caller.
  if (queue === undefined) return false
  const actual = view.topicById(queue.topicId)?.name ?? ''
  return actual !== topic && !isRetryTopic(actual)
}
