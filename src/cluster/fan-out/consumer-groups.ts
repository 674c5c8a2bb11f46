/** Consumer groups across broker groups: their settings, lag, offsets and dead letters. */
import { aboveLevel, entriesOf, type Given, withDefaults } from '../../base/attributes/attribute.ts'
import { GROUP_OPTIONS, groupSettingsIn } from '../../base/attributes/group.ts'
import { BrokerError } from '../../base/errors.ts'
import { SERVED_LEVEL } from '../../broker/machine/levels.ts'
import type {
  CreateGroupRequest,
  DeleteGroupRequest,
  DeleteGroupResponse,
  DescribeGroupRequest,
  EndFilterRequest,
  EndFilterResponse,
  GroupDescription,
  GroupInspection,
  GroupSummary,
  InspectGroupRequest,
  ListGroupsRequest,
  ListGroupsResponse,
  RedriveDeadLettersRequest,
  RedriveDeadLettersResponse,
  RedriveSelectedDeadLettersRequest,
  ReleaseMessageRequest,
  ReleaseMessageResponse,
  ResetOffsetsRequest,
  ResetOffsetsResponse,
  ResetPreview,
  SkipMessageRequest,
  SkipMessageResponse,
  UpdateGroupRequest,
} from '../../rpc/generated/admin-types.ts'
import type { ConnectedClient } from '../../rpc/generated/clients-types.ts'
import { REDRIVEN_MAX } from '../../admin/broker-admin.ts'
import { deletionWarnings, isWorker } from '../../admin/client-list.ts'
import { requireParentTopic } from '../../broker/api/catalog.ts'
import { listClients } from './clients.ts'
import {
  answersOf,
  changeGroups,
  completed,
  coverageOf,
  createHoldersFirst,
  gather,
  joinResults,
  readGroups,
  reasonsOf,
  type Results,
  selectGroups,
} from './fan-out.ts'
import { type GroupClient, type GroupClients, PREPARATION_SHARE } from './group-client.ts'
import { deleteAndSpread } from './subscription-exchange.ts'
import {
  type Copies,
  copiesBy,
  differences,
  maxOf,
  minOf,
  sumFields,
  sumOf,
  tagged,
  totalUsage,
} from './merge.ts'
import { findTopic, onlyHolder } from './topics.ts'

const ABSENT = ['GROUP_NOT_FOUND'] as const

/** Creates a consumer group in the selected broker groups, including draining ones, which still deliver messages. */
export async function createGroup(cluster: GroupClients, request: CreateGroupRequest): Promise<object> {
  const { name } = request
  const targets = selectGroups(cluster, request.brokerGroups)
  const bindingIn = await bindingOf(cluster, request)
  const create = async (group: string): Promise<void> => {
    await cluster.on(group).admin('CreateGroup', { ...request, ...bindingIn(group), brokerGroups: [] })
    await requireStored(cluster, group, request)
  }
  // The broker groups that have the consumer group go first: if they refuse the settings, no other one gets them.
  const found = await gather(
    targets,
    (group) => cluster.asMember(group).admin('DescribeGroup', { name }),
    ABSENT,
  )
  await createHoldersFirst(targets, found, 'GROUP_EXISTS', create)
  return {}
}

export async function updateGroup(cluster: GroupClients, request: UpdateGroupRequest): Promise<object> {
  const bindingIn = await bindingOf(cluster, request)
  await changeGroups(
    cluster,
    request,
    async (on, group) => {
      await on.admin('UpdateGroup', { ...request, ...bindingIn(group), brokerGroups: [] })
      await requireStored(cluster, group, request)
    },
    ABSENT,
  )
  return {}
}

/** A broker group of the last release ignores the attributes of the next format level, and reports success. */
async function requireStored(
  cluster: GroupClients,
  group: string,
  request: Given<typeof GROUP_OPTIONS> & { readonly name: string },
): Promise<void> {
  const wanted = aboveLevel(GROUP_OPTIONS, SERVED_LEVEL, request)
  if (Object.keys(wanted).length === 0) return
  const { summary } = await cluster.asMember(group).admin('DescribeGroup', { name: request.name })
  const stored = withDefaults(GROUP_OPTIONS, summary ?? {})
  const ignored = entriesOf(GROUP_OPTIONS)
    .filter(([key, attribute]) => key in wanted && stored[key] === attribute.default)
    .map(([key, { name = key }]) => name)
  if (ignored.length === 0) return
  const message = `it has ignored ${ignored.join(', ')}; upgrade its members, and then use "group update" or "cluster sync"`
  throw new BrokerError('NOT_IMPLEMENTED', message)
}

/** Only the broker groups that hold the parent topic can bind. The others get the order that binding implies. */
async function bindingOf(
  cluster: GroupClients,
  { liteBindTopic }: Pick<UpdateGroupRequest, 'liteBindTopic'>,
): Promise<(group: string) => Partial<Pick<UpdateGroupRequest, 'liteBindTopic' | 'fifo'>>> {
  if (!liteBindTopic) return () => ({})
  const holders = await parentTopicHolders(cluster, liteBindTopic)
  return (group) => ({ fifo: true, liteBindTopic: holders.includes(group) ? liteBindTopic : '' })
}

/** The broker groups that hold a topic of type LITE, or did not answer. Throws as `requireParentTopic`. */
export async function parentTopicHolders(cluster: GroupClients, name: string): Promise<readonly string[]> {
  const { parts, failed } = await findTopic(cluster, name)
  // A silent broker group may be the only one that holds the topic.
  if (parts.length === 0 && failed[0] !== undefined) throw failed[0].error
  requireParentTopic(name, parts[0]?.value.summary ?? undefined)
  return [...parts, ...failed].map(({ group }) => group)
}

export async function deleteGroup(
  cluster: GroupClients,
  request: DeleteGroupRequest,
): Promise<DeleteGroupResponse> {
  const { name } = request
  const workers = await workersOf(cluster.within(PREPARATION_SHARE), name, request.brokerGroups)
  const { parts } = completed(
    await deleteAndSpread(
      cluster,
      request,
      { group: name },
      (on) => on.admin('DeleteGroup', { name }),
      ABSENT,
    ),
  )
  // A broker group that has the consumer group reports its own workers.
  const clientIds = workers
    .filter(({ brokerGroup }) => !parts.some(({ group }) => group === brokerGroup))
    .map(({ clientId }) => clientId)
  const warnings = [
    ...parts.flatMap(({ value }) => value.warnings),
    ...deletionWarnings(name, { clientIds, unreachable: [] }, undefined),
  ]
  return { warnings: [...new Set(warnings)] }
}

/** Only its entry member knows a worker, and that member's broker group need not have the consumer group. */
async function workersOf(
  cluster: GroupClients,
  group: string,
  brokerGroups: readonly string[],
): Promise<ConnectedClient[]> {
  try {
    const { clients } = await listClients(cluster, { group, topic: '', liteTopic: '', brokerGroups })
    return clients.filter(isWorker)
  } catch (error) {
    // A deletion does not need the permission to list clients.
    if (!(error instanceof BrokerError)) throw error
    return []
  }
}

export async function listGroups(
  cluster: GroupClients,
  request: ListGroupsRequest,
): Promise<ListGroupsResponse> {
  const { names, withUsage } = request
  const answers = await readGroups(cluster, request, (on) => on.admin('ListGroups', { names, withUsage }))
  const groups = copiesBy(
    answers.parts,
    (value) => value.groups,
    ({ name }) => name,
  )
  return {
    groups: groups.map(mergeSummaries),
    coverage: coverageOf(answers, groups.flatMap(groupDifferences)),
  }
}

export async function describeGroup(
  cluster: GroupClients,
  request: DescribeGroupRequest,
): Promise<GroupDescription> {
  const { name, withBacklog } = request
  const answers = await readGroups(
    cluster,
    request,
    (on) => on.admin('DescribeGroup', { name, withBacklog }),
    ABSENT,
  )
  const { parts } = answers
  const [copies] = copiesBy(
    parts,
    ({ summary }) => (summary === null ? [] : [summary]),
    () => name,
  )
  const balance = sumFields(parts.map(({ value }) => value.balance))
  return {
    ...(balance !== undefined && { balance }),
    summary: copies === undefined ? null : mergeSummaries(copies),
    queues: tagged(parts, (value) => value.queues),
    losses: {
      undelivered: sumOf(parts, ({ losses }) => losses?.undelivered ?? 0),
      unacknowledged: sumOf(parts, ({ losses }) => losses?.unacknowledged ?? 0),
      deadLetters: sumOf(parts, ({ losses }) => losses?.deadLetters ?? 0),
      lastAtMs: maxOf(parts, ({ losses }) => losses?.lastAtMs ?? 0),
    },
    coverage: coverageOf(answers, copies && groupDifferences(copies)),
  }
}

export async function inspectGroup(
  cluster: GroupClients,
  request: InspectGroupRequest,
): Promise<GroupInspection> {
  const { group } = request
  const answers = await readGroups(cluster, request, (on) => on.admin('InspectGroup', { group }), ABSENT)
  const { parts } = answers
  return {
    lag: sumOf(parts, (value) => value.lag),
    paused: parts.some(({ value }) => value.paused),
    attemptsMax: maxOf(parts, (value) => value.attemptsMax),
    consumedPerSecond: sumOf(parts, (value) => value.consumedPerSecond),
    sentPerSecond: sumOf(parts, (value) => value.sentPerSecond),
    receivers: [...new Set(parts.flatMap(({ value }) => value.receivers))],
    queues: tagged(parts, (value) => value.queues),
    unorderedTopics: [...new Set(parts.flatMap(({ value }) => value.unorderedTopics))],
    limits: parts.flatMap(({ value }) => value.limits),
    latestRetries: tagged(parts, (value) => value.latestRetries),
    delayedRetries: sumOf(parts, (value) => value.delayedRetries),
    deadLetters: sumOf(parts, (value) => value.deadLetters),
    coverage: coverageOf(answers),
  }
}

export async function releaseMessage(
  cluster: GroupClients,
  request: ReleaseMessageRequest,
): Promise<ReleaseMessageResponse> {
  const holder = await onlyHolder(cluster, request.topic, request)
  return cluster.on(holder).admin('ReleaseMessage', { ...request, brokerGroups: [] })
}

export async function skipMessage(
  cluster: GroupClients,
  request: SkipMessageRequest,
): Promise<SkipMessageResponse> {
  const holder = await onlyHolder(cluster, request.topic, request)
  return cluster.on(holder).admin('SkipMessage', { ...request, brokerGroups: [] })
}

export async function endFilter(
  cluster: GroupClients,
  request: EndFilterRequest,
): Promise<EndFilterResponse> {
  const end = (group: string): Promise<EndFilterResponse> => cluster.on(group).admin('EndFilter', request)
  const { parts } = completed(
    await gather(selectGroups(cluster, []), end, ['TOPIC_NOT_FOUND', 'GROUP_NOT_FOUND']),
  )
  return { ended: parts.some(({ value }) => value.ended) }
}

/** Resets offsets in every broker group that has the topic. A request with a queue id or an offset must resolve to one group. */
export async function resetOffsets(
  cluster: GroupClients,
  request: ResetOffsetsRequest,
): Promise<ResetOffsetsResponse> {
  const answers = completed(
    await onResetGroups(cluster, request, (on) => on.admin('ResetOffsets', { ...request, brokerGroups: [] })),
  )
  return { queues: tagged(answers.parts, (value) => value.queues), coverage: coverageOf(answers) }
}

export async function previewReset(
  cluster: GroupClients,
  request: ResetOffsetsRequest,
): Promise<ResetPreview> {
  const results = await onResetGroups(cluster, request, (on) =>
    on.admin('PreviewReset', { ...request, brokerGroups: [] }),
  )
  const answers = answersOf(results)
  return { queues: tagged(answers.parts, (value) => value.queues), coverage: coverageOf(answers) }
}

async function onResetGroups<Value>(
  cluster: GroupClients,
  request: ResetOffsetsRequest,
  call: (on: GroupClient) => Promise<Value>,
): Promise<Results<Value>> {
  const { topic, to, queueId } = request
  const isOfOneGroup = to === 'offset' || queueId !== undefined
  const named = isOfOneGroup ? [await onlyHolder(cluster, topic, request)] : request.brokerGroups
  const holders = answersOf(await findTopic(cluster, topic, selectGroups(cluster, named)))
  const results = await gather(
    holders.parts.map(({ group }) => group),
    (group) => call(cluster.on(group)),
  )
  return { ...results, failed: [...results.failed, ...holders.failed] }
}

/** Redrives in one broker group after the other, by name, until `max` messages are moved. A failing group does not stop the others. */
export async function redriveDeadLetters(
  cluster: GroupClients,
  request: RedriveDeadLettersRequest,
): Promise<RedriveDeadLettersResponse> {
  const max = Math.min(Math.max(request.max, 1), REDRIVEN_MAX)
  const isAbsent = (error: BrokerError): boolean =>
    error.code === 'GROUP_NOT_FOUND' || isWithoutDeadLetters(error)
  let results: Results<RedriveDeadLettersResponse> = { parts: [], absent: [], failed: [] }
  let moved = 0
  for (const group of selectGroups(cluster, request.brokerGroups)) {
    const local = { ...request, brokerGroups: [], max: max - moved }
    const result = await gather([group], () => cluster.on(group).admin('RedriveDeadLetters', local), isAbsent)
    results = joinResults(results, result)
    moved = sumOf(results.parts, (value) => value.moved)
    if (moved >= max) return { moved, reason: '' }
  }
  return redriveOutcome(results)
}

/** Redrives each selected dead letter in the broker group that stores it. */
export async function redriveSelected(
  cluster: GroupClients,
  request: RedriveSelectedDeadLettersRequest,
): Promise<RedriveDeadLettersResponse> {
  const groupOf = ({ brokerGroup }: { readonly brokerGroup?: string }): string =>
    brokerGroup || cluster.ownGroup
  const groups = selectGroups(cluster, [...new Set(request.letters.map(groupOf))])
  const results = await gather(groups, (group) => {
    const letters = request.letters.filter((letter) => groupOf(letter) === group)
    return cluster.on(group).admin('RedriveSelectedDeadLetters', { ...request, letters })
  })
  return redriveOutcome(results)
}

/** Throws if no broker group answered. */
function redriveOutcome(results: Results<RedriveDeadLettersResponse>): RedriveDeadLettersResponse {
  if (results.parts.length === 0) completed(results)
  const moved = sumOf(results.parts, (value) => value.moved)
  const stopped = results.parts
    .filter(({ value }) => value.reason !== '')
    .map(({ group, value }) => ({ group, error: new BrokerError('BAD_REQUEST', value.reason) }))
  const failed = [...stopped, ...results.failed]
  if (failed.length === 0) return { moved, reason: '' }
  const reason = `the redrive is not done in ${reasonsOf(failed)}; to finish it, repeat the same command when the cause is resolved`
  return { moved, reason }
}

function mergeSummaries(copies: Copies<GroupSummary>): GroupSummary {
  const { usage: _, ...first } = copies[0].value
  const [liteBindTopic] = copies.flatMap(({ value }) => value.liteBindTopic ?? [])
  return {
    ...first,
    ...(liteBindTopic !== undefined && { liteBindTopic }),
    ...totalUsage(copies),
    createdMs: minOf(copies, (value) => value.createdMs),
    lag: sumOf(copies, (value) => value.lag),
    inFlight: sumOf(copies, (value) => value.inFlight),
  }
}

/**
 * Warns if a consumer group's settings differ between broker groups. The start policy is ignored, because a broker group that
 * the consumers reach later may legitimately have an earlier start.
 */
function groupDifferences(copies: Copies<GroupSummary>): string[] {
  return differences(`consumer group "${copies[0].value.name}"`, copies, groupSettingsIn)
}

function isWithoutDeadLetters(error: BrokerError): boolean {
  return error.detail === 'no-dead-letters'
}
