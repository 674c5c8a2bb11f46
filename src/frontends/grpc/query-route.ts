/**
 * QueryRoute: all queues of a topic, at the endpoints in the request, which `member-routes.ts` may have extended. The
 * response is the same on every member and under every leader, so a client never has to switch endpoints.
 */
import { BrokerError } from '../../base/errors.ts'
import { checkTopic } from '../../base/text/request-rules.ts'
import { acceptedTypes, autoTopicRefusal, isDraining, topicMissing } from '../../broker/api/catalog.ts'
import type { MachineView, TopicView } from '../../broker/api/state.ts'
import type { Broker, Endpoints } from '../../rpc/generated/apache-definition.ts'
import type { QueryRouteRequest } from '../../rpc/generated/apache-service.ts'
import { routeRequests, routeResponses } from './codecs.ts'
import type { LeaderContext, LeaderPart } from '../../messaging/leader-context.ts'
import { OK } from '../../messaging/status.ts'

/** The leader side, used only for topics that the client's member does not know. */
export const queryRoute: LeaderPart = async (context, head, request) => {
  const decoded = routeRequests.decode(request)
  const topic = await topicAtLeader(context, checkTopic(decoded.topic?.name), head.isConfined === true)
  return [routeReply(context, decoded, topic)]
}

/** Answers from local state, or returns `undefined` if the topic is unknown here. Throws `Refusal`. */
export function routeHere(context: LeaderContext, request: Uint8Array): Uint8Array | undefined {
  const decoded = routeRequests.decode(request)
  const topic = context.view.topic(checkTopic(decoded.topic?.name))
  return topic === undefined ? undefined : routeReply(context, decoded, topic)
}

/** Finds the topic, or creates it if so configured. Throws TOPIC_NOT_FOUND only after confirming its absence. */
async function topicAtLeader(context: LeaderContext, name: string, isConfined: boolean): Promise<TopicView> {
  const known = context.view.topic(name) ?? (await confirmedTopic(context, name))
  if (known !== undefined) return known
  const use = { name, isEnabled: context.createTopic !== null, isConfined, isLookUp: true }
  const refusal = autoTopicRefusal({ ...use, isDraining: isDraining(context.view) })
  if (refusal !== undefined) throw refusal
  if (context.createTopic !== null) await createOnce(context.createTopic, name)
  const made = context.view.topic(name)
  if (made === undefined) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(name))
  return made
}

/** Ignores TOPIC_EXISTS, because concurrent route queries may create the same topic. */
async function createOnce(create: (name: string) => Promise<unknown>, name: string): Promise<void> {
  try {
    await create(name)
  } catch (error) {
    if (!(error instanceof BrokerError) || error.code !== 'TOPIC_EXISTS') throw error
  }
}

/** Looks up the topic after a read barrier, so `undefined` means that it did not exist when the call began. */
export async function confirmedTopic(
  { operations, view }: { operations: LeaderContext['operations']; view: MachineView },
  name: string,
): Promise<TopicView | undefined> {
  await operations.confirmAbsent()
  return view.topic(name)
}

function routeReply(context: LeaderContext, decoded: QueryRouteRequest, topic: TopicView): Uint8Array {
  const broker = brokerOf(context, decoded.endpoints)
  const acceptMessageTypes = acceptedTypes(topic.messageType)
  return routeResponses.encode({
    status: OK,
    messageQueues: topic.queues.map((_, id) => ({
      topic: decoded.topic,
      id,
      permission: topic.permission,
      broker,
      acceptMessageTypes,
    })),
  })
}

/** Presents the group as a single broker, with the group's name and the endpoints that the client used. */
export function brokerOf(
  { brokerName, advertised }: Pick<LeaderContext, 'brokerName' | 'advertised'>,
  asked: Endpoints | null,
): Broker {
  const known = asked !== null && asked.addresses.length > 0
  return { name: brokerName, id: 0, endpoints: known ? asked : advertised() }
}
