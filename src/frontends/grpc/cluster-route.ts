/**
 * QueryRoute in a cluster: the queues of every broker group that holds the topic, at the client's own access point.
 * The route ignores which groups are up or draining, because the member chooses the group of each send, and several
 * official clients either never update a route or drop their consumers of a queue that disappears from it.
 */
import { BrokerError } from '../../base/errors.ts'
import { checkTopic } from '../../base/text/request-rules.ts'
import { acceptedTypes, autoTopicRefusal, topicMissing } from '../../broker/api/catalog.ts'
import { Deadline } from '../../routing/deadline.ts'
import type { GroupCallHead, TopicRoute } from '../../routing/groups/api.ts'
import type { GroupRouters } from '../../messaging/groups/group-paths.ts'
import type { RoutedCall } from '../../routing/router.ts'
import { routeRequests, routeResponses } from './codecs.ts'
import type { LeaderContext } from '../../messaging/leader-context.ts'
import { brokerOf } from './query-route.ts'
import { OK } from '../../messaging/status.ts'

/** The share of the remaining time that an automatic creation may take. The rest is for the lookup after it. */
const CREATE_SHARE = 0.7

/** Throws `Refusal`, TOPIC_NOT_FOUND, or NO_LEADER if only an unavailable group could have the topic. */
export async function clusterRoute(
  groups: GroupRouters,
  context: LeaderContext,
  call: RoutedCall<GroupCallHead>,
): Promise<Uint8Array> {
  const { topic, endpoints } = routeRequests.decode(call.request)
  const name = checkTopic(topic?.name)
  const { shards } =
    groups.routes.cached(name) ??
    (await groups.lookUpFor(name, call)) ??
    (await create(groups, context, name, call))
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

/**
 * Runs only after every group has reported the topic absent. The leader of each active group creates its own shard,
 * under its own configuration and policies. An automatic topic is NORMAL and has no placement, so concurrent creations
 * agree.
 */
async function create(
  groups: GroupRouters,
  { createTopic, clock }: LeaderContext,
  name: string,
  call: RoutedCall<GroupCallHead>,
): Promise<TopicRoute> {
  const use = { name, isEnabled: createTopic !== null, isConfined: call.head.isConfined === true }
  const refusal = autoTopicRefusal({ ...use, isLookUp: true, isDraining: false })
  if (refusal !== undefined) throw refusal
  const dueMono = clock.mono() + call.deadline.remainingMs() * CREATE_SHARE
  const createIn = async (group: string): Promise<BrokerError | undefined> => {
    const deadline = new Deadline(clock, dueMono)
    try {
      await groups.routerOf(group).call({ ...call, deadline })
      return undefined
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      return error
    } finally {
      deadline.close()
    }
  }
  const active = [...groups.links.directory.groups.values()].filter(({ state }) => state === 'active')
  const failures = await Promise.all(active.map((group) => createIn(group.name)))
  const route = await groups.lookUpFor(name, call)
  if (route !== undefined) return route
  throw (
    failures.find((error) => error !== undefined) ?? new BrokerError('TOPIC_NOT_FOUND', topicMissing(name))
  )
}
