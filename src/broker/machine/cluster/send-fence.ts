/**
 * The fence: a draining group stores no new message, and no group stores an ordered message whose key it does not own
 * or whose key is moving. It is checked when a send is applied, so no send can pass the check and follow the fence in
 * the log.
 */
import { ownerOfHash } from '../../../base/cluster/placement.ts'
import { MESSAGE_TYPE_FIFO, MESSAGE_TYPE_LITE } from '../catalog/topics.ts'
import type { Refused } from '../commands.ts'
import { STORED_HEADER_BYTES, TYPED_HEADER_BYTES, TYPED_VERSION } from '../queue/stored-message.ts'
import { type MachineState, refused } from '../state.ts'
import type { TopicView } from '../view.ts'

/**
 * Why the stored messages in `[start, end)` are refused; `undefined` if they pass. A duplicate of a stored message
 * passes, because its producer must get the original result instead of storing a second copy in another group. A
 * producer that chooses its queue also chooses the group, so its keys are not checked.
 */
export function fenceOf(
  state: MachineState,
  topic: TopicView,
  bytes: DataView,
  start: number,
  end: number,
  checksKeys = true,
): Refused | undefined {
  const { own } = state.brokerGroups
  if (own === undefined || (own.state === 'active' && topic.placement === undefined)) return undefined
  for (let at = start; at < end; ) {
    const isTyped = bytes.getUint8(at) === TYPED_VERSION
    let reason: string | undefined
    if (own.state === 'draining') reason = `broker group ${own.name} is draining and takes no new messages`
    else if (isTyped && checksKeys) reason = keyFence(own.name, topic, bytes, at)
    if (reason !== undefined && !isRepeat(state, topic, bytes, at))
      return refused('WRONG_BROKER_GROUP', reason)
    at += (isTyped ? TYPED_HEADER_BYTES : STORED_HEADER_BYTES) + bytes.getUint32(at + 20)
  }
  return undefined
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

function isRepeat(state: MachineState, topic: TopicView, bytes: DataView, at: number): boolean {
  const slot = state.dedupe.find(
    bytes.getUint32(at + 4),
    bytes.getUint32(at + 8),
    bytes.getUint32(at + 36),
    bytes.getUint32(at + 12),
    topic.id,
    state.ledNow,
  )
  return slot >= 0
}
