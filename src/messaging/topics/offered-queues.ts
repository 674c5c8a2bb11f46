/** The queues that a route or an assignment offers to a client. */
import { type Layout, list, NUMBER, optional, struct, TEXT } from '../../base/encoding/layout.ts'
import { acceptedTypes } from '../../broker/api/catalog.ts'
import type { TopicView } from '../../broker/api/state.ts'
import type { TopicShard } from '../../routing/groups/api.ts'
import type { LeaderContext } from '../leader-context.ts'

/** One broker group's queues of a topic. */
export interface OfferedQueues {
  readonly brokerGroup: string
  /** The queue ids are those below it. `undefined`: one entry stands for all queues. */
  readonly queueCount: number | undefined
  /** As in `apache.rocketmq.v2.Permission`. */
  readonly permission: number
  /** The types of the messages that the queues accept. */
  readonly messageTypes: readonly number[]
}

export const OFFERED_QUEUES: Layout<readonly OfferedQueues[]> = list(
  struct<OfferedQueues>({
    brokerGroup: TEXT,
    queueCount: optional(NUMBER),
    permission: NUMBER,
    messageTypes: list(NUMBER),
  }),
)

export function offeredQueuesOf({ group, queueCount, permission, messageType }: TopicShard): OfferedQueues {
  return { brokerGroup: group, queueCount, permission, messageTypes: acceptedTypes(messageType) }
}

export function ownShardOf(
  { brokerName }: LeaderContext,
  { queues, permission, messageType }: TopicView,
): TopicShard {
  return { group: brokerName, queueCount: queues.length, permission, messageType }
}

/** `undefined` means that the topic did not exist when the call began, which takes a read barrier. */
export async function confirmedTopic(
  { operations, view }: LeaderContext,
  name: string,
): Promise<TopicView | undefined> {
  if (view.topic(name) === undefined) await operations.confirmAbsent()
  return view.topic(name)
}
