/** Which dead letters a redrive covers. The broker removes them only from the head of a queue, so it is always a prefix. */
import type { MessageRow } from '../../../http/views/messages/body.ts'
import type { QueueStatus } from '../../../rpc/generated/admin-types.ts'

export interface RedrivePlan {
  readonly count: number
  /** For each broker group, the offsets before which the redrive ends. */
  readonly parts: readonly {
    readonly brokerGroup: string
    readonly ends: readonly { readonly queueId: number; readonly offset: number }[]
  }[]
}

/** All dead letters in `queues`, or `last` and those before it in its broker group. */
export function planRedrive(
  queues: readonly QueueStatus[],
  last?: Pick<MessageRow, 'brokerGroup' | 'queueId' | 'queueOffset'>,
): RedrivePlan {
  const ends = new Map<string, { queueId: number; offset: number }[]>()
  let count = 0
  for (const { brokerGroup = '', queueId, minOffset, nextOffset } of queues) {
    if (last !== undefined && (brokerGroup !== last.brokerGroup || queueId > last.queueId)) continue
    const offset = queueId === last?.queueId ? last.queueOffset + 1 : nextOffset
    if (offset <= minOffset) continue
    count += offset - minOffset
    ends.set(brokerGroup, [...(ends.get(brokerGroup) ?? []), { queueId, offset }])
  }
  return { count, parts: [...ends].map(([brokerGroup, ofGroup]) => ({ brokerGroup, ends: ofGroup })) }
}
