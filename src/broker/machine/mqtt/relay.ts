/**
 * Applies relayed messages in the home group. They enter filter queues and no topic. The group records how far it has
 * taken the relay queue of each source, so a repeat changes nothing. A source keeps relayed messages until retention or a
 * compaction trims them, because a failover or a restore can set the home group back.
 */
import { queueOffset } from '../../../base/brand.ts'
import { BROKER_GROUPS_MAX } from '../../../base/cluster/broker-groups.ts'
import { isHomeGroup } from '../lease/home-group.ts'
import { MQTT_RELAY_CURSOR_LEVEL } from '../levels.ts'
import { trimQueue } from '../retention/floor.ts'
import type { MachineState } from '../state.ts'
import { addressedName } from './addressed-name.ts'
import { relayCursor } from './addressed-sends.ts'
import type { MqttView } from './mqtt-state.ts'
import type { CheckedBatch, RelayProgress, RelayReceipt, RelaySource } from './operations.ts'
import { fanOut } from './publish.ts'

/** Passes the messages that were not received before to the matching filters. `origin` is as for `applyMqtt`. */
export function relay(
  state: MachineState,
  { source, start, end, messages, overlap, check }: CheckedBatch & RelayReceipt,
  origin: number,
): void {
  const { mqtt, rows } = state
  if (!isHomeGroup(state) || (source !== undefined && !isRecorded(state, source))) return
  const last = relayReceipt(mqtt, source)
  const isReplaced = overlap.type === 'replace' && overlap.end === last?.end && overlap.check === last.check
  const taken = last === undefined || isReplaced ? start : last.end
  if (end <= taken || (start < taken && overlap.type !== 'skip')) return
  for (const { offset, stored } of messages) {
    const name = offset < taken ? undefined : addressedName(stored, state.level)
    if (name === undefined) continue
    fanOut(state, name, origin + stored.byteOffset, stored.byteLength)
    if (source !== undefined) state.observer?.relayed?.(origin + stored.byteOffset, stored.byteLength)
  }
  if (source === undefined) return relayed(state, end)
  const { fields } = mqtt.cluster
  // A source with a new cluster id resumes from the position of its former id.
  const keepsFormerIds = state.level >= MQTT_RELAY_CURSOR_LEVEL
  const others = fields.sources.filter(
    (other) => other.name !== source.name && (keepsFormerIds || isRecorded(state, other)),
  )
  fields.sources = [...others, { ...source, end, check }].slice(-BROKER_GROUPS_MAX)
  rows.touch(mqtt.cluster)
}

/**
 * Advances the cursor of this group's relay queue. The home group, whose log also has the relayed copies, and a group without a
 * cursor trim the queue instead. Unlike `trim`, that counts no loss.
 */
export function relayed(state: MachineState, end: number): void {
  const queue = state.mqtt.relayQueue
  if (queue === undefined || end <= relayCursor(state.mqtt)) return
  const { progress } = state.mqtt.cluster.fields
  if (progress !== undefined && !isHomeGroup(state)) resumeRelay(state, { ...progress, cursor: end })
  else trimQueue(state, queue, queueOffset(Math.min(end, queue.nextOffset)))
}

export function resumeRelay({ mqtt, rows }: MachineState, progress: RelayProgress): void {
  const cursor = Math.min(progress.cursor, mqtt.relayQueue?.nextOffset ?? 0)
  mqtt.cluster.fields.progress = { ...progress, cursor }
  rows.touch(mqtt.cluster)
}

/** How far this group has received the relay queue of `source`, or its own relay queue if `source` is `undefined`. */
export function relayReceipt(mqtt: MqttView, source: RelaySource | undefined): RelayReceipt | undefined {
  if (source === undefined) return mqtt.relayQueue && { end: relayCursor(mqtt), check: 0 }
  const { name, clusterId } = source
  return mqtt.cluster.fields.sources.find((one) => one.name === name && one.clusterId === clusterId)
}

/** Whether the directory has the source under this cluster id. The id matters because a restored group reuses offsets. */
function isRecorded({ brokerGroups }: MachineState, { name, clusterId }: RelaySource): boolean {
  return brokerGroups.groups.get(name)?.clusterId === clusterId
}
