/**
 * Route grace periods. Classic producers refresh their routes only periodically, so their sends are still stored for a
 * while after queues have left the writable route. A period is a lease, which the leader takes before the change.
 */
import { SENDS_CLOSED_KEY } from '../../../base/attributes/settings.ts'
import { ROUTE_GRACE_LEASE } from '../lease/leases.ts'
import type { TopicId } from '../primitives.ts'
import type { MachineView } from '../machine-view.ts'

export function topicGraceLease(topicId: TopicId): string {
  return `${ROUTE_GRACE_LEASE}/${topicId}`
}

/** Whether an operator has taken the write permission from the broker group. */
export function isWriteWiped(view: Pick<MachineView, 'setting'>): boolean {
  return view.setting('group', '', SENDS_CLOSED_KEY) !== undefined
}

/** Whether the broker group is out of the writable routes, because it is draining or has no write permission. */
export function isGroupClosed(view: Pick<MachineView, 'setting' | 'brokerGroups'>): boolean {
  return view.brokerGroups.own?.state === 'draining' || isWriteWiped(view)
}

/** For how long a closed group still stores classic sends, as of the applied state. At 0, no later entry stores one. */
export function groupGraceMs(view: MachineView): number {
  if (!isGroupClosed(view)) return 0
  return Math.max(0, (view.leases.get(ROUTE_GRACE_LEASE)?.expiresAt ?? 0) - view.timeWithLeader)
}
