/**
 * The limits besides the disk with which overdue messages can stop a topic's senders. Near one, the absent holders of the topic
 * yield all their overdue messages. Pure.
 */
import type { MachineView } from '../../machine/machine-view.ts'
import { ownerGroupOf } from '../../machine/retention/owner-group.ts'
import type { QueueView } from '../../machine/view.ts'

/** The rest of the quota is for the sends until the next trim. */
const STORED_SHARE_MAX = 9 / 10

/** Only an empty lite topic expires. */
export function isNearLiteLimit(view: MachineView, { queue, topicId }: QueueView): boolean {
  return view.liteTopicOf(queue) !== undefined && view.isNearLiteLimit(topicId)
}

/** The quota refuses no dead letter, so a group's own topics lose nothing to it. */
export function isNearStoredQuota(view: MachineView, { topicId }: QueueView): boolean {
  const name = view.topicById(topicId)?.name
  if (name === undefined || ownerGroupOf(name) !== undefined) return false
  const quotaBytes = view.setting('topic', name, 'quota.storedBytes')
  return quotaBytes !== undefined && view.storedBytes(topicId) >= STORED_SHARE_MAX * quotaBytes
}
