/**
 * Which broker group of a cluster is the home group. A group records only whether it is, and a group without others
 * always is.
 *
 * A candidate is elected in three steps: its epoch is read, every other group yields, and the candidate takes the role if
 * its epoch is unchanged. Yielding raises the epoch. So of two overlapping elections, either one fails, or the first
 * winner has yielded before the second takes the role.
 */
import type { KnownGroup } from '../../../base/cluster/broker-groups.ts'
import type { AmqpView } from '../amqp/amqp-state.ts'
import type { DirectoryView } from '../cluster/directory.ts'
import type { MqttView } from '../mqtt/mqtt-state.ts'
import type { MachineState } from '../state.ts'

interface GroupView {
  readonly amqp: AmqpView
  readonly mqtt: MqttView
  readonly brokerGroups: DirectoryView
}

/** A draining group is the home group only as long as it has state that would be stranded. */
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

/** The home group yields only while it has no state. */
export function yieldRole(state: MachineState): void {
  const { mqtt, rows } = state
  const { fields } = mqtt.cluster
  if (fields.isElected && hasHomeState(state)) return
  fields.isElected = false
  fields.epoch++
  fields.sources = []
  rows.touch(mqtt.cluster)
}

/**
 * Call it before a group is recorded. An election does not cover the cluster that this group joins, nor what happened in
 * its cluster before it rejoins under a new cluster id.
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
