/**
 * The positions of a group that classic consumers use. One protocol owns them at a time. While it is the classic one,
 * nothing is claimed and each cursor follows the committed offset, so lag, retention and a return to gRPC need no
 * special case. Topics that the group pops are exempt (`pop-mode.ts`).
 */
import type { QueueOffset } from '../../../base/brand.ts'
import { boundTopic } from '../catalog/catalog-commands.ts'
import type { Group } from '../catalog/groups.ts'
import type { Reply } from '../commands.ts'
import { setCursor } from '../consume/balance.ts'
import { endClaim } from '../consume/claims/claim-ownership.ts'
import type { Consumer } from '../consume/consumer.ts'
import { holdsInLanes } from '../consume/claims/held-messages.ts'
import { commitPullOffset, forgetPullOffset } from '../consume/offsets/pull-offset-commands.ts'
import { resetPullOffset } from '../consume/offsets/reset-offsets.ts'
import { restartPositions } from '../consume/offsets/restart-positions.ts'
import { REQUEST_KINDS } from '../dedupe/request-window.ts'
import { DONE, type MachineState, refused } from '../state.ts'
import type { PullOffsetView } from '../view.ts'
import type { CommitOffset, SetProtocol } from './classic-commands.ts'
import type { ClassicGroup } from './classic-group.ts'
import { changeClassicGroup } from './membership.ts'
import { classicRetryTopic } from './requeue.ts'

export function setProtocol(state: MachineState, group: Group, { isClassic }: SetProtocol): Reply {
  if ((group.classic?.isClassic ?? false) === isClassic) return DONE
  // Offset and consumer rows will be written again under keys that are deleted here.
  state.rows.expectKeysAgain()
  if (isClassic) return toClassic(state, group)
  const classic = changeClassicGroup(state, group)
  classic.isClassic = false
  classic.popped.clear()
  handToClaims(state, group, [...group.consumers.values()])
  return DONE
}

function toClassic(state: MachineState, group: Group): Reply {
  if (boundTopic(state, group) !== undefined) {
    return refused('FORBIDDEN', `consumer group "${group.name}" reads lite topics, which need a gRPC client`)
  }
  return handToPulls(state, group, [...group.consumers.values()], (classic) => {
    classic.isClassic = true
  })
}

/** The cursors have followed the offsets, so claims continue where pulls stopped. */
export function handToClaims(state: MachineState, group: Group, consumers: readonly Consumer[]): void {
  for (const { queue, cursor } of consumers) {
    forgetPullOffset(state, group, queue.queue)
    queue.unowned?.receiveFrom(state.rows, group.id, cursor)
    state.arrived.add(queue.topicId)
  }
}

/**
 * Offsets start at the cursors, and the leader turns the remaining claims into retries. A retry would break the order
 * of a lane, so a queue with lanes rewinds to its oldest unacknowledged message instead. `markPulled` records the new owner.
 */
export function handToPulls(
  state: MachineState,
  group: Group,
  consumers: readonly Consumer[],
  markPulled: (classic: ClassicGroup) => void,
): Reply {
  const rewound = group.fifo ? consumers : consumers.filter(holdsInLanes)
  if (rewound.length > 0) {
    const starts = rewound.map((consumer) => ({ consumer, offset: consumer.committed() }))
    if (starts.some(({ consumer, offset }) => offset < consumer.queue.minOffset)) {
      const text = `consumer group "${group.name}" has unacknowledged messages that are older than their queue; consume them with a gRPC client or reset the group`
      return refused('FORBIDDEN', text)
    }
    restartPositions(
      state,
      group,
      new Map(starts.map(({ consumer, offset }) => [consumer.queue.queue, offset])),
    )
  }
  markPulled(changeClassicGroup(state, group))
  // Treat this as a reset, because a client that waited for the group may hold an older offset.
  for (const { queue, cursor } of consumers) resetPullOffset(state, group, queue, cursor)
  classicRetryTopic(state, group)
  return DONE
}

/** Whether a commit comes from a client that has not caught up with a reset. Always false without members. */
export function isStaleCommit(stored: PullOffsetView, offset: number, hasMembers: boolean): boolean {
  return hasMembers && (stored.reset === 'pending' || (stored.reset === 'pulled' && offset < stored.offset))
}

/** A retried request does not overwrite the offset of a later request. */
export function commitOffset(state: MachineState, group: Group, command: CommitOffset): Reply {
  const { offset, event, request } = command
  const queue = state.topics.queueOfTopic(command.queue)
  if (queue === undefined) return refused('TOPIC_NOT_FOUND', `queue ${command.queue} does not exist`)
  if (group.classic?.isClassic !== true) {
    return refused('FORBIDDEN', `gRPC consumers have taken over consumer group "${group.name}"`)
  }
  if (!group.isPulled(queue.topicId)) {
    return refused('FORBIDDEN', `consumer group "${group.name}" has begun to pop the topic`)
  }
  const stored = group.pullOffsets.get(queue.queue)
  if (event !== 'commit') {
    if (stored?.offset !== offset || stored.reset === undefined) return DONE
    stored.reset = event === 'pulled' ? 'pulled' : undefined
    state.rows.touch(stored)
    return DONE
  }
  if (state.requests.find(request, REQUEST_KINDS.commitOffset, state.timeWithLeader) >= 0) return DONE
  if (offset > queue.nextOffset) {
    return refused('ILLEGAL_OFFSET', `the queue ends at ${queue.nextOffset}, before ${offset}`)
  }
  state.requests.rememberDone(request, REQUEST_KINDS.commitOffset, state.timeWithLeader)
  if (stored !== undefined && isStaleCommit(stored, offset, group.classic.hasClusteringMembers)) return DONE
  commitPullOffset(state, group, queue, offset)
  const consumer = group.consumers.get(queue.queue)
  if (consumer !== undefined) follow(state, consumer, offset)
  return DONE
}

function follow(state: MachineState, consumer: Consumer, offset: QueueOffset): void {
  const cursor = Math.max(offset, consumer.queue.minOffset) as QueueOffset
  // The client pulls these again.
  for (const claim of consumer.inFlight.values())
    if (claim.offset >= cursor) endClaim(state, claim, 'requeued')
  setCursor(state, consumer, cursor)
}
