/** Retries and dead letters of classic groups. Each is a copy of the message, so retention treats it as any other. */
import type { LogPosition, QueueOffset } from '../../../base/brand.ts'
import { uint32At } from '../../../base/bytes.ts'
import { nextPresent } from '../../../base/gaps.ts'
import type { Group } from '../catalog/groups.ts'
import { addTopic, deadLetterTopic } from '../catalog/topic-lifecycle.ts'
import {
  isDeadLetterTopic,
  isRetryTopic,
  MESSAGE_TYPE_NORMAL,
  RETRY_PREFIX,
  type Topic,
} from '../catalog/topics.ts'
import type { Reply } from '../commands.ts'
import { endClaim } from '../consume/claims/claim-ownership.ts'
import { storePullOffset } from '../consume/offsets/pull-offset-commands.ts'
import { retryTopic } from '../consume/dead-letters/retry-topics.ts'
import { REQUEST_KINDS } from '../dedupe/request-window.ts'
import { type MachineState, refused } from '../state.ts'
import { REQUEUE_HEAD_BYTES } from './classic-codec.ts'
import type { Requeue } from './classic-commands.ts'
import { endUnread, type Outcome, setCursor } from '../consume/balance.ts'

const TAG_HASH_AT = 16

/** Returns or creates `%RETRY%group`. The group has an offset in it from the start, so its retries count as lag. */
export function classicRetryTopic(state: MachineState, group: Group): Topic {
  const name = RETRY_PREFIX + group.name
  const queueCount = group.policy.retryQueueCount ?? 1
  const topic = state.topics.named(name) ?? addTopic(state, name, MESSAGE_TYPE_NORMAL, queueCount)
  for (const { queue, minOffset } of topic.queueList) {
    if (group.pullOffsets.has(queue)) continue
    storePullOffset(state, group, queue, group.consumers.get(queue)?.cursor ?? minOffset)
  }
  return topic
}

/** Does nothing if the source was already replaced. `bodyPosition` is the log position of the command's body. */
export function requeue(state: MachineState, group: Group, command: Requeue, bodyPosition: number): Reply {
  const position = (bodyPosition + REQUEUE_HEAD_BYTES) as LogPosition
  const requeued: Reply = { type: 'requeued', position }
  const removeSource = sourceRemoval(state, group, command)
  if (removeSource === undefined) return requeued
  const topic = targetOf(state, group, command)
  if (topic === undefined) return refused('LIMIT_REACHED', 'the retry topic cannot be created')
  removeSource(isDeadLetterTopic(topic.name) ? 'deadLettered' : 'requeued')
  const { stored, dueMs } = command
  const [size, tagHash] = [stored.byteLength, uint32At(stored, TAG_HASH_AT)]
  if (command.source.kind === 'request') state.observer?.sentBack(group.id, stored)
  if (isDeadLetterTopic(topic.name)) state.observer?.deadLettered(group.id, stored)
  if (dueMs > state.now) {
    state.observer?.timerAdded(topic.id, dueMs - state.now)
    state.timers.add(dueMs, topic.id, { position, size, tagHash })
    return requeued
  }
  topic.takeQueue().append(state.rows, position, size, tagHash, Math.floor(state.now / 1000))
  state.rows.touch(topic)
  state.arrived.add(topic.id)
  return requeued
}

/** The change that removes the source; `undefined` if the source is gone. */
function sourceRemoval(
  state: MachineState,
  group: Group,
  { source }: Requeue,
): ((outcome: Outcome) => void) | undefined {
  const { requests, timeWithLeader } = state
  if (source.kind === 'request') {
    if (requests.find(source.request, REQUEST_KINDS.requeue, timeWithLeader) >= 0) return undefined
    return () => requests.rememberDone(source.request, REQUEST_KINDS.requeue, timeWithLeader)
  }
  const isClassic = group.classic?.isClassic === true
  const consumer = group.consumers.get(source.queue)
  if (source.kind === 'claim') {
    const claim = consumer && group.isPulled(consumer.queue.topicId) && consumer.inFlight.get(source.offset)
    return claim ? (outcome): void => endClaim(state, claim, outcome) : undefined
  }
  const queue = state.topics.queues.get(source.queue)
  if (queue === undefined || source.offset >= queue.nextOffset) return undefined
  const next = (source.offset + 1) as QueueOffset
  if (!isClassic) {
    const stored = group.pullOffsets.get(source.queue)
    if (stored === undefined || nextPresent(queue, stored.offset) !== source.offset) return undefined
    return (outcome) => {
      endUnread(state, group, queue, next, outcome)
      storePullOffset(state, group, source.queue, next)
    }
  }
  if (consumer?.cursor !== source.offset || !group.isPulled(queue.topicId)) return undefined
  return (outcome) => {
    endUnread(state, group, queue, next, outcome)
    setCursor(state, consumer, next)
    if (group.pullOffsets.has(source.queue)) storePullOffset(state, group, source.queue, next)
  }
}

function targetOf(state: MachineState, group: Group, { target, topicId }: Requeue): Topic | undefined {
  if (target === 'retry') return classicRetryTopic(state, group)
  const first = target === 'topicRetry' ? state.topics.byId.get(topicId) : undefined
  if (first === undefined || isRetryTopic(first.name)) return deadLetterTopic(state, group)
  return retryTopic(state, group, first)
}
