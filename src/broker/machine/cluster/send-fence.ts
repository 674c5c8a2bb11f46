/**
 * The fence: a group that is draining or has no write permission stores no new message, and no group stores an ordered
 * message whose key it does not own or whose key is moving. It is checked when a send is applied, so no send can pass
 * the check and follow the fence in the log.
 */
import { SENDS_CLOSED_KEY } from '../../../base/attributes/settings.ts'
import { ownerOfHash } from '../../../base/cluster/placement.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_LITE } from '../catalog/topics.ts'
import type { Refused } from '../commands.ts'
import { keyAt, type MessageKey } from '../dedupe/message-key.ts'
import { ROUTE_GRACE_LEVEL, WRITE_PERMISSION_LEVEL } from '../levels.ts'
import { STORED_HEADER_BYTES, TYPED_HEADER_BYTES, TYPED_VERSION } from '../queue/stored-message.ts'
import { type MachineState, refused } from '../state.ts'
import type { TopicView } from '../view.ts'
import { ROUTE_GRACE_LEASE } from '../lease/leases.ts'

/**
 * Why the stored messages in `[start, end)` are refused; `undefined` if they pass. A duplicate of a stored message
 * passes, because its producer must get the original result instead of storing a second copy in another group. A
 * classic producer chooses its queue and so the group, so its keys are not checked.
 */
export function fenceOf(
  state: MachineState,
  topic: TopicView,
  bytes: DataView,
  start: number,
  end: number,
  isRepeat: (state: MachineState, key: MessageKey) => boolean,
  isClassic = false,
): Refused | undefined {
  const { own } = state.brokerGroups
  const closure = closureOf(state, isClassic)
  if (closure === undefined && (own === undefined || topic.placement === undefined)) return undefined
  for (let at = start; at < end;) {
    const isTyped = bytes.getUint8(at) === TYPED_VERSION
    const reason =
      closure ?? (own && isTyped && !isClassic ? keyFence(own.name, topic, bytes, at) : undefined)
    if (reason !== undefined && !isRepeat(state, keyAt(bytes, at, topic.id)))
      return refused('WRONG_BROKER_GROUP', reason)
    at += (isTyped ? TYPED_HEADER_BYTES : STORED_HEADER_BYTES) + bytes.getUint32(at + 20)
  }
  return undefined
}

/** Why the group takes no new message; `undefined` if it does. Classic sends pass during the route grace period. */
export function closureOf(state: MachineState, isClassic: boolean): string | undefined {
  const { own } = state.brokerGroups
  const isWiped =
    state.level >= WRITE_PERMISSION_LEVEL && state.settings.get('group', '', SENDS_CLOSED_KEY) !== undefined
  if (own?.state !== 'draining' && !isWiped) return undefined
  const graceEndsAt = state.leases.byName.get(ROUTE_GRACE_LEASE)?.expiresAt ?? 0
  if (isClassic && state.level >= ROUTE_GRACE_LEVEL && graceEndsAt > state.timeWithLeader) return undefined
  if (own?.state === 'draining') return `broker group ${own.name} is draining and takes no new messages`
  return 'the broker group has no write permission and takes no new messages'
}

function keyFence(
  own: string,
  { name, placement }: TopicView,
  bytes: DataView,
  at: number,
): string | undefined {
  const type = bytes.getUint8(at + 1)
  if (placement === undefined || (type !== MESSAGE_TYPE_FIFO && type !== MESSAGE_TYPE_LITE)) return undefined
  const upper = bytes.getUint32(at + 56)
  const lower = bytes.getUint32(at + 60)
  const owner = ownerOfHash(upper, lower, placement.groups)
  const next = placement.next === undefined ? owner : ownerOfHash(upper, lower, placement.next)
  if (owner === own && next === own) return undefined
  const key = `this ${type === MESSAGE_TYPE_FIFO ? 'message group' : 'lite topic'} of topic ${name}`
  if (owner === next) return `${key} belongs to broker group ${owner}, not ${own}`
  return `${key} is moving from broker group ${owner} to ${next}`
}
