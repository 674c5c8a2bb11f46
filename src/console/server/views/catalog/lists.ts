/**
 * The lists of topics and consumer groups. They are read one shard of names at a time, so that no call holds the event
 * loop for long, and paged here, after the guard has removed what the user may not see.
 */
import { setImmediate } from 'node:timers/promises'
import { z } from 'zod'
import { BrokerError } from '../../../../base/errors.ts'
import type {
  Coverage,
  GroupSummary,
  NameSelector,
  TopicSummary,
} from '../../../../rpc/generated/admin-types.ts'
import type { Rpc, View } from '../../api.ts'
import { choice, type Gaps, gapsOf, PAGING, pageOf, type SortKey } from './paging.ts'

const SHARD_COUNT = 16
const INTERNAL_TOPIC = /^(?:%DLQ%|%RETRY%|RMQ_SYS_)/

const TOPICS = z.object({
  ...PAGING,
  sort: choice(['name', 'type', 'queues', 'messages', 'size', 'rate', 'created']),
  /** Only topics of this `messageType`. */
  type: z.int().optional(),
  /** Whether dead letter, retry and system topics are listed. */
  internal: z.boolean().default(false),
})

const TOPIC_KEYS: Record<z.output<typeof TOPICS>['sort'], SortKey<TopicSummary>> = {
  name: (topic) => topic.name,
  type: (topic) => topic.messageType,
  queues: (topic) => topic.queueCount,
  messages: (topic) => topic.messageCount + (topic.heldMessages ?? 0),
  size: (topic) => topic.usage?.storedBytes ?? -1,
  rate: (topic) => topic.usage?.messagesPerSecond ?? -1,
  created: (topic) => topic.createdMs,
}

/** One page of topics. */
export const topicsView = {
  name: 'topics' as const,
  request: TOPICS,
  async run(rpc, request, signal) {
    const { items, gaps } = await readShards(request.search, async (scope) => {
      const { topics, coverage } = await rpc.call('dledger.v1.Admin/ListTopics', scope, signal)
      return { items: topics, coverage }
    })
    const ofType = items.filter(({ messageType }) => messageType === (request.type ?? messageType))
    const listed = request.internal ? ofType : ofType.filter(({ name }) => !INTERNAL_TOPIC.test(name))
    const page = pageOf(listed, request, TOPIC_KEYS[request.sort], TOPIC_KEYS.name)
    return { ...page, hidden: ofType.length - listed.length, gaps }
  },
} satisfies View<z.output<typeof TOPICS>>

export interface GroupRow extends GroupSummary {
  /** The connected consumers; absent if they are unknown or were not asked for. */
  readonly consumers?: number
}

const GROUPS = z.object({
  ...PAGING,
  sort: choice(['name', 'lag', 'inFlight', 'consumers', 'rate', 'dead', 'created']),
  withConsumers: z.boolean().default(false),
  filter: choice(['all', 'lagging', 'fifo', 'remoting']),
})

const GROUP_KEYS: Record<z.output<typeof GROUPS>['sort'], SortKey<GroupRow>> = {
  name: (group) => group.name,
  lag: (group) => group.lag,
  inFlight: (group) => group.inFlight,
  consumers: (group) => group.consumers ?? -1,
  rate: (group) => group.usage?.messagesPerSecond ?? -1,
  dead: (group) => group.usage?.deadLetters ?? -1,
  created: (group) => group.createdMs,
}

const GROUP_FILTERS: Record<z.output<typeof GROUPS>['filter'], (group: GroupSummary) => boolean> = {
  all: () => true,
  lagging: (group) => group.lag > 0,
  fifo: (group) => group.fifo,
  remoting: (group) => group.protocol === 'remoting',
}

/** One page of consumer groups, and the lag of all pages. `{ sort: 'lag', isDescending: true }` puts the largest lag first. */
export const groupsView = {
  name: 'groups' as const,
  request: GROUPS,
  async run(rpc, request, signal) {
    const { items, gaps } = await readShards(request.search, async (scope) => {
      const { groups, coverage } = await rpc.call('dledger.v1.Admin/ListGroups', scope, signal)
      return { items: groups, coverage }
    })
    const counts = request.withConsumers ? await consumerCounts(rpc, gaps, signal) : undefined
    const listed = items
      .filter(GROUP_FILTERS[request.filter])
      .map((group): GroupRow => (counts ? { ...group, consumers: counts.get(group.name) ?? 0 } : group))
    const lag = listed.reduce((sum, group) => sum + group.lag, 0)
    return { ...pageOf(listed, request, GROUP_KEYS[request.sort], GROUP_KEYS.name), lag, gaps }
  },
} satisfies View<z.output<typeof GROUPS>>

/** By consumer group. `undefined` if the user may not list the clients of the cluster, or they cannot be listed now. */
async function consumerCounts(
  rpc: Rpc,
  { brokerGroups: asked, missing }: Gaps,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, number> | undefined> {
  const brokerGroups = asked.filter((name) => !missing.some(({ brokerGroup }) => brokerGroup === name))
  try {
    const { clients, omitted } = await rpc.call(
      'dledger.v1.Clients/List',
      { brokerGroups, role: 'grouped' },
      signal,
    )
    // A client can be connected to several members.
    const ids = new Map<string, Set<string>>()
    for (const { kind, group, clientId } of clients) {
      if (kind !== 'producer') ids.set(group, (ids.get(group) ?? new Set<string>()).add(clientId))
    }
    const counts = new Map(Array.from(ids, ([group, { size }]) => [group, size]))
    for (const { group, count } of omitted) counts.set(group, (counts.get(group) ?? 0) + count)
    return counts
  } catch (error) {
    if (error instanceof BrokerError) return undefined
    throw error
  }
}

interface ShardScope {
  readonly withUsage: true
  readonly names: NameSelector
  readonly brokerGroups: readonly string[]
}

async function readShards<Item>(
  contains: string,
  read: (
    scope: ShardScope,
  ) => Promise<{ readonly items: readonly Item[]; readonly coverage: Coverage | undefined }>,
): Promise<{ readonly items: readonly Item[]; readonly gaps: Gaps }> {
  const items: Item[] = []
  const coverages: (Coverage | undefined)[] = []
  for (let shard = 0; shard < SHARD_COUNT; shard++) {
    // A broker group that failed is not asked again, so its timeout is paid once.
    const brokerGroups = coverages.at(-1)?.brokerGroups ?? []
    const part = await read({
      names: { contains, shard, shardCount: SHARD_COUNT },
      brokerGroups,
      withUsage: true,
    })
    items.push(...part.items)
    coverages.push(part.coverage)
    await setImmediate()
  }
  return { items, gaps: gapsOf(coverages) }
}
