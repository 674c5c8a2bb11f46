/** Describes, on the leader, the owners whose sends the quota for kept data refuses. */
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { QuotaRefusal } from '../../../rpc/generated/admin-types.ts'

const REFUSALS_MAX = 100

export function quotaRefusals({ machine, room }: Pick<Broker, 'machine' | 'room'>): QuotaRefusal[] {
  return room
    .refused()
    .slice(0, REFUSALS_MAX)
    .map(({ owner, bytes, overrunBytes }) => {
      const sizes = { keptBytes: bytes, overrunBytes, quotaBytes: Math.floor(room.quotaBytes) }
      if (typeof owner === 'string') return { owner, ...sizes }
      const slowestGroup = room.kept.slowestGroupOf(owner)
      const topic = machine.topicById(owner)?.name ?? ''
      return { owner: 'topic', topic, ...(slowestGroup !== undefined && { slowestGroup }), ...sizes }
    })
}
