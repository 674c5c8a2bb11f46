/**
 * Warns, on the leader, of large backlogs that nothing consumes. A kept one will stop the senders. Any other can be lost as soon as it
 * is overdue, which is too late for `overdue-holders.ts`. Reads only memory.
 */
import type { Problem } from '../../../base/health/problems.ts'
import { countText } from '../../../base/text/count-text.ts'
import { remedyFor } from '../../../base/text/holder-remedy.ts'
import { shellWord } from '../../../base/text/shell-word.ts'
import { HOUR_MS } from '../../../base/units.ts'
import {
  awaitingFirstReader,
  isBroadcasting,
  messageCountOf,
  subscriptionSummary,
} from '../../../broker/api/catalog.ts'
import { type Broker, type Holder, subscriber } from '../../../broker/api/lifecycle.ts'
import { NEVER, type TopicView } from '../../../broker/api/state.ts'
import { namesOf } from './overdue-holders.ts'

/** Under a size limit, this share of the quota is the least that absent holders may keep. */
const IDLE_BACKLOG_PERCENT_MIN = 25
/** Twice the interval at which a poll that finds nothing is recorded. */
const UNUSED_SUBSCRIPTION_MS = 2 * HOUR_MS
const NAMED_PER_TOPIC_MAX = 5

export function idleBacklogWarnings(broker: Broker): Problem[] {
  const { machine: view, room, retention } = broker
  const bytesMin = (room.quotaBytes * IDLE_BACKLOG_PERCENT_MIN) / 100
  const large = [...view.topics()].filter(({ id }) => view.storedBytes(id) >= bytesMin)
  if (bytesMin <= 0 || large.length === 0) return []
  const source = { view, keeping: retention.kept.releaseCheck().keeping, now: broker.storeTime() }
  return large.flatMap((topic) => warningsOf(broker, source, topic))
}

/** A backlog's size is estimated from the average size of the topic's messages. */
function warningsOf(
  broker: Broker,
  source: Parameters<typeof subscriptionSummary>[0],
  topic: TopicView,
): Problem[] {
  const { room, receivers } = broker
  const { view, keeping, now } = source
  const readers = keeping.of(topic)
  const bytesMax = readers === undefined ? Infinity : (room.kept.byTopic.get(readers.payer) ?? 0)
  const messageBytes = view.storedBytes(topic.id) / Math.max(1, messageCountOf(view, topic))
  const percentOf = (count: number): number =>
    Math.floor((100 * Math.min(bytesMax, count * messageBytes)) / room.quotaBytes)
  const awaited = readers === undefined ? 0 : percentOf(awaitingFirstReader(view, readers))
  const warnings = awaited >= IDLE_BACKLOG_PERCENT_MIN ? [firstReaderWarning(topic.name, awaited)] : []
  for (const group of readers?.groups ?? keeping.groupsOf(topic)) {
    if (warnings.length >= NAMED_PER_TOPIC_MAX) break
    const subscription = group.subscriptions.byTopicId.get(topic.id)
    if (subscription === undefined || (readers === undefined && isBroadcasting(group))) continue
    const holder = subscriber(view, group, topic)
    const { usedAt } = subscription.fields
    const isIdle =
      readers === undefined
        ? isHalfAbsent(broker, holder)
        : usedAt === 0 || now - usedAt >= UNUSED_SUBSCRIPTION_MS
    if (!isIdle) continue
    const { backlog, inUse, inFlight } = subscriptionSummary(source, group, subscription)
    const percent = percentOf(backlog)
    if (percent < IDLE_BACKLOG_PERCENT_MIN) continue
    // A pull consumer that stores its own offsets shows no progress, so only messages in flight prove that a reader is stuck.
    const isStuck = readers === undefined && inFlight > 0
    if (!isStuck && (inUse || receivers.isWaiting(group.id, topic.id))) continue
    const since = usedAt === 0 ? 'yet' : `for ${Math.floor((now - usedAt) / HOUR_MS)} hours`
    const state =
      readers === undefined
        ? `makes no progress in topic "${topic.name}" in this broker group, so it can lose its backlog of ${countText(backlog, 'message')} when space is short`
        : `has not read topic "${topic.name}" in this broker group ${since}, and its backlog holds about ${percent}% of the quota for kept data`
    const { text, command } = remedyFor(namesOf(view, holder))
    warnings.push({
      code: 'subscription-unused',
      topic: topic.name,
      consumerGroup: group.name,
      text: `consumer group "${group.name}" ${state}: ${text} (dledger-cli ${command})`,
    })
  }
  return warnings
}

/** Whether half of the time has passed after which a holder without progress is absent. */
function isHalfAbsent({ retention, time }: Broker, { progressedAt }: Holder): boolean {
  const { absentSince } = retention.overdue.account
  return progressedAt === NEVER || progressedAt <= (absentSince + time.timeWithLeader()) / 2
}

function firstReaderWarning(topic: string, percent: number): Problem {
  return {
    code: 'first-reader-awaited',
    topic,
    text: `messages of topic "${topic}" that wait for a first reader hold about ${percent}% of the quota for kept data: consume them with a group that starts at the earliest message, or delete all messages of the topic (dledger-cli topic purge ${shellWord(topic)})`,
  }
}
