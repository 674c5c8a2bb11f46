/** `GroupLinks` over the peer port. It holds a `RemoteGroup` for each other group of the directory. */
import type { GroupDirectory } from '../../base/cluster/broker-groups.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import { repeat, type Repeater } from '../../base/tasks/repeat.ts'
import { LEADER_REPORTS_REMOVAL_LEVEL } from '../../broker/machine/levels.ts'
import { supersedes } from '../../dledger/membership/cluster-lineage.ts'
import type { CallOptions, ClusterChannel } from '../../dledger/peers/index.ts'
import type { Calls, Recipient } from '../calls/calls.ts'
import type { WireCaller } from '../calls/envelope.ts'
import { ChangeSignal } from '../change-signal.ts'
import type { Leadership } from '../cluster.ts'
import { Deadline } from '../deadline.ts'
import type { CallerIdentity, GroupLinks, GroupReachability } from './api.ts'
import { type GroupReport, type MemberAddress, METHOD_CALL, WATCH_CALL } from './link-calls.ts'
import { IDLE_MS, RemoteGroup, type RemoteGroupOptions } from './remote-group.ts'
import { ReportServer } from './report-server.ts'

/** The services for callers in other groups. They authorize the caller. */
export interface LinkServices {
  methodCall(
    group: string,
    caller: WireCaller,
    path: string,
    request: Uint8Array,
    signal: Signal,
  ): Promise<Uint8Array>
}

export interface LinksOptions extends Pick<RemoteGroupOptions, 'connected'> {
  readonly ownGroup: string
  readonly self: () => MemberAddress
  readonly directory: () => GroupDirectory
  readonly channel: Pick<ClusterChannel, 'serve' | 'dial' | 'groupsChanged'>
  readonly calls: Calls
  readonly services: LinkServices
  readonly report: () => GroupReport
  readonly own: Pick<Leadership, 'leaderPlace'>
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
  readonly calls: Calls
  readonly #options: LinksOptions
  readonly #reports: ReportServer
  readonly #remotes = new Map<string, { readonly remote: RemoteGroup; clusterId: string }>()
  readonly #ownChanges = new ChangeSignal()
  #version: number | undefined
  #ownLeaderlessMono: number | undefined
  #state: 'new' | 'running' | 'closed' = 'new'
  readonly #pruning: Repeater

  constructor(options: LinksOptions) {
    this.ownGroup = options.ownGroup
    this.#options = options
    this.#ownLeaderlessMono = options.clock.mono()
    this.#reports = new ReportServer(options.report, options.clock)
    const { calls, services } = options
    this.calls = calls
    calls.serve(WATCH_CALL, ({ version, from }, signal, { group }) => {
      if (version === 0) this.hint(group, [from])
      return this.#reports.watch(version, signal)
    })
    calls.serve(METHOD_CALL, ({ caller, path, request }, signal, { group }) =>
      services.methodCall(group, caller, path, request, signal),
    )
    this.#pruning = repeat(options.clock, IDLE_MS, () => this.#prune())
  }

  get directory(): GroupDirectory {
    return this.#options.directory()
  }

  /** Connects to the recorded groups and admits them. The transport must be running. */
  start(): void {
    this.#state = 'running'
    this.#options.channel.serve({
      clusterIdOf: (group) => this.directory.groups.get(group)?.clusterId,
      // A follower may have missed a join. But an older peer heeds only the first member that refuses it.
      mayReportRemoval: (level) => this.#options.report().isLeading || level < LEADER_REPORTS_REMOVAL_LEVEL,
      onCall: (group, kind, body, signal) => this.calls.registry.answer({ group, id: 0 }, kind, body, signal),
      onAccepted: (group) => this.#remote(group)?.heardFrom(),
    })
    this.followDirectory()
  }

  close(): void {
    this.#state = 'closed'
    this.#pruning.stop()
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
    for (const known of groups.values()) {
      if (known.name === this.ownGroup) continue
      const existing = this.#remotes.get(known.name)?.remote
      const remote = existing ?? new RemoteGroup(known, this.#options)
      this.#remotes.set(known.name, { remote, clusterId: known.clusterId })
      existing?.setKnown(known)
    }
    this.#options.channel.groupsChanged()
    this.#reports.refresh()
    this.#pruning.startNow()
  }

  /** The own group's leadership or members have changed. */
  ownGroupChanged(): void {
    const place = this.#options.own.leaderPlace()
    if (place === 'here' || place === 'elsewhere') this.#ownLeaderlessMono = undefined
    else this.#ownLeaderlessMono ??= this.#options.clock.mono()
    if (this.#state === 'running') this.#reports.refresh()
    this.#ownChanges.notify()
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
  leaderOf(group: string): Leadership {
    const remote = (): RemoteGroup | undefined => this.#remote(group)
    return {
      get outage() {
        return remote()?.outage ?? notInCluster(group).message
      },
      leaderPlace: () => remote()?.place ?? 'never',
      leaderChange: (signal) => (remote()?.changes ?? this.#ownChanges).next(signal),
    }
  }

  isAvailable(group: string): boolean {
    if (group !== this.ownGroup) return (this.#remote(group)?.place ?? 'never') !== 'never'
    const { own, clock, graceMs } = this.#options
    const place = own.leaderPlace()
    if (place !== 'nobody') return place !== 'never'
    return clock.mono() - (this.#ownLeaderlessMono ?? clock.mono()) < graceMs
  }

  callMethod(
    group: string,
    path: string,
    request: Uint8Array,
    identity: CallerIdentity | undefined,
    signal: Signal,
  ): Promise<Uint8Array> {
    return this.calls.toMember(
      METHOD_CALL,
      'any',
      { caller: this.callerOf(identity), path, request },
      { group, signal },
    )
  }

  /** Sends one call frame to another group. A call to a member first waits for the connection to it. */
  send(
    group: string,
    to: Recipient,
    kind: number,
    body: readonly Uint8Array[],
    options: CallOptions,
  ): Promise<Uint8Array> {
    const remote = this.#remote(group)
    if (remote === undefined) return Promise.reject(notInCluster(group))
    return to === 'leader'
      ? remote.callLeader(kind, body, options)
      : this.#sendToMember(remote, to, kind, body, options)
  }

  async #sendToMember(
    remote: RemoteGroup,
    to: number | 'any',
    kind: number,
    body: readonly Uint8Array[],
    options: CallOptions,
  ): Promise<Uint8Array> {
    const { clock } = this.#options
    const deadline = new Deadline(clock, clock.mono() + options.timeoutMs, options.signal)
    try {
      while (to === 'any' ? remote.place === 'nobody' : remote.isDialing(to))
        await remote.changes.next(deadline.signal)
    } finally {
      deadline.close()
    }
    const timeoutMs = Math.max(1, deadline.remainingMs())
    return remote.callMember(to === 'any' ? undefined : to, kind, body, { ...options, timeoutMs })
  }

  callerOf(identity: CallerIdentity | undefined): WireCaller {
    if (identity === undefined) return this.#options.memberIdentity()
    const { user, address, proof = user === '' ? '' : this.#options.proofOf(user) } = identity
    return { user, address, proof }
  }

  #remote(group: string): RemoteGroup | undefined {
    this.followDirectory()
    return this.#remotes.get(group)?.remote
  }

  #prune(): void {
    for (const { remote } of this.#remotes.values()) remote.prune()
    if (this.#remotes.size === 0) this.#pruning.stop()
  }
}

function notInCluster(group: string): BrokerError {
  return new BrokerError('NO_LEADER', `this member has no link to a broker group "${group}"`)
}
