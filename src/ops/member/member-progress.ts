/** How far a new member has caught up, as one line. Pure. */
import type { MemberList, StateTransferProgress } from '../../rpc/generated/members-types.ts'
import { bytesProgressText, countText } from '../format.ts'

/** `list` is absent when no member answered; `transfer` is what the new member reports while it receives a snapshot. */
export function catchUpText(
  id: number,
  list: MemberList | undefined,
  transfer?: StateTransferProgress,
): string {
  if (list === undefined || list.leaderId === 0) return `Member ${id}: waiting for a leader`
  const member = list.members.find((one) => one.id === id)
  if (member === undefined) return `Member ${id}: not in the group`
  if (member.role !== 'learner') return `Member ${id}: caught up, committing the membership change`
  if (member.refusal !== '') return `Member ${id}: ${member.refusal}`
  if (!member.connected) return `Member ${id}: not connected to the leader at ${member.peerEndpoint}`
  if (transfer !== undefined) {
    return `Member ${id}: state transfer, ${bytesProgressText(transfer.doneBytes, transfer.totalBytes)}`
  }
  if (member.needsState) return `Member ${id}: state transfer`
  const matched = member.matchIndex ?? 0
  const percent = Math.min(100, Math.floor((100 * matched) / Math.max(1, list.lastIndex)))
  return `Member ${id}: replicated ${matched} of ${countText(list.lastIndex, 'entry', 'entries')} (${percent}%)`
}
