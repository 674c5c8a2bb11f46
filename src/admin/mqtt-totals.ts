/** The backlog of MQTT subscriptions, and the totals that the summary and the metrics report. */
import type { Scheduler } from '../base/scheduler.ts'
import type { MqttView, Session, Share, Subscription } from '../broker/api/mqtt.ts'
import type { MqttSummary } from '../rpc/generated/mqtt-types.ts'
import { visitRows } from './visit-rows.ts'

export type MqttTotals = Omit<MqttSummary, 'brokerGroup' | 'members'>

/** Sums up the MQTT state. The function yields between rows, so entries may be applied while it counts. */
export async function mqttTotals(mqtt: MqttView, scheduler: Scheduler): Promise<MqttTotals> {
  const sums = { shares: 0, backlog: 0, inFlight: 0, retainedBytes: 0 }
  await visitRows(scheduler, [...mqtt.byClientId.values()], (session) => {
    sums.backlog += sessionBacklog(session)
    sums.inFlight += session.fields.deliveries.size
  })
  await visitRows(scheduler, [...mqtt.filters.values()], ({ shares }) => {
    sums.shares += shares.length
    for (const share of shares) sums.backlog += unassignedOf(share)
  })
  await visitRows(scheduler, [...mqtt.held.values()], ({ fields }) => {
    if (!fields.isWill) sums.retainedBytes += fields.size
  })
  return {
    ...sums,
    sessions: mqtt.byClientId.size,
    connected: mqtt.byConnection.size,
    subscriptions: mqtt.subscriptions.size,
    filters: mqtt.filters.size,
    retained: mqtt.retained.size,
    lost: mqtt.counters.fields.lost,
    lostAtMs: mqtt.counters.fields.lostAt,
  }
}

export function sessionBacklog({ subscriptions }: Session): number {
  return totalBacklog(subscriptions.values())
}

export function totalBacklog(subscriptions: Iterable<Subscription>): number {
  let backlog = 0
  for (const subscription of subscriptions) backlog += backlogOf(subscription)
  return backlog
}

/** The messages that wait to be sent. A QoS 0 subscription has no backlog while its session is offline. */
export function backlogOf({ fields, session, feedEnd }: Subscription): number {
  return fields.options.qos === 0 && session.fields.connection === 0 ? 0 : feedEnd - fields.offset
}

/** The messages of a share that wait for a member with room. */
export function unassignedOf({ fields, filter }: Share): number {
  return fields.returned.length + filter.queue.nextOffset - fields.cursor
}
