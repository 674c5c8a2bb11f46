/**
 * Tracks when a lite topic became idle and when it can be deleted. Deletion also removes the groups' positions, and a
 * group's new position would skip messages sent in the meantime. Lite topics with positions are therefore kept much
 * longer, unless their parent sets an expiration.
 */
import type { Millis } from '../../../base/brand.ts'
import {
  LITE_EMPTY_MS,
  LITE_IDLE_NEAR_LIMIT_MS,
  LITE_IDLE_MS,
  LITE_POSITIONS_MAX,
  LITE_TOPICS_MAX,
  LITE_TOPICS_PER_TOPIC_MAX,
} from '../../../base/limits.ts'
import type { QueueNumber, TopicId } from '../primitives.ts'
import { noteWork } from '../fifo/lane-updates.ts'
import { LEGACY_LITE } from './legacy.ts'
import type { LiteSubscription, LiteTopic } from './lite-topics.ts'
import type { MachineState } from '../state.ts'

/** Changes the lite topics of a subscription. Those that it leaves may become idle. */
export function changeQueues(
  state: MachineState,
  subscription: LiteSubscription,
  queues: ReadonlySet<QueueNumber>,
): void {
  const before = subscription.queues
  state.lite.setQueues(subscription, queues)
  for (const queue of queues) if (!before.has(queue)) countReaders(state, subscription, queue, 1)
  for (const queue of before) {
    const lite = queues.has(queue) ? undefined : state.lite.byQueue.get(queue)
    if (lite === undefined) continue
    countReaders(state, subscription, queue, -1)
    noteIdle(state, lite)
  }
}

/** Only a lite topic with readers counts as work. A position that is created later counts its readers itself. */
function countReaders(
  { lite }: MachineState,
  { groupId }: LiteSubscription,
  queue: QueueNumber,
  change: number,
): void {
  const consumer = lite.byQueue.get(queue)?.positions.get(groupId)
  if (consumer === undefined) return
  consumer.readers += change
  noteWork(consumer)
}

/** Called when a lite topic has lost a subscriber or messages. If it has neither left, its idle time starts now. */
export function noteIdle(state: MachineState, lite: LiteTopic): void {
  if (LEGACY_LITE[state.level]?.omitsIdleTime) return
  if (!isEmpty(lite) || lite.idleSince === state.now) return
  lite.idleSince = state.now
  state.rows.touch(lite)
}

/** Whether a lite topic can be deleted. */
export function isUnused(state: MachineState, lite: LiteTopic, now: Millis): boolean {
  if (!isEmpty(lite)) return false
  for (const { inFlight, parked } of lite.positions.values()) if (inFlight.size + parked > 0) return false
  const expiresAt = LEGACY_LITE[state.level]?.expiresAt?.(lite) ?? lite.idleSince + idleTimeoutMs(state, lite)
  return expiresAt <= now
}

function isEmpty({ source, subscribers }: LiteTopic): boolean {
  return subscribers === 0 && source.minOffset === source.nextOffset
}

/** Whether a parent, or the broker group, has used half of a limit of lite topics. */
export function isNearLiteLimit({ lite }: MachineState, topicId: TopicId): boolean {
  return (
    lite.of(topicId).size > LITE_TOPICS_PER_TOPIC_MAX / 2 ||
    lite.byQueue.size > LITE_TOPICS_MAX / 2 ||
    lite.positions > LITE_POSITIONS_MAX / 2
  )
}

function idleTimeoutMs(state: MachineState, { positions, topicId }: LiteTopic): number {
  const expirationMs = state.topics.byId.get(topicId)?.liteExpirationMs ?? 0
  // A wildcard group misses nothing, because it gets a new position when the lite topic is created again.
  const hasPosition = [...positions.values()].some(({ group }) => !group.isWildcard)
  if (expirationMs === 0 && !hasPosition) return LITE_EMPTY_MS
  const idleMs = expirationMs === 0 ? LITE_IDLE_MS : expirationMs
  return isNearLiteLimit(state, topicId) ? Math.min(idleMs, LITE_IDLE_NEAR_LIMIT_MS) : idleMs
}
