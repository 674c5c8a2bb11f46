/**
 * Which broker group of a cluster is the home group. Each group records only whether it has the role itself, and a group
 * outside a cluster always has it.
 *
 * A candidate is elected in three steps: its epoch is read, every other group yields, and the candidate takes the role if
 * its epoch is unchanged. Yielding raises the epoch. So of two overlapping elections, either one fails, or the first
 * winner has yielded before the second takes the role.
 */
import type { KnownGroup } from '../../../base/cluster/broker-groups.ts'
import type { AmqpView } from '../amqp/amqp-state.ts'
import type { DirectoryView } from '../cluster/directory.ts'
import { MQTT_RELAY_CURSOR_LEVEL } from '../levels.ts'
import type { MqttView } from '../mqtt/mqtt-state.ts'
import type { MachineState } from '../state.ts'

interface GroupView {
  readonly amqp: AmqpView
  readonly mqtt: MqttView
  readonly brokerGroups: DirectoryView
}

/** Whether this is the home group. A draining group keeps the role only while it has MQTT or AMQP state that would be stranded. */
export function isHomeGroup(view: GroupView): boolean {
  const { groups, own } = view.brokerGroups
  if (groups.size < 2) return true
  return view.mqtt.cluster.fields.isElected && (own?.state === 'active' || hasHomeState(view))
}

/** Whether the group has state of MQTT or AMQP. */
export function hasHomeState({ mqtt, amqp }: Pick<GroupView, 'mqtt' | 'amqp'>): boolean {
  return mqtt.sessions.size > 0 || mqtt.retained.size > 0 || amqp.hasState
}

export function takeRole({ mqtt: { cluster }, rows }: MachineState, epoch: number): void {
  if (cluster.fields.epoch !== epoch) return
  cluster.fields.isElected = true
  rows.touch(cluster)
}

/** Gives up the role of home group and raises the epoch, unless this is the home group and has MQTT or AMQP state. */
export function yieldRole(state: MachineState): void {
  const { mqtt, rows } = state
  const { fields } = mqtt.cluster
  if (fields.isElected && hasHomeState(state)) return
  fields.isElected = false
  fields.epoch++
  // A group that is elected again must not look as if it had lost what was relayed to it.
  if (state.level < MQTT_RELAY_CURSOR_LEVEL) fields.sources = []
  rows.touch(mqtt.cluster)
}

/**
 * Cancels this group's election as home group if recording `group` makes it join a cluster, or rejoin one under a new cluster
 * id. That cluster may have elected another home group.
 */
export function beforeRecording(state: MachineState, group: KnownGroup): void {
  const { groups, own } = state.brokerGroups
  const { cluster } = state.mqtt
  const isRejoin = group.name === own?.name && group.clusterId !== own.clusterId
  if (!cluster.fields.isElected || (groups.size >= 2 && !isRejoin)) return
  cluster.fields.isElected = false
  cluster.fields.epoch++
  state.rows.touch(cluster)
}
