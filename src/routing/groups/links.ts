/** `GroupLinks` over the peer port. It holds a `RemoteGroup` for each other group of the directory. */
import { nodeId, type NodeId } from '../../base/brand.ts'
import type { GroupDirectory } from '../../base/cluster/broker-groups.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { Aborter, type Signal } from '../../base/signal.ts'
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import type { CallOptions, ClusterChannel, PeerTransport } from '../../dledger/peers/index.ts'
import type { Cluster } from '../cluster.ts'
import { CLIENT_CALL_MS_MAX, RECEIVE_LINGER_MS, unframed } from '../internal-calls.ts'
import type { CallerIdentity, GroupCallHead, GroupLinks, GroupReachability } from './api.ts'
import { ChangeSignal } from '../change-signal.ts'
import {
  encodeClientCall,
  encodeMemberCall,
  encodeMethodCall,
  type GroupReport,
  LinkCall,
  type MemberAddress,
  type WireCaller,
} from './link-codec.ts'
import { byteLengthOf, LINK_BYTES_MAX, LinkServer, type LinkServerOptions } from './link-server.ts'
import { IDLE_MS, RemoteGroup } from './remote-group.ts'

/** A method call normally ends through the caller's signal. This limit only frees a call that is never aborted. */
export const METHOD_MS_MAX = 600_000
const RETRY_MS = 20

export interface LinksOptions extends Pick<LinkServerOptions, 'services' | 'report' | 'budget'> {
  readonly ownGroup: string
  readonly self: () => MemberAddress
  readonly directory: () => GroupDirectory
  readonly transport: Pick<PeerTransport, 'call'> & {
    readonly cluster: Pick<ClusterChannel, 'serve' | 'dial' | 'groupsChanged'>
  }
  /** The own group's leadership. */
  readonly own: Pick<Cluster, 'leaderPlace'> & { leaderId(): NodeId | 0 }
  /** The caller of this member's own calls. */
  readonly memberIdentity: () => WireCaller
  /** The proof of a user's current secret, for an identity that has none. */
  readonly proofOf: (user: string) => string
  /** How long a group may be without a reachable leader before it counts as unavailable. */
  readonly graceMs: number
  readonly clock: Clock
  readonly logger: Logger
}

export class Links implements GroupLinks {
  readonly ownGroup: string
  readonly #options: LinksOptions
  readonly #server: LinkServer
  readonly #remotes = new Map<string, { readonly remote: RemoteGroup; clusterId: string }>()
  readonly #ownChanges = new ChangeSignal()
  #version: number | undefined
  #ownLeaderlessMono: number | undefined
  #state: 'new' | 'running' | 'closed' = 'new'
  #cancelPrune: (() => void) | undefined

  constructor(options: LinksOptions) {
    this.ownGroup = options.ownGroup
    this.#options = options
    this.#ownLeaderlessMono = options.clock.mono()
    this.#server = new LinkServer({
      ...options,
      isLeading: () => options.own.leaderPlace() === 'here',
      hint: (group, member) => this.hint(group, [member]),
    })
  }

  get directory(): GroupDirectory {
    return this.#options.directory()
  }

  /** Connects to the recorded groups and admits them. The transport must be running. */
  start(): void {
    this.#state = 'running'
    this.#options.transport.cluster.serve({
      clusterIdOf: (group) => this.directory.groups.get(group)?.clusterId,
      onCall: (group, kind, body, signal) => this.#server.answer(group, kind, body, signal),
      onAccepted: (group) => this.#remote(group)?.heardFrom(),
    })
    this.followDirectory()
  }

  close(): void {
    this.#state = 'closed'
    this.#cancelPrune?.()
    for (const { remote } of this.#remotes.values()) remote.close('this member is stopping')
  }

  /** Applies a change of the directory. Without one it costs a comparison. */
  followDirectory(): void {
    const { groups, version } = this.directory
    if (version === this.#version || this.#state !== 'running') return
    this.#version = version
    for (const [name, { remote, clusterId }] of this.#remotes) {
      const recorded = groups.get(name)?.clusterId
      if (recorded === clusterId || (recorded !== undefined && supersedes(recorded, clusterId))) continue
      this.#remotes.delete(name)
      remote.close('it was removed from the cluster')
    }
    const { transport } = this.#options
    for (const known of groups.values()) {
      if (known.name === this.ownGroup) continue
      const existing = this.#remotes.get(known.name)?.remote
      const remote = existing ?? new RemoteGroup(known, { ...this.#options, channel: transport.cluster })
      this.#remotes.set(known.name, { remote, clusterId: known.clusterId })
      existing?.setKnown(known)
    }
    transport.cluster.groupsChanged()
    this.#server.refreshReport()
    if (this.#cancelPrune === undefined) this.#prune()
  }

  /** The own group's leadership or members have changed. */
  ownGroupChanged(): void {
    const place = this.#options.own.leaderPlace()
    if (place === 'here' || place === 'elsewhere') this.#ownLeaderlessMono = undefined
    else this.#ownLeaderlessMono ??= this.#options.clock.mono()
    if (this.#state === 'running') this.#server.refreshReport()
    this.#ownChanges.notify()
  }

  /** Answers `call` from a member of the own group. */
  answerOwnGroup(kind: number, body: Uint8Array, signal: Signal): Promise<readonly Uint8Array[]> {
    return this.#server.answer(this.ownGroup, kind, body, signal)
  }

  /** One entry for each other group. */
  reachability(): GroupReachability[] {
    return [...this.#remotes.values()].map(({ remote }) => remote.reachability)
  }

  /** The latest report from the connected leader of another group. */
  leaderReport(group: string): GroupReport | undefined {
    return this.#remote(group)?.leaderReport
  }

  /** Adds addresses to try while the group has no reachable leader. */
  hint(group: string, members: readonly MemberAddress[]): void {
    this.#remote(group)?.hint(members)
  }

  /** The result stays valid when the group is removed and added again. */
  leaderOf(group: string): Cluster<GroupCallHead> {
    const remote = (): RemoteGroup | undefined => this.#remote(group)
    return {
      get outage() {
        return remote()?.outage ?? notInCluster(group).message
      },
      leaderPlace: () => remote()?.place ?? 'never',
      leaderChange: (signal) => (remote()?.changes ?? this.#ownChanges).next(signal),
      callLeader: async (head, request, signal) => {
        const body = encodeClientCall(this.#caller(head.identity), head, request)
        const lingerMs = head.method === 'receiveMessage' ? RECEIVE_LINGER_MS : 0
        const options = { timeoutMs: CLIENT_CALL_MS_MAX, signal, lingerMs }
        return unframed(await this.#require(group).callLeader(LinkCall.client, bounded(body), options))
      },
    }
  }

  isAvailable(group: string): boolean {
    if (group !== this.ownGroup) return (this.#remote(group)?.place ?? 'never') !== 'never'
    const { own, clock, graceMs } = this.#options
    const place = own.leaderPlace()
    if (place !== 'nobody') return place !== 'never'
    return clock.mono() - (this.#ownLeaderlessMono ?? clock.mono()) < graceMs
  }

  async callMethod(
    group: string,
    path: string,
    request: Uint8Array,
    identity: CallerIdentity | undefined,
    signal: Signal,
  ): Promise<Uint8Array> {
    const caller = this.#caller(identity)
    if (group === this.ownGroup)
      return this.#options.services.methodCall(group, caller, path, request, signal)
    const remote = this.#require(group)
    const body = bounded(encodeMethodCall(caller, path, request))
    const wait = { timeoutMs: METHOD_MS_MAX, signal }
    const options = await this.#waitWhile(() => remote.place === 'nobody', remote.changes, wait)
    return remote.callMember(undefined, LinkCall.method, body, options)
  }

  async call(
    group: string,
    kind: number,
    request: readonly Uint8Array[],
    { to, ...options }: Parameters<GroupLinks['call']>[3],
  ): Promise<Uint8Array> {
    const body = bounded(encodeMemberCall(this.#options.memberIdentity(), kind, request))
    if (to === undefined) return this.#callLeader(group, body, options)
    if (group === this.ownGroup) return this.#callOwn(nodeId(to), LinkCall.toMember, body, options)
    const remote = this.#require(group)
    const left = await this.#waitWhile(() => remote.isDialing(to), remote.changes, options)
    return remote.callMember(to, LinkCall.toMember, body, left)
  }

  answer(kind: number, handler: Parameters<GroupLinks['answer']>[1]): void {
    this.#server.register(kind, handler)
  }

  /** Waits through an election, and retries if the call reached a member that is no longer the leader. */
  async #callLeader(group: string, body: readonly Uint8Array[], options: CallOptions): Promise<Uint8Array> {
    const { clock } = this.#options
    const endMono = clock.mono() + options.timeoutMs
    for (;;) {
      try {
        return await this.#tryLeader(group, body, { ...options, timeoutMs: endMono - clock.mono() })
      } catch (error) {
        const isDeposed =
          error instanceof BrokerError && error.code === 'NOT_LEADER' && error.outcome === 'none'
        if (!isDeposed || clock.mono() + RETRY_MS >= endMono) throw error
        await new Promise<void>((resolve) => void clock.timer(RETRY_MS, resolve))
      }
    }
  }

  async #tryLeader(group: string, body: readonly Uint8Array[], options: CallOptions): Promise<Uint8Array> {
    if (group !== this.ownGroup) {
      const remote = this.#require(group)
      const left = await this.#waitWhile(() => remote.place === 'nobody', remote.changes, options)
      return remote.callLeader(LinkCall.toLeader, body, left)
    }
    const { own } = this.#options
    const isElecting = (): boolean => own.leaderPlace() === 'nobody' && this.isAvailable(group)
    const left = await this.#waitWhile(isElecting, this.#ownChanges, options)
    const leader = own.leaderId()
    if (leader === 0) throw new BrokerError('NO_LEADER', `broker group "${group}" has no leader`)
    return this.#callOwn(leader, LinkCall.toLeader, body, left)
  }

  async #callOwn(
    to: NodeId,
    kind: number,
    body: readonly Uint8Array[],
    options: CallOptions,
  ): Promise<Uint8Array> {
    if (to !== this.#options.self().id) return this.#options.transport.call(to, kind, body, options)
    return this.#within(options, 'unknown', async (signal) => {
      const reply = this.answerOwnGroup(kind, Buffer.concat(body), signal)
      return Buffer.concat(await Promise.race([reply, new ChangeSignal().next(signal).then(() => [])]))
    })
  }

  /** Returns the options with the remaining timeout. Throws TIMEOUT or CANCELLED with outcome `none`. */
  async #waitWhile(
    mustWait: () => boolean,
    changes: ChangeSignal,
    options: CallOptions,
  ): Promise<CallOptions> {
    if (!mustWait()) return options
    const { clock } = this.#options
    const endMono = clock.mono() + options.timeoutMs
    await this.#within(options, 'none', async (signal) => {
      while (mustWait()) await changes.next(signal)
    })
    return { ...options, timeoutMs: Math.max(1, endMono - clock.mono()) }
  }

  /** Runs `work` with a signal that aborts with a `BrokerError` when the call is cancelled or times out. */
  async #within<T>(
    { timeoutMs, signal }: CallOptions,
    outcome: 'none' | 'unknown',
    work: (signal: Signal) => Promise<T>,
  ): Promise<T> {
    if (signal?.aborted === true) throw new BrokerError('CANCELLED', 'the call was cancelled')
    const over = new Aborter()
    const cancel = (): void => over.abort(new BrokerError('CANCELLED', 'the call was cancelled', { outcome }))
    const cancelTimer = this.#options.clock.timer(timeoutMs, () => {
      over.abort(new BrokerError('TIMEOUT', 'the broker group did not answer in time', { outcome }))
    })
    signal?.addEventListener('abort', cancel)
    try {
      return await work(over)
    } finally {
      cancelTimer()
      signal?.removeEventListener('abort', cancel)
    }
  }

  #caller(identity: CallerIdentity | undefined): WireCaller {
    if (identity === undefined) return this.#options.memberIdentity()
    const { user, address, proof = user === '' ? '' : this.#options.proofOf(user) } = identity
    return { user, address, proof }
  }

  #remote(group: string): RemoteGroup | undefined {
    this.followDirectory()
    return this.#remotes.get(group)?.remote
  }

  #require(group: string): RemoteGroup {
    const remote = this.#remote(group)
    if (remote === undefined) throw notInCluster(group)
    return remote
  }

  #prune(): void {
    for (const { remote } of this.#remotes.values()) remote.prune()
    const isJoined = this.#remotes.size > 0
    this.#cancelPrune = isJoined ? this.#options.clock.timer(IDLE_MS, () => this.#prune()) : undefined
  }
}

function notInCluster(group: string): BrokerError {
  return new BrokerError('NO_LEADER', `this member has no link to a broker group "${group}"`)
}

function bounded(body: readonly Uint8Array[]): readonly Uint8Array[] {
  if (byteLengthOf(body) <= LINK_BYTES_MAX) return body
  throw new BrokerError(
    'LIMIT_REACHED',
    `a request between broker groups has at most ${LINK_BYTES_MAX} bytes`,
  )
}
