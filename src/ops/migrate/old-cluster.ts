/** Surveys the old cluster: its brokers, topics, consumer groups and positions. It only reads. */
import { z } from 'zod'
import { BrokerError } from '../../base/errors.ts'
import { isBuiltInGroup, isBuiltInTopic } from '../../base/text/system-names.ts'
import { isRetryTopic, RETRY_PREFIX } from '../../broker/api/catalog.ts'
import { RequestCode, ResponseCode } from '../../frontends/classic/codes.ts'
import { type BrokerSettings, settingsOf } from './broker-settings.ts'
import {
  joinDLedgerMembers,
  listBrokers,
  type ListedBroker,
  NoMaster,
  type OldAddress,
  OldMaster,
} from './old-masters.ts'
import type { Peer } from './peer.ts'

const TOPIC = z.looseObject({
  readQueueNums: z.int().min(0),
  writeQueueNums: z.int().min(0),
  perm: z.int(),
  attributes: z.record(z.string(), z.string()).nullish(),
})
const TOPICS = z.object({
  topicConfigTable: z.record(z.string(), TOPIC),
  topicQueueMappingDetailMap: z.record(z.string(), z.unknown()).nullish(),
})
const GROUPS = z.object({ subscriptionGroupTable: z.record(z.string(), z.unknown()) })
const CONSUME_STATS = z.object({
  offsetTable: z.union([
    z.map(z.object({ topic: z.string(), queueId: z.int() }), z.object({ consumerOffset: z.int() })),
    z.strictObject({}).transform(() => new Map<never, never>()),
  ]),
})
/** By `topic@group` and queue id. */
const ALL_OFFSETS = z.object({ offsetTable: z.record(z.string(), z.record(z.string(), z.int())) })

export type OldTopic = z.output<typeof TOPIC>

export interface OldBroker extends BrokerSettings {
  readonly peer: OldMaster
  readonly cluster: string
  readonly name: string
  /** Including the system topics. */
  readonly topics: ReadonlyMap<string, OldTopic>
  readonly staticTopics: readonly string[]
  readonly groups: ReadonlyMap<string, unknown>
  /** By topic, group and queue id. A group without any queue has lost its offsets in a failover. */
  readonly positions: Map<string, Map<string, Map<number, number>>>
}

export interface OldCluster {
  /** In the order of their names, which is the order in which clients list queues. */
  readonly brokers: readonly OldBroker[]
  /** The topics of applications, including retry and dead letter topics. */
  readonly topics: ReadonlySet<string>
  readonly groups: ReadonlySet<string>
}

/**
 * `opened` takes each connection. `known` are the brokers of an earlier survey. Throws `BrokerError`, which is a
 * `NoMaster` if an election or the return of a known broker can help.
 */
export async function surveyOldCluster(
  address: OldAddress,
  opened: (peer: OldMaster) => OldMaster,
  known: readonly OldBroker[] = [],
): Promise<OldCluster> {
  const all = await listBrokers(address)
  const cluster = known[0]?.cluster ?? chosenCluster(all, address)
  const members = all.filter((broker) => broker.cluster === cluster)
  const listed = await joinDLedgerMembers(members, address.security)
  const gone = known.find(({ name }) => !listed.some((broker) => broker.name === name))
  if (gone !== undefined) throw new NoMaster(`the old name server no longer knows ${gone.name}`)
  const brokers: OldBroker[] = []
  for (const { name, master, slaves } of listed) {
    if (master === undefined) throw new NoMaster(`the old broker ${name} has no master`)
    const peer = opened(new OldMaster(name, master, address))
    try {
      brokers.push(await surveyBroker(cluster, name, peer, address))
    } catch (error) {
      // A name server lists a master whose host has failed until another master registers.
      const isSilent = error instanceof BrokerError && error.code === 'BUSY'
      throw isSilent && slaves.length > 0 ? new NoMaster(error.message) : error
    }
  }
  const ownNames = all.flatMap((broker) => [broker.cluster, broker.name])
  const topics = brokers
    .flatMap((broker) => [...broker.topics.keys()])
    .filter((name) => !isBuiltInTopic(name, ownNames))
  const groups = brokers.flatMap((broker) => [...broker.groups.keys()])
  return { brokers, topics: new Set(topics.sort()), groups: new Set(groups.sort()) }
}

/**
 * The topic that gets the messages of an old topic. Pop consumers have a retry topic for each topic that they read,
 * `%RETRY%group_topic` or `%RETRY%group+topic`, whose messages go to the group's one retry topic.
 */
export function destinationOf(
  { groups, topics }: OldCluster,
  name: string,
): { topic: string; firstTopic?: string } {
  const rest = name.slice(RETRY_PREFIX.length)
  if (!isRetryTopic(name) || groups.has(rest)) return { topic: name }
  for (const { index } of rest.matchAll(/[_+]/g)) {
    const [group, firstTopic] = [rest.slice(0, index), rest.slice(index + 1)]
    if (groups.has(group) && topics.has(firstTopic)) return { topic: RETRY_PREFIX + group, firstTopic }
  }
  return { topic: name }
}

export function queueCountOf(topic: OldTopic | undefined): number {
  return Math.max(topic?.readQueueNums ?? 0, topic?.writeQueueNums ?? 0)
}

export function topicsOf(peer: Peer): Promise<z.output<typeof TOPICS>> {
  return peer.json({ code: RequestCode.GET_ALL_TOPIC_CONFIG }, TOPICS)
}

function chosenCluster(all: readonly ListedBroker[], address: OldAddress): string {
  const clusters = [...new Set(all.map(({ cluster }) => cluster))]
  const cluster = address.cluster ?? (clusters.length === 1 ? clusters[0] : undefined)
  if (cluster !== undefined && clusters.includes(cluster)) return cluster
  const known = clusters.length === 0 ? 'no broker' : `${clusters.join(', ')}: choose one with --from-cluster`
  const unknown = cluster === undefined ? '' : `has no cluster "${cluster}"; it `
  throw new BrokerError('BAD_REQUEST', `the old name server ${unknown}knows ${known}`)
}

async function surveyBroker(
  cluster: string,
  name: string,
  peer: OldMaster,
  { skippedGroups = [] }: OldAddress,
): Promise<OldBroker> {
  await peer.requireMaster()
  const topics = await topicsOf(peer)
  const { subscriptionGroupTable } = await peer.json(
    { code: RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG },
    GROUPS,
  )
  const groups = new Map(
    Object.entries(subscriptionGroupTable).filter(
      ([group]) => !isBuiltInGroup(group) && !skippedGroups.includes(group),
    ),
  )
  const positions: OldBroker['positions'] = new Map()
  const add = (topic: string, group: string, queueId: number, offset: number): void => {
    const readers = positions.get(topic) ?? new Map<string, Map<number, number>>()
    const offsets = readers.get(group) ?? new Map<number, number>()
    positions.set(topic, readers.set(group, offsets.set(queueId, offset)))
  }
  // While a group is online, RocketMQ's statistics hide the topics that it no longer subscribes to. Without these offsets,
  // the run after the consumers have stopped would need older messages than the earlier runs have copied.
  const all = await peer.json({ code: RequestCode.GET_ALL_CONSUMER_OFFSET }, ALL_OFFSETS, [
    ResponseCode.REQUEST_CODE_NOT_SUPPORTED,
    { offsetTable: {} },
  ])
  for (const [key, offsets] of Object.entries(all.offsetTable)) {
    const [topic = '', group = ''] = key.split('@')
    if (!groups.has(group)) continue
    for (const [queueId, offset] of Object.entries(offsets)) add(topic, group, Number(queueId), offset)
  }
  for (const consumerGroup of groups.keys()) {
    const { offsetTable } = await peer.json(
      { code: RequestCode.GET_CONSUME_STATS, fields: { consumerGroup } },
      CONSUME_STATS,
    )
    for (const [{ topic, queueId }, { consumerOffset }] of offsetTable)
      add(topic, consumerGroup, queueId, consumerOffset)
  }
  return {
    cluster,
    name,
    ...(await settingsOf(peer)),
    peer,
    topics: new Map(Object.entries(topics.topicConfigTable)),
    staticTopics: Object.keys(topics.topicQueueMappingDetailMap ?? {}),
    groups,
    positions,
  }
}
