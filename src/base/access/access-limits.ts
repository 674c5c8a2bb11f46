/**
 * Limits and validity rules of users and policy entries. The state machine applies them, so a change to one needs a format
 * level. No message quotes a secret or an invalid name, which could be a misplaced secret.
 */
import { utf8 } from '../bytes.ts'
import { CLIENT_ID_VARIABLE, type PolicyEntry, type ResourceSelector } from './access.ts'

export const USERS_MAX = 4_096
export const USER_NAME_LENGTH_MAX = 64
/** In UTF-16 code units. */
export const SECRET_LENGTH_MAX = 256
export const SECRET_GRACE_MS_MAX = 366 * 24 * 3_600_000
export const POLICY_ENTRIES_PER_USER_MAX = 512
/** Of all users together. */
export const POLICY_ENTRIES_MAX = 32_768
export const RESOURCE_NAME_LENGTH_MAX = 512
export const SOURCE_IPS_PER_ENTRY_MAX = 32

/** Clients put the name into the `authorization` header, where `/`, `,`, `=`, `:` and spaces are separators. */
const USER_NAME = /^[A-Za-z0-9_.@-]+$/
/** Visible ASCII except `*` and `,`. */
const RESOURCE_NAME = /^[!-)+\--~]+$/
/** Only the alphabet and the length. The leader parses addresses before it proposes them. */
const SOURCE_IP = /^[0-9a-f:./]{2,49}$/
/** Control characters, and what does not survive UTF-8: lone surrogates, the byte order mark and U+FFFD. */
const NOT_IN_SECRET = /[\p{Cc}\p{Cs}\uFEFF\uFFFD]/u

/** Why `name` cannot be an access key; `undefined` if it can. */
export function userNameFault(name: string): string | undefined {
  if (name.length <= USER_NAME_LENGTH_MAX && USER_NAME.test(name)) return undefined
  return `an access key (user name) has 1 to ${USER_NAME_LENGTH_MAX} characters from A-Z, a-z, 0-9 and _ . @ -`
}

/** Why `secret` cannot be a secret key; `undefined` if it can. */
export function secretFault(secret: string): string | undefined {
  if (secret.length === 0 || secret.length > SECRET_LENGTH_MAX) {
    return `a secret key has 1 to ${SECRET_LENGTH_MAX} characters`
  }
  return NOT_IN_SECRET.test(secret)
    ? 'a secret key is one line of UTF-8 without control characters'
    : undefined
}

/** Why a selector is invalid; `undefined` if it is valid. */
export function selectorFault({ type, pattern, name }: ResourceSelector): string | undefined {
  if (pattern === 'Any') return name === '' ? undefined : 'a resource that matches every name has no name'
  if (type === 'Any') return 'a resource with a name needs a type'
  if (type === 'Mqtt') return mqttNameFault(name, pattern === 'Prefixed')
  if (name.length > RESOURCE_NAME_LENGTH_MAX || !RESOURCE_NAME.test(name))
    return `a resource name has 1 to ${RESOURCE_NAME_LENGTH_MAX} visible ASCII characters, no comma, and * only at its end`
  return undefined
}

/** Whether a selector is an Mqtt resource with `+`, a blank or non-ASCII text, which needs a higher format level. */
export function isExtendedMqtt({ type, name }: ResourceSelector): boolean {
  return type === 'Mqtt' && /[^!-~]|\+/.test(name)
}

/** Refuses what would silently match other names than its author means. */
function mqttNameFault(name: string, isPrefix: boolean): string | undefined {
  if (utf8(name).length > RESOURCE_NAME_LENGTH_MAX || /^$|[*,]/.test(name) || NOT_IN_SECRET.test(name))
    return `an Mqtt resource has 1 to ${RESOURCE_NAME_LENGTH_MAX} bytes, no control character or comma, and * only at its end`
  if (name.includes('#')) return 'an Mqtt resource has no #; use a prefix, such as Mqtt:sensors/*'
  if (/[^/]\+|\+[^/]/.test(isPrefix ? `${name}*` : name))
    return 'a + must be a whole level, as in Mqtt:sensors/+/state'
  if (name.startsWith('$share/'))
    return 'a shared subscription needs entries for its filter and for Group:NAME'
  const parts = name.split(CLIENT_ID_VARIABLE)
  if (parts.some((part) => part.includes('${'))) return `the only variable is ${CLIENT_ID_VARIABLE}`
  if (isPrefix && parts.length > 1 && parts.at(-1)?.includes('/') !== true)
    return `in a prefix, a / must follow ${CLIENT_ID_VARIABLE}, or the client "a" would have the names of "ab"`
  return undefined
}

/** Why an entry is invalid; `undefined` if it is valid. */
export function entryFault({ resource, actions, sourceIps }: PolicyEntry): string | undefined {
  if (actions.length === 0) return 'a policy entry needs at least one action'
  if (sourceIps.length > SOURCE_IPS_PER_ENTRY_MAX) {
    return `a policy entry has at most ${SOURCE_IPS_PER_ENTRY_MAX} source addresses`
  }
  if (!sourceIps.every((source) => SOURCE_IP.test(source))) return 'a source is an IP address or a CIDR block'
  return selectorFault(resource)
}
