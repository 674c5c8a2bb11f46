/** The operations of `dledger.v1.Cluster`, on any member: joining, synchronizing, extending, draining and removing. */
import { BROKER_GROUPS_MAX, type KnownGroup } from '../../base/cluster/broker-groups.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Signal } from '../../base/signal.ts'
import type { Calls } from '../../routing/calls/calls.ts'
import type {
  BrokerGroupList,
  ClusterChanges,
  DrainGroupRequest,
  DrainGroupResponse,
  EndHoldRequest,
  EndHoldResponse,
  ExtendTopicsRequest,
  GroupInventory,
  GroupRecord,
  RemoveBrokerGroupRequest,
  RemoveBrokerGroupResponse,
  SyncGroupsRequest,
} from '../../rpc/generated/cluster-types.ts'
import { drainGroup } from './drain.ts'
import { endHolds } from './end-hold.ts'
import { extendTopics } from './extend.ts'
import { type ForwardWatchOptions, watchForwards } from './forward-watch.ts'
import { removeGroup } from './remove.ts'
import { type GroupSteps, serveSteps, stepsAt } from './steps.ts'
import { type ClusterAccess, knownGroup, takeSurvey } from './survey.ts'
import { syncGroups } from './sync.ts'

const SALT_LENGTH = { min: 16, max: 128 } as const
const FENCE_MS = { default: 30_000, max: 600_000 } as const
const PROBED_MEMBERS_MAX = 16

export interface GrowthAdminOptions {
  readonly ownGroup: string
  /** The steps that this member runs while it is the leader. */
  readonly steps: GroupSteps
  readonly calls: Calls
  readonly clock: ClusterAccess['clock']
  /** Why this member cannot use a peer port of a group; `undefined` if it can. */
  readonly probePeer: (group: string, address: string) => Promise<string | undefined>
}

/** Every operation throws `BrokerError`. */
export class GrowthAdmin {
  readonly #options: GrowthAdminOptions
  readonly #own: GroupSteps

  constructor(options: GrowthAdminOptions) {
    this.#options = options
    this.#own = stepsAt(options.calls, options.ownGroup)
    serveSteps(options.calls, options.steps)
  }

  async inventory(salt: string): Promise<GroupInventory> {
    if (salt.length < SALT_LENGTH.min || salt.length > SALT_LENGTH.max) {
      throw new BrokerError('BAD_REQUEST', `the salt has ${SALT_LENGTH.min} to ${SALT_LENGTH.max} characters`)
    }
    return this.#own.inventory({ salt })
  }

  /** One sentence for each peer port that this member cannot use. */
  async probe(groups: readonly GroupRecord[]): Promise<string[]> {
    const { ownGroup, probePeer } = this.#options
    const probes = checkedGroups(groups).flatMap(({ name, members }) =>
      members.map(async ({ id, peer }) => {
        const fault = await probePeer(name, peer)
        return fault === undefined
          ? []
          : [`${ownGroup} cannot connect to member ${id} of ${name} at ${peer}: ${fault}`]
      }),
    )
    return (await Promise.all(probes)).flat()
  }

  async record(groups: readonly GroupRecord[], replace = false): Promise<void> {
    await this.#own[replace ? 'replaceGroups' : 'record']({ groups: checkedGroups(groups) })
  }

  /** Ends a cluster that consists of this group alone. */
  async dissolve(): Promise<void> {
    const { groups } = await this.#own.inventory({ salt: '' })
    if (groups.length > 1)
      throw new BrokerError('ILLEGAL_OPERATION', 'the cluster has other groups: remove them first')
    if (groups.length === 1) await this.#own.forget({ names: [this.#options.ownGroup] })
  }

  async list(signal: Signal): Promise<BrokerGroupList> {
    const { own, records, inventories, failures } = await takeSurvey(this.#access(signal))
    const groups = [...records].map(([name, record]) => {
      const inventory = inventories.get(name)
      return {
        group: inventory?.own ?? record,
        error: failures.get(name)?.message ?? '',
        topicCount: inventory?.topics.length ?? 0,
        consumerGroupCount: inventory?.consumerGroups.length ?? 0,
        ledgerCount: inventory?.ledgers.length ?? 0,
      }
    })
    return { cluster: own.cluster, ownGroup: this.#options.ownGroup, joined: own.groups.length > 0, groups }
  }

  sync(request: SyncGroupsRequest, signal: Signal): Promise<ClusterChanges> {
    return this.#change(signal, (access) => syncGroups(access, request))
  }

  async extend(request: ExtendTopicsRequest, signal: Signal): Promise<ClusterChanges> {
    const fenceMs = checkedFence(request.fenceMs)
    return this.#change(signal, (access) => extendTopics(access, { ...request, fenceMs }))
  }

  async drain(request: DrainGroupRequest, signal: Signal): Promise<DrainGroupResponse> {
    const fenceMs = checkedFence(request.fenceMs)
    return this.#change(signal, (access) => drainGroup(access, { ...request, fenceMs }))
  }

  remove(request: RemoveBrokerGroupRequest, signal: Signal): Promise<RemoveBrokerGroupResponse> {
    return this.#change(signal, (access) => removeGroup(access, request))
  }

  endHold(request: EndHoldRequest, signal: Signal): Promise<EndHoldResponse> {
    return this.#change(signal, (access) => endHolds(access, request))
  }

  /** Runs `watchForwards` until the signal aborts. */
  watchForwards(options: Omit<ForwardWatchOptions, 'access'>, signal: Signal): Promise<void> {
    return watchForwards({ ...options, access: this.#access(signal) })
  }

  /** Runs a change of several steps. It fails with the outcome `none` only if no step can have changed a group. */
  async #change<Reply>(signal: Signal, run: (access: ClusterAccess) => Promise<Reply>): Promise<Reply> {
    let hasChanged = false
    return run(this.#access(signal, () => (hasChanged = true))).catch((cause: unknown) => {
      if (!hasChanged || !(cause instanceof BrokerError)) throw cause
      throw new BrokerError(cause.code, cause.message, { outcome: 'unknown', cause })
    })
  }

  #access(signal: Signal, changed?: () => void): ClusterAccess {
    const { ownGroup, calls, clock } = this.#options
    return { ownGroup, clock, signal, at: (group) => stepsAt(calls, group, changed) }
  }
}

function checkedGroups(groups: readonly GroupRecord[]): KnownGroup[] {
  if (
    groups.length > BROKER_GROUPS_MAX ||
    groups.some(({ members }) => members.length > PROBED_MEMBERS_MAX)
  ) {
    throw new BrokerError(
      'LIMIT_REACHED',
      `give at most ${BROKER_GROUPS_MAX} broker groups of at most ${PROBED_MEMBERS_MAX} members`,
    )
  }
  if (new Set(groups.map(({ name }) => name)).size < groups.length) {
    throw new BrokerError('BAD_REQUEST', 'two broker groups have the same name')
  }
  return groups.map(knownGroup)
}

function checkedFence(fenceMs: number): number {
  if (fenceMs > FENCE_MS.max)
    throw new BrokerError('BAD_REQUEST', 'keys can be fenced for at most 10 minutes')
  return fenceMs === 0 ? FENCE_MS.default : fenceMs
}
