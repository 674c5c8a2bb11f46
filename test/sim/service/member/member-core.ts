/**
 * The production parts around a simulated member's broker: calls, the memory limit, quotas, the links to other groups
 * and the gRPC front end. They are wired as in `assemble`, which cannot run here because it opens real files and sockets.
 */
import { Activity } from '../../../../src/base/tasks/activity.ts'
import { BrokerAdmin } from '../../../../src/admin/broker-admin.ts'
import { AccessControl } from '../../../../src/auth/access-control.ts'
import { AuditLog } from '../../../../src/auth/audit-log.ts'
import type { AccessRules } from '../../../../src/auth/rule.ts'
import type { NodeId } from '../../../../src/base/brand.ts'
import type { KnownGroup } from '../../../../src/base/cluster/broker-groups.ts'
import { planMemory } from '../../../../src/base/memory/memory-plan.ts'
import type { Clock } from '../../../../src/base/ports.ts'
import type { BrokerHost, BrokerOptions } from '../../../../src/broker/broker-options.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import { CatalogAdmin } from '../../../../src/broker/catalog/catalog-admin.ts'
import { CONFIG_DEFAULTS } from '../../../../src/config/config.ts'
import { QuotaExchange } from '../../../../src/core/quotas/quota-exchange.ts'
import { Quotas } from '../../../../src/core/quotas/quotas.ts'
import { proxyFrontEnd } from '../../../../src/frontends/grpc/front-end.ts'
import { Proxy } from '../../../../src/frontends/grpc/proxy.ts'
import { Overload } from '../../../../src/health/status/member/overload.ts'
import { MemberBrokerGroups } from '../../../../src/member/broker-groups.ts'
import { MemberMemory } from '../../../../src/member/memory/member-memory.ts'
import type { ProcessMemory } from '../../../../src/member/memory/process-memory.ts'
import { openMessaging } from '../../../../src/member/messaging.ts'
import { FollowerDeliveries } from '../../../../src/messaging/path/follower-deliveries.ts'
import { Calls } from '../../../../src/routing/calls/calls.ts'
import { GroupCluster } from '../../../../src/routing/group-cluster.ts'
import { WaitingReceives } from '../../../../src/rpc/limits/waiting-receives.ts'
import type { Method } from '../../../../src/rpc/service.ts'
import { ADVERTISED } from '../../../support/simulated/grpc-member.ts'
import { loneHost, type TestHost } from '../../../support/simulated/lone-host.ts'
import type { PeerPort } from './call-network.ts'
import { type ClassicRead, classicReads } from './classic-reads.ts'
import type { MemberEnvironment, ServiceMember } from './member.ts'
import { RAFT_TIMES } from '../settings.ts'
import { stub } from '../checks/status.ts'

export interface MemberCore {
  readonly broker: Broker
  readonly host: TestHost
  readonly memory: MemberMemory
  readonly methods: readonly Method[]
  /** The methods of a second entry to this member, whose messaging service authorizes with `access`. */
  methodsUnder(access: AccessControl): readonly Method[]
  readonly rules: AccessRules
  readonly quotas: Quotas
  readonly classicRead: ClassicRead
  readonly deliveries: FollowerDeliveries
  /** Resolves once this member has applied everything that was acknowledged before the call. */
  caughtUp(signal: AbortSignal): Promise<void>
  leadershipChanged(): void
  catalogChanged(): void
  applied(): void
  start(): void
  /** Called when the process has ended. */
  end(): void
}

export interface CoreOptions extends Pick<BrokerOptions, 'machine' | 'clock' | 'logger'> {
  readonly openBroker: (memory: MemberMemory['group'], host: BrokerHost) => Broker
}

export function assembleCore(
  world: MemberEnvironment,
  member: ServiceMember,
  options: CoreOptions,
): MemberCore {
  const { group, ids, network } = world
  const { id: ownId, memoryLimitBytes: limitBytes } = member
  const { machine, clock, logger } = options
  const { members, clusterId } = recordOf(world)
  const clients = { memoryBytes: planMemory(limitBytes).clientBytes }
  const own = { id: ownId, group, members, raft: RAFT_TIMES, memory: { limitBytes }, clients }
  const port: PeerPort = {
    group,
    id: ownId,
    clock,
    answer: (...call) => calls.registry.answer(...call),
    isCut: (peer) => world.links.isCut(ownId, peer) || world.links.isCut(peer, ownId),
  }
  const transport = network.transportOf(port)
  const calls: Calls = new Calls({
    ownGroup: group,
    ownId,
    transport,
    boundary: { guard: (run) => run },
    clock,
  })
  const base = { config: stub({ ...CONFIG_DEFAULTS, ...own }), ownId, calls, clock, logger }
  const overload = new Overload(clients.memoryBytes, clock, logger)
  const activity = new Activity(clock)
  overload.budget.onUse = activity.note
  const memory = new MemberMemory({
    ...base,
    activity,
    machine,
    process: processMemoryOf(member),
    peers: () => ids.filter((id) => id !== ownId),
    capacityRose: () => broker.receivers.pumpAll(),
  })
  // In other seeds, the explorer records broker groups that do not exist.
  const isJoined = world.settings.faults.has('secondGroup') || world.settings.faults.has('namespaces')
  const host: TestHost = {
    ...loneHost(),
    exitedMembers: () => groups.exitedMembers(),
    groupPeers: () => (isJoined ? groups.consumerGroups : undefined),
    subscriptionsAt: isJoined ? (other) => groups.subscriptionsAt(other) : undefined,
  }
  const broker = options.openBroker(memory.group, host)
  const cluster = new GroupCluster(ownId, broker.log, calls)
  const parts = { ...base, broker, cluster, access: openAccess(broker, clock) }
  const catalog = new CatalogAdmin(machine, broker.log, broker.settings.retention)
  const admin = new BrokerAdmin(stub({ ...parts, catalog, members: () => ids }))
  const caughtUp: MemberCore['caughtUp'] = (signal) => admin.caughtUp(signal)
  const groups = new MemberBrokerGroups({
    ...parts,
    clusterId,
    link: stub({ calls, members: { members }, transport: { cluster: network.channelOf(port) } }),
    connections: { hasExited: () => false },
    barrier: caughtUp,
    budget: overload.budget,
    nameServerAddresses: () => [],
    nameServers: stub({}),
  })
  calls.attach(groups.callHost)
  const quotas = new Quotas({
    ...parts,
    view: machine,
    storedBytes: (name) => broker.usage.storedBytes(machine.topic(name)?.id ?? 0),
    members: () => ids.length,
  })
  const exchange = new QuotaExchange({
    ...parts,
    quotas,
    members: () => ids,
    leaderId: () => cluster.leaderId(),
  })
  const { links, routes, forwarded } = groups
  const adminParts = { admin: { broker: admin }, queries: {}, process: {} }
  const deliveries = new FollowerDeliveries({
    ranges: broker.log.ranges,
    view: machine,
    calls,
    budget: overload.budget,
    clock,
  })
  const core = {
    ...parts,
    ...adminParts,
    links,
    routes,
    forwarded,
    deliveries,
    overload,
    waitingReceives: new WaitingReceives(planMemory(limitBytes).waitingBytes),
    quotas,
    members: { members, hasStandby: () => false },
  }
  const messaging = openMessaging(stub(core))
  const { grpc } = proxyFrontEnd(stub({ ...core, messaging }))
  return {
    broker,
    host,
    memory,
    methods: grpc?.methods ?? [],
    methodsUnder: (access) => {
      // The first service already answers the other members.
      const outgoing = { serve: () => undefined, forward: calls.forward.bind(calls) }
      const entry = openMessaging(stub({ ...core, access, calls: outgoing }))
      return new Proxy({
        messaging: entry,
        view: machine,
        clock: broker.clientClock,
        memberId: core.ownId,
        storeHost: '',
        advertised: () => ADVERTISED,
        access,
      }).methods
    },
    rules: grpc?.rules ?? new Map(),
    quotas,
    deliveries,
    classicRead: classicReads({ ...core, messaging }),
    caughtUp,
    leadershipChanged: () => {
      cluster.changed()
      groups.leadingChanged()
    },
    catalogChanged: () => exchange.settingsChanged(),
    applied: activity.note,
    start: () => {
      network.listen(port)
      memory.guard.start()
      exchange.start()
      if (isJoined) groups.start()
    },
    end: () => network.close(port),
  }
}

/** A simulated group as the directory of a cluster records it. */
export function recordOf({
  group,
  ids,
}: {
  readonly group: string
  readonly ids: readonly NodeId[]
}): KnownGroup {
  const members = ids.map((id) => ({ id, peer: `${group}-${id}:1`, client: `${group}-${id}:2` }))
  return { name: group, clusterId: group, members, state: 'active' }
}

function openAccess({ machine, logger }: Broker, clock: Clock): AccessControl {
  return new AccessControl({
    directory: machine.users,
    isCurrent: () => true,
    cluster: CONFIG_DEFAULTS.cluster,
    clock,
    audit: new AuditLog(clock, logger),
    settings: { mode: 'off' },
  })
}

export function processMemoryOf(member: ServiceMember): ProcessMemory {
  return {
    sample: () => ({
      heapBytes: member.heapBytes,
      heapLimitBytes: Number.POSITIVE_INFINITY,
      bufferBytes: 0,
      anonymousBytes: member.heapBytes,
    }),
    collect: () => undefined,
    shrink: () => undefined,
    collectIncrementally: () => undefined,
  }
}
