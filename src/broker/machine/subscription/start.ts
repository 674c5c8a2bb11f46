/**
 * Fixes where a subscription starts. A creation is owed its declared start in every broker group, so one that was concurrent
 * with a later start moves the group back, and the group receives again what it has consumed since.
 */
import type { Millis, QueueOffset } from '../../../base/brand.ts'
import type { Group } from '../catalog/groups.ts'
import type { Topic } from '../catalog/topics.ts'
import { resetPullOffset } from '../consume/offsets/reset-offsets.ts'
import { restartPositions } from '../consume/offsets/restart-positions.ts'
import type { QueueNumber } from '../primitives.ts'
import type { MachineState } from '../state.ts'
import type { CopiedStart, SubscriptionStart } from './subscription-commands.ts'
import type { SubscriptionFields, TopicSubscription } from './subscriptions.ts'

type Start = Pick<SubscriptionFields, 'start' | 'isDeclared'>
type WantedStart = Pick<CopiedStart, 'start' | 'isDeclared' | 'offsets'>

/** Of two starts, the earlier one prevails. No position moves forward. */
export function applyStart(
  state: MachineState,
  group: Group,
  subscription: TopicSubscription,
  wanted: WantedStart,
): void {
  const { fields } = subscription
  const topic = state.topics.byId.get(fields.topicId)
  const declaredTime = declaredTimeOf(wanted)
  if (supersedes(declaredTime, fields)) {
    const isEarlier = declaredTime !== absoluteTimeOf(fields.start)
    state.subscriptions.update(subscription, { start: wanted.start, isDeclared: true })
    if (isEarlier && topic !== undefined) rewind(state, group, topic, subscription, wanted)
  }
  if (topic === undefined) return
  const offsets = topic.queueList.map(
    (queue) =>
      Math.min(
        wanted.offsets[queue.queueId] ?? 0,
        subscription.startIn(queue) ?? queue.nextOffset,
      ) as QueueOffset,
  )
  state.subscriptions.update(subscription, { offsets })
}

/** A queue in which an operator has reset the group keeps its position. */
function rewind(
  state: MachineState,
  group: Group,
  topic: Topic,
  subscription: TopicSubscription,
  { offsets }: WantedStart,
): void {
  const rewound = topic.queueList.filter(
    (queue) =>
      !subscription.wasReset(queue.queueId) &&
      Math.max(offsets[queue.queueId] ?? 0, queue.minOffset) <
        (subscription.startIn(queue) ?? queue.nextOffset),
  )
  if (rewound.length === 0) return
  const targets = new Map<QueueNumber, QueueOffset>()
  // A FIFO group restarts in all queues of a topic.
  for (const queue of group.fifo ? topic.queueList : rewound) {
    const committed = group.consumers.get(queue.queue)?.committed() ?? queue.nextOffset
    const offset = rewound.includes(queue) ? (offsets[queue.queueId] ?? 0) : committed
    targets.set(queue.queue, Math.min(offset, committed) as QueueOffset)
  }
  restartPositions(state, group, targets)
  for (const queue of rewound) {
    const stored = group.pullOffsets.get(queue.queue)?.offset
    const offset = Math.min(targets.get(queue.queue) ?? 0, stored ?? queue.nextOffset)
    // A classic client may have fetched the former start without having committed an offset.
    if (stored !== undefined || group.isPulled(topic.id))
      resetPullOffset(state, group, queue, Math.max(offset, queue.minOffset) as QueueOffset)
  }
  state.arrived.add(topic.id)
}

/** A declared start that is equal in all broker groups: a time, or 0 for `earliest`. */
export function declaredTimeOf({ start, isDeclared }: Start): Millis | undefined {
  return isDeclared ? absoluteTimeOf(start) : undefined
}

/** An equal start also yields to a declaration, so that the records of all broker groups become equal. */
export function supersedes(declaredTime: number | undefined, { start, isDeclared }: Start): boolean {
  if (declaredTime === undefined) return false
  const own = absoluteTimeOf(start)
  return declaredTime === own ? !isDeclared : declaredTime < (own ?? start.time)
}

function absoluteTimeOf({ from, time }: SubscriptionStart): Millis | undefined {
  if (from === 'earliest') return 0 as Millis
  return from === 'time' ? time : undefined
}
