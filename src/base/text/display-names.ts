/**
 * Converts between the names of topics and consumer groups that people use, such as `orders.in`, and the stored names,
 * such as `orders|2Ein`. Rule: `storedName(displayName(name)) === name` for every stored name. Pure.
 */
import { addressOfTopic, QUEUE_GROUP_PREFIX, queueGroupName, topicOfAddress } from '../amqp/names.ts'
import { TOPIC_NAME } from './request-rules.ts'

/** Other characters stay escaped, so that a shown name is one visible word in a table, a list, a policy and a shell. */
const DISPLAYABLE = /^(?:(?!\p{Default_Ignorable_Code_Point})[\p{L}\p{M}\p{N}%_.:/@=+-])+$/u
/** The names that `storedName` takes, in words. */
export const ALLOWED_DISPLAY_NAMES = `1 to ${TOPIC_NAME.lengthMax} letters, digits or _ - % . : / @ = +`
const OF_QUEUE_GROUP = new RegExp(`^(%DLQ%|%RETRY%|)${QUEUE_GROUP_PREFIX}(.+)$`)
/** `%RETRY%group+topic` is stored with its `+`, so its two parts are converted separately. */
const REDRIVE_TOPIC = /^(%RETRY%[^+]+)\+(.*)$/

/** A stored name stands for itself. Text that is no name is also returned unchanged, for its receiver to refuse. */
export function storedName(typed: string): string {
  const parts = REDRIVE_TOPIC.exec(typed)?.slice(1)
  if (parts !== undefined) return parts.map(storedName).join('+')
  if (TOPIC_NAME.pattern.test(typed) || !DISPLAYABLE.test(typed)) return typed
  const [, prefix = '', address] = OF_QUEUE_GROUP.exec(typed) ?? []
  return address === undefined ? topicOfAddress(typed) : prefix + queueGroupName(topicOfAddress(address))
}

export function displayName(stored: string): string {
  if (!stored.includes('|')) return stored
  const parts = REDRIVE_TOPIC.exec(stored)?.slice(1)
  if (parts !== undefined) return parts.map(displayName).join('+')
  const topic = OF_QUEUE_GROUP.exec(stored)?.[2] ?? stored
  const shown = stored.slice(0, -topic.length) + addressOfTopic(topic)
  return storedName(shown) === stored ? shown : stored
}

/** Converts the names in a sentence of the broker. It must not be used on a client's data, which can look like a name. */
export function withDisplayNames(text: string): string {
  return text.includes('|') ? text.replace(/[%|\w-]+/g, displayName) : text
}

/** A policy resource, such as `Topic:orders.*`, with the stored name or prefix. */
export function storedResource(typed: string): string {
  return typed.replace(/(?<=^(?:topic|group):)[^*]+/i, storedName)
}

/** The entries that a typed resource needs. MQTT does not escape its names, so it needs the literal one, which must be ASCII. */
export function resourcesOf(typed: string): string[] {
  const stored = storedResource(typed)
  return stored !== typed && /^[!-~]+$/.test(typed) ? [typed, stored] : [stored]
}

/** Distinguishes the two entries of `resourcesOf`. */
export function displayResource(stored: string): string {
  return storedResource(stored) === stored ? withDisplayNames(stored) : `${stored} (MQTT)`
}
