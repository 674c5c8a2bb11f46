/** Which dead letters a redrive covers: a prefix of each queue, or the selected ones. */
import { countOutside, NO_GAPS } from '../../../../base/gaps.ts'
import type { MessageRow } from '../../../server/views/messages/body.ts'
import type { QueueOffset, QueueStatus } from '../../../../rpc/generated/admin-types.ts'

export interface RedrivePlan {
  readonly count: number
  /** For each broker group, the offsets before which the redrive ends. */
  readonly parts: readonly {
    readonly brokerGroup: string
    readonly ends: readonly { readonly queueId: number; readonly offset: number }[]
  }[]
  /** Single dead letters, instead of `parts`. */
  readonly selected?: readonly QueueOffset[]
}

/** All dead letters in `queues`, or `last` and those before it in its broker group. */
export function planRedrive(
  queues: readonly QueueStatus[],
  last?: Pick<MessageRow, 'brokerGroup' | 'queueId' | 'queueOffset'>,
): RedrivePlan {
  const ends = new Map<string, { queueId: number; offset: number }[]>()
  let count = 0
  for (const { brokerGroup = '', queueId, minOffset, nextOffset, gaps, redriven } of queues) {
    if (last !== undefined && (brokerGroup !== last.brokerGroup || queueId > last.queueId)) continue
    const offset = queueId === last?.queueId ? last.queueOffset + 1 : nextOffset
    if (offset <= minOffset) continue
    count +=
      countOutside(gaps?.ranges ?? NO_GAPS, minOffset, offset) -
      (redriven?.offsets.filter((one) => one < offset).length ?? 0)
    ends.set(brokerGroup, [...(ends.get(brokerGroup) ?? []), { queueId, offset }])
  }
  return { count, parts: [...ends].map(([brokerGroup, ofGroup]) => ({ brokerGroup, ends: ofGroup })) }
}

/** Exactly these dead letters. */
export function planSelection(rows: readonly MessageRow[]): RedrivePlan {
  const selected = rows.map(({ brokerGroup, queueId, queueOffset: offset }) => ({
    brokerGroup,
    queueId,
    offset,
  }))
  return { count: rows.length, parts: [], selected }
}
