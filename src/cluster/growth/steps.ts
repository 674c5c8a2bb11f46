/** The idempotent steps that a cluster-wide change runs on the leader of each group. Requests and results are sent as JSON. */
import type { User } from '../../base/access/access.ts'
import type { SettingChange } from '../../base/attributes/settings.ts'
import {
  BACKLOGS_LISTED_MAX,
  type GroupState,
  type KnownGroup,
  type Placement,
  type ShardProgress,
} from '../../base/cluster/broker-groups.ts'
import { BrokerError } from '../../base/errors.ts'
import type { GroupRequest } from '../../broker/api/catalog.ts'
import type { Call } from '../../routing/calls/call.ts'
import type { Calls } from '../../routing/calls/calls.ts'
import { type Codec, EMPTY_JSON, json } from '../../routing/calls/codecs.ts'
import { allPages, type Page, pageOf, type PageRequest, partsOf } from '../../routing/calls/pages.ts'
import {
  FIELDS_BYTES_MAX,
  FIELDS_TO_FIELDS,
  FIELDS_TO_FRAME,
  FIELDS_TO_NUMBERS,
  FIELDS_TO_PAYLOAD,
  NUMBERS_BYTES_MAX,
  PAYLOAD_BYTES_MAX,
  PAYLOAD_TO_NUMBERS,
  type Sizes,
} from '../../routing/calls/sizes.ts'
import type {
  EndHoldRequest,
  ForwardInventory,
  GroupBacklog,
  GroupInventory,
  ReleaseHold,
  TopicInventory,
} from '../../rpc/generated/cluster-types.ts'
import { leaderCall } from '../../admin/admin-call.ts'

/** The consumer groups that read one topic. */
export interface BacklogRequest {
  readonly readers: readonly TopicReaders[]
  /** A leader of 1.2.0 reports kept messages only with this flag. */
  readonly readsKept?: true
  /** An earlier call with other readers has counted the rest of the backlog. */
  readonly isContinued?: true
}

export type LeaderBacklog = Omit<GroupBacklog, 'uncountedTopics'>

export interface TopicReaders {
  readonly topic: string
  readonly consumerGroups: readonly string[]
}

export interface StandbyPosition {
  readonly site: string
  /** The standby has the leader's log on disk up to this index; 0 if the leader has not heard from it. */
  readonly matchIndex: number
}

export interface StandbyProgress {
  readonly commitIndex: number
  readonly standbys: readonly StandbyPosition[]
}

/** A further copy of a topic. */
export interface NewTopic {
  /** The settings of the topic. The placement fields in this value are ignored. */
  readonly topic: TopicInventory
  readonly placement: Placement | undefined
  /** Where subscriptions are not copied, these groups get cursors before the topic takes a message. */
  readonly readers: readonly string[]
}

/** Users carry their secrets, so steps travel only between members. */
export interface GroupSteps {
  inventory(request: { readonly salt: string }): Promise<GroupInventory>
  readers(): Promise<readonly TopicReaders[]>
  /**
   * Counts the group's unconsumed data. `readers` covers the whole cluster: a reader that is unknown here has consumed nothing
   * here.
   */
  backlog(request: BacklogRequest): Promise<LeaderBacklog>
  standbyProgress(): Promise<StandbyProgress>
  /** Adds the missing groups to the directory. */
  record(request: { readonly groups: readonly KnownGroup[] }): Promise<void>
  /** Replaces the directory with `groups`, including their cluster ids. */
  replaceGroups(request: { readonly groups: readonly KnownGroup[] }): Promise<void>
  /** With `isPlanned`, a group that starts to drain grants classic producers their route grace period. */
  setState(request: {
    readonly name: string
    readonly state: GroupState
    readonly isPlanned?: boolean
  }): Promise<void>
  forget(request: { readonly names: readonly string[] }): Promise<void>
  /** As `PlacementPort.read`. */
  progress(request: { readonly topic: string }): Promise<{ readonly shard: ShardProgress | undefined }>
  /** As `PlacementPort.write`. */
  place(request: {
    readonly topic: string
    readonly expectedEpoch: number | null
    readonly placement: Placement
  }): Promise<void>
  /** Unknown names are left out. */
  exportUsers(request: { readonly names: readonly string[] }): Promise<readonly User[]>
  importUsers(request: { readonly users: readonly User[] }): Promise<void>
  deleteUsers(request: { readonly names: readonly string[] }): Promise<void>
  exportConsumerGroups(request: { readonly names: readonly string[] }): Promise<readonly GroupRequest[]>
  importConsumerGroups(request: { readonly groups: readonly GroupRequest[] }): Promise<void>
  /**
   * Applies setting changes, except for topics and users that the group lacks. Changes that would delete data are withheld, and
   * their names returned.
   */
  importSettings(request: {
    readonly changes: readonly SettingChange[]
  }): Promise<{ readonly withheld: readonly string[] }>
  /** Copies the missing subscriptions from these broker groups. */
  copySubscriptions(request: {
    readonly from: readonly string[]
    readonly isRemoval?: boolean
  }): Promise<void>
  /** Ends this group's wait for the subscriptions of another, and returns what the wait held back, if anything. */
  endHold(request: EndHoldRequest): Promise<{ readonly hold?: Omit<ReleaseHold, 'brokerGroup'> }>
  /** Creates a topic, or updates its settings. */
  addTopic(request: NewTopic): Promise<void>
  deleteTopic(request: { readonly name: string }): Promise<void>
  forwards(): Promise<Pick<GroupInventory, 'forwards'>>
  /** Starts a forward at the first offset of its source. */
  startForward(request: ForwardInventory): Promise<void>
  stopForward(request: ForwardInventory): Promise<void>
}

/** The steps whose reply is not paged. */
type Step = Exclude<keyof GroupSteps, 'inventory' | 'readers'>
type RequestOf<Name extends Step> = Parameters<GroupSteps[Name]> extends [infer Request] ? Request : void
type ReplyOf<Name extends Step> = Awaited<ReturnType<GroupSteps[Name]>>
type StepFunctions = { readonly [Name in Step]: (request: RequestOf<Name>) => Promise<ReplyOf<Name>> }

/** Each page repeats the fields other than `topics`. */
const INVENTORY_CALL = step(
  'inventory',
  json<{ readonly salt: string } & PageRequest>(),
  json<GroupInventory & Pick<Page<TopicInventory>, 'next'>>(),
  FIELDS_TO_FRAME,
)
const READERS_CALL = step('readers', json<PageRequest>(), json<Page<TopicReaders>>(), FIELDS_TO_FRAME)

const STEP_CALLS: { readonly [Name in Step]: Call<RequestOf<Name>, ReplyOf<Name>> } = {
  backlog: step('backlog', json(), json(), { request: 'frame', reply: FIELDS_BYTES_MAX }),
  standbyProgress: step('standbyProgress', EMPTY_JSON, json(), {
    request: NUMBERS_BYTES_MAX,
    reply: FIELDS_BYTES_MAX,
  }),
  record: step('record', json(), EMPTY_JSON, PAYLOAD_TO_NUMBERS),
  replaceGroups: step('replaceGroups', json(), EMPTY_JSON, PAYLOAD_TO_NUMBERS),
  setState: step('setState', json(), EMPTY_JSON, FIELDS_TO_NUMBERS),
  forget: step('forget', json(), EMPTY_JSON, FIELDS_TO_NUMBERS),
  progress: step('progress', json(), json(), FIELDS_TO_FIELDS),
  place: step('place', json(), EMPTY_JSON, FIELDS_TO_NUMBERS),
  exportUsers: step('exportUsers', json(), json(), FIELDS_TO_PAYLOAD),
  importUsers: step('importUsers', json(), EMPTY_JSON, PAYLOAD_TO_NUMBERS),
  deleteUsers: step('deleteUsers', json(), EMPTY_JSON, FIELDS_TO_NUMBERS),
  exportConsumerGroups: step('exportConsumerGroups', json(), json(), FIELDS_TO_PAYLOAD),
  importConsumerGroups: step('importConsumerGroups', json(), EMPTY_JSON, PAYLOAD_TO_NUMBERS),
  importSettings: step('importSettings', json(), json(), {
    request: PAYLOAD_BYTES_MAX,
    reply: FIELDS_BYTES_MAX,
  }),
  copySubscriptions: step('copySubscriptions', json(), EMPTY_JSON, FIELDS_TO_NUMBERS),
  endHold: step('endHold', json(), json(), FIELDS_TO_FRAME),
  addTopic: step('addTopic', json(), EMPTY_JSON, PAYLOAD_TO_NUMBERS),
  deleteTopic: step('deleteTopic', json(), EMPTY_JSON, FIELDS_TO_NUMBERS),
  forwards: step('forwards', EMPTY_JSON, json(), { request: NUMBERS_BYTES_MAX, reply: FIELDS_BYTES_MAX }),
  startForward: step('startForward', json(), EMPTY_JSON, FIELDS_TO_NUMBERS),
  stopForward: step('stopForward', json(), EMPTY_JSON, FIELDS_TO_NUMBERS),
}

/** Registers the handlers that run the steps while this member is the leader. */
export function serveSteps(calls: Calls, steps: StepFunctions & Omit<GroupSteps, Step>): void {
  calls.serve(INVENTORY_CALL, async (request) => {
    const inventory = await steps.inventory({ salt: request.salt })
    const { items, ...rest } = pageOf(inventory.topics, ({ name }) => name, request)
    return { ...inventory, ...rest, topics: items }
  })
  calls.serve(READERS_CALL, async (request) => pageOf(await steps.readers(), ({ topic }) => topic, request))
  const unpaged: StepFunctions = steps
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- It ties the handler to the call of the same step.
  const serve = <Name extends Step>(name: Name): void =>
    calls.serve(STEP_CALLS[name], (request) => unpaged[name](request))
  for (const name of Object.keys(STEP_CALLS)) if (isStep(name)) serve(name)
}

/**
 * The steps of a group's leader. They take no signal, because a rollback must outlast its caller. `changed` is called
 * after each step that may have changed the group.
 */
export function stepsAt(calls: Calls, group: string, changed?: () => void): GroupSteps {
  const at =
    <Name extends Step>(name: Name) =>
    (request: RequestOf<Name>): Promise<ReplyOf<Name>> =>
      calls.toLeader(STEP_CALLS[name], request, { group })
  const change =
    <Name extends Step>(name: Name) =>
    (request: RequestOf<Name>): Promise<ReplyOf<Name>> => {
      const reply = at(name)(request)
      reply.then(changed, (error: unknown) => {
        if (error instanceof BrokerError && error.outcome === 'unknown') changed?.()
      })
      return reply
    }
  return {
    inventory: ({ salt }) => inventoryAt(calls, group, salt),
    readers: () => allPages((page) => calls.toLeader(READERS_CALL, page, { group })),
    backlog: (request) => backlogInParts(at('backlog'), request),
    standbyProgress: at('standbyProgress'),
    record: change('record'),
    replaceGroups: change('replaceGroups'),
    setState: change('setState'),
    forget: change('forget'),
    progress: at('progress'),
    place: change('place'),
    exportUsers: at('exportUsers'),
    importUsers: change('importUsers'),
    deleteUsers: change('deleteUsers'),
    exportConsumerGroups: at('exportConsumerGroups'),
    importConsumerGroups: change('importConsumerGroups'),
    importSettings: change('importSettings'),
    // A removal can still be refused after its copy, which changes nothing about the removed group.
    copySubscriptions: (request) => (request.isRemoval ? at : change)('copySubscriptions')(request),
    endHold: (request) => (request.dryRun ? at : change)('endHold')(request),
    addTopic: change('addTopic'),
    deleteTopic: change('deleteTopic'),
    forwards: at('forwards'),
    startForward: change('startForward'),
    stopForward: change('stopForward'),
  }
}

async function inventoryAt(calls: Calls, group: string, salt: string): Promise<GroupInventory> {
  const { next, ...first } = await calls.toLeader(INVENTORY_CALL, { salt, page: {} }, { group })
  const topics = [...first.topics]
  for (let after = next; after !== undefined;) {
    const page = await calls.toLeader(INVENTORY_CALL, { salt, page: { after } }, { group })
    topics.push(...page.topics)
    after = page.next
  }
  return { ...first, topics }
}

/** Several broker groups may list the same reader, so the lists are merged before they are split. */
async function backlogInParts(ask: GroupSteps['backlog'], request: BacklogRequest): Promise<LeaderBacklog> {
  const merged = Array.from(mergeReaders(request.readers), ([topic, names]) => ({
    topic,
    consumerGroups: [...names],
  }))
  const [first = [], ...others] = partsOf(merged, PAYLOAD_BYTES_MAX)
  let sum = await ask({ ...request, readers: first })
  for (const readers of others) {
    const { messages, deadLetters, largest } = await ask({ ...request, readers, isContinued: true })
    sum = {
      ...sum,
      messages: sum.messages + messages,
      deadLetters: sum.deadLetters + deadLetters,
      largest: [...sum.largest, ...largest]
        .sort((a, b) => b.messages - a.messages)
        .slice(0, BACKLOGS_LISTED_MAX),
    }
  }
  // No call counts a reader that subscribes after the first call and before its own part, so an empty sum proves nothing.
  const needsProof = others.length > 0 && sum.messages + sum.deadLetters === 0
  return needsProof ? ask({ ...request, readers: first }) : sum
}

/** The names of the readers, by topic. */
export function mergeReaders(readers: readonly TopicReaders[]): Map<string, Set<string>> {
  const byTopic = new Map<string, Set<string>>()
  for (const { topic, consumerGroups } of readers) {
    byTopic.set(topic, new Set([...(byTopic.get(topic) ?? []), ...consumerGroups]))
  }
  return byTopic
}

function step<Request, Reply>(
  name: keyof GroupSteps,
  request: Codec<Request>,
  reply: Codec<Reply>,
  bytesMax: Sizes,
): Call<Request, Reply> {
  return {
    ...leaderCall(name, request, reply, bytesMax),
    address: { envelope: 'step', id: name },
    timeoutMs: 15_000,
  }
}

function isStep(name: string): name is Step {
  return Object.hasOwn(STEP_CALLS, name)
}
