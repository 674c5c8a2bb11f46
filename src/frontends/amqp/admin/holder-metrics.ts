/** The metrics of the AMQP connections of one member. */
import { holderFamilies } from '../../../core/holder/holder-families.ts'
import type { Family } from '../../../observe/prometheus.ts'
import type { AmqpHolder } from '../endpoint/holder.ts'

export function holderMetrics(holder: Pick<AmqpHolder, 'connectionCount' | 'counters'>): Family[] {
  const { published, refused, delivered, skipped, committed, rolledBack } = holder.counters
  return holderFamilies('AMQP', holder, [
    ['published', published, 'Messages of its clients that were stored.'],
    ['refused', refused, 'Messages of its clients that were rejected.'],
    ['delivered', delivered, 'Messages sent to its clients.'],
    ['skipped', skipped, 'Messages that retention deleted before its clients were sent them.'],
    ['commits', committed, 'Transactions of its clients that were committed.'],
    ['rollbacks', rolledBack, 'Transactions of its clients that were rolled back.'],
  ])
}
