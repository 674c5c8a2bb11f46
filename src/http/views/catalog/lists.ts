/**
 * The lists of topics and consumer groups. They are read one shard of names at a time, so that no call holds the event
 * loop for long, and paged here, after the guard has removed what the user may not see.
 */
import { setImmediate } from 'node:timers/promises'
import { z } from 'zod'
import type {
  Coverage,
  GroupSummary,
  NameSelector,
  TopicSummary,
} from '../../../rpc/generated/admin-types.ts'
import type { View } from '../../api.ts'
import { choice, type Gaps, gapsOf, PAGING, pageOf, type SortKey } from './paging.ts'

const SHARD_COUNT = 16
const INTERNAL_TOPIC = /^(?:%DLQ%|%RETRY%|RMQ_SYS_)/

const TOPICS = z.object({
  ...PAGING,
  sort: choice(['name', 'type', 'queues', 'messages', 'created']),
  /** Only topics of this `messageType`. */
  type: z.int().optional(),
  /** Whether dead letter, retry and system topics are listed. */
  internal: z.boolean().default(false),
})

const TOPIC_KEYS: Record<z.output<typeof TOPICS>['sort'], SortKey<TopicSummary>> = {
  name: (topic) => topic.name,
  type: (topic) => topic.messageType,
  queues: (topic) => topic.queueCount,
  messages: (topic) => topic.messageCount,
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

const GROUPS = z.object({
  ...PAGING,
  sort: choice(['name', 'lag', 'inFlight', 'created']),
  filter: choice(['all', 'lagging', 'fifo', 'remoting']),
})

const GROUP_KEYS: Record<z.output<typeof GROUPS>['sort'], SortKey<GroupSummary>> = {
  name: (group) => group.name,
  lag: (group) => group.lag,
  inFlight: (group) => group.inFlight,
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
    const listed = items.filter(GROUP_FILTERS[request.filter])
    const lag = listed.reduce((sum, group) => sum + group.lag, 0)
    return { ...pageOf(listed, request, GROUP_KEYS[request.sort], GROUP_KEYS.name), lag, gaps }
  },
} satisfies View<z.output<typeof GROUPS>>

interface ShardScope {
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
    const part = await read({ names: { contains, shard, shardCount: SHARD_COUNT }, brokerGroups })
    items.push(...part.items)
    coverages.push(part.coverage)
    await setImmediate()
  }
  return { items, gaps: gapsOf(coverages) }
}
