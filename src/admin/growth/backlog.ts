/** What a group still holds for consumers, and would be lost with it. */
import { allQueuesOf } from '../../broker/catalog/topic-queues.ts'
import { queueLag } from '../../broker/consume/group-lags.ts'
import { isRetryTopic } from '../../broker/machine/catalog/topics.ts'
import { isDeadLetterTopic } from '../../broker/machine/index.ts'
import type { MachineView, QueueView, TopicView } from '../../broker/machine/view.ts'
import type { GroupBacklog, TopicBacklog } from '../../rpc/generated/cluster-types.ts'
import type { TopicReaders } from './steps.ts'

const LARGEST_MAX = 10

/** The consumer groups that receive or pull from each topic of this group. */
export function readersIn(view: MachineView): TopicReaders[] {
  const readers: TopicReaders[] = []
  for (const group of view.groups()) {
    const pulled = [...view.pullQueues(group.id)].flatMap((number) => view.queue(number)?.topicId ?? [])
    for (const id of new Set([...group.topics, ...pulled])) {
      const topic = view.topicById(id)?.name
      if (topic !== undefined) readers.push({ topic, consumerGroups: [group.name] })
    }
  }
  return [...readersByTopic(readers)].map(([topic, names]) => ({ topic, consumerGroups: [...names] }))
}

/** Merges lists of readers. */
export function readersByTopic(readers: readonly TopicReaders[]): Map<string, Set<string>> {
  const byTopic = new Map<string, Set<string>>()
  for (const { topic, consumerGroups } of readers) {
    const names = byTopic.get(topic) ?? new Set()
    for (const name of consumerGroups) names.add(name)
    byTopic.set(topic, names)
  }
  return byTopic
}

/** A message counts until every reader of its topic in the cluster has consumed it. Without a reader, it always counts. */
export function backlogOf(view: MachineView, clusterReaders: readonly TopicReaders[]): GroupBacklog {
  const readers = readersByTopic([...readersIn(view), ...clusterReaders])
  const parts = [...view.topics()].flatMap((topic) =>
    topicBacklog(view, topic, [...(readers.get(topic.name) ?? [])]),
  )
  const sumOf = (isDead: boolean): number =>
    sum(parts.filter(({ topic }) => isDeadLetterTopic(topic) === isDead).map(({ messages }) => messages))
  const forwards = [...view.forwards()].flatMap((forward) =>
    queuesOf(view, view.topicById(forward.from)).map(
      ({ queue, minOffset, nextOffset }) => nextOffset - Math.max(forward.place(queue), minOffset),
    ),
  )
  return {
    messages: sumOf(false),
    timers: view.timers.count,
    transactions: view.transactionCounts.open,
    deadLetters: sumOf(true),
    forwards: sum(forwards),
    largest: parts.sort((a, b) => b.messages - a.messages).slice(0, LARGEST_MAX),
  }
}

/** The non-zero counts of a backlog, such as `3 unconsumed messages`. Empty if nothing is left. */
export function backlogPhrases(backlog: GroupBacklog): string[] {
  const counts: readonly (readonly [count: number, what: string])[] = [
    [backlog.messages, 'unconsumed message'],
    [backlog.timers, 'delayed message'],
    [backlog.transactions, 'open transaction'],
    [backlog.deadLetters, 'dead letter'],
    [backlog.forwards, 'unforwarded message'],
  ]
  return counts
    .filter(([count]) => count > 0)
    .map(([count, what]) => `${count} ${what}${count === 1 ? '' : 's'}`)
}

function topicBacklog(view: MachineView, topic: TopicView, readers: readonly string[]): TopicBacklog[] {
  const queues = queuesOf(view, topic)
  const stored = ({ minOffset, nextOffset }: QueueView): number => nextOffset - minOffset
  const lagOf = (name: string): number => {
    const id = view.group(name)?.id
    return sum(
      queues.map(
        (queue) => (id === undefined ? undefined : queueLag(view, id, queue.queue)) ?? stored(queue),
      ),
    )
  }
  // A forward reads its topic, and a retry topic without its consumer group is never read again.
  const isSettled = isRetryTopic(topic.name) || [...view.forwards()].some(({ from }) => from === topic.id)
  const parts =
    readers.length > 0 || isSettled
      ? readers.map((consumerGroup) => ({ consumerGroup, messages: lagOf(consumerGroup) }))
      : [{ consumerGroup: '', messages: sum(queues.map(stored)) }]
  return parts.filter(({ messages }) => messages > 0).map((part) => ({ topic: topic.name, ...part }))
}

function queuesOf(view: MachineView, topic: TopicView | undefined): QueueView[] {
  return topic === undefined
    ? []
    : [...allQueuesOf(view, topic)].flatMap((number) => view.queue(number) ?? [])
}

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0)
}
