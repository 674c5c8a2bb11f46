/** Wires the Remoting front end of a member: its server, its features and its listeners. */
import type { Administration } from '../admin/administration.ts'
import type { ClassicFacts } from '../admin/status/describe-member.ts'
import type { Overload } from '../admin/status/overload.ts'
import type { AccessControl } from '../auth/access-control.ts'
import { nodeId } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { Broker } from '../broker/broker.ts'
import { type BrokerConfig, REMOTING_DEFAULTS } from '../config/config.ts'
import type { Family } from '../observe/prometheus.ts'
import type { RequestMeter } from '../observe/request-meter.ts'
import type { Handler, ListenerName } from './api.ts'
import { withAliasAnswers } from './failover/alias.ts'
import { advertisedAddresses } from './failover/route-presence.ts'
import { GroupRequests } from './server/group-requests.ts'
import { HandlerTable } from './server/handler-table.ts'
import { RemotingServer } from './server/server.ts'
import { ClassicClients } from './session/classic-clients.ts'
import { addressBytes } from './message/address.ts'
import type { CheckRelay } from '../broker/transaction/transaction-checker.ts'
import { lookup } from 'node:dns/promises'
import type { GroupCluster } from '../routing/group-cluster.ts'
import type { GroupLinks } from '../routing/groups/api.ts'
import { addressOf, type PeerLink } from '../routing/peer-link.ts'
import type { ServerTls } from '../rpc/transport/port-gate.ts'
import { type OtherProtocol, type RpcServer, startRpcServer } from '../rpc/transport/server.ts'
import type { MemberQueries } from '../admin/member-queries.ts'
import { type FeatureParts, openFeatures, type RemotingFeatures } from './features.ts'

/** The parts of the member that the features depend on. */
export interface MemberRemotingOptions {
  readonly config: BrokerConfig
  readonly broker: Broker
  /** Available once the member is constructed. */
  readonly admin: () => Administration
  readonly facts: FeatureParts['facts']
  readonly cluster: GroupCluster
  readonly link: PeerLink
  readonly links: GroupLinks
  readonly access: AccessControl
  readonly overload: Overload
  readonly requests: RequestMeter
  readonly clock: Clock
  readonly logger: Logger
}

/** Exists even without listeners, because any member can become the leader and receive forwarded requests. */
export class MemberRemoting {
  readonly group: GroupRequests
  readonly server: RemotingServer
  readonly clients: ClassicClients
  readonly #options: MemberRemotingOptions
  readonly #handlers = new HandlerTable()
  readonly #listeners: RpcServer[] = []
  readonly #ports = new Map<ListenerName, number>()
  #opened: RemotingFeatures | undefined
  #storeAddress = addressBytes('', 0)

  constructor(options: MemberRemotingOptions) {
    const { config, broker, cluster, link, access, overload, clock, logger } = options
    const handlers = this.#handlers
    this.#options = options
    this.group = new GroupRequests({
      ownId: nodeId(config.id),
      members: () => link.members.members.map(({ id }) => id),
      leader: () => broker.log.role.leader,
      cluster,
      calls: link.calls,
      handlers,
      access,
      clock,
    })
    this.server = new RemotingServer({
      handlers,
      group: this.group,
      access,
      budget: overload.budget,
      meter: options.requests,
      clock,
      logger,
    })
    this.clients = new ClassicClients({
      members: this.group,
      access,
      clock,
    })
  }

  /** For registrations and status; `undefined` while no port serves classic clients. */
  facts(isLeaving: boolean): ClassicFacts | undefined {
    const { remoting } = this.#options.config
    const port = this.#ports.get('main')
    if (remoting === undefined || port === undefined) return undefined
    return { ...advertisedAddresses(remoting, port), isLeaving, connections: this.server.connectionCount }
  }

  /** The protocol handler for the client port, if Remoting shares that port. */
  get clientPortProtocol(): OtherProtocol | undefined {
    const { remoting, listen } = this.#options.config
    const port = remoting && addressOf(remoting.listen).port
    return port !== 0 && port === addressOf(listen.client).port ? this.server.protocol('main') : undefined
  }

  /** The port that a listener has bound. */
  portOf(listener: ListenerName): number | undefined {
    return this.#ports.get(listener)
  }

  /** Adds the handlers. Call it before a port opens. */
  open(queries: MemberQueries): void {
    this.#handlers.add(withAliasAnswers(this.#features(queries)))
  }

  /** Opens the listeners. Rejects with CONFIG_INVALID if a port other than a VIP port cannot be bound. */
  async listen(tls: ServerTls): Promise<void> {
    const { remoting } = this.#options.config
    if (remoting === undefined) return
    const { host, port } = addressOf(remoting.listen)
    const isShared = this.clientPortProtocol !== undefined
    this.#ports.set('main', isShared ? port : await this.#bind('main', host, port, tls))
    if (remoting.aliasPort !== undefined)
      this.#ports.set('alias', await this.#bind('alias', host, remoting.aliasPort, tls))
    await this.#resolveStoreAddress(remoting.stableAddress ?? remoting.advertise)
    if (!remoting.vip) return
    for (const [listener, bound] of this.#ports) {
      const vipPort = bound - REMOTING_DEFAULTS.vipPortOffset
      try {
        await this.#bind(listener, host, vipPort, tls)
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        this.#options.logger.warn({ host, port: vipPort }, 'the VIP port cannot be bound')
      }
    }
  }

  /** Starts the background work of the features. Call it once the broker has started. */
  start(): void {
    this.#opened?.start()
  }

  /** Checks the transactions of classic producers, and passes the others to `grpc`. */
  checkRelay(grpc: CheckRelay): CheckRelay {
    return this.#opened?.checkRelay(grpc) ?? grpc
  }

  setTls(tls: ServerTls): void {
    for (const listener of this.#listeners) listener.setTls(tls)
  }

  metrics(): Family[] {
    return this.#options.config.remoting === undefined ? [] : this.server.metrics()
  }

  /** Answers waiting pulls, gives other requests `graceMs`, and closes every connection. */
  async close(graceMs: number): Promise<void> {
    this.#opened?.stop()
    this.server.stop()
    await Promise.all(this.#listeners.map((listener) => listener.close(graceMs)))
    this.group.close()
  }

  #features(queries: MemberQueries): readonly Handler[] {
    this.#opened = openFeatures({
      ...this.#options,
      admin: this.#options.admin(),
      queries,
      members: this.group,
      clients: this.clients,
      storeAddress: () => this.#storeAddress,
    })
    return this.#opened.handlers
  }

  /** An offset message id has room only for an IP address, and clients connect to it. */
  async #resolveStoreAddress(advertised: string): Promise<void> {
    const { host, port } = addressOf(advertised)
    const found = await lookup(host, { family: 4 })
      .catch(() => lookup(host))
      .catch(() => undefined)
    if (found === undefined)
      this.#options.logger.warn({ host }, 'offset message ids have no address: the host does not resolve')
    this.#storeAddress = addressBytes(found?.address ?? host, port === 0 ? (this.portOf('main') ?? 0) : port)
  }

  async #bind(name: ListenerName, host: string, port: number, tls: ServerTls): Promise<number> {
    const { access, overload, clock, logger } = this.#options
    const listener = await startRpcServer({
      host,
      port,
      methods: [],
      otherProtocol: this.server.protocol(name),
      tls,
      isEnforcing: () => access.mode === 'enforce',
      budget: overload.budget,
      connectionLimit: overload.connections,
      sharesLimit: true,
      clock,
      logger,
    })
    this.#listeners.push(listener)
    return listener.port
  }
}
