/**
 * Shared subscriptions. `apply` assigns each message to the next connected member that has room, so members take turns
 * wherever they are connected, and a slow one gets less. What a member leaves unfinished goes to the others.
 *
 * Rule: a share has waiting messages only while none of its members has room.
 */
import { assert } from '../../../base/assert.ts'
import type { MachineState } from '../state.ts'
import { unacknowledgedOf, unfinishedOfMember } from './backlog.ts'
import type { Share, Subscription } from './mqtt-rows.ts'

export function assignWaiting(state: MachineState, share: Share): void {
  const { fields, filter } = share
  while (fields.returned.length > 0 || fields.cursor < filter.queue.nextOffset) {
    const member = nextMember(share)
    if (member === undefined) return
    const returned = fields.returned.shift()
    assert(returned === undefined || returned < fields.cursor, 'a returned message was assigned before')
    if (returned !== undefined) member.fields.reassigned.push(returned)
    member.fields.assigned.push(returned ?? fields.cursor++)
    fields.lastServed = member.id
    state.rows.touch(member)
    state.rows.touch(share)
    state.mqtt.markChanged(member.feed)
  }
}

/** Removes the finished messages from a share member's window, and assigns waiting messages in their place. */
export function settleAssigned(state: MachineState, member: Subscription): void {
  const { fields, share } = member
  if (share === undefined) return
  const unfinishedFrom = Math.min(fields.offset, ...unacknowledgedOf(member))
  const finished = fields.assigned.splice(0, unfinishedFrom - fields.assignedStart).length
  if (finished === 0) return
  fields.assignedStart += finished
  assert(fields.assignedStart <= fields.offset, 'only sent messages leave the window of a member')
  fields.reassigned = fields.reassigned.filter((offset) => fields.assigned.includes(offset))
  state.rows.touch(member)
  assignWaiting(state, share)
}

/** Returns a member's unfinished messages to its share. The member must be offline or suspended, or have left the share. */
export function returnAssigned(state: MachineState, member: Subscription): void {
  const { fields, share, session } = member
  if (share === undefined || fields.assigned.length === 0) return
  // Messages that retention has deleted are not returned. `beforeTrim` has counted them as lost.
  const unfinished = unfinishedOfMember(member).filter((offset) => offset >= share.filter.queue.minOffset)
  for (const { packetId, subscription } of session.fields.deliveries.values()) {
    if (subscription !== member.id) continue
    session.fields.deliveries.delete(packetId)
    state.mqtt.deliveries--
  }
  share.fields.returned = [...share.fields.returned, ...unfinished].sort((one, other) => one - other)
  fields.assignedStart += fields.assigned.splice(0).length
  fields.reassigned = []
  fields.offset = fields.assignedStart
  for (const row of [member, share, session]) state.rows.touch(row)
  assignWaiting(state, share)
  assert(fields.assigned.length === 0, 'returned messages go to other members')
}

function nextMember({ members, fields }: Share): Subscription | undefined {
  return members.find((one) => one.id > fields.lastServed && hasRoom(one)) ?? members.find(hasRoom)
}

export function hasRoom({ fields, session }: Subscription): boolean {
  return session.fields.connection !== 0 && !fields.isSuspended && fields.assigned.length < fields.window
}
