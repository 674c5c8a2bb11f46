/**
 * Creates a topic in several broker groups. A new ordered topic is placed on all of them. An existing one keeps its
 * placement, because moving keys needs the fence of `topic extend`.
 */
import { BrokerError } from '../../base/errors.ts'
import {
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  messageTypeName,
  PERMISSION_READ_WRITE,
  TOPIC_TYPE_MIXED,
} from '../../broker/machine/index.ts'
import type {
  CreateTopicRequest,
  CreateTopicResponse,
  TopicDescription,
  TopicPlacement,
  TopicSummary,
} from '../../rpc/generated/admin-types.ts'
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
import { findTopic, latestPlacement } from './topics.ts'

const ORDERED_TYPES: readonly number[] = [MESSAGE_TYPE_FIFO, MESSAGE_TYPE_LITE, TOPIC_TYPE_MIXED]

/** Throws TOPIC_EXISTS for other settings, and INCOMPLETE. */
export async function createTopic(
  cluster: GroupClients,
  request: CreateTopicRequest,
): Promise<CreateTopicResponse> {
  const { name } = request
  const targets = selectActiveGroups(cluster, request.brokerGroups)
  const found = await findTopic(cluster, name)
  const type = request.messageType === 0 ? MESSAGE_TYPE_NORMAL : request.messageType
  checkType(name, type, found.parts)
  const placement = ORDERED_TYPES.includes(type) ? placementFor(name, targets, found) : undefined
  const create = (group: string): Promise<CreateTopicResponse> =>
    cluster.on(group).admin('CreateTopic', { ...request, brokerGroups: [], placement })

  const rules = changedRules(found.parts[0]?.value)
  const addCopy = async (group: string): Promise<CreateTopicResponse> => {
    const created = await create(group)
    return rules === undefined ? created : cluster.on(group).admin('UpdateTopic', { name, ...rules })
  }

  // The groups that have the topic go first: if they refuse the settings, no other group gets them.
  const holders = targets.filter((group) => found.parts.some((part) => part.group === group))
  const repeated = await gather(holders, create)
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

/** The placement that an ordered topic has after its creation in `targets`. Throws if it cannot be known. */
export function placementFor(
  name: string,
  targets: readonly string[],
  { parts, failed }: Results<TopicDescription>,
): TopicPlacement {
  const stored = latestPlacement(parts)
  if (stored !== undefined) {
    const isAdding = targets.some((target) => parts.every(({ group }) => group !== target))
    if (stored.nextBrokerGroups.length === 0 || !isAdding) return stored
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

/** The settings that a creation cannot give, if an existing copy has changed them. A further copy gets them too. */
function changedRules(
  existing: TopicDescription | undefined,
): Pick<TopicSummary, 'permission' | 'retentionMs'> | undefined {
  if (existing?.summary == null) return undefined
  const { permission, retentionMs } = existing.summary
  const isClosed = permission !== 0 && permission !== PERMISSION_READ_WRITE
  return isClosed || retentionMs !== 0 ? { permission, retentionMs } : undefined
}

function checkType(name: string, type: number, holders: readonly Part<TopicDescription>[]): void {
  for (const { group, value } of holders) {
    const existing = value.summary?.messageType ?? type
    if (existing === type) continue
    const message = `topic "${name}" exists in broker group ${group} with the type ${messageTypeName(existing)}`
    throw new BrokerError('TOPIC_EXISTS', message)
  }
}
