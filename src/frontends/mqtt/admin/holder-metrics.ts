/** The metrics of the MQTT connections of one member. */
import { holderFamilies } from '../../../core/holder/holder-families.ts'
import type { Family } from '../../../observe/prometheus.ts'
import type { MqttHolder } from '../session/holder.ts'

export function holderMetrics(holder: Pick<MqttHolder, 'connectionCount' | 'counters'>): Family[] {
  const { published, refused, delivered, skipped } = holder.counters
  return holderFamilies('MQTT', holder, [
    ['published', published, 'Publishes of its clients that were stored.'],
    ['refused', refused, 'Publishes of its clients that were refused.'],
    ['delivered', delivered, 'Messages sent to its clients.'],
    ['skipped', skipped, "Messages above a client's Maximum Packet Size."],
  ])
}
