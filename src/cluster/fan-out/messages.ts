/** Message queries and traces across broker groups. A message, its retries and its dead letters are in one group. */
import { BrokerError } from '../../base/errors.ts'
import { QUERY_BYTES_MAX, QUERY_MESSAGES_MAX } from '../../base/limits.ts'
import { withGroup, withoutGroup } from '../../base/cluster/group-handle.ts'
import type {
  BrowseMessagesRequest,
  GetMessageRequest,
  MessagesResponse,
  QueryMessagesRequest,
  QueuePlace,
  StoredMessage,
  TraceMessageRequest,
  TraceMessageResponse,
} from '../../rpc/generated/query-types.ts'
import { MESSAGES_DEFAULT } from '../../admin/query-admin.ts'
import { coverageOf, namesOf, readGroups, selectGroups } from './fan-out.ts'
import type { GroupClients } from './group-client.ts'
import { mergePages, sumOf, tagged } from './merge.ts'
import { onlyHolder } from './topics.ts'

const ABSENT = ['TOPIC_NOT_FOUND'] as const
const NOTHING = { messages: [], next: [], waiting: null, waitingUnseen: 0 }

export async function getMessage(
  cluster: GroupClients,
  request: GetMessageRequest,
): Promise<MessagesResponse> {
  const local = { ...request, brokerGroups: [] }
  const answers = await readGroups(cluster, request, (on) => on.query('GetMessage', local), ABSENT)
  const coverage = coverageOf(answers)
  const messages = tagged(answers.parts, (value) => value.messages).slice(0, QUERY_MESSAGES_MAX)
  if (messages.length > 0) return { ...NOTHING, messages: withinBytes(messages), coverage }
  const [found] = tagged(answers.parts, ({ waiting }) => (waiting === null ? [] : [waiting]))
  if (found === undefined) {
    return { ...NOTHING, waitingUnseen: sumOf(answers.parts, (value) => value.waitingUnseen), coverage }
  }
  const { brokerGroup, message, transactionId, ...rest } = found
  const waiting = {
    ...rest,
    message: message && { ...message, brokerGroup },
    transactionId: transactionId && withGroup(withoutGroup(transactionId), brokerGroup),
  }
  return { ...NOTHING, waiting, coverage }
}

export async function queryMessages(
  cluster: GroupClients,
  request: QueryMessagesRequest,
): Promise<MessagesResponse> {
  const local = { ...request, brokerGroups: [] }
  const answers = await readGroups(cluster, request, (on) => on.query('QueryMessages', local), ABSENT)
  const newest = tagged(answers.parts, (value) => value.messages)
    .sort((one, other) => other.storedMs - one.storedMs)
    .slice(0, countOf(request))
  return { ...NOTHING, messages: withinBytes(newest), coverage: coverageOf(answers) }
}

/** Merges the groups' pages by store time. `next` has the queue positions of the groups that have more messages. */
export async function browseMessages(
  cluster: GroupClients,
  request: BrowseMessagesRequest,
): Promise<MessagesResponse> {
  const selected = selectGroups(cluster, request.brokerGroups)
  // A position from before this group joined a cluster has no group name, and belongs to this group.
  const placesIn = (group: string): QueuePlace[] =>
    request.next.filter(({ brokerGroup = cluster.ownGroup }) => brokerGroup === group)
  const brokerGroups = selected.filter((group) => request.next.length === 0 || placesIn(group).length > 0)
  if (brokerGroups.length === 0) {
    throw new BrokerError(
      'BAD_REQUEST',
      'the continuation positions belong to none of the selected broker groups',
    )
  }
  const answers = await readGroups(
    cluster,
    { brokerGroups },
    (on) => on.query('BrowseMessages', { ...request, brokerGroups: [], next: placesIn(on.group) }),
    ABSENT,
  )
  const { items, taken } = mergePages(
    answers.parts.map(({ group, value }) => ({
      group,
      value: { items: value.messages, hasMore: value.next.length > 0 },
    })),
    ({ storedMs }) => storedMs,
    { countMax: countOf(request), bytesMax: QUERY_BYTES_MAX, bytesOf: ({ body }) => body.byteLength },
  )
  const next = answers.parts.flatMap(({ group, value }) =>
    placesAfter(value, taken.get(group) ?? 0).map((place) => ({ ...place, brokerGroup: group })),
  )
  return {
    ...NOTHING,
    messages: tagged(items, (message) => [message]),
    next: [...next, ...answers.failed.flatMap(({ group }) => placesIn(group))],
    ...(answers.parts.every(({ value }) => value.searched !== undefined) && {
      searched: sumOf(answers.parts, (value) => value.searched ?? 0),
    }),
    coverage: coverageOf(answers),
  }
}

/** If a producer's retries stored an id in several groups, this traces the oldest copy and names the others. */
export async function traceMessage(
  cluster: GroupClients,
  request: TraceMessageRequest,
): Promise<TraceMessageResponse> {
  const scope =
    request.queueId === undefined
      ? request
      : { brokerGroups: [await onlyHolder(cluster, request.topic, request)] }
  const answers = await readGroups(
    cluster,
    scope,
    (on) => on.query('TraceMessage', { ...request, brokerGroups: [] }),
    ['TOPIC_NOT_FOUND', 'OFFSET_NOT_FOUND'],
  )
  const [{ group: brokerGroup, value } = answers.parts[0], ...others] = answers.parts.toSorted(
    (one, other) => (one.value.message?.storedMs ?? 0) - (other.value.message?.storedMs ?? 0),
  )
  const located = (message: StoredMessage | null): StoredMessage | null =>
    message && { ...message, brokerGroup }
  const warnings = others.length === 0 ? [] : [`a message with the same id is also in ${namesOf(others)}`]
  return {
    ...value,
    message: located(value.message),
    groups: value.groups.map((group) => ({ ...group, deadLetter: located(group.deadLetter) })),
    coverage: coverageOf(answers, warnings),
  }
}

/** Where one group continues if only the first `taken` messages of its page are returned. */
function placesAfter({ messages, next }: MessagesResponse, taken: number): QueuePlace[] {
  const offsets = new Map(next.map(({ queueId, offset }) => [queueId, offset]))
  for (const { queueId, queueOffset } of messages.slice(taken).reverse()) offsets.set(queueId, queueOffset)
  return [...offsets].map(([queueId, offset]) => ({ queueId, offset }))
}

/** The number of messages that a request gets at most. */
export function countOf({ messagesMax }: { readonly messagesMax: number }): number {
  return messagesMax === 0 ? MESSAGES_DEFAULT : Math.min(messagesMax, QUERY_MESSAGES_MAX)
}

/** Leaves out the bodies that do not fit one response, as a single group does. */
function withinBytes(messages: readonly StoredMessage[]): StoredMessage[] {
  let bytes = 0
  return messages.map((message, index) => {
    bytes += message.body.byteLength
    return index === 0 || bytes <= QUERY_BYTES_MAX ? message : { ...message, body: new Uint8Array(0) }
  })
}
