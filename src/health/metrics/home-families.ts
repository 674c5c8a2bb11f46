/** The replicated state of MQTT and AMQP as metrics. */
import type { Scheduler } from '../../base/scheduler.ts'
import type { MqttView } from '../../broker/api/mqtt.ts'
import type { MachineView } from '../../broker/api/state.ts'
import type { Family } from '../../observe/prometheus.ts'
import { type AmqpTotals, amqpTotals } from '../../admin/amqp-totals.ts'
import { type MqttTotals, mqttTotals } from '../../admin/mqtt-totals.ts'

type Gauges<Totals> = readonly (readonly [name: string, total: keyof Totals, help: string])[]

const MQTT_GAUGES: Gauges<MqttTotals> = [
  ['sessions', 'sessions', 'MQTT sessions, connected or offline.'],
  ['connected_sessions', 'connected', 'MQTT sessions that have a connection to any member.'],
  ['subscriptions', 'subscriptions', 'MQTT subscriptions.'],
  ['filters', 'filters', 'Distinct filters of MQTT subscriptions.'],
  ['shares', 'shares', 'Shared MQTT subscriptions.'],
  ['backlog_messages', 'backlog', 'Messages that wait to be sent, once for each subscription or share.'],
  ['inflight_messages', 'inFlight', 'Messages that MQTT clients were sent and have not acknowledged.'],
  ['retained_messages', 'retained', 'Retained MQTT messages.'],
  ['retained_bytes', 'retainedBytes', 'The size of the retained MQTT messages in the log.'],
]

const AMQP_GAUGES: Gauges<AmqpTotals> = [
  ['consumers', 'links', 'Links on which AMQP clients receive, on all members.'],
  ['queues', 'queues', 'JMS queues, without temporary ones.'],
  ['subscriptions', 'subscriptions', 'Durable and shared JMS subscriptions.'],
  ['temporary_destinations', 'temporaries', 'Temporary JMS queues and topics.'],
  ['backlog_messages', 'backlog', 'Messages that wait for a consumer, once for each queue or subscription.'],
  ['inflight_messages', 'inFlight', 'Messages that AMQP connections hold and have not settled.'],
]

/** The MQTT gauges, which the leader reports; empty if the broker group has never stored MQTT state. */
export async function mqttFamilies(mqtt: MqttView, scheduler: Scheduler): Promise<Family[]> {
  return mqtt.counters.fields.lastId === 0
    ? []
    : familiesOf('mqtt', MQTT_GAUGES, await mqttTotals(mqtt, scheduler))
}

/** The AMQP gauges, which the leader reports; empty if the broker group has no AMQP state. */
export async function amqpFamilies(view: MachineView, scheduler: Scheduler): Promise<Family[]> {
  return view.amqp.hasState ? familiesOf('amqp', AMQP_GAUGES, await amqpTotals(view, scheduler)) : []
}

function familiesOf<Totals extends Record<keyof Totals, number>>(
  protocol: string,
  gauges: Gauges<Totals>,
  totals: Totals,
): Family[] {
  return gauges.map(([name, total, help]) => ({
    type: 'gauge',
    name: `rocketmq_dledger_${protocol}_${name}`,
    help,
    samples: [{ value: totals[total] }],
  }))
}
