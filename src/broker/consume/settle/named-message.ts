/** Finds the message that an operator names for a consumer group, on the leader. */
import { queueOffset } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Broker } from '../../broker.ts'
import { queueOf } from '../../catalog/topic-queues.ts'
import type { QueuePlace } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { ClaimDetail, GroupView, TopicView } from '../../machine/view.ts'
import { readBarrier } from '../../replicated-log.ts'
import { queueBacklog } from '../offsets/group-lags.ts'

export interface MessagePlace {
  readonly group: string
  readonly topic: string
  readonly queueId: number
  readonly offset: number
}

export interface ResolvedPlace extends QueuePlace {
  readonly group: GroupView
  readonly topic: TopicView
}

/** Throws BAD_REQUEST unless the message exists and the group reads its queue. */
export async function resolvePlace(broker: Broker, request: MessagePlace): Promise<ResolvedPlace> {
  const { machine, names } = broker
  const { queueId, offset } = request
  await readBarrier(broker.log)
  const group = await names.group(request.group)
  const topic = await names.topic(request.topic)
  const queue = queueOf(machine, topic, queueId)
  if (queue === undefined || offset >= (machine.queue(queue)?.nextOffset ?? 0))
    throw new BrokerError('BAD_REQUEST', `topic "${topic.name}" has no message ${offset} in queue ${queueId}`)
  if (queueBacklog(machine, group.id, queue) === undefined)
    throw new BrokerError('BAD_REQUEST', `consumer group "${group.name}" does not read this queue`)
  return { group, topic, queue, offset: queueOffset(offset) }
}

/** `undefined` if the group has finished the message. Throws BAD_REQUEST unless it was delivered and is the first of its lane. */
export function openClaimOf(
  machine: MachineView,
  { group, queue, offset }: ResolvedPlace,
): ClaimDetail | undefined {
  if (machine.stateOf(group.id, queue, offset) === 'done') return undefined
  const claim = [...machine.claimDetails(group.id, queue)].find((one) => one.offset === offset)
  if (claim === undefined)
    throw new BrokerError(
      'BAD_REQUEST',
      'the message is not in flight; "group reset" passes undelivered messages',
    )
  if (claim.isBehindInLane)
    throw new BrokerError(
      'BAD_REQUEST',
      'an earlier message of the same message group must be finished first',
    )
  return claim
}
