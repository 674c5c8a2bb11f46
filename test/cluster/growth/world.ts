/** Broker groups of one simulated member each, whose steps reach each other as bytes. */
import { readForkTime } from '../../../src/cluster/growth/fork-time.ts'
import { GrowthAdmin } from '../../../src/cluster/growth/growth-admin.ts'
import { LeaderSteps } from '../../../src/cluster/growth/leader-steps.ts'
import { serveSubscriptions, subscriptionsAt } from '../../../src/cluster/growth/subscription-calls.ts'
import { ownOf } from '../../../src/cluster/growth/survey.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { ClusterCall } from '../../../src/ops/clients/cluster-client.ts'
import { type JoinResult, joinGroups } from '../../../src/cluster/growth/join.ts'
import { supersedes } from '../../../src/dledger/membership/cluster-lineage.ts'
import type { Calls } from '../../../src/routing/calls/calls.ts'
import type { GroupLinks } from '../../../src/routing/groups/api.ts'
import type {
  GroupInventory,
  RecordGroupsRequest,
  SyncGroupsRequest,
} from '../../../src/rpc/generated/cluster-types.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { SimBroker, type SimBrokerOptions } from '../../support/simulated/sim-broker.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'
import { type StandbyPosition, serveSteps } from '../../../src/cluster/growth/steps.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { steppedClock } from '../../support/simulated/stepped-clock.ts'

export const SALT = 'sixteen-characters'
export const NEVER = new AbortController().signal

export interface SimGroup {
  readonly sim: SimBroker
  readonly admin: GrowthAdmin
  readonly steps: LeaderSteps
  readonly ledgers: string[]
  readonly clusterId: string
  /** The way from a follower to the leaders. */
  readonly links: Pick<GroupLinks, 'ownGroup' | 'calls' | 'isAvailable'>
  /** What the leader serves. */
  readonly leader: Calls
}

export interface Backup extends Pick<SimBroker, 'disk' | 'kv'> {
  readonly name: string
  readonly stateMs: number
  /** The index at which a successor forks the log. 0 stands for a leader that does not know it. */
  readonly lastIndex: number
}

interface Incarnation {
  readonly clusterId: string
  /** The key in the world, and the host of the group's addresses. */
  readonly host: string
  readonly backup?: Backup
}

export class World {
  readonly down = new Set<string>()
  /** Groups that start from now on also list members at these unreachable addresses. */
  lostPeers: readonly string[] = []
  /** What the leader of each group knows of its standbys. */
  readonly standbys = new Map<string, () => StandbyPosition[]>()
  /** Every call fails once this many more have been made. */
  callsLeft = Infinity
  #optionsOf: (name: string) => SimBrokerOptions = () => ({})
  readonly #groups = new Map<string, SimGroup>()
  readonly #calls = new Map<string, Calls>()

  /** Each group has the first user `root` with a secret of its own. */
  static async start(...names: readonly string[]): Promise<World> {
    return World.withSegments(undefined, ...names)
  }

  /** As `start`, with segments small enough for retention to delete some. */
  static async withSegments(segmentBytes: number | undefined, ...names: readonly string[]): Promise<World> {
    return World.withOptions(() => ({ segmentBytes }), ...names)
  }

  static async withOptions(
    optionsOf: (name: string) => SimBrokerOptions,
    ...names: readonly string[]
  ): Promise<World> {
    const world = new World()
    world.#optionsOf = optionsOf
    for (const name of names) await world.#add(name, { clusterId: `${name}-1`, host: name })
    return world
  }

  at(name: string): SimGroup {
    const group = this.#groups.get(name)
    if (group === undefined) throw new Error(`there is no group ${name}`)
    return group
  }

  /** Lets time pass in all groups until the promise is settled. */
  async finish<T>(promise: Promise<T>): Promise<T> {
    const state = { isDone: false }
    const end = (): boolean => (state.isDone = true)
    promise.then(end, end)
    while (!state.isDone) await Promise.all(Array.from(this.#groups.values(), ({ sim }) => sim.run(10)))
    return promise
  }

  inventory(name: string): Promise<GroupInventory> {
    return this.finish(this.at(name).admin.inventory(SALT))
  }

  async record(...names: readonly string[]): Promise<void> {
    const records = (await Promise.all(names.map((name) => this.inventory(name)))).map(ownOf)
    for (const name of names) await this.finish(this.at(name).admin.record(records))
  }

  /** Runs `cluster join` with one address of each of these groups. */
  join(hosts: readonly string[], dryRun = false): Promise<JoinResult> {
    const targets = hosts.map((host) => [`${host}:2`])
    return this.finish(
      joinGroups(
        { targets, dryRun },
        { connect: (addresses) => this.#connect(addresses), clock: steppedClock },
      ),
    )
  }

  async backUp(name: string): Promise<Backup> {
    const { sim } = this.at(name)
    await this.finish(sim.clock.sleep(100, NEVER))
    return {
      name,
      disk: sim.disk.copy(),
      kv: sim.kv.durable(),
      stateMs: sim.broker.machine.now,
      lastIndex: sim.log.lastIndex,
    }
  }

  /** Starts a group from a backup. At its own host it replaces the original; at another one it runs beside it. */
  async restore(backup: Backup, clusterId = `${backup.name}-2`, host = backup.name): Promise<void> {
    const lost = this.#groups.get(host)
    if (lost !== undefined) await this.finish(lost.sim.broker.close())
    await this.#add(backup.name, { clusterId, host, backup })
  }

  /** Continues each group from what its standby had, under a successor id. */
  async failOver(standbys: readonly Backup[], generation = 1): Promise<void> {
    for (const standby of standbys)
      await this.restore({ ...standby, stateMs: 0 }, `${standby.name}-1.r${generation}-0123abcd`)
  }

  #connect([address = '']: readonly string[]): ClusterCall {
    const [host = ''] = address.split(':')
    const call = async (name: string, request: RecordGroupsRequest & SyncGroupsRequest): Promise<unknown> => {
      if (this.down.has(host)) throw new BrokerError('NO_LEADER', 'down')
      const { admin } = this.at(host)
      if (name === 'Inventory') return admin.inventory(SALT)
      if (name === 'Probe') return { faults: await admin.probe(request.groups) }
      if (name === 'Record')
        return request.dissolve ? admin.dissolve() : admin.record(request.groups, request.replace)
      if (name === 'Sync')
        return admin.sync({ importFrom: request.importFrom ?? [], dryRun: request.dryRun ?? false }, NEVER)
      // The command polls this call in real time, so it is never interrupted.
      const { callsLeft } = this
      this.callsLeft = Infinity
      return admin.list(NEVER).finally(() => (this.callsLeft = callsLeft))
    }
    return call as ClusterCall
  }

  /** The host that answers a call between groups, which need each other's record as on the peer port. */
  #hostOf(caller: SimGroup, from: string, to: string): string | undefined {
    const admits = (one: SimGroup, name: string, { clusterId }: SimGroup): boolean => {
      const recorded = one.sim.broker.brokerGroups.groups.get(name)?.clusterId ?? ''
      return clusterId === recorded || supersedes(clusterId, recorded)
    }
    return [...this.#groups].find(([, group]) =>
      from === to ? group === caller : admits(caller, to, group) && admits(group, from, caller),
    )?.[0]
  }

  async #add(name: string, { clusterId, host, backup }: Incarnation): Promise<void> {
    const now = new ManualClock()
    now.advance(Math.max(0, ...Array.from(this.#groups.values(), ({ sim }) => sim.clock.mono() - now.mono())))
    const sim = await SimBroker.start({
      clusterId,
      ...this.#optionsOf(name),
      ...(backup && { after: { clock: now, disk: backup.disk.copy(), kv: backup.kv.durable() } }),
      firstUser: () => ({ accessKey: 'root', secretKey: `secret-of-${name}` }),
    })
    const { broker, clock } = sim
    const ledgers: string[] = []
    const lost = this.lostPeers.map((peer, at) => ({ id: at + 2, peer, client: peer }))
    const own = { name, clusterId, members: [{ id: 1, peer: `${host}:1`, client: `${host}:2` }, ...lost] }
    const steps = new LeaderSteps({
      view: broker.machine,
      reader: broker.reader,
      kept: broker.retention.kept,
      log: broker.log,
      catalog: sim.admin,
      changes: broker.clusterChanges,
      writePermission: broker.writePermission,
      subscriptions: broker.subscriptionSync,
      progress: broker.placementProgress,
      settings: new SettingsOperations(broker),
      restoredStateMs: () => Promise.resolve(backup?.stateMs ?? 0),
      standbys: () => this.standbys.get(name)?.() ?? [],
      forkTimeMs: (recordedId) => readForkTime(sim, { clusterId, foundedAt: backup?.lastIndex }, recordedId),
      facts: () => ({
        own,
        ledgers,
        cluster: 'main',
        authMode: 'enforce',
        peerTlsMode: 'off',
        isolatesNamespaces: broker.settings.isOn('namespaces.isolate'),
      }),
    })
    const route = ({ group }: { group: string }): Calls | undefined => {
      const target = this.#hostOf(this.at(host), name, group) ?? ''
      if (this.callsLeft-- <= 0) throw new BrokerError('TIMEOUT', 'interrupted')
      return this.down.has(target) ? undefined : this.#calls.get(target)
    }
    const isAvailable = (group: string): boolean => {
      const target = this.#hostOf(this.at(host), name, group)
      return target !== undefined && !this.down.has(target)
    }
    // The steps of the own group take the network too, so that they can be interrupted.
    const calls = testCalls({ group: name, id: 2, leader: () => 1, clock, route, isAvailable })
    const leader = testCalls({ group: name, clock })
    serveSteps(leader, steps)
    serveSubscriptions(leader, broker)
    sim.host.subscriptionsAt = (group) => subscriptionsAt(calls, group)
    this.#calls.set(host, leader)
    const probePeer = async (_group: string, peer: string): Promise<string | undefined> =>
      this.lostPeers.includes(peer) ? 'timed out' : undefined
    this.#groups.set(host, {
      clusterId,
      sim,
      steps,
      ledgers,
      links: { ownGroup: name, calls, isAvailable },
      leader,
      admin: new GrowthAdmin({ ownGroup: name, steps, calls, clock, probePeer }),
    })
  }
}
