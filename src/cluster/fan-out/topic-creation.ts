/**
 * Creates a topic in several broker groups. A new ordered topic is placed on all of them. An existing one keeps its
 * placement, because moving keys needs the fence of `topic extend`.
 */
import { isJmsGroup } from '../../base/amqp/names.ts'
import { changes, settingsIn } from '../../base/attributes/attribute.ts'
import { defaultQueueCount, TOPIC_RULES } from '../../base/attributes/topic.ts'
import { BrokerError } from '../../base/errors.ts'
import { displayName } from '../../base/text/display-names.ts'
import { MESSAGE_TYPE_NORMAL, messageTypeName, staticTopicText } from '../../broker/api/catalog.ts'
import type {
  CreateTopicRequest,
  CreateTopicResponse,
  TopicDescription,
  TopicPlacement,
} from '../../rpc/generated/admin-types.ts'
import { isOrdered } from '../growth/survey.ts'
import {
  completed,
  gather,
  joinResults,
  type Part,
  reasonsOf,
  type Results,
  selectActiveGroups,
} from './fan-out.ts'
import type { GroupClients } from './group-client.ts'
import { mergeServing } from './merge.ts'
import { checkOneGroup, findTopic, latestPlacement } from './topics.ts'

/**
 * Throws TOPIC_EXISTS for other settings, and INCOMPLETE. A destination defaults to the home group, because JMS consumers
 * cannot read it elsewhere. So does a topic with a JMS name, such as `orders.in`, if this member serves AMQP.
 */
export async function createTopic(
  cluster: GroupClients,
  request: CreateTopicRequest,
  findHomeGroup?: () => Promise<string>,
  servesAmqp = true,
): Promise<CreateTopicResponse> {
  const { name } = request
  const found = await findTopic(cluster, name)
  const isDestination = Boolean(request.destination) || hasDestination(found.parts)
  const defaultsToHome =
    request.brokerGroups.length === 0 && (isDestination || (servesAmqp && displayName(name) !== name))
  const home = defaultsToHome ? await findHomeGroup?.() : undefined
  const targets = selectActiveGroups(cluster, home === undefined ? request.brokerGroups : [home])
  const type = request.messageType === 0 ? MESSAGE_TYPE_NORMAL : request.messageType
  checkType(name, type, found.parts)
  if (request.destination) checkOneGroup(name, [...targets, ...found.parts.map(({ group }) => group)])
  checkCopyable(name, targets, found)
  const placement = isOrdered({ messageType: type }) ? placementFor(name, targets, found) : undefined
  const create = (group: string, liteExpirationMs = request.liteExpirationMs): Promise<CreateTopicResponse> =>
    cluster.on(group).admin('CreateTopic', { ...request, liteExpirationMs, brokerGroups: [], placement })

  // A further copy gets the rules of an existing one, unless the request sets them.
  const existing = settingsIn(TOPIC_RULES, found.parts[0]?.value.summary ?? null)
  const queueCount = request.queueCount || defaultQueueCount(type)
  const within = (count: number): number => (count > queueCount ? 0 : count)
  const counts = {
    writeQueueCount: within(existing.writeQueueCount),
    readQueueCount: within(existing.readQueueCount),
  }
  const wanted = { ...existing, ...counts, ...changes(TOPIC_RULES, {}, request) }
  const rules = changes(TOPIC_RULES, request, wanted)
  const addCopy = async (group: string): Promise<CreateTopicResponse> => {
    const created = await create(group)
    if (Object.keys(rules).length === 0) return created
    return cluster.on(group).admin('UpdateTopic', { name, ...rules })
  }

  // The groups that have the topic go first: if they refuse the settings, no other group gets them.
  const holders = targets.filter((group) => found.parts.some((part) => part.group === group))
  const repeated = await gather(holders, (group) =>
    create(group, request.liteExpirationMs || copiedExpirationMs(found.parts, targets, group)),
  )
  const refusal = repeated.failed.find(({ error }) => error.code === 'TOPIC_EXISTS')
  if (refusal !== undefined) throw refusal.error
  const others = targets.filter((group) => !holders.includes(group))
  const { parts } = completed(joinResults(repeated, await gather(others, addCopy)))

  const response = mergeServing(cluster.ownGroup, parts)
  const unplaced = targets.filter((group) => placement?.brokerGroups.includes(group) === false)
  if (placement === undefined || unplaced.length === 0) return response
  const warning = `the ordered messages of topic "${name}" stay in ${placement.brokerGroups.join(', ')}; "topic extend" spreads them to ${unplaced.join(', ')}`
  return {
    ...response,
    coverage: { ...response.coverage, warnings: [...response.coverage.warnings, warning] },
  }
}

/** Throws ILLEGAL_OPERATION if one of `targets` would get an ordinary copy of a static topic, or a copy of a destination. */
export function checkCopyable(
  name: string,
  targets: readonly string[],
  { parts }: Results<TopicDescription>,
): void {
  if (addsCopy(targets, parts) && parts.some(({ value }) => value.summary?.isStatic === true))
    throw new BrokerError('ILLEGAL_OPERATION', staticTopicText(name))
  if (addsCopy(targets, parts) && hasDestination(parts))
    checkOneGroup(name, [...targets, ...parts.map(({ group }) => group)])
}

/** A destination of an earlier level is known only by its consumer groups. */
function hasDestination(parts: readonly Part<TopicDescription>[]): boolean {
  return parts.some(({ value }) => Boolean(value.summary?.destination) || value.groups.some(isJmsGroup))
}

function addsCopy(targets: readonly string[], holders: readonly Part<TopicDescription>[]): boolean {
  return targets.some((target) => holders.every(({ group }) => group !== target))
}

/** The placement that an ordered topic has after its creation in `targets`. Throws if it cannot be known. */
export function placementFor(
  name: string,
  targets: readonly string[],
  { parts, failed }: Results<TopicDescription>,
): TopicPlacement {
  const stored = latestPlacement(parts)
  if (stored !== undefined) {
    if (stored.nextBrokerGroups.length === 0 || !addsCopy(targets, parts)) return stored
    const message = `the placement of topic "${name}" is changing; repeat the command when that change has ended`
    throw new BrokerError('ILLEGAL_OPERATION', message)
  }
  if (failed.length > 0) {
    const message = `nothing was changed: topic "${name}" keeps messages in order, and it may already exist in ${reasonsOf(failed)}; repeat the same command when every broker group is available`
    throw new BrokerError('INCOMPLETE', message)
  }
  // Without a placement, ordered messages have gone to the first holder by name.
  const brokerGroups = parts[0] === undefined ? targets : [parts[0].group]
  return { epoch: 1, brokerGroups, nextBrokerGroups: [] }
}

/** The expiration that an earlier run may have copied to `group` from a group outside `targets`; otherwise 0. */
function copiedExpirationMs(
  copies: readonly Part<TopicDescription>[],
  targets: readonly string[],
  group: string,
): number {
  const ms = copies.find((copy) => copy.group === group)?.value.summary?.liteExpirationMs ?? 0
  const sources = copies.filter((copy) => !targets.includes(copy.group))
  return sources.some(({ value }) => value.summary?.liteExpirationMs === ms) ? ms : 0
}

function checkType(name: string, type: number, holders: readonly Part<TopicDescription>[]): void {
  for (const { group, value } of holders) {
    const existing = value.summary?.messageType ?? type
    if (existing === type) continue
    const message = `topic "${name}" exists in broker group ${group} with the type ${messageTypeName(existing)}`
    throw new BrokerError('TOPIC_EXISTS', message)
  }
}
