/**
 * Routes a whole send to one broker group of the cluster. Rule: a second group is tried only if every attempt so far
 * had outcome `none`, so one call never stores a message in two groups.
 */
import { BrokerError } from '../../base/errors.ts'
import { topicMissing } from '../../broker/api/catalog.ts'
import type { MergedRoute } from '../../routing/groups/topic-routes-merge.ts'
import { isRetryable, isTransientRefusal } from '../../routing/retry.ts'
import type { CallLimits } from '../path/operation-call.ts'
import type { SendCombiner } from '../send/send-combiner.ts'
import type { SendCall } from '../send/send-request.ts'
import type { GroupPaths } from './group-paths.ts'
import { candidatesOf, keyOwnerOf, type SendTarget, takeCandidate } from './send-choice.ts'

const PAUSE_MS_FIRST = 25
const PAUSE_MS_MAX = 400
/** With less time left a fenced send is not retried, because a timeout would turn its refusal into `unknown`. */
const ATTEMPT_MS_MIN = 200

/** What takes a send to a group's leader. */
type PathTo = (group: string) => Pick<SendCombiner, 'call'>

/**
 * Returns the reply of the group that accepted the send. Throws TOPIC_NOT_FOUND, WRONG_BROKER_GROUP if the send
 * stayed fenced until its deadline, and the errors of `candidatesOf` and `LeaderPath.call`.
 */
export async function routeSend<Reply>(
  groups: GroupPaths,
  target: SendTarget,
  call: SendCall<Reply>,
  pathTo: PathTo,
): Promise<Reply> {
  let route = groups.routes.cached(target.topic) ?? (await lookUp(groups, target.topic, call, 0))
  for (let pauseMs = 0; ; pauseMs = Math.min(Math.max(2 * pauseMs, PAUSE_MS_FIRST), PAUSE_MS_MAX)) {
    try {
      if (call.request.isKeyed) {
        return await pathTo(keyOwnerOf(target, route, groups.links.directory)).call(call)
      }
      return await sendToAny(groups, target, candidatesOf(target, route, groups.links), call, pathTo)
    } catch (error) {
      const isFenced = isRefusal(error) && error.code === 'WRONG_BROKER_GROUP'
      if (!isFenced || call.deadline.remainingMs() < pauseMs + ATTEMPT_MS_MIN) throw error
      route = await lookUp(groups, target.topic, call, pauseMs)
      if (call.deadline.remainingMs() < ATTEMPT_MS_MIN) throw error
    }
  }
}

async function sendToAny<Reply>(
  groups: GroupPaths,
  target: SendTarget,
  candidates: string[],
  call: SendCall<Reply>,
  pathTo: PathTo,
): Promise<Reply> {
  const { deadline } = call
  while (candidates.length > 1 && target.isBackup !== true) {
    const group = takeCandidate(target, candidates)
    // Wait through an election, so that a client's retry is deduplicated. Half the time is kept for another group.
    const leaveAtMs = deadline.remainingMs() / 2
    const givesUp = (mayHaveWorked: boolean): boolean =>
      !groups.links.isAvailable(group) || (!mayHaveWorked && deadline.remainingMs() <= leaveAtMs)
    try {
      return await pathTo(group).call({ ...call, givesUp })
    } catch (error) {
      if (!isRefusal(error) || deadline.over !== undefined) throw error
    }
  }
  return pathTo(takeCandidate(target, candidates)).call(call)
}

/** Whether nothing was stored, for a reason that concerns the group and not the request. */
function isRefusal(error: unknown): error is BrokerError {
  return (isRetryable(error) || isTransientRefusal(error)) && error.outcome === 'none'
}

async function lookUp(
  groups: GroupPaths,
  topic: string,
  call: CallLimits,
  pauseMs: number,
): Promise<MergedRoute> {
  const route = await groups.lookUpFor(topic, call, pauseMs)
  if (route === undefined) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(topic))
  return route
}
