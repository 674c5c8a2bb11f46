/**
 * The rules for MQTT topic names and filters (MQTT 5.0, section 4.7). They are called *names* here, because a topic is
 * RocketMQ's. `apply` depends on them.
 *
 * Pure.
 */
import { utf8 } from '../bytes.ts'
import { isSystemTopic } from '../text/system-names.ts'
import { MQTT_LEVELS_MAX, MQTT_NAME_BYTES_MAX } from './mqtt-limits.ts'

/** Stores the messages whose first level names no topic. */
export const MQTT_DEFAULT_TOPIC = 'MQTT'
const SHARE_PREFIX = '$share/'
const BRIDGE_STATE = /^\$SYS\/broker\/connection\/[^/]+\/state$/
const WILDCARD = /[+#]/
/** A subscriber may close its connection over these, again at each redelivery (MQTT 5.0, sections 1.5.4 and 5.4.9). */
export const DISALLOWED_CHARACTER = /[\p{Cc}\p{Noncharacter_Code_Point}]/u

/** A subscription's filter, and the name of its share; empty if it is not shared. */
export interface SharedFilter {
  readonly share: string
  readonly filter: string
}

/** Why nothing can be published under this name. `allowsBridgeState` admits the name under which a bridge reports its state. */
export function nameFault(name: string, allowsBridgeState = false): string | undefined {
  if (WILDCARD.test(name)) return 'a topic name cannot contain + or #'
  const isReserved = name.startsWith('$SYS/') || name.startsWith(SHARE_PREFIX)
  if (isReserved && !(allowsBridgeState && BRIDGE_STATE.test(name)))
    return '$SYS/ and $share/ take no publishes, except $SYS/broker/connection/NAME/state from format level 15'
  return textFault(name, 'topic name')
}

/** Why a client cannot subscribe to this text, which may start with `$share/NAME/`. */
export function filterFault(text: string): string | undefined {
  const { share, filter } = splitShare(text)
  if (text.startsWith(SHARE_PREFIX) && (share === '' || filter === '' || WILDCARD.test(share)))
    return 'a shared subscription is $share/NAME/FILTER, with no wildcard in NAME'
  const levels = filter.split('/')
  const isWellPlaced = (level: string, at: number): boolean =>
    level === '+' || (level === '#' ? at === levels.length - 1 : !WILDCARD.test(level))
  if (!levels.every(isWellPlaced)) return 'a wildcard must be a whole level, and # must be the last'
  return textFault(text, 'topic filter')
}

export function splitShare(text: string): SharedFilter {
  const end = text.startsWith(SHARE_PREFIX) ? text.indexOf('/', SHARE_PREFIX.length) : -1
  if (end < 0) return { share: '', filter: text }
  return { share: text.slice(SHARE_PREFIX.length, end), filter: text.slice(end + 1) }
}

export function firstLevelOf(name: string): string {
  const end = name.indexOf('/')
  return end < 0 ? name : name.slice(0, end)
}

/** False for the names of system topics, retries, dead letters and namespaces, which MQTT never reaches. */
export function mayNameTopic(firstLevel: string): boolean {
  return !firstLevel.includes('%') && !isSystemTopic(firstLevel)
}

/** The places of a filter's wildcards; `undefined` if it has none. A name matches at most one filter of each shape. */
export function shapeOf(filter: string): string | undefined {
  if (!WILDCARD.test(filter)) return undefined
  return filter
    .split('/')
    .map((level) => (level === '+' || level === '#' ? level : '.'))
    .join('')
}

/** Whether a wildcard at this depth can stand for the level. */
export function isOpenToWildcard(level: string, depth: number): boolean {
  return depth > 0 || !level.startsWith('$')
}

function textFault(text: string, what: string): string | undefined {
  if (text === '' || DISALLOWED_CHARACTER.test(text))
    return `a ${what} cannot be empty, or contain a control character or a noncharacter`
  if (3 * text.length > MQTT_NAME_BYTES_MAX && utf8(text).length > MQTT_NAME_BYTES_MAX)
    return `a ${what} has at most ${MQTT_NAME_BYTES_MAX} bytes`
  if (text.length >= MQTT_LEVELS_MAX && text.split('/').length > MQTT_LEVELS_MAX)
    return `a ${what} has at most ${MQTT_LEVELS_MAX} levels`
  return undefined
}
