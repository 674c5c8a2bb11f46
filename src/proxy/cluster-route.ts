/**
 * QueryRoute on a member of a cluster: the queues of every broker group that holds the topic, at the client's own access
 * point. The route ignores which groups are up or draining: the member chooses the group of each send, and several
 * official clients never update a route or drop their consumers of a queue that disappears from it.
 */
import { BrokerError } from '../base/errors.ts'
import { topicMissing } from '../broker/catalog/name-resolver.ts'
import { acceptedTypes } from '../broker/machine/index.ts'
import type { CallHead } from '../routing/call-head.ts'
import type { Deadline } from '../routing/deadline.ts'
import type { TopicRoute } from '../routing/groups/api.ts'
import type { GroupRouters } from '../routing/groups/group-routers.ts'
import { NO_CREATE } from './access/confinement.ts'
import { routeRequests, routeResponses } from './codecs.ts'
import type { LeaderContext } from './leader-context.ts'
import { checkTopic } from './names.ts'
import { brokerOf, createOnce } from './query-route.ts'
import { OK } from './status.ts'

/** The response. Throws `Refusal`, TOPIC_NOT_FOUND, and NO_LEADER if only a group that is down could have the topic. */
export async function clusterRoute(
  groups: GroupRouters,
  context: LeaderContext,
  head: CallHead,
  request: Uint8Array,
  deadline: Deadline,
): Promise<Uint8Array> {
  const { topic, endpoints } = routeRequests.decode(request)
  const name = checkTopic(topic?.name)
  const { shards } =
    (await deadline.wait(groups.routeOf(name, deadline.signal))) ??
    (await deadline.wait(create(groups, context, head, name, deadline)))
  const messageQueues = shards.flatMap(({ group, queueCount, messageType, permission }) => {
    const broker = brokerOf({ brokerName: group, advertised: context.advertised }, endpoints)
    const acceptMessageTypes = acceptedTypes(messageType)
    return Array.from({ length: queueCount }, (_, id) => ({
      topic,
      id,
      permission,
      broker,
      acceptMessageTypes,
    }))
  })
  return routeResponses.encode({ status: OK, messageQueues })
}

/** Runs only after every group has denied the topic, so it cannot give a second placement to one that exists. */
async function create(
  { routes }: GroupRouters,
  { createTopic }: LeaderContext,
  head: CallHead,
  name: string,
  deadline: Deadline,
): Promise<TopicRoute> {
  if (createTopic === null) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(name))
  if (head.isConfined === true)
    throw new BrokerError('TOPIC_NOT_FOUND', `${NO_CREATE}: ${topicMissing(name)}`)
  await createOnce(createTopic, name)
  const route = await routes.lookUp(name, deadline.signal)
  if (route === undefined) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(name))
  return route
}
