/** The views of one topic and of one consumer group. */
import { z } from 'zod'
import { BrokerError } from '../../../../base/errors.ts'
import { extentOf, presentCount } from '../../../../base/gaps.ts'
import type {
  GroupDescription,
  GroupQueueStatus,
  TopicDescription,
} from '../../../../rpc/generated/admin-types.ts'
import type { Rpc, View } from '../../api.ts'
import { type Lag, lagOf, totalLag } from './lag.ts'
import { choice, gapsOf, NAME, PAGING, pageOf, type SortKey } from './paging.ts'

/** The lag of a topic is the sum of one page of its subscriptions, so it is unknown beyond this many. */
const LAG_GROUPS_MAX = 1_000

const TOPIC = z.object({ ...PAGING, name: NAME })

/** A topic with one page of its queues, which for a LITE topic are its lite topics. */
export const topicView = {
  name: 'topic' as const,
  request: TOPIC,
  async run(rpc, request, signal) {
    const topic = await rpc.call(
      'dledger.v1.Admin/DescribeTopic',
      { name: request.name, withUsage: true },
      signal,
    )
    const { summary, placement, liteTopicCount } = topic
    if (summary === null) throw new BrokerError('TOPIC_NOT_FOUND', `topic "${request.name}" does not exist`)
    const search = request.search.toLowerCase()
    const liteTopics = topic.liteTopics.filter(({ name }) => name.toLowerCase().includes(search))
    return {
      summary,
      placement,
      groupCount: topic.groups.length,
      lag: await topicLag(rpc, request.name, topic, signal),
      awaitingFirstReader: topic.awaitingFirstReader ?? 0,
      unmatchedMessages: topic.unmatchedMessages ?? 0,
      queues: pageOf(
        topic.queues,
        request,
        (one) => one.brokerGroup ?? '',
        (one) => one.queueId,
      ),
      liteTopics: pageOf(
        liteTopics,
        request,
        (one) => -presentCount(extentOf(one)),
        (one) => one.name,
      ),
      liteTopicsListed: topic.liteTopics.length,
      liteTopicCount,
      gaps: gapsOf([topic.coverage]),
    }
  },
} satisfies View<z.output<typeof TOPIC>>

/** One page of the groups that consume a topic. `lag` is `null` for a group that the user may list but not describe. */
export const topicGroupsView = {
  name: 'topic-groups' as const,
  request: TOPIC,
  async run(rpc, request, signal) {
    const topic = await rpc.call('dledger.v1.Admin/DescribeTopic', { name: request.name }, signal)
    const search = request.search.toLowerCase()
    const page = pageOf(
      topic.groups.filter((name) => name.toLowerCase().includes(search)),
      request,
      (name) => name,
    )
    const brokerGroups = topic.coverage?.brokerGroups
    const rows: { readonly name: string; readonly lag: Lag | null }[] = []
    const coverages = [topic.coverage]
    for (const name of page.rows) {
      const described = rpc.call(
        'dledger.v1.Admin/DescribeGroup',
        { name, withBacklog: true, brokerGroups },
        signal,
      )
      const group = await described.catch(nullIf('FORBIDDEN', 'GROUP_NOT_FOUND'))
      rows.push({ name, lag: group && totalLag(queuesIn(request.name, name, group)) })
      coverages.push(group?.coverage)
    }
    return { ...page, rows, gaps: gapsOf(coverages) }
  },
} satisfies View<z.output<typeof TOPIC>>

/** One page of the forwards from and to a topic. */
export const topicForwardsView = {
  name: 'topic-forwards' as const,
  request: TOPIC,
  async run(rpc, request, signal) {
    const { forwards, coverage } = await rpc.call('dledger.v1.Admin/ListForwards', {}, signal)
    const listed = forwards.filter(({ from, to }) => from === request.name || to === request.name)
    return {
      ...pageOf(
        listed,
        request,
        (one) => one.from,
        (one) => one.to,
      ),
      gaps: gapsOf([coverage]),
    }
  },
} satisfies View<z.output<typeof TOPIC>>

const GROUP = z.object({
  ...PAGING,
  name: NAME,
  sort: choice(['topic', 'lag', 'age']),
  /** Only the queues of this topic. */
  topic: NAME.default(''),
})

const LAG_KEYS: Record<z.output<typeof GROUP>['sort'], SortKey<Lag & { readonly topic: string }>> = {
  topic: (row) => row.topic,
  lag: (row) => row.lag,
  age: (row) => row.lagMs ?? -1,
}

/** A consumer group with its lag in total, and one page of it by topic and by queue. */
export const groupView = {
  name: 'group' as const,
  request: GROUP,
  async run(rpc, request, signal) {
    const { name } = request
    const group = await rpc.call('dledger.v1.Admin/DescribeGroup', { name, withBacklog: true }, signal)
    const { summary, losses } = group
    if (summary === null) throw new BrokerError('GROUP_NOT_FOUND', `consumer group "${name}" does not exist`)
    const byTopic = new Map<string, GroupQueueStatus[]>()
    for (const queue of group.queues) {
      if (byTopic.get(queue.topic)?.push(queue) === undefined) byTopic.set(queue.topic, [queue])
    }
    const topics = [...byTopic].map(([topic, all]) => ({ topic, queueCount: all.length, ...totalLag(all) }))
    const listed = request.topic === '' ? group.queues : (byTopic.get(request.topic) ?? [])
    const queues = listed.map((queue) => ({ ...queue, ...lagOf(queue) }))
    const key = LAG_KEYS[request.sort]
    const total = totalLag(group.queues)
    // The description lists a limited number of lite topics, but its summary counts all of them.
    const unlisted = summary.lag - total.lag
    return {
      summary,
      losses,
      total,
      unlisted,
      consumedPerSecond: await consumeRate(rpc, name, group, signal),
      dead: await deadLetterCount(rpc, name, group, signal),
      topics: pageOf(topics, request, key, LAG_KEYS.topic),
      queues: pageOf(queues, request, key, LAG_KEYS.topic),
      gaps: gapsOf([group.coverage]),
    }
  },
} satisfies View<z.output<typeof GROUP>>

/** The queues of a consumer group in a topic and in its retry topic. */
function queuesIn(topic: string, group: string, { queues }: GroupDescription): GroupQueueStatus[] {
  return queues.filter((one) => one.topic === topic || one.topic === `%RETRY%${group}+${topic}`)
}

/** The total lag in a topic of the consumer groups that the user may list. `null` if any part of it is unknown. */
async function topicLag(
  rpc: Rpc,
  topic: string,
  { coverage }: TopicDescription,
  signal: AbortSignal,
): Promise<number | null> {
  if (coverage?.missing.length) return null
  const request = { topic, limit: LAG_GROUPS_MAX, brokerGroups: coverage?.brokerGroups }
  const list = await rpc.call('dledger.v1.Admin/ListSubscriptions', request, signal).catch(nullIfRefused)
  if (list === null || list.next !== '' || list.coverage?.missing.length) return null
  return list.subscriptions.reduce((lag, { backlog }) => lag + backlog, 0)
}

/** Messages per second over the last minute, which only the list of groups reports. `null` if any part is unknown. */
async function consumeRate(
  rpc: Rpc,
  name: string,
  { coverage }: GroupDescription,
  signal: AbortSignal,
): Promise<number | null> {
  if (coverage?.missing.length) return null
  const request = { names: { contains: name }, withUsage: true, brokerGroups: coverage?.brokerGroups }
  const list = await rpc.call('dledger.v1.Admin/ListGroups', request, signal).catch(nullIfRefused)
  if (list === null || list.coverage?.missing.length) return null
  return list.groups.find((one) => one.name === name)?.usage?.messagesPerSecond ?? null
}

/** A figure of a chart that cannot be read is a gap, and must not fail the page. */
function nullIfRefused(error: unknown): null {
  if (error instanceof BrokerError) return null
  throw error
}

/** `null` if the user may not describe the dead letter topic. */
async function deadLetterCount(
  rpc: Rpc,
  group: string,
  { coverage }: GroupDescription,
  signal: AbortSignal,
): Promise<number | null> {
  try {
    const request = { name: `%DLQ%${group}`, brokerGroups: coverage?.brokerGroups }
    return (await rpc.call('dledger.v1.Admin/DescribeTopic', request, signal)).summary?.messageCount ?? 0
  } catch (error) {
    if (error instanceof BrokerError && error.code === 'TOPIC_NOT_FOUND') return 0
    return nullIf('FORBIDDEN', 'INCOMPLETE')(error)
  }
}

function nullIf(...codes: readonly BrokerError['code'][]): (error: unknown) => null {
  return (error) => {
    if (error instanceof BrokerError && codes.includes(error.code)) return null
    throw error
  }
}
