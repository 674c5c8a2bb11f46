/** The layouts of classic commands that rows or `apply` also depend on. */
import { choice, FLAG, type Layout, list32, struct, TEXT, U32, U64 } from '../../../base/encoding/layout.ts'
import { MILLIS, OFFSET, REQUEST, STORED_MESSAGE } from '../codec/fields.ts'
import type {
  ClassicMember,
  ClassicSubscription,
  QueueMapping,
  Requeue,
  RequeueSource,
} from './classic-commands.ts'

export const MEMBER = struct<ClassicMember>({
  clientId: TEXT,
  address: TEXT,
  language: TEXT,
  version: U32,
  consumeType: TEXT,
  consumeFromWhere: TEXT,
  isBroadcasting: FLAG,
})
export const SUBSCRIPTIONS = list32(
  struct<ClassicSubscription>({ topic: TEXT, expressionType: TEXT, expression: TEXT, version: U64 }),
)
export const QUEUE_MAPPING = struct<QueueMapping>({ epoch: U64, totalQueues: U32, logicalIds: list32(U32) })

const SOURCE_KIND = choice(['request', 'claim', 'next'])

/** The kind, and then 16 bytes: a request key, or u32 0, u32 queue, u64 offset. */
const SOURCE: Layout<RequeueSource> = {
  write: (into, source) => {
    SOURCE_KIND.write(into, source.kind)
    if (source.kind === 'request') REQUEST.write(into, source.request)
    else into.uint32(0).uint32(source.queue).uint64(source.offset)
  },
  read: (from) => {
    const kind = SOURCE_KIND.read(from)
    if (kind === 'request') return { kind, request: REQUEST.read(from) }
    from.skip(4)
    return { kind, queue: from.uint32(), offset: OFFSET.read(from) }
  },
}

/** The message has a stored header of version 2 and type NORMAL, whose value is the reconsume count. */
export const REQUEUE = struct<Omit<Requeue, 'type'>>({
  groupId: U32,
  target: choice(['retry', 'dead', 'topicRetry']),
  topicId: U32,
  dueMs: MILLIS,
  source: SOURCE,
  stored: STORED_MESSAGE,
})
/** The size of the fields that precede the stored message in `REQUEUE`. */
export const REQUEUE_HEAD_BYTES = 34
