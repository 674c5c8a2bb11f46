/** Builds the core of a member in dependency order. Nothing here listens; `member.ts` starts and closes the parts. */
import { Administration } from '../admin/administration.ts'
import { MemberChanges } from '../admin/member-changes.ts'
import { MemberQueries } from '../admin/member-queries.ts'
import { nodeId, type NodeId } from '../base/brand.ts'
import { CLIENT_MEMORY_BYTES_DEFAULT } from '../base/limits.ts'
import { planMemory } from '../base/memory/memory-plan.ts'
import { Activity } from '../base/tasks/activity.ts'
import { CatalogAdmin, catalogLimits, groupOrigin } from '../broker/api/catalog.ts'
import { Broker, type BrokerEvents, type BrokerHost } from '../broker/api/lifecycle.ts'
import type { BrokerConfig } from '../config/config.ts'
import type { Core, MemberProcess } from '../core/core.ts'
import { serveElection } from '../core/holder/election-calls.ts'
import { GroupLocator } from '../core/holder/group-locator.ts'
import { answerLookUps } from '../core/member-look-ups.ts'
import { QuotaExchange } from '../core/quotas/quota-exchange.ts'
import { Quotas } from '../core/quotas/quotas.ts'
import { Probation } from '../dledger/link-health/probation.ts'
import { FoundingGuard } from '../dledger/membership/founding-guard.ts'
import { isStandby } from '../dledger/membership/known-members.ts'
import type { Sockets } from '../dledger/peers/api.ts'
import { ConnectionMonitor } from '../dledger/peers/connection-monitor.ts'
import type { Scrub } from '../dledger/repair/scrub.ts'
import { membersIn } from '../dledger/replication/commit-observer.ts'
import { RollbackGuard } from '../dledger/rollback/rollback-guard.ts'
import type { Rebuilds } from '../dledger/tables/rebuilds.ts'
import type { Journal } from '../health/monitor/journal.ts'
import { CountLimits } from '../health/status/member/count-limits.ts'
import type { MemberFacts } from '../health/status/member/describe-member.ts'
import { DiskForecaster } from '../health/status/member/disk-forecast.ts'
import { NameServerFailures } from '../health/status/member/name-server-failures.ts'
import { Overload } from '../health/status/member/overload.ts'
import { RecoveryPoint } from '../health/status/member/recovery-point.ts'
import { registration } from '../health/status/member/registration.ts'
import { SetAsideWatch } from '../health/status/member/set-aside-watch.ts'
import { FollowerDeliveries } from '../messaging/path/follower-deliveries.ts'
import { LoggedIsolation } from '../messaging/namespace/isolation.ts'
import { NameServerClients, Registrar } from '../namesrv/client.ts'
import { RequestMeter } from '../observe/request-meter.ts'
import type { RoleChange } from '../raft/types.ts'
import { GroupCluster } from '../routing/group-cluster.ts'
import { LiteTakeovers } from '../routing/groups/lite-takeovers.ts'
import type { PeerLink } from '../routing/peer-link.ts'
import { ECHO_CALL } from '../routing/replication-calls.ts'
import { WaitingReceives } from '../rpc/limits/waiting-receives.ts'
import { MemberAccess } from './access.ts'
import { MemberBrokerGroups } from './broker-groups.ts'
import { brokerOptions, openRaft } from './broker-options.ts'
import type { ProcessParts } from './console.ts'
import { FrontEnds } from './front-ends.ts'
import { LeaderPriorities } from './leader-priorities.ts'
import { MemberMemory } from './memory/member-memory.ts'
import { openMessaging } from './messaging.ts'
import type { Monitoring } from './monitoring.ts'
import type { MemberTls } from './own-certificate.ts'
import { NODE_PLATFORM, type Platform } from './platform.ts'
import { shortageOf } from './shortage.ts'
import { type MemberStorage, openScrub } from './storage.ts'
import { readVmGeneration } from './vm-generation.ts'

/** Callbacks to the code that started the member. */
export interface MemberEvents extends Pick<MemberProcess, 'setLogLevel' | 'effectiveConfig'> {
  roleChanged(change: RoleChange): void
  /** A snapshot transfer has completed. The member must be closed and reopened to install the snapshot. */
  snapshotReceived(): void
  /** The peers that refused this member now accept it. It must be closed and reopened to take part. */
  refusalEnded(): void
  /** Another founder has a different group name. The member must be closed, and reopened under this one. */
  groupNameDisputed(group: string): void
  /** A fatal error. Unless it is `TablesDamaged`, the process must exit with a nonzero code. */
  readonly failed: (error: unknown) => void
}

/** What the process gives to each member that it opens. */
export interface MemberSetup extends ProcessParts {
  readonly events: MemberEvents
  readonly rebuilds: Rebuilds
  readonly monitoring: Monitoring
  readonly journal: Journal
  readonly classicMapping?: MemberProcess['classicMapping']
  readonly platform?: Platform
  /** Only a development cluster replaces `node:net`, for its link faults. */
  readonly peerSockets?: Sockets | undefined
}

/** The core, and the parts that front ends do not see. */
export interface MemberParts extends Core {
  readonly storage: MemberStorage
  readonly link: PeerLink
  readonly tls: MemberTls
  readonly monitoring: Monitoring
  readonly frontEnds: FrontEnds
  readonly memoryLimit: MemberMemory
  readonly memberAccess: MemberAccess
  readonly isolation: LoggedIsolation
  readonly probation: Probation
  readonly changes: MemberChanges
  readonly groups: MemberBrokerGroups
  readonly connections: ConnectionMonitor
  readonly founding: FoundingGuard
  readonly events: Pick<MemberEvents, 'groupNameDisputed' | 'refusalEnded' | 'failed'>
  readonly rollbacks: RollbackGuard
  readonly countLimits: CountLimits
  readonly forecaster: DiskForecaster
  readonly setAside: SetAsideWatch
  readonly recoveryPoint: RecoveryPoint
  readonly scrub: Scrub
  readonly nameServers: NameServerClients
  readonly nameServerFailures: NameServerFailures
  readonly registrar: Registrar
  readonly startedMono: number
  /** `config` with the name servers of the latest reload. */
  currentConfig: BrokerConfig
}

/** Rejects if the message index cannot be opened. The caller still owns `storage` and `link` then. */
export async function assemble(
  setup: MemberSetup,
  storage: MemberStorage,
  link: PeerLink,
  factsOf: (parts: MemberParts) => MemberFacts,
): Promise<MemberParts> {
  const { config, clock, logger, events, tls, monitoring, journal, platform = NODE_PLATFORM } = setup
  const { machine, ledgers } = storage
  const { members, calls } = link
  const startedMono = clock.mono()
  const ownId = nodeId(config.id)
  const activePeers = (): NodeId[] => members.activeIds.filter((id) => id !== ownId)
  // A standby counts itself, because it serves the clients that call it.
  const activeIds = (): readonly NodeId[] =>
    members.hasStandby(ownId) ? [...members.activeIds, ownId] : members.activeIds
  const facts = (): MemberFacts => factsOf(parts)
  const frontEnds = new FrontEnds()
  const activity = new Activity(clock)

  const nameServers = new NameServerClients(() => registrar.poke())
  const nameServerFailures = new NameServerFailures(clock)
  const registrar: Registrar = new Registrar({
    addresses: config.nameServers,
    describe: () => ({ ...registration(facts()), processId: link.processId }),
    register: nameServerFailures.observe(nameServers.register),
    clock,
    logger: logger.child({ part: 'registrar' }),
  })

  const overload = new Overload(config.clients.memoryBytes, clock, logger.child({ part: 'overload' }))
  const plan = planMemory(config.memory?.limitBytes)
  const waitingReceives = new WaitingReceives(plan.waitingBytes)
  overload.budget.isScarce = plan.clientBytes < CLIENT_MEMORY_BYTES_DEFAULT
  overload.budget.onUse = activity.note
  overload.connections.onArrival = activity.note
  link.onPendingOverflow = () => overload.peerRefusals.add()
  const memoryLimit = new MemberMemory({
    config,
    machine,
    process: platform.memory,
    peers: activePeers,
    calls,
    capacityRose: () => broker.receivers.pumpAll(),
    activity,
    clock,
    logger: logger.child({ part: 'memory' }),
  })

  const priorities = new LeaderPriorities(config.raft.priorities)
  const raft = openRaft(config, storage, priorities.byId, platform.seed())
  link.membersChanged(membersIn(raft))
  priorities.follow(members.inLog)
  const probation = new Probation({
    ownId,
    links: link.transport.links,
    voters: () => raft.head().configuration.configuration.voters,
    leader: () => raft.head().leader,
    echo: (peer, bytes, timeoutMs) => calls.toMember(ECHO_CALL, peer, new Uint8Array(bytes), { timeoutMs }),
    logger: logger.child({ part: 'peers' }),
  })
  // The broker reports to the parts that are built on it. It reports nothing before it starts.
  const brokerEvents: BrokerEvents = {
    roleChanged: (change) => {
      cluster.changed()
      links.ownGroupChanged()
      registrar.poke()
      events.roleChanged(change)
    },
    leadingChanged: (leading) => {
      if (leading) members.lead()
      if (leading) link.onMembersChanged()
      if (leading) memoryLimit.group.start()
      else memoryLimit.group.stop()
      changes.lead(leading)
      cluster.changed()
      groups.leadingChanged()
    },
    membersChanged: (logged) => {
      link.membersChanged(logged)
      priorities.follow(members.inLog)
      links.ownGroupChanged()
      registrar.poke()
    },
    catalogChanged: () => {
      registrar.poke()
      quotaExchange.settingsChanged()
      frontEnds.tell((frontEnd) => frontEnd.catalogChanged?.())
    },
    applied: () => {
      activity.note()
      link.appliedTo(machine.appliedIndex)
      frontEnds.applied()
    },
    liteTaken: (taken) => takeovers.announce(taken),
    snapshotReceived: () => events.snapshotReceived(),
    failed: events.failed,
  }
  const host: BrokerHost = {
    mayUseTopic: ({ user, peerAddress }, action, topic) =>
      memberAccess.mayUseTopic(user, peerAddress, action, topic),
    creationRefusal: ({ user, peerAddress }, creation) =>
      memberAccess.creationRefusal(user, peerAddress, creation),
    isBarred: (user, topic) => memberAccess.control.isBarred(user, topic),
    isIndexRebuilding: () => queries.index.isBackfilling,
    exitedMembers: () => groups.exitedMembers(),
    groupPeers: () => groups.consumerGroups,
    subscriptionsAt: (group) => groups.subscriptionsAt(group),
  }
  const broker: Broker = new Broker(
    brokerOptions({
      config,
      ownId,
      storage,
      link,
      raft,
      clock,
      logger: logger.child({ part: 'raft' }),
      memory: memoryLimit.group,
      linkVerdicts: () => probation.verdicts,
      relay: frontEnds,
      schedule: platform.schedule,
      activeMs: platform.activeMs,
      limits: platform.limits,
      host,
    }),
    brokerEvents,
  )
  const cluster = new GroupCluster(ownId, broker.log, calls)
  const { vmGenerationFile } = config
  const rollbacks = await RollbackGuard.open({
    storage,
    raft,
    server: broker.log,
    link,
    generation:
      vmGenerationFile === undefined ? platform.vmGeneration : () => readVmGeneration(vmGenerationFile),
    electionMs: config.raft.electionTicksMax * config.raft.tickMs,
    clock,
    logger: logger.child({ part: 'raft' }),
    failed: events.failed,
  })

  const changes = new MemberChanges({
    ownId,
    log: broker.log,
    members,
    meet: (candidate) => link.meet(candidate),
    probe: (id, peer) => link.probe(id, peer),
    folderOf: (id) => link.folderOf(id),
    shortageOf: (id) => shortageOf(calls, id),
    silentTicks: config.raft.electionTicksMax,
    clock,
    logger: logger.child({ part: 'members' }),
  })
  const standbys = (): NodeId[] =>
    members.members
      .filter(isStandby)
      .map(({ id }) => id)
      .filter((id) => id !== ownId && link.transport.connected(id, 'call'))
  const admin = new Administration({
    ownId,
    members: activeIds,
    standbys,
    broker,
    catalog: new CatalogAdmin(machine, broker.log, broker.settings.retention, broker.creationTimes),
    changes,
    calls,
    refusals: (group) => setup.access.audit.recent.of(group),
    clientSources: () => frontEnds.clients(),
    facts,
    routesPublished: () => registrar.flush(),
    clock,
    logger: logger.child({ part: 'clients' }),
  })
  const barrier = (signal: AbortSignal): Promise<void> => admin.broker.caughtUp(signal)
  const memberAccess = new MemberAccess({
    setup: setup.access,
    config,
    directory: machine.users,
    findOrigin: (group) => groupOrigin(machine, group),
    catalog: (creation) => catalogLimits({ view: machine, ledgers, memory: memoryLimit.group }, creation),
    barrier,
    clock,
    logger: logger.child({ part: 'access' }),
  })

  const connections = new ConnectionMonitor(broker.log, clock)
  const groups = new MemberBrokerGroups({
    config,
    connections,
    nameServerAddresses: () => parts.currentConfig.nameServers,
    clusterId: storage.identity.identity.clusterId,
    broker,
    cluster,
    link,
    access: memberAccess.control,
    barrier,
    budget: overload.budget,
    nameServers,
    clock,
    logger: logger.child({ part: 'groups' }),
  })
  const { links, routes, forwarded } = groups
  const takeovers = new LiteTakeovers(links, (taken) => admin.clients.liteTaken(taken), logger)
  answerLookUps(links, admin.broker)
  serveElection(links.calls, broker)
  const homeGroup = new GroupLocator({ broker, links, clock, logger: logger.child({ part: 'groups' }) })

  const quotas = new Quotas({
    view: machine,
    storedBytes: (name) => {
      const topic = machine.topic(name)
      return topic === undefined ? 0 : broker.usage.storedBytes(topic.id)
    },
    members: () => Math.max(1, activeIds().length),
    clock,
    logger: logger.child({ part: 'quotas' }),
  })
  const leaderId = (): number => cluster.leaderId()
  const quotaExchange = new QuotaExchange({
    quotas,
    ownId,
    members: activeIds,
    standbys,
    leaderId,
    calls,
    clock,
  })

  const queries = await MemberQueries.open({
    dataFolder: config.dataFolder,
    store: platform.indexStore,
    rebuilds: storage.rebuilds,
    broker,
    readIndex: () => admin.broker.readIndex(),
    clock,
    logger: logger.child({ part: 'index' }),
  }).catch(async (error: unknown) => {
    await Promise.all([groups.close(), broker.close()])
    throw error
  })

  const deliveries = new FollowerDeliveries({
    ranges: broker.log.ranges,
    calls,
    budget: overload.budget,
    clock,
  })
  const isolation = new LoggedIsolation(clock, barrier, () => broker.settings.isOn('namespaces.isolate'))
  const messaging = openMessaging({
    isolation,
    config,
    broker,
    admin,
    access: memberAccess.control,
    cluster,
    calls,
    links,
    routes,
    quotas,
    overload,
    waitingReceives,
    deliveries,
    logger,
  })
  const { setLogLevel, effectiveConfig } = events
  const parts: MemberParts = {
    config,
    ownId,
    clock,
    logger,
    process: {
      journal,
      classicMapping: setup.classicMapping ?? {},
      peerTls: () => tls.peers.current,
      setLogLevel,
      effectiveConfig,
      metrics: () => setup.monitoring.metrics(),
    },
    storage,
    broker,
    ledgers,
    admin,
    queries,
    trustedNetworks: setup.access.trustedNetworks,
    access: memberAccess.control,
    facts,
    members,
    cluster,
    calls,
    deliveries,
    messaging,
    links,
    routes,
    homeGroup,
    forwarded,
    overload,
    waitingReceives,
    quotas,
    quotaExchange,
    activity,
    requests: new RequestMeter(),

    link,
    tls,
    monitoring,
    frontEnds,
    memoryLimit,
    memberAccess,
    isolation,
    probation,
    changes,
    groups,
    connections,
    rollbacks,
    founding: new FoundingGuard(storage, clock, events.failed, config.awaitsAllFounders),
    events,
    countLimits: new CountLimits({
      view: machine,
      room: broker.room,
      waitingReceives,
      ledgers,
      memory: memoryLimit.group,
      clock,
      logger,
    }),
    forecaster: new DiskForecaster({ broker, retention: () => broker.settings.retention, clock, logger }),
    setAside: new SetAsideWatch(config.dataFolder, clock),
    recoveryPoint: new RecoveryPoint({
      group: config.group,
      ownId,
      members,
      broker,
      store: storage.log,
      calls,
      clock,
    }),
    scrub: openScrub(
      { log: config.log, retention: broker.settings.retention },
      storage,
      clock,
      logger.child({ part: 'log' }),
    ),
    nameServers,
    nameServerFailures,
    registrar,
    startedMono,
    currentConfig: config,
  }
  return parts
}
