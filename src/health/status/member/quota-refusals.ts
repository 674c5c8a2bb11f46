/** Describes, on the leader, the owners whose sends are refused because of kept or overdue messages. */
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { QuotaRefusal } from '../../../rpc/generated/admin-types.ts'

const REFUSALS_MAX = 100

export function quotaRefusals({
  machine,
  room,
  retention,
}: Pick<Broker, 'machine' | 'room' | 'retention'>): QuotaRefusal[] {
  return room
    .refused()
    .slice(0, REFUSALS_MAX)
    .map(({ owner, bytes, overrunBytes }) => {
      const sizes = { keptBytes: bytes, overrunBytes, quotaBytes: Math.floor(room.quotaBytes) }
      if (typeof owner === 'string') return { owner, ...sizes }
      const slowestGroup = room.kept.slowestGroupOf(owner)
      const topic = machine.topicById(owner)
      const overdueBytes = retention.overdue.account.chargedByTopic.get(owner) ?? 0
      const isCharged = topic !== undefined && room.kept.isCharged(topic)
      const isOverdue = overdueBytes > 0 && !isCharged && (overrunBytes > 0 || retention.fillsDisk(owner))
      return {
        owner: 'topic',
        topic: topic?.name ?? '',
        ...(slowestGroup !== undefined && { slowestGroup }),
        ...sizes,
        ...(isOverdue && { overdueBytes }),
      }
    })
}
