/**
 * Passes the messages of RocketMQ producers on to MQTT subscribers. The home group does so as it applies the send. Any
 * other group keeps a pointer in its *relay queue*, whose messages the leader relays to the home group in order. The
 * name of a delayed or transactional message is not in the entry that makes it visible, so the home group relays those too.
 */
import { isHomeGroup } from '../lease/home-group.ts'
import { MQTT_LEVEL } from '../levels.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { addLightQueue } from '../queue/light-queue-lifecycle.ts'
import type { MachineState } from '../state.ts'
import { addressedName } from './addressed-name.ts'
import type { MqttView } from './mqtt-state.ts'
import { fanOut } from './publish.ts'
import { topicOfName } from './topic-of-name.ts'

/** The MQTT name of a message with the `isAddressed` flag that is being sent to `topic`. */
export function nameOfSend(state: MachineState, topic: string, stored: Uint8Array): string | undefined {
  if (state.level < MQTT_LEVEL) return undefined
  return nameInTopic(stored, topic, (first) => state.topics.named(first), state.level)
}

/** Routes a message to MQTT subscribers, after a send has appended it to a queue. */
export function passOn(state: MachineState, name: string, position: number, size: number): void {
  // The messages in the relay queue must not be overtaken.
  if (isHomeGroup(state) && relayBacklog(state.mqtt) === 0) fanOut(state, name, position, size)
  else keepForRelay(state, position, size, 0)
}

/**
 * The MQTT name of a message, provided that the name maps to the topic to which the message was sent. So a producer reaches
 * only the names of a topic to which it may send, and a consumer that copies a device's message to another topic does not
 * publish it again.
 */
export function nameInTopic(
  stored: Uint8Array,
  topic: string,
  named: Parameters<typeof topicOfName>[1],
  level: number,
): string | undefined {
  const name = addressedName(stored, level)
  return name !== undefined && topicOfName(name, named) === topic ? name : undefined
}

export function keepForRelay(
  state: MachineState,
  position: number,
  size: number,
  sinceSeconds: number,
): void {
  state.mqtt.relayQueue ??= createRelayQueue(state)
  state.mqtt.relayQueue.append(state.rows, position, size, 0, sinceSeconds)
}

/** The number of messages that wait to be relayed. */
export function relayBacklog(mqtt: MqttView): number {
  return (mqtt.relayQueue?.nextOffset ?? 0) - relayCursor(mqtt)
}

/** The offset of the first message that waits to be relayed. */
export function relayCursor({ relayQueue, cluster }: MqttView): number {
  return Math.max(relayQueue?.minOffset ?? 0, cluster.fields.progress?.cursor ?? 0)
}

function createRelayQueue(state: MachineState): Queue {
  const queue = addLightQueue(state)
  state.mqtt.cluster.fields.relayQueue = queue.queue
  state.rows.touch(state.mqtt.cluster)
  return queue
}
