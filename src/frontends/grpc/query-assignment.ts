/**
 * QueryAssignment: every consumer gets one assignment that represents all queues, or one per queue in a FIFO group.
 * All consumers get the same answer, because claims (RocketMQ's pop lock) keep their deliveries apart.
 */
import { BrokerError } from '../../base/errors.ts'
import { QUEUES_PER_SMALL_TOPIC_MAX } from '../../base/limits.ts'
import { checkGroup, checkTopic } from '../../base/text/request-rules.ts'
import { acceptedTypes, isReadable, requireReadable, topicMissing } from '../../broker/api/catalog.ts'
import type { TopicView } from '../../broker/api/state.ts'
import { Permission } from '../../rpc/generated/apache-enums.ts'
import type { QueryAssignmentRequest } from '../../rpc/generated/apache-service.ts'
import { assignmentRequests, assignmentResponses } from './codecs.ts'
import type { LeaderContext, LeaderPart } from '../../messaging/leader-context.ts'
import { brokerOf, confirmedTopic } from './query-route.ts'
import type { GroupCallHead } from '../../routing/groups/api.ts'
import type { RoutedCall } from '../../routing/router.ts'
import type { ClusterConsumers } from '../../messaging/groups/cluster-consumers.ts'
import { OK } from '../../messaging/status.ts'

/** The queue id that represents all queues. */
const ALL_QUEUES = -1

/** The leader side, used only for topics that the client's member does not know. */
export const queryAssignment: LeaderPart = async (context, _head, request) => {
  const decoded = assignmentRequests.decode(request)
  const name = checkedTopic(decoded)
  const topic = context.view.topic(name) ?? (await confirmedTopic(context, name))
  if (topic === undefined) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(name))
  return [assignmentReply(context, decoded, topic)]
}

/** Answers from local state, or returns `undefined` if the topic is unknown here. Throws `Refusal`. */
export function assignmentHere(context: LeaderContext, request: Uint8Array): Uint8Array | undefined {
  const decoded = assignmentRequests.decode(request)
  const topic = context.view.topic(checkedTopic(decoded))
  return topic === undefined ? undefined : assignmentReply(context, decoded, topic)
}

/** In a cluster: the assignments of every broker group in which the topic is readable, even one that is down. */
export async function clusterAssignment(
  cluster: ClusterConsumers,
  context: LeaderContext,
  call: RoutedCall<GroupCallHead>,
): Promise<readonly Uint8Array[]> {
  const decoded = assignmentRequests.decode(call.request)
  const [topic, group] = [checkedTopic(decoded), decoded.group?.name ?? '']
  const shards = (await cluster.routeOf(call, topic)).shards.filter(isReadable)
  if (shards.length === 0) throw new BrokerError('FORBIDDEN', `topic ${topic} is closed for receiving`)
  cluster.reads(call.head.clientId, topic)
  const policy = context.view.group(group)?.policy ?? (await cluster.policyOf(group))
  const assignments = shards.flatMap((shard) => {
    const ids = policy?.fifo ? fifoQueueIds(shard.queueCount) : [ALL_QUEUES]
    const common = {
      topic: decoded.topic,
      permission: Permission.READ,
      broker: brokerOf({ brokerName: shard.group, advertised: context.advertised }, decoded.endpoints),
      acceptMessageTypes: acceptedTypes(shard.messageType),
    }
    return ids.map((id) => ({ messageQueue: { ...common, id } }))
  })
  return [assignmentResponses.encode({ status: OK, assignments })]
}

/** A receive serves all queues, whichever it names, so further assignments would only add waiting calls. */
function fifoQueueIds(queueCount: number): number[] {
  return Array.from({ length: Math.min(queueCount, QUEUES_PER_SMALL_TOPIC_MAX) }, (_, id) => id)
}

function checkedTopic({ topic, group }: QueryAssignmentRequest): string {
  const name = checkTopic(topic?.name)
  checkGroup(group?.name)
  return name
}

function assignmentReply(
  context: LeaderContext,
  decoded: QueryAssignmentRequest,
  topic: TopicView,
): Uint8Array {
  requireReadable(topic)
  const fifo = context.view.group(decoded.group?.name ?? '')?.fifo === true
  const ids = fifo ? fifoQueueIds(topic.queues.length) : [ALL_QUEUES]
  const common = {
    topic: decoded.topic,
    permission: Permission.READ,
    broker: brokerOf(context, decoded.endpoints),
    acceptMessageTypes: acceptedTypes(topic.messageType),
  }
  const assignments = ids.map((id) => ({ messageQueue: { ...common, id } }))
  return assignmentResponses.encode({ status: OK, assignments })
}
