/** What `topic create` and `topic describe` print. */
import { TOPIC_RULES } from '../../base/attributes/topic.ts'
import { extentOf, presentCount } from '../../base/gaps.ts'
import {
  LITE_EMPTY_MS,
  LITE_IDLE_MS,
  LITE_SUBSCRIPTION_QUOTA,
  LITE_TOPICS_PER_TOPIC_MAX,
} from '../../base/limits.ts'
import { MESSAGE_TYPE_LITE, MESSAGE_TYPE_PRIORITY, messageTypeName } from '../../broker/api/catalog.ts'
import type { QueueStatus, TopicDescription, TopicUsage } from '../../rpc/generated/admin-types.ts'
import { attributeSentences } from '../options/attribute-options.ts'
import { bytesText, countText, durationText, listText, rateText } from '../../ops/format.ts'
import { terminalWidth } from './terminal.ts'
import { tableText } from './text-table.ts'
import { brokerGroupColumn } from '../clients/cluster-scope.ts'

/** Lite topics that `describe` prints; with --json there are more. */
const LITE_TOPICS_SHOWN_MAX = 50

const LITE_MAX = LITE_TOPICS_PER_TOPIC_MAX.toLocaleString('en')
const LITE_RULES = `A client can subscribe to at most ${LITE_SUBSCRIPTION_QUOTA.toLocaleString('en')} of them, unless its group sets another quota. An empty lite topic without subscribers is deleted after`
const USUAL_TIMES = `${durationText(LITE_EMPTY_MS)}, or ${durationText(LITE_IDLE_MS)} if a group read it`

/**
 * What `topic create` says, also of a topic that was there with the same settings, with what the queues stand for
 * where that depends on the type.
 */
export function readyText(name: string, type: string, queues: number): string {
  if (type === 'LITE') {
    return `Topic ${name} (LITE) is ready: up to ${LITE_MAX} lite topics by name, each created by its first message or subscriber.`
  }
  const ready = `Topic ${name} (${type}, ${countText(queues, 'queue')}) is ready`
  if (type !== 'PRIORITY') return `${ready}.`
  if (queues === 1) return `${ready}: with one queue all messages have the same priority.`
  return `${ready}: one for each priority, 0 to ${queues - 1} and above, the highest first.`
}

/** What `topic describe` shows. */
export function topicText(
  name: string,
  description: TopicDescription,
  forwardedTo: readonly string[] = [],
): string {
  const { summary, groups } = description
  const type = summary?.messageType ?? 0
  const held = summary?.heldMessages ?? 0
  const head = `Topic ${name} (${messageTypeName(type)}): ${countText((summary?.messageCount ?? 0) + held, 'message')} in`
  const readers = groups.length === 0 ? 'No consumer group reads it.' : `Read by ${listText(groups)}.`
  const forwards = forwardedTo.length === 0 ? [] : [`Forwarded to ${listText(forwardedTo)}.`]
  const facts =
    [...attributeSentences(TOPIC_RULES, summary), readers, ...forwards].join(' ') +
    heldLine(held) +
    unreadLines(description) +
    usageLine(summary?.usage)
  if (type === MESSAGE_TYPE_LITE) {
    const count = countText(description.liteTopicCount, 'lite topic')
    const expirationMs = summary?.liteExpirationMs ?? 0
    const time = expirationMs === 0 ? USUAL_TIMES : durationText(expirationMs)
    return `${head} ${count}, of ${LITE_MAX} at most. ${facts}\n${LITE_RULES} ${time}.${liteText(description)}`
  }
  const queues = countText(description.queues.length, 'queue')
  return `${head} ${queues}. ${facts}\n\n${queueTable(description.queues, type === MESSAGE_TYPE_PRIORITY)}`
}

function heldLine(held: number): string {
  return held === 0
    ? ''
    : `\nBelow the first offset, and only for the groups that have them in flight or parked: ${countText(held, 'message')}.`
}

function unreadLines({ awaitingFirstReader = 0, unmatchedMessages = 0 }: TopicDescription): string {
  return (
    (awaitingFirstReader > 0 ? `\nMessages that wait for a first reader: ${awaitingFirstReader}.` : '') +
    (unmatchedMessages > 0
      ? `\nMessages that matched no subscription and were released: ${unmatchedMessages}.`
      : '')
  )
}

function usageLine(usage: TopicUsage | undefined): string {
  if (usage === undefined) return ''
  const rates = `${rateText(usage.messagesPerSecond)} messages/s, ${bytesText(usage.bytesPerSecond)}/s`
  const kept =
    usage.keptBytes > 0
      ? `\nKept, with dead letters and overdue messages: ${bytesText(usage.keptBytes)}. While that stays, retention rewrites up to ${bytesText(usage.rewrittenBytesPerDay)} a day.`
      : ''
  return `\nStored: ${bytesText(usage.storedBytes)}. Sent in the last minute: ${rates}.${kept}`
}

function queueTable(queues: TopicDescription['queues'], byPriority: boolean): string {
  const last = Math.max(...queues.map(({ queueId }) => queueId))
  const priority = ({ queueId }: QueueStatus): string =>
    queueId === last ? `${queueId} and above` : String(queueId)
  const count = ({ redriven, heldMessages = 0, ...queue }: QueueStatus): string =>
    String(presentCount(extentOf(queue)) - (redriven?.offsets.length ?? 0) + heldMessages)
  const priorityColumn = { head: 'PRIORITY', worth: 9, right: true, cell: priority }
  return tableText(
    [
      ...brokerGroupColumn(queues),
      { head: 'QUEUE', worth: 9, right: true, cell: (queue) => String(queue.queueId) },
      ...(byPriority ? [priorityColumn] : []),
      { head: 'FIRST', worth: 8, right: true, cell: (queue) => String(queue.minOffset) },
      { head: 'NEXT', worth: 8, right: true, cell: (queue) => String(queue.nextOffset) },
      { head: 'MESSAGES', worth: 8, right: true, cell: count },
    ],
    queues,
    terminalWidth(),
  )
}

function liteText({ liteTopics, liteTopicCount }: TopicDescription): string {
  if (liteTopicCount === 0) return ''
  const shown = liteTopics.slice(0, LITE_TOPICS_SHOWN_MAX)
  const rows = tableText(
    [
      { head: 'LITE TOPIC', worth: 9, cell: (lite) => lite.name },
      {
        head: 'MESSAGES',
        worth: 8,
        right: true,
        cell: (lite) => String(presentCount(extentOf(lite)) + (lite.heldMessages ?? 0)),
      },
      { head: 'SUBSCRIBERS', worth: 7, right: true, cell: (lite) => String(lite.subscribers) },
      { head: 'QUEUE', worth: 5, right: true, cell: (lite) => String(lite.queueId) },
      { head: 'MADE', worth: 1, cell: (lite) => new Date(lite.createdMs).toISOString() },
    ],
    shown,
    terminalWidth(),
  )
  const more =
    liteTopicCount > shown.length ? `\n${liteTopicCount - shown.length} more with fewer messages.` : ''
  return `\n\n${rows}${more}`
}
