/**
 * How a policy entry relates to an MQTT topic filter. A name is a filter without wildcards. An entry *covers* a filter if
 * it includes every name that the filter matches, and *overlaps* it if it includes one of them.
 *
 * Pure.
 */
import { CLIENT_ID_VARIABLE, type ResourceSelector } from '../base/access/access.ts'
import { firstLevelOf, isOpenToWildcard, mayNameTopic } from '../base/mqtt/names.ts'

/** Such an id would reach into the levels of other clients. */
const UNSAFE_CLIENT_ID = /^$|[/+#]/

/** `Namespace` covers nothing, because no MQTT name is stored in a namespace. */
export function coversFilter(selector: ResourceSelector, filter: string, clientId: string): boolean {
  const { type, pattern } = selector
  if (type !== 'Any' && type !== 'Topic' && type !== 'Mqtt') return false
  if (pattern === 'Any') return true
  if (type === 'Topic') {
    const first = firstLevelOf(filter)
    if (isWildcard(first) || !mayNameTopic(first)) return false
    return pattern === 'Literal' ? first === selector.name : first.startsWith(selector.name)
  }
  const own = substituted(selector.name, clientId)
  if (own === undefined) return false
  const name = narrowed(own, filter)
  // A filter that starts with `name` has a wildcard there only where the entry has one. As `a/#` does, the prefix `a/` includes `a`.
  return pattern === 'Literal' ? filter === name : `${filter}/`.startsWith(name)
}

/** For a selector of the type `Mqtt`. If the client id cannot be substituted, it stands for any text. */
export function overlapsFilter(selector: ResourceSelector, filter: string, clientId: string): boolean {
  const name = substituted(selector.name, clientId)
  if (name === undefined)
    return matchesSome(filter, selector.name.slice(0, selector.name.indexOf(CLIENT_ID_VARIABLE)), true)
  return matchesSome(filter, name, selector.pattern !== 'Literal')
}

/** The topic that a filter's first level stands for; `undefined` for every topic. */
export function topicOfFilter(filter: string): string | undefined {
  const first = firstLevelOf(filter)
  return isWildcard(first) ? undefined : first
}

/** Whether the filter matches `name`, or with `isPrefix` some name that the prefix includes. */
function matchesSome(filter: string, name: string, isPrefix: boolean): boolean {
  const patterns = filter.split('/')
  const levels = narrowed(name, filter).split('/')
  for (const [depth, level] of levels.entries()) {
    const pattern = patterns[depth]
    const isPartial = isPrefix && depth === levels.length - 1
    // The filter can still match the parent of the prefix, unless that is empty.
    if (pattern === undefined) return isPartial && level === '' && name !== '/'
    if (isWildcard(pattern) && !isOpenToWildcard(level, depth)) return false
    if (pattern === '#') return true
    if (isPartial) return pattern === '+' || pattern.startsWith(level)
    if (pattern !== '+' && pattern !== level) return false
  }
  // The entry `+` and the filter `/#` have only the empty text in common, which is no name.
  return levels.join('/') !== '' && (patterns[levels.length] ?? '#') === '#'
}

/** Replaces each `+` of an entry with the filter's level at that depth, if the `+` can stand for that level. */
function narrowed(name: string, filter: string): string {
  if (!name.includes('+')) return name
  const patterns = filter.split('/')
  const narrow = (level: string, depth: number): string => {
    const pattern = patterns[depth] ?? '#'
    return level === '+' && pattern !== '#' && isOpenToWildcard(pattern, depth) ? pattern : level
  }
  return name.split('/').map(narrow).join('/')
}

function substituted(name: string, clientId: string): string | undefined {
  if (!name.includes(CLIENT_ID_VARIABLE)) return name
  return UNSAFE_CLIENT_ID.test(clientId) ? undefined : name.split(CLIENT_ID_VARIABLE).join(clientId)
}

function isWildcard(level: string): boolean {
  return level === '+' || level === '#'
}
