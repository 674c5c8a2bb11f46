/** The counters that this member keeps for its metrics, under the keys by which `Rates` samples them. */
import type { Broker } from '../../../broker/api/lifecycle.ts'
import type { RequestMeter } from '../../../observe/request-meter.ts'

export const ALL_PULLS = 'pulls all'
export const FOUND_PULLS = 'pulls found'
export const EMPTY_PULLS = 'pulls empty'
/** Over both protocols, by the name of the response code. */
const PULL_OUTCOMES: ReadonlyMap<string, string> = new Map([
  ['SUCCESS', FOUND_PULLS],
  ['OK', FOUND_PULLS],
  ['PULL_NOT_FOUND', EMPTY_PULLS],
  ['PULL_RETRY_IMMEDIATELY', EMPTY_PULLS],
  ['MESSAGE_NOT_FOUND', EMPTY_PULLS],
])

/** The sends that took at most the bound of this bucket of `RequestMeter.sendTimes`. */
export const sendsUpTo = (bucket: number): string => `sends ${bucket}`

/** Each key has a space, which no topic or group name has. A key can come several times. */
export function* memberCounters(
  { machine, traffic }: Broker,
  meter: RequestMeter,
): Generator<[string, number]> {
  for (const [id, { stored }] of traffic.topics())
    yield [`TOPIC_PUT_SIZE ${machine.topicById(id)?.name}`, stored.bytes]
  for (const [groupId, topics] of traffic.subscriptions()) {
    for (const [topicId, { first, retried, sentBack }] of topics) {
      const key = `${machine.topicById(topicId)?.name}@${machine.groupById(groupId)?.name}`
      yield [`GROUP_GET_SIZE ${key}`, first.bytes + retried.bytes]
      if (sentBack > 0) yield [`SNDBCK_PUT_NUMS ${key}`, sentBack]
    }
  }
  for (const [response, count] of meter.responses('pull')) {
    yield [ALL_PULLS, count]
    const outcome = PULL_OUTCOMES.get(response)
    if (outcome !== undefined) yield [outcome, count]
  }
  for (const [bucket, count] of meter.sendTimes.histogram.cumulative().entries())
    yield [sendsUpTo(bucket), count]
}
