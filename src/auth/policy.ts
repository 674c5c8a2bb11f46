/**
 * The decision: whether policy entries grant a permission. Any matching deny wins, and no match denies. Pure.
 *
 * Decisions are not cached. They take about 1% of a leader's time, and a cache would need memory for each caller.
 */
import type { Action, FindOrigin, Origin, PolicyEntry, ResourceSelector } from '../base/access/access.ts'
import { includesAll } from '../base/access/access-text.ts'
import { isJmsGroup } from '../base/amqp/names.ts'
import { coversFilter, overlapsFilter, topicOfFilter } from './mqtt-policy.ts'
import type { Permission, Resource } from './permission.ts'

const DEAD_LETTER_PREFIX = '%DLQ%'
const RETRY_PREFIX = '%RETRY%'
/** A group can read the dead letters of another. No pattern reaches a name that derives in more steps than this. */
const DERIVATIONS_MAX = 3

/** What the decision on a derived name needs besides the entries. */
export interface Derivations {
  readonly user: string
  readonly findOrigin: FindOrigin
}

interface Policy {
  readonly entries: readonly PolicyEntry[]
  readonly cluster: string
  readonly derivations: Derivations | undefined
}

type Verdict = 'allowed' | 'denied' | 'unmatched'

/**
 * `entries` are those that apply to the caller's source address. `cluster` is the name of this member's cluster. Without
 * `derivations`, only names decide.
 */
export function grants(
  entries: readonly PolicyEntry[],
  cluster: string,
  permission: Permission,
  derivations?: Derivations,
): boolean {
  const policy = { entries, cluster, derivations }
  for (const action of permission.actions) {
    if (decide(policy, action, permission, 0) === 'allowed') return true
  }
  return false
}

/** `depth` counts the derivations that have led to the resource. */
function decide(
  policy: Policy,
  action: Action,
  asked: Pick<Permission, 'resource' | 'origin'>,
  depth: number,
): Verdict {
  const { entries, cluster } = policy
  const { resource } = asked
  const group = owningGroup(resource)
  const origin = asked.origin ?? originOf(policy, resource, group)
  // An entry names the resource itself, names derived topics, or is any other pattern.
  let isNamed = false
  let isAmongDerived = false
  let isAllowed = false
  for (const { resource: selector, actions, decision } of entries) {
    const hasAction = actions.includes(action) || (action === 'AutoCreate' && actions.includes('Create'))
    // `All` does not grant Backup, but it denies it.
    if (!hasAction && !(decision === 'Deny' && includesAll(actions))) continue
    if (resource.isSome === true) {
      if (decision === 'Allow') isAllowed ||= overlaps(selector, cluster, resource)
      else if (covers(selector, cluster, resource)) return 'denied'
    } else if (decision === 'Deny') {
      if (overlaps(selector, cluster, resource)) return 'denied'
      if (group !== undefined && covers(selector, cluster, group)) return 'denied'
    } else if (selector.type === 'Namespace' && origin?.isJms === true) {
      isAllowed ||= origin.topics.every((name) => covers(selector, cluster, { type: 'Topic', name }))
    } else {
      // `Topic:*` must not open the dead letters of a topic that is denied, so a topic entry has to name them.
      if (!covers(selector, cluster, namesDerivedTopics(selector) ? resource : (group ?? resource))) continue
      isAllowed = true
      isNamed ||= selector.pattern === 'Literal' && selector.type !== 'Namespace'
      isAmongDerived ||= selector.type === 'Any' || selector.type === 'Topic'
    }
  }
  if (origin === undefined || isNamed) return isAllowed ? 'allowed' : 'unmatched'
  if (depth === DERIVATIONS_MAX || isOriginDenied(policy, action, resource, origin, depth)) return 'denied'
  const isListing = action === 'List' || (action === 'Get' && group === undefined)
  const isReached =
    !origin.isJms || isAmongDerived || isListing || (isAllowed && mayUseOrigin(policy, action, origin, depth))
  return isAllowed && isReached ? 'allowed' : 'unmatched'
}

/** Whether a `Deny` on the topics of a group extends to a name that derives from it. */
function isOriginDenied(
  policy: Policy,
  action: Action,
  { name = '' }: Resource,
  { isJms, topics }: Origin,
  depth: number,
): boolean {
  // A classic consumer sends to its own retries and dead letters as a part of consuming.
  const inherited = action === 'Pub' && !isJms ? 'Sub' : action
  const isDenied = (topic: string | undefined): boolean =>
    decideTopic(policy, inherited, topic, depth) === 'denied'
  if (isJms || !name.startsWith(RETRY_PREFIX)) return topics.some(isDenied)
  if (name.includes('+')) return isDenied(name.slice(name.indexOf('+') + 1))
  // All topics of a classic group share one retry topic, which a consumer of any of them must read.
  return topics.length > 0 && topics.every(isDenied)
}

/** Only the owner of a subscription sends to or consumes what derives from it. Every action needs access to its topics. */
function mayUseOrigin(policy: Policy, action: Action, { topics, owner }: Origin, depth: number): boolean {
  if ((action === 'Pub' || action === 'Sub') && owner !== '' && owner !== policy.derivations?.user)
    return false
  return topics.every((name) =>
    [action, 'Sub' as const].some((one) => decideTopic(policy, one, name, depth) === 'allowed'),
  )
}

function decideTopic(policy: Policy, action: Action, name: string | undefined, depth: number): Verdict {
  return decide(policy, action, { resource: { type: 'Topic', name } }, depth + 1)
}

/** Dead letters, retries and the groups of JMS have an origin. `group` is the `owningGroup` of the resource. */
function originOf(
  { derivations }: Policy,
  { type, name = '' }: Resource,
  group: Resource | undefined,
): Origin | undefined {
  if (group?.name !== undefined) return derivations?.findOrigin(group.name)
  const origin = type === 'Group' && isJmsGroup(name) ? derivations?.findOrigin(name) : undefined
  return origin?.isJms === true ? origin : undefined
}

/** The group of a `%DLQ%group` or `%RETRY%group+topic` topic. */
function owningGroup({ type, name }: Resource): Resource | undefined {
  if (type !== 'Topic' || name === undefined || name[0] !== '%') return undefined
  if (name.startsWith(DEAD_LETTER_PREFIX))
    return { type: 'Group', name: name.slice(DEAD_LETTER_PREFIX.length) }
  if (name.startsWith(RETRY_PREFIX))
    return { type: 'Group', name: name.slice(RETRY_PREFIX.length).split('+')[0] }
  return undefined
}

function namesDerivedTopics({ type, name }: ResourceSelector): boolean {
  return type === 'Topic' && name.startsWith('%')
}

/** The selector includes all of the resource. */
function covers(selector: ResourceSelector, cluster: string, resource: Resource): boolean {
  if (resource.type === 'Mqtt') return coversFilter(selector, resource.name, resource.clientId)
  const { type, name } = resource
  if (selector.type === 'Any') return true
  if (type === 'Cluster') return selector.type === 'Cluster' && matches(selector, cluster)
  if (name === undefined) return selector.type === type && selector.pattern === 'Any'
  if (selector.type !== 'Namespace') return selector.type === type && matches(selector, name)
  const namespaceLength = name.indexOf('%')
  return namespaceLength > 0 && matches(selector, name.slice(0, namespaceLength))
}

/** The selector includes some of the resource. */
function overlaps(selector: ResourceSelector, cluster: string, resource: Resource): boolean {
  if (resource.type === 'Mqtt') {
    if (selector.type === 'Mqtt') return overlapsFilter(selector, resource.name, resource.clientId)
    return overlaps(selector, cluster, { type: 'Topic', name: topicOfFilter(resource.name) })
  }
  if (resource.type === 'Cluster' || resource.name !== undefined) return covers(selector, cluster, resource)
  return selector.type === 'Any' || selector.type === 'Namespace' || selector.type === resource.type
}

function matches(selector: ResourceSelector, name: string): boolean {
  return selector.pattern === 'Literal' ? name === selector.name : name.startsWith(selector.name)
}
