/** What a consumer group has left to do before it has caught up. */
import { BrokerError, type ErrorCode } from '../base/errors.ts'
import type { RequestOptions, ServiceClient } from '../rpc/client.ts'
import type { AdminCalls, GroupQueueStatus } from '../rpc/generated/admin-types.ts'

/**
 * One phrase for each kind of remaining work; empty if the group has caught up.
 *
 * A message that a classic consumer fails moves from its queue to a timer, and from there to the group's retry topic.
 * The three are read in that order, so a message that moves between two reads is still counted.
 */
export async function remainingWork(
  admin: Pick<ServiceClient<AdminCalls>, 'call'>,
  group: string,
  topic: string | undefined,
  request: RequestOptions,
): Promise<string[]> {
  const described = await admin
    .call('DescribeGroup', { name: group }, request)
    .catch(absent('GROUP_NOT_FOUND'))
  if (described === undefined)
    return ['the group does not exist, because none of its consumers has connected']
  const retryTopic = `%RETRY%${group}`
  const queues = described.queues.filter((queue) =>
    topic === undefined
      ? queue.topic !== retryTopic
      : [topic, `${retryTopic}+${topic}`].includes(queue.topic),
  )
  if (queues.length === 0) {
    return [`the group has not subscribed to ${topic === undefined ? 'any topic' : `topic "${topic}"`}`]
  }

  let retries = (await admin.call('InspectGroup', { group }, request)).delayedRetries
  const retried = await admin
    .call('DescribeTopic', { name: retryTopic }, request)
    .catch(absent('TOPIC_NOT_FOUND'))
  for (const { queueId, minOffset, nextOffset } of retried?.queues ?? []) {
    // The group's description omits the retry topic until a consumer has committed an offset there.
    const read = described.queues.find((queue) => queue.topic === retryTopic && queue.queueId === queueId)
    retries += nextOffset - (read === undefined ? minOffset : read.nextOffset - read.lag)
  }
  return [...backlogs(queues), ...(retries > 0 ? [`${retries} sent back for a retry`] : [])]
}

function backlogs(queues: readonly GroupQueueStatus[]): string[] {
  const totals = new Map<string, { lag: number; inFlight: number }>()
  for (const { topic, lag, inFlight } of queues.filter((queue) => queue.lag > 0)) {
    const total = totals.get(topic) ?? { lag: 0, inFlight: 0 }
    totals.set(topic, { lag: total.lag + lag, inFlight: total.inFlight + inFlight })
  }
  return Array.from(totals, ([topic, { lag, inFlight }]) => {
    const delivered = inFlight > 0 ? ` (${inFlight} in flight or awaiting a retry)` : ''
    return `${lag} left in topic "${topic}"${delivered}`
  })
}

function absent(code: ErrorCode): (error: unknown) => undefined {
  return (error) => {
    if (error instanceof BrokerError && error.code === code) return undefined
    throw error
  }
}
