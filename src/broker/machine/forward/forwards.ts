/**
 * The forwards between topics, and their progress. The command that appends the messages also advances the position,
 * so each message is forwarded exactly once, even across leader changes.
 *
 * Forward row: u8 version, u64 started at, u64 forwarded, u64 missed, list of: u32 queue, u64 offset.
 */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { Writer } from '../../../base/bytes.ts'
import type { QueueNumber, TopicId } from '../primitives.ts'
import { Row } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_FORWARD } from '../rows/tables.ts'
import {
  acceptedTypes,
  holdsOldMessages,
  isRetryTopic,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
  messageTypeName,
} from '../catalog/topics.ts'
import type { ForwardView, TopicView } from '../view.ts'

/** One topic that is forwarded to another. */
export class TopicForward extends Row implements ForwardView {
  readonly from: TopicId
  readonly to: TopicId
  readonly startedAt: Millis
  forwarded = 0
  missed = 0
  /** The next offset in each source queue. A missing queue was added later and is read from offset 0. */
  readonly places = new Map<QueueNumber, QueueOffset>()

  constructor(from: TopicId, to: TopicId, startedAt: Millis) {
    super()
    this.from = from
    this.to = to
    this.startedAt = startedAt
  }

  place(queue: QueueNumber): QueueOffset {
    return this.places.get(queue) ?? (0 as QueueOffset)
  }

  override sizeHint(): number {
    return 39 + 12 * this.places.size
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_FORWARD).uint32(this.from).uint32(this.to)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint64(this.startedAt).uint64(this.forwarded).uint64(this.missed)
    into.uint32(this.places.size)
    for (const [queue, offset] of this.places) into.uint32(queue).uint64(offset)
  }
}

/** All forwards. There are few, so lookups are linear scans. */
export class Forwards {
  readonly all = new Set<TopicForward>()

  find(from: TopicId, to: TopicId): TopicForward | undefined {
    for (const forward of this.all) if (forward.from === from && forward.to === to) return forward
    return undefined
  }

  /** Whether messages of `from` reach `to` through a chain of forwards. */
  leads(from: TopicId, to: TopicId): boolean {
    const reached = new Set([from])
    for (const topic of reached) {
      for (const forward of this.all) if (forward.from === topic) reached.add(forward.to)
    }
    return reached.has(to)
  }
}

/** A message's type in the target topic. Delayed and transactional messages are due or committed, so become NORMAL. */
export function forwardedType(messageType: number, to: TopicView): number {
  const isRetained = messageType === MESSAGE_TYPE_FIFO || messageType === MESSAGE_TYPE_PRIORITY
  return isRetained && acceptedTypes(to.messageType).includes(messageType) ? messageType : MESSAGE_TYPE_NORMAL
}

/** Why one topic cannot be forwarded to the other; `undefined` if it can. */
export function forwardFault(
  from: Pick<TopicView, 'name' | 'messageType'>,
  to: Pick<TopicView, 'name' | 'messageType'>,
): string | undefined {
  if (isRetryTopic(from.name)) return `${from.name} belongs to one group and cannot be forwarded`
  if (holdsOldMessages(to.name)) return `nothing can be forwarded to ${to.name}`
  const isLite = from.messageType === MESSAGE_TYPE_LITE || to.messageType === MESSAGE_TYPE_LITE
  if (isLite) return 'lite topics cannot be forwarded'
  if (from.messageType === to.messageType) return undefined
  const accepted = acceptedTypes(to.messageType)
  const keepsAll = acceptedTypes(from.messageType).every((type) => accepted.includes(forwardedAs(type)))
  if (keepsAll) return undefined
  const [one, other] = [messageTypeName(from.messageType), messageTypeName(to.messageType)]
  return `a topic of type ${one} cannot be forwarded to one of type ${other}: order or priority would be lost`
}

/** The type that a target topic must accept to preserve a message's order or priority. */
function forwardedAs(messageType: number): number {
  const isRetained = messageType === MESSAGE_TYPE_FIFO || messageType === MESSAGE_TYPE_PRIORITY
  return isRetained ? messageType : MESSAGE_TYPE_NORMAL
}
