/** The names whose messages the site ring checks. */

/** In every group. It keeps unconsumed messages, so retention excuses no gRPC or classic consumer. */
export const TOPIC = 'sites'
/** The name under which devices get messages of `TOPIC`. */
export const MQTT_NAME = `${TOPIC}/1`
/** In every group. It has no consumers, and drives retention. */
export const BULK = 'bulk'
/** A JMS queue in the home group. */
export const JOBS = 'jobs'
/** The prefix of the topics that an episode creates, creates again or restores. */
export const PASSING = 'passing'
/** A ledger in the last group. */
export const LEDGER = 'journal'

export function isChecked(topic: string): boolean {
  return [TOPIC, BULK, JOBS].includes(topic) || topic.startsWith(PASSING)
}

/** Identifies a message or a ledger entry. `topic restore` copies a key to another topic. */
export function idOf({ topic, key }: { readonly topic: string; readonly key: string }): string {
  return `${topic}/${key}`
}
