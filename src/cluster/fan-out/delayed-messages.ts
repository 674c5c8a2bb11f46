/** Pending delayed messages across broker groups, ordered by due time, then by broker group, then by timer id. */
import { QUERY_BYTES_MAX } from '../../base/limits.ts'
import type {
  CountDelayedMessagesRequest,
  CountDelayedMessagesResponse,
  DelayedMessage,
  DelayedPosition,
  ListDelayedMessagesRequest,
  ListDelayedMessagesResponse,
} from '../../rpc/generated/query-types.ts'
import { coverageOf, readGroups } from './fan-out.ts'
import type { GroupClients } from './group-client.ts'
import { copiesBy, minOf, sumOf, tagged } from './merge.ts'
import { countOf } from './messages.ts'

type Position = Required<DelayedPosition>

/** Sums the counts of each topic. */
export async function countDelayedMessages(
  cluster: GroupClients,
  request: CountDelayedMessagesRequest,
): Promise<CountDelayedMessagesResponse> {
  const answers = await readGroups(cluster, request, (on) => on.query('CountDelayedMessages', {}))
  const topics = copiesBy(
    answers.parts,
    (value) => value.topics,
    ({ topic }) => topic,
  ).map((copies) => ({
    topic: copies[0].value.topic,
    messages: sumOf(copies, (value) => value.messages),
    bytes: sumOf(copies, (value) => value.bytes),
    nextDueMs: minOf(copies, (value) => value.nextDueMs),
  }))
  const truncated = answers.parts.some(({ value }) => value.truncated)
  return { topics, truncated, coverage: coverageOf(answers) }
}

/**
 * Merges the groups' pages. The result ends before the earliest position at which a group stopped, because that group can have
 * more there.
 */
export async function listDelayedMessages(
  cluster: GroupClients,
  request: ListDelayedMessagesRequest,
): Promise<ListDelayedMessagesResponse> {
  const start = request.start && { brokerGroup: cluster.ownGroup, ...request.start }
  const answers = await readGroups(
    cluster,
    request,
    (on) =>
      on.query('ListDelayedMessages', {
        ...request,
        brokerGroups: [],
        start: start && startIn(on.group, start),
      }),
    ['TOPIC_NOT_FOUND'],
  )
  const coverage = coverageOf(answers)
  const [stop = null] = tagged(answers.parts, ({ next }) => (next === null ? [] : [next])).sort(compare)
  const candidates = tagged(answers.parts, (value) => value.messages)
    .flatMap(({ message, position, brokerGroup }) =>
      message && position
        ? { message: { ...message, brokerGroup }, position: { ...position, brokerGroup } }
        : [],
    )
    .filter(({ position }) => stop === null || compare(position, stop) < 0)
    .sort((one, other) => compare(one.position, other.position))
  const messages: DelayedMessage[] = []
  let bytes = 0
  for (const candidate of candidates) {
    bytes += candidate.message.body.byteLength
    const isFull = messages.length >= countOf(request) || (messages.length > 0 && bytes > QUERY_BYTES_MAX)
    if (isFull) return { messages, next: candidate.position, coverage }
    messages.push(candidate)
  }
  return { messages, next: stop, coverage }
}

/** The first position in one group that is not before a position of the cluster. */
function startIn(group: string, { dueMs, timerId, brokerGroup }: Position): DelayedPosition {
  if (group === brokerGroup) return { dueMs, timerId }
  return { dueMs: group < brokerGroup ? dueMs + 1 : dueMs, timerId: 0 }
}

function compare(one: Position, other: Position): number {
  if (one.dueMs !== other.dueMs) return one.dueMs - other.dueMs
  if (one.brokerGroup !== other.brokerGroup) return one.brokerGroup < other.brokerGroup ? -1 : 1
  return one.timerId - other.timerId
}
