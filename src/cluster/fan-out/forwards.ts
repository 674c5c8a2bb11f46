/** Forwards across broker groups. Each group copies its own part of the source into its own part of the destination. */
import { BrokerError } from '../../base/errors.ts'
import type {
  ForwardStatus,
  ListForwardsRequest,
  ListForwardsResponse,
  StartForwardRequest,
  StopForwardRequest,
} from '../../rpc/generated/admin-types.ts'
import {
  answersOf,
  changeGroups,
  completed,
  coverageOf,
  gather,
  namesOf,
  readGroups,
  selectGroups,
} from './fan-out.ts'
import type { GroupClients } from './group-client.ts'
import { type Copies, copiesBy, minOf, sumOf } from './merge.ts'
import { findTopic, latestPlacement } from './topics.ts'

/**
 * Starts a forward in every group that has the source. Nothing changes if such a group lacks the destination, or if the two
 * topics have different placements.
 */
export async function startForward(cluster: GroupClients, request: StartForwardRequest): Promise<object> {
  const { from, to, start } = request
  const groups = selectGroups(cluster, request.brokerGroups)
  const [sources, destinations] = await Promise.all([
    findTopic(cluster, from, groups),
    findTopic(cluster, to, groups),
  ])
  const holders = answersOf(sources).parts.map(({ group }) => group)
  const lacking = answersOf(destinations).absent.filter(({ group }) => holders.includes(group))
  if (lacking.length > 0) {
    const message = `topic "${to}" is not in ${namesOf(lacking)}, where "${from}" has messages to forward; create it there first`
    throw new BrokerError('ILLEGAL_OPERATION', message)
  }
  const [fromOwners, toOwners] = [sources, destinations].map(({ parts }) =>
    latestPlacement(parts)?.brokerGroups.join(', '),
  )
  if (fromOwners !== undefined && toOwners !== undefined && fromOwners !== toOwners) {
    const message = `the ordered messages of "${from}" are in ${fromOwners} and those of "${to}" in ${toOwners}; extend both topics to the same broker groups first`
    throw new BrokerError('ILLEGAL_OPERATION', message)
  }
  const started = await gather(holders, (group) =>
    cluster.on(group).admin('StartForward', { from, to, start }),
  )
  completed({ ...started, failed: [...started.failed, ...sources.failed] })
  return {}
}

export async function stopForward(cluster: GroupClients, request: StopForwardRequest): Promise<object> {
  const { from, to } = request
  await changeGroups(cluster, request, (on) => on.admin('StopForward', { from, to }), ['TOPIC_NOT_FOUND'])
  return {}
}

export async function listForwards(
  cluster: GroupClients,
  request: ListForwardsRequest,
): Promise<ListForwardsResponse> {
  const answers = await readGroups(cluster, request, (on) => on.admin('ListForwards', {}))
  const forwards = copiesBy(
    answers.parts,
    (value) => value.forwards,
    ({ from, to }) => `${from} ${to}`,
  )
  return { forwards: forwards.map(mergeForwards), coverage: coverageOf(answers) }
}

function mergeForwards(copies: Copies<ForwardStatus>): ForwardStatus {
  return {
    ...copies[0].value,
    startedMs: minOf(copies, (value) => value.startedMs),
    forwarded: sumOf(copies, (value) => value.forwarded),
    missed: sumOf(copies, (value) => value.missed),
    waiting: sumOf(copies, (value) => value.waiting),
    closedTopic: copies.find(({ value }) => value.closedTopic !== '')?.value.closedTopic ?? '',
  }
}
