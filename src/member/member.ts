/**
 * Assembles one member of a broker group: storage, peer links, the replicated log and its broker, the front ends on
 * the client port, and registration with the name servers. This is the only composition root.
 */
import { nodeId, type NodeId } from '../base/brand.ts'
import type { BrokerConfig, LogLevel } from '../config/config.ts'
import type { EffectiveValue } from '../config/effective-config.ts'
import { CLIENT_MEMORY_BYTES_DEFAULT } from '../base/limits.ts'
import { planMemory } from '../base/memory/memory-plan.ts'
import type { Clock, Logger } from '../base/ports.ts'
import { CatalogAdmin } from '../broker/catalog/catalog-admin.ts'
import { Broker } from '../broker/broker.ts'
import type { LoggedMembers } from '../dledger/membership/known-members.ts'
import { membersIn } from '../dledger/replication/commit-observer.ts'
import type { Scrub } from '../dledger/repair/scrub.ts'
import { NameServerClients, Registrar } from '../namesrv/client.ts'
import type { Monitoring } from './monitoring.ts'
import { unreadyReason } from '../routing/readiness.ts'
import { RequestMeter } from '../observe/request-meter.ts'
import { metered } from '../core/metered-methods.ts'
import type { LeaderContext } from '../proxy/leader-context.ts'
import { runLeaderCall } from '../proxy/leader-calls.ts'
import { SharedNames } from '../proxy/namespace/shared-names.ts'
import { Proxy } from '../proxy/proxy.ts'
import type { RoleChange } from '../raft/types.ts'
import type { Method } from '../rpc/service.ts'
import { loadTransport } from '../rpc/transport/load-transport.ts'
import { type RpcServer, type RpcServerOptions, startRpcServer } from '../rpc/transport/server.ts'
import { ApacheAdmin } from '../proxy/admin/service.ts'
import { brokerOptions, openRaft } from './broker-options.ts'
import { type AccessSetup, MemberAccess } from './access.ts'
import { MemberBrokerGroups } from './broker-groups.ts'
import { clientPort, STATUS_PATHS } from './client-port.ts'
import { ConnectionMonitor } from '../dledger/peers/connection-monitor.ts'
import { NameServerFailures } from '../admin/status/name-server-failures.ts'
import { describeMember, type MemberFacts } from '../admin/status/describe-member.ts'
import { FoundingGuard } from '../dledger/membership/founding-guard.ts'
import { type MemberGrowth, openGrowth } from '../admin/grpc/growth.ts'
import { GroupCluster } from '../routing/group-cluster.ts'
import type { InternalHandlers } from '../routing/internal-calls.ts'
import { leaderContextOf } from '../proxy/front-end.ts'
import { ledgerMethods, type MemberLedgers, openLedgers } from '../ledger-service/front-end.ts'
import { MemberChanges } from '../admin/member-changes.ts'
import { MetricsPage } from '../admin/metrics/metrics-page.ts'
import { CountLimits } from '../admin/status/count-limits.ts'
import { memberMetrics } from '../admin/status/member-metrics.ts'
import { Overload } from '../admin/status/overload.ts'
import type { MemberTls } from './own-certificate.ts'
import { addressOf, PeerLink } from '../routing/peer-link.ts'
import type { Rebuilds } from '../dledger/tables/rebuilds.ts'
import { registration } from '../admin/status/registration.ts'
import { MemberRemoting } from '../remoting/front-end.ts'
import { MemberMemory } from './memory/member-memory.ts'
import { PROCESS_MEMORY } from './memory/process-memory.ts'
import { sentCount } from '../broker/machine/index.ts'
import { MemberMonitor } from '../admin/grpc/monitor.ts'
import type { Journal } from '../admin/monitor/journal.ts'
import { MemberQueries } from '../admin/member-queries.ts'
import { drainClassicClients } from '../remoting/failover/planned-stop.ts'
import { drainClients } from '../routing/drain.ts'
import { snapshotMethods } from '../admin/grpc/snapshot-service.ts'
import { type MemberStorage, openStorage, openScrub } from './storage.ts'
import { answerLedgerCall } from '../ledger-service/forwarding.ts'
import { accessMethods } from '../admin/grpc/access-service.ts'
import { adminMethods } from '../admin/grpc/admin-service.ts'
import { clientsMethods } from '../admin/grpc/clients-service.ts'
import { membersMethods } from '../admin/grpc/members-service.ts'
import { queryMethods } from '../admin/grpc/query-service.ts'
import { transactionsMethods } from '../admin/grpc/transactions-service.ts'
import { Administration } from '../admin/administration.ts'
import { LiteTakeovers } from '../proxy/receive/groups/lite-takeovers.ts'
import { localClients } from '../proxy/session/local-clients.ts'
import { ClusterCheckRelay } from '../routing/groups/check-back.ts'
import { ProducerRelay } from '../routing/producer-relay.ts'
import { administrationOperations } from '../admin/grpc/cluster-wide.ts'
import { transferLeadership } from '../admin/cluster/leadership.ts'
import { clusterOf, clusterOperations, clusterWide } from '../core/cluster-wide.ts'
import type { MembersCalls } from '../rpc/generated/members-types.ts'
import { clusterWideApache } from '../proxy/admin/cluster-calls.ts'
import { answerLookUps } from '../core/member-look-ups.ts'

/** How long a stopping leader waits for its pending entries to be answered before it transfers leadership. */
const HAND_OVER_MS = 1_000
/** How long calls in progress may take to finish when the member stops. */
const CLOSE_GRACE_MS = 3_000

/** Callbacks to the code that started the member. */
export interface MemberEvents {
  roleChanged(change: RoleChange): void
  /** A state transfer has completed. The member must be closed and reopened to install the received state. */
  stateReceived(): void
  /** An operator has requested another log level. */
  setLogLevel(level: LogLevel): void
  /** A super user asks for the configuration in effect. */
  effectiveConfig(): readonly EffectiveValue[]
  /** A fatal error. Unless it is `TablesDamaged`, the process must exit with a nonzero code. */
  failed(error: unknown): void
}

export interface RunningMember {
  /** Replaces the name servers that the member registers with. */
  setNameServers(nameServers: readonly string[]): void
  /** Gives classic clients time to move to other members before a planned `close`. `hurry` ends the wait. */
  drain(hurry: AbortSignal): Promise<void>
  /** Stops gracefully: transfers leadership, refuses new calls, finishes running ones, then flushes and closes. */
  close(): Promise<void>
}

/** Opens and starts a member once. Throws a `BrokerError` with a one-sentence message if it cannot start. */
export async function openMember(
  config: BrokerConfig,
  clock: Clock,
  logger: Logger,
  events: MemberEvents,
  rebuilds: Rebuilds,
  monitoring: Monitoring,
  tls: MemberTls,
  access: AccessSetup,
  journal: Journal,
): Promise<RunningMember> {
  const failed = (error: unknown): void => events.failed(error)
  const link = new PeerLink(config, clock, logger, () => tls.peers.current, failed)
  const storage = await openStorage(config, clock, logger, failed, link, rebuilds).catch(
    async (error: unknown) => {
      await link.close()
      throw error
    },
  )
  const member = new Member(config, clock, logger, events, storage, link, monitoring, tls, access, journal)
  try {
    await member.start()
  } catch (error) {
    await member.close()
    throw error
  }
  return member
}

class Member implements RunningMember {
  #config: BrokerConfig
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #events: MemberEvents
  readonly #storage: MemberStorage
  readonly #ownId: NodeId
  readonly #startedMono: number
  readonly #link: PeerLink
  readonly #monitoring: Monitoring
  readonly #tls: MemberTls
  readonly #access: MemberAccess
  readonly #overload: Overload
  readonly #memory: MemberMemory
  readonly #requests = new RequestMeter()
  readonly #broker: Broker
  readonly #cluster: GroupCluster
  readonly #admin: Administration
  readonly #changes: MemberChanges
  readonly #context: LeaderContext
  readonly #groups: MemberBrokerGroups
  readonly #takeovers: LiteTakeovers
  readonly #proxy: Proxy
  readonly #remoting: MemberRemoting
  readonly #sharedNames: SharedNames
  readonly #relay: ClusterCheckRelay
  readonly #ledgers: MemberLedgers
  readonly #ledgerMethods: readonly Method[]
  readonly #growth: MemberGrowth
  readonly #monitor: MemberMonitor
  #queries: MemberQueries | null = null
  readonly #connections: ConnectionMonitor
  readonly #founding: FoundingGuard
  readonly #nameServers = new NameServerClients(() => this.#registrar.poke())
  readonly #nameServerFailures: NameServerFailures
  readonly #registrar: Registrar
  readonly #stop = new AbortController()
  readonly #scrub: Scrub
  readonly #countLimits: CountLimits
  #registering: Promise<void> = Promise.resolve()
  #draining: Promise<void> = Promise.resolve()
  #scrubbing: Promise<void> = Promise.resolve()
  #sampling: Promise<void> = Promise.resolve()
  #rpc: RpcServer | null = null
  #peerPortWarnings: readonly string[] = []
  #isLeaving = false

  constructor(
    config: BrokerConfig,
    clock: Clock,
    logger: Logger,
    events: MemberEvents,
    storage: MemberStorage,
    link: PeerLink,
    monitoring: Monitoring,
    tls: MemberTls,
    access: AccessSetup,
    journal: Journal,
  ) {
    this.#config = config
    this.#clock = clock
    this.#logger = logger
    this.#events = events
    this.#storage = storage
    this.#ownId = nodeId(config.id)
    this.#startedMono = clock.mono()
    this.#link = link
    this.#monitoring = monitoring
    this.#tls = tls
    this.#overload = new Overload(config.clients.memoryBytes, clock, logger.child({ part: 'overload' }))
    this.#overload.budget.isScarce =
      planMemory(config.memory?.limitBytes).clientBytes < CLIENT_MEMORY_BYTES_DEFAULT
    link.onPendingOverflow = () => this.#overload.peerRefusals.add()
    const { calls } = link
    this.#memory = new MemberMemory({
      config,
      machine: storage.machine,
      process: PROCESS_MEMORY,
      peers: () => link.members.members.map(({ id }) => id).filter((id) => id !== this.#ownId),
      ask: (peer) => calls.memory(peer),
      capacityRose: () => this.#broker.receivers.pumpAll(),
      clock,
      logger: logger.child({ part: 'memory' }),
    })
    this.#broker = this.#openBroker()
    this.#connections = new ConnectionMonitor(this.#broker.log, clock)
    this.#founding = new FoundingGuard(
      storage,
      clock,
      (error) => events.failed(error),
      config.awaitsAllFounders,
    )
    this.#cluster = new GroupCluster(this.#ownId, this.#broker.log, calls)
    this.#changes = new MemberChanges({
      ownId: this.#ownId,
      log: this.#broker.log,
      members: link.members,
      meet: (candidate) => link.meet(candidate),
      probe: (id, peer) => link.probe(id, peer),
      folderOf: (id) => link.folderOf(id),
      silentTicks: config.raft.electionTicksMax,
      clock,
      logger: logger.child({ part: 'members' }),
    })
    this.#context = leaderContextOf({
      config,
      broker: this.#broker,
      clientAddresses: () => this.#link.members.members.map(({ client }) => client),
      createTopic: (name) => this.#admin.broker.createDefaultTopic(name),
      budget: this.#overload.budget,
    })
    this.#access = new MemberAccess({
      setup: access,
      config,
      directory: this.#broker.machine.users,
      barrier: (signal) => this.#admin.broker.caughtUp(signal),
      clock,
      logger: logger.child({ part: 'access' }),
    })
    this.#groups = new MemberBrokerGroups({
      config: () => this.#config,
      clusterId: storage.identity.identity.clusterId,
      broker: this.#broker,
      cluster: this.#cluster,
      link,
      access: this.#access.control,
      runHere: (head, request, signal) => runLeaderCall(this.#context, head, request, signal),
      barrier: (signal) => this.#admin.broker.caughtUp(signal),
      budget: this.#overload.budget,
      nameServers: this.#nameServers,
      clock,
      logger: logger.child({ part: 'groups' }),
    })
    this.#proxy = new Proxy({
      groups: this.#groups,
      consumerGroupPeers: this.#broker.names.peers,
      access: this.#access.control,
      cluster: this.#cluster,
      context: this.#context,
      logger: logger.child({ part: 'proxy' }),
    })
    this.#remoting = new MemberRemoting({
      config,
      broker: this.#broker,
      admin: () => this.#admin,
      facts: () => this.#facts(),
      cluster: this.#cluster,
      link,
      links: this.#groups.links,
      access: this.#access.control,
      overload: this.#overload,
      requests: this.#requests,
      clock,
      logger: logger.child({ part: 'remoting' }),
    })
    this.#sharedNames = new SharedNames(clock, logger.child({ part: 'namespaces' }))
    const members = (): NodeId[] => link.members.members.map(({ id }) => id)
    this.#admin = new Administration({
      ownId: this.#ownId,
      members,
      broker: this.#broker,
      catalog: new CatalogAdmin(
        this.#broker.machine,
        this.#broker.log,
        config.retention,
        this.#broker.creationTimes,
      ),
      changes: this.#changes,
      cluster: this.#cluster,
      calls,
      localClients: localClients(this.#proxy, this.#ownId, clock),
      facts: () => this.#facts(),
      routesPublished: () => this.#registrar.flush(),
      autoCreateGroups: config.groups.autoCreate,
      clock,
      logger: logger.child({ part: 'clients' }),
    })
    this.#relay = new ClusterCheckRelay({
      links: this.#groups.links,
      local: new ProducerRelay({ ownId: this.#ownId, members, commands: this.#proxy.commands, calls }),
      isEnforcing: () => this.#access.control.mode === 'enforce',
    })
    this.#takeovers = new LiteTakeovers(this.#groups.links, (t) => this.#admin.clients.liteTaken(t), logger)
    answerLookUps(this.#groups.links, this.#admin.broker)
    this.#countLimits = new CountLimits({ view: storage.machine, ledgers: storage.ledgers, clock, logger })
    this.#scrub = openScrub(config, storage, clock, logger.child({ part: 'log' }))
    this.#ledgers = openLedgers({
      view: storage.ledgers,
      broker: this.#broker,
      cluster: this.#cluster,
      calls,
      members: this.#admin.members,
      memory: this.#memory.group,
      budget: this.#overload.budget,
      clock,
      logger: logger.child({ part: 'ledger' }),
    })
    this.#ledgerMethods = ledgerMethods({
      local: this.#ledgers.service,
      view: storage.ledgers,
      links: this.#groups.links,
      access: this.#access.control,
      clock,
    })
    this.#growth = openGrowth(
      {
        broker: this.#broker,
        facts: () => this.#facts(),
        catalog: this.#admin.broker.catalog,
        ledgers: storage.ledgers,
        links: this.#groups.links,
        peerTls: () => tls.peers.current,
        clock,
        logger: logger.child({ part: 'groups' }),
      },
      this.#stop.signal,
    )
    this.#monitor = new MemberMonitor({
      config,
      broker: this.#broker,
      members: link.members,
      links: this.#groups.links,
      access: this.#access.control,
      facts: () => this.#facts(),
      journal,
      clock,
    })
    this.#nameServerFailures = new NameServerFailures(clock)
    this.#registrar = new Registrar({
      addresses: config.nameServers,
      describe: () => registration(this.#facts()),
      register: this.#nameServerFailures.observe(this.#nameServers.register),
      clock,
      logger: logger.child({ part: 'registrar' }),
    })
  }

  async start(): Promise<void> {
    this.#memory.guard.start()
    this.#link.attach({
      onRaft: (from, body) => {
        if (this.#founding.admitsRaft()) this.#broker.log.received(from, body)
      },
      onConnection: (event) => {
        this.#connections.changed(event)
        this.#founding.connectionChanged(event)
        const isChange = (event.type === 'up' || event.type === 'down') && event.channel === 'raft'
        if (isChange && this.#config.remoting !== undefined) this.#registrar.poke()
      },
      calls: this.#handlers(),
      groupCall: (kind, body, signal) => this.#groups.links.answerOwnGroup(kind, body, signal),
      // A reply may acknowledge a write, so it is never refused. The peer connection bounds the queued bytes.
      chargeReply: (bytes) => {
        const { budget } = this.#overload
        budget.overdraw(bytes)
        return () => budget.release(bytes)
      },
      groupLevel: () => this.#broker.machine.level,
    })
    this.#tls.peers.follow(() => this.#peerTlsChanged())
    await this.#link.start()
    this.#queries = await MemberQueries.open({
      dataFolder: this.#config.dataFolder,
      rebuilds: this.#storage.rebuilds,
      broker: this.#broker,
      readIndex: () => this.#admin.broker.readIndex(),
      clock: this.#clock,
      logger: this.#logger.child({ part: 'index' }),
    })
    this.#remoting.open(this.#queries)
    const { rpc, methods } = await this.#serve(this.#queries)
    this.#rpc = rpc
    await this.#remoting.listen(this.#tls.clientPort)
    this.#tls.follow((tls) => {
      rpc.setTls(tls)
      this.#remoting.setTls(tls)
    })
    this.#groups.start()
    this.#broker.brokerGroups.onChange(() => this.#registrar.poke())
    // Starts after the ports open, so that clients can reach a new leader and wait while it applies its backlog.
    await this.#broker.start()
    this.#access.start()
    this.#remoting.start()
    await this.#ledgers.sweeper.start()
    const metricsPage = this.#metricsPage()
    this.#monitoring.attach({
      methods,
      access: this.#access.control,
      metrics: () => metricsPage.render(),
      unready: () => this.#unready(),
      refused: () => this.#overload.metricsRefusals.add(),
    })
    this.#admin.clients.start()
    this.#countLimits.start()
    this.#sampling = this.#monitor.run(this.#stop.signal)
    this.#registering = this.#registrar.run(this.#stop.signal)
    const away = {
      cluster: this.#cluster,
      clock: this.#clock,
      startDraining: () => this.#rpc?.startDraining(),
    }
    this.#draining = drainClients(away, this.#stop.signal)
    if (this.#config.log.scrubPeriodMs > 0) this.#scrubbing = this.#scrub.run(this.#stop.signal)
  }

  setNameServers(nameServers: readonly string[]): void {
    this.#config = { ...this.#config, nameServers }
    this.#registrar.setAddresses(nameServers)
    this.#nameServers.retain(nameServers)
  }

  async drain(hurry: AbortSignal): Promise<void> {
    this.#monitor.stopping()
    if (this.#config.remoting === undefined) return
    const { log } = this.#broker
    const member = {
      leaveRoutes: (): void => {
        this.#isLeaving = true
        this.#registrar.poke()
      },
      handOver: async (): Promise<void> => {
        log.requests.stopping()
        await log.handOver(AbortSignal.timeout(HAND_OVER_MS))
      },
      connections: (): number => (this.#stop.signal.aborted ? 0 : this.#remoting.server.connectionCount),
      hasSuccessors: (): boolean => {
        const voters = this.#link.members.members.filter(({ role }) => role !== 'learner')
        const others = voters.filter(
          ({ id }) => id !== this.#ownId && this.#link.transport.connected(id, 'raft'),
        )
        return 2 * others.length > voters.length
      },
    }
    const { drainMs } = this.#config.remoting
    await drainClassicClients(member, { drainMs, clock: this.#clock, logger: this.#logger }, hurry)
  }

  /** Opens the client port. */
  async #serve(queries: MemberQueries): Promise<{ rpc: RpcServer; methods: readonly Method[] }> {
    await this.#tls.start()
    const scope = { links: this.#groups.links, access: this.#access.control }
    const options: RpcServerOptions = {
      ...addressOf(this.#config.listen.client),
      transport: await loadTransport(this.#config.transport),
      tls: this.#tls.clientPort,
      budget: this.#overload.budget,
      connectionLimit: this.#overload.connections,
      statusPaths: STATUS_PATHS,
      otherProtocol: this.#remoting.clientPortProtocol,
      ...clientPort({
        access: this.#access.control,
        view: this.#broker.machine,
        cluster: this.#cluster,
        namespaces: { ...this.#config.namespaces, sharedNames: this.#sharedNames },
        serveForwarded: (methods) => this.#groups.forwarded.serve(methods),
        served: [
          ...this.#proxy.methods,
          ...clusterWide(
            [
              ...adminMethods(
                this.#admin.broker,
                () => describeMember(this.#facts()),
                () => this.#events.effectiveConfig(),
              ),
              ...clientsMethods(this.#admin.clients),
              ...transactionsMethods(this.#admin.transactions),
              ...accessMethods(this.#admin.access),
              ...queryMethods(queries.admin),
              ...membersMethods(this.#admin.members),
            ],
            administrationOperations(),
            scope,
          ),
          ...this.#growth.methods,
          ...clusterWide(
            this.#ledgerMethods,
            clusterOperations<Pick<MembersCalls, 'Transfer'>>('dledger.v1.Ledger', {
              Transfer: transferLeadership,
            }),
            scope,
          ),
          ...this.#monitor.methods,
          ...clusterWideApache(this.#apacheAdmin(queries).methods(), (context) => clusterOf(scope, context)),
          ...snapshotMethods(
            {
              freeze: () => this.#broker.log.states.freeze(),
              log: this.#storage.log,
              identity: this.#storage.identity.identity,
              members: () => this.#link.members.members.map(({ id }) => id),
              clock: this.#clock,
            },
            this.#broker.log.boundary,
          ),
        ],
      }),
      clock: this.#clock,
      logger: this.#logger.child({ part: 'rpc' }),
    }
    const methods = metered(options.methods, this.#requests, this.#clock)
    return { rpc: await startRpcServer({ ...options, methods }), methods: options.methods }
  }

  async close(): Promise<void> {
    this.#monitoring.detach('the member is stopping, or reopening to install or rebuild its state')
    this.#stop.abort()
    this.#countLimits.stop()
    this.#link.stopRepairs()
    await this.#scrubbing
    this.#broker.log.requests.stopping()
    await this.#broker.log.handOver(AbortSignal.timeout(HAND_OVER_MS))
    // Redirects clients before ending their polls, so that they poll another member next.
    const closed = this.#rpc?.close(CLOSE_GRACE_MS)
    this.#proxy.endPolls()
    await this.#remoting.close(CLOSE_GRACE_MS)
    await closed
    this.#access.stop()
    await this.#proxy.close()
    this.#admin.clients.stop()
    this.#ledgers.sweeper.stop()
    this.#changes.stop()
    await this.#queries?.close()
    const groupsClosed = this.#groups.close()
    await this.#broker.close()
    this.#memory.group.stop()
    this.#memory.guard.stop()
    await groupsClosed
    await this.#growth.stopped
    await this.#link.close()
    await this.#registering
    await this.#draining
    await this.#sampling
    this.#nameServers.close()
    await this.#storage.lock.release()
  }

  #apacheAdmin({ queries, admin }: MemberQueries): ApacheAdmin {
    const { cluster, group } = this.#config
    return new ApacheAdmin({
      broker: this.#broker,
      brokerAdmin: this.#admin.broker,
      proxy: this.#proxy,
      queries,
      queryAdmin: admin,
      clients: this.#admin.clients,
      setLogLevel: (level) => this.#events.setLogLevel(level),
      clock: this.#clock,
      cluster,
      brokerName: group,
      address: this.#context.storeHost,
    })
  }

  #openBroker(): Broker {
    const raft = openRaft(this.#config, this.#storage)
    this.#link.membersChanged(membersIn(raft))
    return new Broker(
      brokerOptions({
        config: this.#config,
        ownId: this.#ownId,
        storage: this.#storage,
        link: this.#link,
        raft,
        clock: this.#clock,
        logger: this.#logger.child({ part: 'raft' }),
        admit: (command) => {
          const messages = sentCount(command)
          return messages === 0 ? null : this.#memory.group.admit(messages)
        },
        relay: {
          check: (topic, id, stored) => this.#remoting.checkRelay(this.#relay).check(topic, id, stored),
        },
      }),
      {
        roleChanged: (change) => {
          this.#cluster.changed()
          this.#groups.links.ownGroupChanged()
          this.#registrar.poke()
          this.#events.roleChanged(change)
        },
        leadingChanged: (leading) => {
          if (leading) this.#link.members.lead()
          if (leading) this.#memory.group.start()
          else this.#memory.group.stop()
          this.#changes.lead(leading)
          this.#cluster.changed()
          this.#groups.links.ownGroupChanged()
        },
        membersChanged: (members) => this.#membersChanged(members),
        catalogChanged: () => {
          this.#registrar.poke()
          this.#proxy.catalogChanged()
          this.#monitor.catalogChanged()
        },
        applied: () => {
          this.#link.appliedTo(this.#storage.machine.appliedIndex)
          this.#ledgers.service.changed(this.#storage.ledgers.takeChanged())
        },
        liteTaken: (taken) => this.#takeovers.announce(taken),
        stateReceived: () => this.#events.stateReceived(),
        failed: (error) => this.#events.failed(error),
      },
    )
  }

  /** The handlers of calls from the other members of this group. */
  #handlers(): InternalHandlers {
    const { budget } = this.#overload
    return {
      clientCall: (head, request, aborted) =>
        budget.during(request.byteLength, () => runLeaderCall(this.#context, head, request, aborted)),
      adminCall: (call) => this.#admin.run(call),
      waitApplied: (index, aborted) => this.#admin.broker.servingHere(index, aborted),
      clock: () => this.#clock.wall(),
      space: () => this.#broker.diskGuard.measuredSpace(),
      memory: async () => this.#memory.report(),
      fetchLog: (first, bytesMax) => this.#storage.log.integrity.serve(first, bytesMax),
      stateCall: (from, request) => this.#broker.log.states.answer(from, request),
      check: async (topic, id, stored) => this.#proxy.commands.check(topic, id, stored),
      ledgerCall: (request) => answerLedgerCall(this.#ledgers.leaderPart, budget, request),
      remotingAsLeader: (request, aborted) =>
        budget.during(request.byteLength, () => this.#remoting.group.answerAsLeader(request, aborted)),
      remotingAsMember: (from, request, aborted) =>
        this.#remoting.group.answerAsMember(from, request, aborted),
    }
  }

  #peerTlsChanged(): void {
    if (this.#stop.signal.aborted) return
    this.#link.transport.tlsChanged()
    this.#nameServers.setTls(this.#tls.peers.current)
    this.#registrar.poke()
    const warnings = this.#peerPortNotes()
    for (const warning of warnings) {
      if (!this.#peerPortWarnings.includes(warning)) this.#logger.warn({ warning }, 'the peer port is open')
    }
    this.#peerPortWarnings = warnings
  }

  #peerPortNotes(): string[] {
    return this.#tls.peers.portNotes(this.#config.listen.peer, this.#access.control.mode)
  }

  #membersChanged(members: LoggedMembers): void {
    this.#link.membersChanged(members)
    this.#groups.links.ownGroupChanged()
    this.#registrar.poke()
  }

  #unready(): string | undefined {
    if (this.#isLeaving) return 'the member is stopping'
    const { members } = this.#link.members
    return unreadyReason({
      place: this.#cluster.leaderPlace(),
      refusal: this.#broker.log.refusal,
      isReceivingState: this.#broker.log.states.progress !== undefined,
      hasOutdatedUsers: this.#access.control.isBehind,
      isMember: members.some(({ id }) => id === this.#ownId),
      unreachable: members.filter(
        ({ id }) => id !== this.#ownId && !this.#link.transport.connected(id, 'raft'),
      ),
    })
  }

  #metricsPage(): MetricsPage {
    return new MetricsPage({
      identity: this.#config,
      broker: this.#broker,
      log: this.#storage.log,
      requests: this.#requests,
      clients: () => this.#admin.clients.connectedHere(),
      ownFamilies: () => [
        ...memberMetrics(this.#facts()),
        ...this.#memory.metrics(),
        ...this.#monitoring.defects.metrics(),
        ...this.#countLimits.metrics(),
        ...this.#tls.metrics(),
        ...this.#access.metrics(),
        ...this.#remoting.metrics(),
      ],
      clock: this.#clock,
    })
  }

  #facts(): MemberFacts {
    return {
      config: this.#config,
      storage: this.#storage,
      broker: this.#broker,
      clock: this.#clock,
      startedMono: this.#startedMono,
      classic: this.#remoting.facts(this.#isLeaving),
      scrub: this.#scrub.state,
      indexBehind: () => this.#queries?.index.behind ?? 0,
      jobs: [
        ...this.#broker.jobs,
        this.#broker.log.retained.checkpoint.writeHealth,
        this.#broker.log.retained.checkpoint.scrubHealth,
        this.#scrub.health,
        this.#storage.log.indexer.health,
        this.#ledgers.sweeper.health,
        ...(this.#queries === null ? [] : [this.#queries.index.health]),
      ],
      connected: (peer) => this.#link.transport.connected(peer, 'raft'),
      members: this.#link.members,
      links: this.#groups.links,
      overload: this.#overload,
      refusalOf: (peer, isConnected) => this.#connections.refusalOf(peer, isConnected),
      memoryProblems: this.#memory.problems(),
      foundingProblems: this.#founding.problems(),
      clientWarnings: this.#admin.clients.warnings,
      warnings: [
        ...this.#broker.unreadable.warnings,
        ...this.#monitoring.defects.warnings(),
        // The counts are replicated, so one member reports them.
        ...(this.#broker.log.leading ? this.#countLimits.warnings() : []),
      ],
      nameServerFailures: this.#nameServerFailures.current,
      securityModes: {
        peerTlsMode: this.#tls.peers.mode,
        clientTlsMode: this.#tls.mode,
        authMode: this.#access.control.mode,
      },
      peerTls: this.#link.transport,
      securityNotes: [
        ...this.#access.notes(),
        ...this.#tls.certificates.warnings,
        ...this.#peerPortNotes(),
        ...this.#nameServers.securityNotes,
        ...this.#sharedNames.notes(),
      ],
    }
  }
}
