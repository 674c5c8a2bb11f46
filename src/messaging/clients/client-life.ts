/** The life of a client: its announcement, its heartbeats and its termination. */
import { onGroup, onTopic, type Permission } from '../../auth/permission.ts'
import { list, optional, struct, TEXT } from '../../base/encoding/layout.ts'
import { BrokerError } from '../../base/errors.ts'
import { checkGroup } from '../../base/text/request-rules.ts'
import { wouldCreateGroup } from '../../broker/api/catalog.ts'
import { legalFilter } from '../../broker/api/messages.ts'
import { isRetryable } from '../../routing/retry.ts'
import { WRITTEN_FILTER, type WrittenFilter } from '../consume/filter.ts'
import { groupsOf } from '../groups/cluster-consumers.ts'
import type { LeaderContext } from '../leader-context.ts'
import { type LeaderCall, NO_RESULT } from '../leader-operation.ts'
import type { Operation, Routes } from '../operation.ts'
import { callOf, type OperationCall } from '../path/operation-call.ts'
import { createsGroup, requireGroup } from '../rules.ts'
import { FIELDS_TO_NUMBERS, NUMBERS_ONLY, PAYLOAD_TO_NUMBERS } from '../../routing/calls/sizes.ts'

export interface GroupOfClient {
  /** `undefined` for a producer. */
  readonly group: string | undefined
}

export interface ConsumerContact {
  readonly group: string
  readonly topics: readonly string[]
}

export interface FilteredContact extends ConsumerContact {
  /** One for each topic. */
  readonly filters: readonly WrittenFilter[]
}

const GROUP_OF_CLIENT = struct<GroupOfClient>({ group: optional(TEXT) })

/** Only proves that the client is alive, as every call does. */
export const CLIENT_SEEN: Operation<object, void> = {
  name: 'clientSeen',
  method: 'Heartbeat',
  kind: 'single',
  wire: { id: 16, bytesMax: NUMBERS_ONLY, request: struct({}), result: NO_RESULT },
  run: () => Promise.resolve(),
}

const CONTACT_RULES = {
  method: 'Telemetry',
  kind: 'single',
  permissions: ({ group, topics }) => [
    onGroup(group, 'Sub'),
    ...topics.map((topic) => onTopic(topic, 'Sub')),
  ],
  creates: createsGroup,
  check: ({ group }) => checkGroup(group),
} satisfies Partial<Operation<ConsumerContact, void>>

/** Sets the start position of a consumer's group in its topics, unless it is already set. The consumer has no filter. */
export const CONTACT: Operation<ConsumerContact, void> = {
  ...CONTACT_RULES,
  name: 'contact',
  wire: {
    id: 17,
    bytesMax: PAYLOAD_TO_NUMBERS,
    request: struct<ConsumerContact>({ group: TEXT, topics: list(TEXT) }),
    result: NO_RESULT,
  },
  route: (routes, call) => atTopics(routes, call, (path) => path(call)),
  run: contact,
}

/** As `CONTACT`, and keeps the consumer's filters running. A released operation keeps its layout, so this one has its own id. */
export const FILTERED_CONTACT: Operation<FilteredContact, void> = {
  ...CONTACT_RULES,
  name: 'filteredContact',
  wire: {
    id: 29,
    bytesMax: PAYLOAD_TO_NUMBERS,
    request: struct<FilteredContact>({ group: TEXT, topics: list(TEXT), filters: list(WRITTEN_FILTER) }),
    result: NO_RESULT,
  },
  route: (routes, call) =>
    atTopics(routes, call, async (path) => {
      const result = await path(call).catch((error: unknown) => {
        if (!isUnknownOperation(error)) throw error
        return error
      })
      if (isUnknownOperation(result)) await path(callOf(call, CONTACT, call.request))
    }),
  run: (context, request, call) => contact(context, request, call, request.filters),
}

/** Goes to the broker groups of the client's topics. */
export const HEARTBEAT: Operation<GroupOfClient, void> = {
  name: 'heartbeat',
  method: 'Heartbeat',
  kind: 'single',
  wire: { id: 18, bytesMax: FIELDS_TO_NUMBERS, request: GROUP_OF_CLIENT, result: NO_RESULT },
  permissions: joins,
  creates: createsGroup,
  check: ({ group }) => group === undefined || checkGroup(group),

  route: ({ cluster, own }, call) =>
    evenIfUnreached(call, async () => {
      if (cluster === undefined || call.request.group === undefined) return own.call(call)
      const shards = cluster.groupsOfReader(call.client.clientId)
      if (shards.length > 0) return cluster.callAll(shards, [], call)
      // Any group may be renewing the client's claims. Unlike a heartbeat, `CLIENT_SEEN` creates no consumer group.
      const others = cluster
        .available(cluster.allGroups)
        .filter((group) => group !== cluster.groups.links.ownGroup)
      const legs = others.map((group) => cluster.callOne(group, callOf(call, CLIENT_SEEN, {})))
      const [reply] = await Promise.all([own.call(call), ...legs])
      return reply
    }),

  async run(context, { group }, call) {
    if (group !== undefined) await CONTACT.run(context, { group, topics: [] }, call)
  },
}

/** Makes the messages that the client holds visible again. */
export const TERMINATE: Operation<GroupOfClient, void> = {
  name: 'notifyTermination',
  method: 'NotifyClientTermination',
  kind: 'single',
  endsSession: true,
  wire: { id: 19, bytesMax: FIELDS_TO_NUMBERS, request: GROUP_OF_CLIENT, result: NO_RESULT },
  permissions: joins,
  check: ({ group }) => group && checkGroup(group),

  route: ({ cluster, own }, call) =>
    evenIfUnreached(call, () => {
      const shards = cluster?.groupsOfReader(call.client.clientId) ?? []
      cluster?.forgetReader(call.client.clientId)
      if (cluster === undefined || call.request.group === undefined) return own.call(call)
      // A consumer without known topics may have received through another member.
      return cluster.callAll(shards.length > 0 ? shards : cluster.allGroups, [], call)
    }),

  run: ({ operations }, { group }, { client }) => operations.terminate(client.clientId, group || null),
}

/** Resolves with the `BrokerError` of a broker group in a cluster, and rejects with that of a lone group. */
type Path = <Request, Reply>(call: OperationCall<Request, void, Reply>) => Promise<unknown>

/** Calls `send` for each broker group that has one of the topics. */
async function atTopics<Request extends ConsumerContact, Reply>(
  { cluster, own }: Routes,
  call: OperationCall<Request, void, Reply>,
  send: (path: Path) => Promise<unknown>,
): Promise<Reply> {
  if (cluster === undefined) await send((one) => own.call(one))
  else {
    const shards = new Set<string>()
    for (const topic of call.request.topics) {
      cluster.reads(call.client.clientId, topic)
      const route = await cluster.groups.routeOf(topic, call.deadline.signal).catch((error: unknown) => {
        if (!isRetryable(error)) throw error
      })
      for (const group of route ? groupsOf(route) : []) shards.add(group)
    }
    await Promise.all([...shards].map((group) => send((one) => cluster.callOne(group, one))))
  }
  return call.encode(undefined, call.request)
}

/** The answer of a leader of version 1.2.0. */
function isUnknownOperation(error: unknown): boolean {
  return error instanceof BrokerError && error.code === 'NOT_IMPLEMENTED'
}

/** An illegal filter fails only the consumer's receives. */
async function contact(
  context: LeaderContext,
  { group, topics }: ConsumerContact,
  call: LeaderCall,
  written: readonly WrittenFilter[] = [],
): Promise<void> {
  if (wouldCreateGroup(context.view, call, group)) await requireGroup(context, group)
  const { clientId, hasSession } = call.client
  await context.operations.contact(group, topics, clientId, !hasSession, written.map(legalFilter))
}

/** A producer names no group. Its call affects only its own client id, which belongs to its user. */
function joins({ group }: GroupOfClient): Permission[] {
  return group ? [onGroup(group, 'Sub')] : []
}

/** An error about the leader helps no client here, and some clients abandon a member that returns one. */
async function evenIfUnreached<Reply>(
  call: OperationCall<GroupOfClient, void, Reply>,
  route: () => Promise<Reply>,
): Promise<Reply> {
  try {
    return await route()
  } catch (error) {
    if (!isRetryable(error)) throw error
    return call.encode(undefined, call.request)
  }
}
