/** Applies the commands for lite topics. The leader resolved names to queues; `apply` checks that these still exist. */
import { fitsShare } from '../../../base/access/fair-share.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import {
  LITE_LEASE_MS,
  LITE_POSITIONS_MAX,
  LITE_SUBSCRIBED_MAX,
  LITE_SUBSCRIPTION_SLACK,
  LITE_TOPICS_MAX,
  LITE_TOPICS_PER_TOPIC_MAX,
} from '../../../base/limits.ts'
import { unreachable } from '../../../base/assert.ts'
import { startOfNewest } from '../../../base/gaps.ts'
import { REQUEST_KINDS } from '../dedupe/request-window.ts'
import { LEGACY_CLAIMS } from '../consume/legacy.ts'
import { LEGACY_LITE } from './legacy.ts'
import type { QueueNumber } from '../primitives.ts'
import type { Refused, Reply } from '../commands.ts'
import { Queue } from '../queue/consume-queue.ts'
import { isRoomForQueues } from '../catalog/catalog-commands.ts'
import { attributesOf, overQuotaText } from '../catalog/group-policy.ts'
import type { Group } from '../catalog/groups.ts'
import type { DropLite, LiteStart, OpenLite, SyncLite } from './lite-commands.ts'
import { changeQueues, isUnused } from './lite-idle.ts'
import { addLitePosition, endLiteTopic, endSubscription } from './lite-cursors.ts'
import { liteQueueId } from './lite-queue-id.ts'
import { liteKeyOf, LiteSubscription, LiteTopic } from './lite-topics.ts'
import { fitsWildcardPositions, wildcardsOf } from './wildcards.ts'
import { resetPullOffset } from '../consume/offsets/reset-offsets.ts'
import { DONE, keyText, type MachineState, refused } from '../state.ts'
import { MESSAGE_TYPE_LITE } from '../catalog/topics.ts'
import { restartPositions } from '../consume/offsets/restart-positions.ts'

const CHANGED: Reply = { type: 'changedMeanwhile' }
const OLDEST: LiteStart = { from: 'min' }

/** Creates the lite topics that are missing. */
export function openLite(state: MachineState, { topicId, names }: OpenLite): Reply {
  const topic = state.topics.byId.get(topicId)
  if (topic === undefined) return refused('TOPIC_NOT_FOUND', `topic ${topicId} does not exist`)
  if (topic.messageType !== MESSAGE_TYPE_LITE) {
    return refused('ILLEGAL_TOPIC', `topic ${topic.name} has no lite topics`)
  }
  // Keyed by hash, because the list may contain the same name twice or two names with the same hash.
  const missing = new Map<number, string>()
  for (const name of names) {
    const key = liteKeyOf(name)
    const known = state.lite.find(topicId, key)
    if ((known?.name ?? missing.get(key) ?? name) !== name) {
      return refused(
        'ILLEGAL_LITE_TOPIC',
        `lite topic ${name} has the hash of another one: choose another name`,
      )
    }
    if (known === undefined) missing.set(key, name)
  }
  const mine = state.lite.of(topicId).size + missing.size
  const all = state.lite.byQueue.size + missing.size
  const demand = { capacity: LITE_TOPICS_MAX, total: state.lite.byQueue.size, growth: missing.size }
  const fits = LEGACY_LITE[state.level]?.fitsShare ?? fitsShare
  const isOverShare = missing.size > 0 && !fits(demand, state.lite.of(topicId).size)
  if (isOverShare || mine > LITE_TOPICS_PER_TOPIC_MAX || all > LITE_TOPICS_MAX || !isRoomForQueues(state)) {
    return refused('LITE_TOPIC_QUOTA', `topic ${topic.name} has too many lite topics`)
  }
  const wildcards = wildcardsOf(state, topic)
  if (!fitsWildcardPositions(state, topic, wildcards.length * missing.size)) {
    const text = `the wildcard groups of topic ${topic.name} have too many positions for another lite topic`
    return refused('LITE_TOPIC_QUOTA', text)
  }
  for (const name of missing.values()) {
    const number = state.takeQueueNumber()
    const queue = new Queue(number, topicId, liteQueueId(number))
    const lite = new LiteTopic(name, queue, state.now)
    state.topics.addQueue(queue)
    state.lite.add(lite)
    state.rows.touch(queue)
    state.rows.touch(lite)
    for (const group of wildcards) addLitePosition(state, group, lite, queue.minOffset)
  }
  return DONE
}

/**
 * Changes a client's subscription. A group that is new to a lite topic begins at `start`. Without `start` it begins at
 * its entry in `newPositions`, and without one at the end, unless its start policy is `earliest`.
 */
export function syncLite(state: MachineState, command: SyncLite): Reply {
  const kind = REQUEST_KINDS.syncLite
  if (state.requests.find(command.request, kind, state.timeWithLeader) >= 0) return DONE
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
  const isBound = group.topics.includes(command.topicId)
  if (!isBound || state.topics.byId.get(command.topicId)?.messageType !== MESSAGE_TYPE_LITE) {
    return refused('ILLEGAL_TOPIC', `group ${group.name} does not read the lite topics of this topic`)
  }
  if (group.isWildcard) return addWildcardPositions(state, group, command)
  const client = keyText(command.client)
  const known = state.lite.subscription(group.id, client)
  if (command.action === 'leave') {
    if (known !== undefined) endSubscription(state, known)
    state.requests.rememberDone(command.request, kind, state.timeWithLeader)
    return DONE
  }
  if (command.version > 0 && known !== undefined && command.version < known.version) return DONE
  const topics: LiteTopic[] = []
  for (const queue of command.queues) {
    const lite = state.lite.byQueue.get(queue)
    if (lite?.topicId !== command.topicId) return CHANGED
    if (command.action !== 'replace' || isFree(state, group, client, queue)) topics.push(lite)
  }
  const queues = queuesAfter(known, command.action, topics)
  const added = command.action === 'remove' ? [] : topics
  const newPositions = added.filter(({ positions }) => !positions.has(group.id)).length
  const full = quotaFault(state, group, known, queues, newPositions)
  if (full !== undefined) return full
  const removed = command.action === 'remove' ? topics.filter(({ queue }) => known?.queues.has(queue)) : []
  const subscription =
    known ?? new LiteSubscription(group.id, command.topicId, new Uint8Array(command.client))
  if (known === undefined) state.lite.addSubscription(subscription, client)
  changeQueues(state, subscription, queues)
  subscription.version = Math.max(subscription.version, command.version)
  subscription.renewedAt = state.now
  state.rows.touch(subscription)
  const chosen = new Map(command.newPositions?.map(({ queue, offset }) => [queue, offset]))
  for (const lite of new Set(added)) {
    const value = lite.positions.has(group.id) ? undefined : chosen.get(lite.queue)
    createPosition(state, group, lite, value === undefined ? command.start : { from: 'offset', value })
    const isTaken = group.policy.exclusive === true && takeOver(state, subscription, lite)
    // As in RocketMQ, a start that the new subscriber gives prevails.
    if (isTaken && group.policy.liteResetOnTakeover === true && command.start === null)
      createPosition(state, group, lite, OLDEST)
  }
  // As in RocketMQ, a client that leaves or resends its set resets nothing.
  const replayed = group.policy.liteResetOnUnsubscribe === true ? removed : []
  for (const lite of new Set(replayed)) createPosition(state, group, lite, OLDEST)
  if (added.length + replayed.length > 0) state.arrived.add(command.topicId)
  state.requests.rememberDone(command.request, kind, state.timeWithLeader)
  return DONE
}

/** A wildcard group has no subscriptions, so only `newPositions` applies. The binding has reserved room for them. */
function addWildcardPositions(state: MachineState, group: Group, command: SyncLite): Reply {
  for (const { queue, offset: value } of command.newPositions ?? []) {
    const lite = state.lite.byQueue.get(queue)
    if (lite?.topicId !== command.topicId || lite.positions.has(group.id)) continue
    createPosition(state, group, lite, { from: 'offset', value })
    state.arrived.add(command.topicId)
  }
  return DONE
}

/** In an exclusive group, removes the lite topic from the subscriptions of all other clients. Returns whether one had it. */
function takeOver(state: MachineState, subscription: LiteSubscription, { queue, name }: LiteTopic): boolean {
  let isTaken = false
  for (const other of state.lite.subscriptions.get(subscription.groupId)?.values() ?? []) {
    if (other === subscription || !other.queues.has(queue)) continue
    changeQueues(state, other, new Set([...other.queues].filter((one) => one !== queue)))
    state.rows.touch(other)
    state.liteTaken.push({ client: other.client, liteTopic: name })
    isTaken = true
  }
  return isTaken
}

/** A `replace` never takes a lite topic from another client, because the sender may not yet know of a takeover. */
function isFree(state: MachineState, group: Group, client: string, queue: QueueNumber): boolean {
  if (group.policy.exclusive !== true) return true
  for (const [other, { queues }] of state.lite.subscriptions.get(group.id) ?? []) {
    if (other !== client && queues.has(queue)) return false
  }
  return true
}

function queuesAfter(
  known: LiteSubscription | undefined,
  action: SyncLite['action'],
  topics: readonly LiteTopic[],
): ReadonlySet<QueueNumber> {
  const after = new Set(action === 'replace' ? [] : known?.queues)
  for (const { queue } of topics) {
    if (action === 'remove') after.delete(queue)
    else after.add(queue)
  }
  return after
}

function quotaFault(
  state: MachineState,
  group: Group,
  known: LiteSubscription | undefined,
  queues: ReadonlySet<QueueNumber>,
  newPositions: number,
): Refused | undefined {
  const { lite } = state
  const before = known?.queues.size ?? 0
  // A change that adds neither subscriptions nor positions is always allowed.
  if (queues.size <= before && newPositions === 0) return undefined
  const quota = attributesOf(group.policy).liteSubscriptionQuota
  if (queues.size > quota + LITE_SUBSCRIPTION_SLACK) {
    return refused('LITE_SUBSCRIPTION_QUOTA', overQuotaText(quota))
  }
  const subscribed = lite.subscribed - before + queues.size
  const positionCount = lite.positions + lite.reserved
  if (subscribed > LITE_SUBSCRIBED_MAX || positionCount + newPositions > LITE_POSITIONS_MAX) {
    return refused('LITE_SUBSCRIPTION_QUOTA', 'there are too many subscriptions of lite topics')
  }
  const fits = LEGACY_LITE[state.level]?.fitsShare ?? fitsShare
  const pairs = { capacity: LITE_SUBSCRIBED_MAX, total: lite.subscribed, growth: queues.size - before }
  const positions = { capacity: LITE_POSITIONS_MAX, total: positionCount, growth: newPositions }
  // The clients of the group are visited only near the limit.
  const hasPairs = fits(pairs, pairs.total) || fits(pairs, lite.subscribedBy(group.id))
  if (hasPairs && (newPositions === 0 || fits(positions, group.consumers.size))) return undefined
  return refused(
    'LITE_SUBSCRIPTION_QUOTA',
    `consumer group ${group.name} has used its share of the subscriptions of lite topics`,
  )
}

/** Creates the group's position in a lite topic, or resets the existing one if the client gave a `start`. */
function createPosition(state: MachineState, group: Group, lite: LiteTopic, start: LiteStart | null): void {
  const before = lite.positions.get(group.id)
  const { minOffset, nextOffset } = lite.source
  if (before === undefined) {
    const otherwise = group.start.from === 'earliest' ? minOffset : nextOffset
    addLitePosition(state, group, lite, start === null ? otherwise : offsetOf(start, lite))
  } else if (start !== null) {
    const offset = offsetOf(start, lite)
    const keepsHeld = start.from === 'min' && !LEGACY_CLAIMS[state.level]?.resetDropsHeld
    restartPositions(state, group, new Map([[lite.queue, keepsHeld ? (0 as QueueOffset) : offset]]))
    resetPullOffset(state, group, lite.source, offset)
  }
}

function offsetOf(start: LiteStart, { source }: LiteTopic): QueueOffset {
  const { minOffset, nextOffset } = source
  const inside = (offset: number): QueueOffset =>
    Math.min(Math.max(offset, minOffset), nextOffset) as QueueOffset
  switch (start.from) {
    case 'min':
      return minOffset
    case 'max':
      return nextOffset
    case 'offset':
      return inside(start.value)
    case 'tail':
      return inside(startOfNewest(source, start.value))
    default:
      return unreachable(start)
  }
}

/** Keeps whatever has been renewed, sent to or subscribed to since the leader read the state. */
export function dropLite(state: MachineState, command: DropLite): Reply {
  for (const { groupId, client, renewedAt } of command.leases) {
    const subscription = state.lite.subscription(groupId, keyText(client))
    const isExpired = subscription?.renewedAt === renewedAt && renewedAt + LITE_LEASE_MS <= state.now
    if (subscription !== undefined && isExpired) endSubscription(state, subscription)
  }
  for (const queue of command.queues) {
    const lite = state.lite.byQueue.get(queue)
    if (lite !== undefined && isUnused(state, lite, state.now)) endLiteTopic(state, lite)
  }
  return DONE
}
