/** Warns, on the leader, of kept messages that hold much of the quota and that nothing consumes. Reads only memory. */
import type { Problem } from '../../../base/health/problems.ts'
import { shellWord } from '../../../base/text/shell-word.ts'
import { HOUR_MS } from '../../../base/units.ts'
import { awaitingFirstReader, messageCountOf, subscriptionSummary } from '../../../broker/api/catalog.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { GroupView, MachineView, TopicView } from '../../../broker/api/state.ts'

const IDLE_BACKLOG_PERCENT_MIN = 25
/** Twice the interval at which a poll that finds nothing is recorded. */
const UNUSED_SUBSCRIPTION_MS = 2 * HOUR_MS
const NAMED_PER_TOPIC_MAX = 5

export function idleBacklogWarnings(broker: Broker): Problem[] {
  const { machine: view, room, retention } = broker
  const bytesMin = (room.quotaBytes * IDLE_BACKLOG_PERCENT_MIN) / 100
  if (bytesMin <= 0 || room.kept.total < bytesMin) return []
  const source = { view, keeping: retention.kept.releaseCheck().keeping, now: broker.storeTime() }
  return [...view.topics()]
    .filter(({ id }) => view.storedBytes(id) >= bytesMin)
    .flatMap((topic) => warningsOf(broker, source, topic))
}

/** A backlog's size is estimated from the average size of the topic's messages. */
function warningsOf(
  { room, receivers }: Broker,
  source: Parameters<typeof subscriptionSummary>[0],
  topic: TopicView,
): Problem[] {
  const { view, keeping, now } = source
  const readers = keeping.of(topic)
  if (readers === undefined) return []
  const keptBytes = room.kept.byTopic.get(readers.payer) ?? 0
  const messageBytes = view.storedBytes(topic.id) / Math.max(1, messageCountOf(view, topic))
  const percentOf = (count: number): number =>
    Math.floor((100 * Math.min(keptBytes, count * messageBytes)) / room.quotaBytes)
  const awaited = percentOf(awaitingFirstReader(view, readers))
  const warnings = awaited >= IDLE_BACKLOG_PERCENT_MIN ? [firstReaderWarning(topic.name, awaited)] : []
  for (const group of readers.groups) {
    if (warnings.length >= NAMED_PER_TOPIC_MAX) break
    const subscription = group.subscriptions.byTopicId.get(topic.id)
    if (subscription === undefined) continue
    const { usedAt } = subscription.fields
    if (usedAt > 0 && now - usedAt < UNUSED_SUBSCRIPTION_MS) continue
    const { backlog, inUse } = subscriptionSummary(source, group, subscription)
    if (percentOf(backlog) < IDLE_BACKLOG_PERCENT_MIN || inUse || receivers.isWaiting(group.id, topic.id))
      continue
    const since = usedAt === 0 ? 'yet' : `for ${Math.floor((now - usedAt) / HOUR_MS)} hours`
    warnings.push({
      code: 'subscription-unused',
      topic: topic.name,
      consumerGroup: group.name,
      text: `consumer group "${group.name}" has not read topic "${topic.name}" in this broker group ${since}, and its backlog holds about ${percentOf(backlog)}% of the quota for kept data: start its consumers, or ${remedy(view, group, topic.name)}`,
    })
  }
  return warnings
}

function firstReaderWarning(topic: string, percent: number): Problem {
  return {
    code: 'first-reader-awaited',
    topic,
    text: `messages of topic "${topic}" that wait for a first reader hold about ${percent}% of the quota for kept data: consume them with a group that starts at the earliest message, or delete all messages of the topic (dledger-cli topic purge ${shellWord(topic)})`,
  }
}

function remedy({ amqp }: MachineView, { id, name }: GroupView, topic: string): string {
  const durable = amqp.byGroup.get(id)
  if (durable !== undefined)
    return `delete the subscription (dledger-cli amqp subscription delete ${durable.id})`
  if (amqp.reserves(name)) return `purge the queue (dledger-cli topic purge ${shellWord(topic)})`
  const names = `${shellWord(name)} ${shellWord(topic)}`
  const deletion = `delete the subscription (dledger-cli subscription delete ${names})`
  return `${deletion}, or set it to keep nothing (dledger-cli subscription update ${names} --no-keep-unconsumed)`
}
