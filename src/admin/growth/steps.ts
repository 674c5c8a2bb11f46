/** The idempotent steps that a cluster-wide change runs on the leader of each group. Requests and results survive JSON. */
import type { User } from '../../base/access/access.ts'
import type { GroupState, KnownGroup, Placement, ShardProgress } from '../../base/cluster/broker-groups.ts'
import type { GroupRequest } from '../../broker/catalog/catalog-admin.ts'
import type {
  ForwardInventory,
  GroupBacklog,
  GroupInventory,
  TopicInventory,
} from '../../rpc/generated/cluster-types.ts'

/** The consumer groups that read one topic. */
export interface TopicReaders {
  readonly topic: string
  readonly consumerGroups: readonly string[]
}

/** A further copy of a topic. */
export interface NewTopic {
  /** The settings. Its placement is ignored. */
  readonly topic: TopicInventory
  readonly placement: Placement | undefined
  readonly readers: readonly string[]
}

/** Users carry their secrets, so steps travel only between members. */
export interface GroupSteps {
  inventory(request: { readonly salt: string }): Promise<GroupInventory>
  readers(): Promise<readonly TopicReaders[]>
  /** `readers` are those of the whole cluster: one that has not reached this group yet has consumed nothing here. */
  backlog(request: { readonly readers: readonly TopicReaders[] }): Promise<GroupBacklog>
  /** Adds the groups that are missing. */
  record(request: { readonly groups: readonly KnownGroup[] }): Promise<void>
  /** Makes the list equal to `groups`, cluster ids included. */
  replaceGroups(request: { readonly groups: readonly KnownGroup[] }): Promise<void>
  setState(request: { readonly name: string; readonly state: GroupState }): Promise<void>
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
  /** Creates a topic, which takes no message before its readers have subscribed, or updates its settings. */
  addTopic(request: NewTopic): Promise<void>
  deleteTopic(request: { readonly name: string }): Promise<void>
  forwards(): Promise<Pick<GroupInventory, 'forwards'>>
  /** From the first offset. */
  startForward(request: ForwardInventory): Promise<void>
  stopForward(request: ForwardInventory): Promise<void>
}

/** One step on its way to a leader. */
export interface StepCall {
  readonly step: keyof GroupSteps
  readonly request: unknown
}

/** The steps of a leader that `send` reaches. */
export function stepsThrough(send: (call: StepCall) => Promise<unknown>): GroupSteps {
  const through =
    <Result>(step: keyof GroupSteps) =>
    async (request: unknown = {}): Promise<Result> =>
      (await send({ step, request })) as Result
  return {
    inventory: async (request) => withDefaults(await through<GroupInventory>('inventory')(request)),
    readers: through('readers'),
    backlog: through('backlog'),
    record: through('record'),
    replaceGroups: through('replaceGroups'),
    setState: through('setState'),
    forget: through('forget'),
    progress: through('progress'),
    place: through('place'),
    exportUsers: through('exportUsers'),
    importUsers: through('importUsers'),
    deleteUsers: through('deleteUsers'),
    exportConsumerGroups: through('exportConsumerGroups'),
    importConsumerGroups: through('importConsumerGroups'),
    addTopic: through('addTopic'),
    deleteTopic: through('deleteTopic'),
    forwards: through('forwards'),
    startForward: through('startForward'),
    stopForward: through('stopForward'),
  }
}

/** Adds the fields that a leader of an earlier version omits. */
function withDefaults(inventory: GroupInventory): GroupInventory {
  if (inventory.reportsForwards) return inventory
  const topics = inventory.topics.map((topic) => ({ ...topic, nextPlacement: [] }))
  return {
    ...inventory,
    topics,
    reportsForwards: false,
    forwards: [],
    deadLetterTopics: [],
    restoredStateMs: 0,
  }
}
