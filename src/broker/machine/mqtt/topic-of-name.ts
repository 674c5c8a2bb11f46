/** Which topic stores the messages of an MQTT name. */
import { firstLevelOf, mayNameTopic, MQTT_DEFAULT_TOPIC } from '../../../base/mqtt/names.ts'
import { MESSAGE_TYPE_LITE } from '../catalog/topics.ts'

/** Returns the name's first level if an ordinary topic without a namespace is so named, and otherwise the default topic. */
export function topicOfName(
  name: string,
  named: (topic: string) => { readonly messageType: number } | undefined,
): string {
  const first = firstLevelOf(name)
  const topic = named(first)
  const isOrdinary = topic !== undefined && topic.messageType !== MESSAGE_TYPE_LITE && mayNameTopic(first)
  return isOrdinary ? first : MQTT_DEFAULT_TOPIC
}
