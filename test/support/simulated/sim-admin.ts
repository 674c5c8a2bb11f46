/** The services for operators of a group of one member, on the broker of `sim-broker.ts`. */
import { type NodeId, nodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { CLIENT_MEMORY_BYTES_DEFAULT, WAITING_RECEIVE_BYTES_MAX } from '../../../src/base/limits.ts'
import { MessageIndex } from '../../../src/broker/query/message-index.ts'
import { Queries } from '../../../src/broker/query/queries.ts'
import { WaitingMessages } from '../../../src/broker/query/waiting-messages.ts'
import { bindHandlers } from '../../../src/core/admin-binding.ts'
import { KnownMembers } from '../../../src/dledger/membership/known-members.ts'
import { ApacheAdmin } from '../../../src/frontends/grpc/admin/service.ts'
import { GroupCluster } from '../../../src/routing/group-cluster.ts'
import { Quotas } from '../../../src/core/quotas/quotas.ts'
import { ledgerFrontEnd } from '../../../src/frontends/ledger/front-end.ts'
import { MemberChanges } from '../../../src/admin/member-changes.ts'
import { QueryAdmin } from '../../../src/admin/query-admin.ts'
import { ByteBudget } from '../../../src/rpc/limits/byte-budget.ts'
import type { Method } from '../../../src/rpc/service.ts'
import { World } from '../../auth/support/world.ts'
import { QuietLogger } from './manual-clock.ts'
import type { SimBroker } from './sim-broker.ts'
import type { SimFacade } from './sim-facade.ts'
import { SimKv } from './sim-kv.ts'
import { adminService } from '../../../src/frontends/admin/admin-service.ts'
import { clientsService } from '../../../src/frontends/admin/clients-service.ts'
import { membersService } from '../../../src/frontends/admin/members-service.ts'
import { queryService } from '../../../src/frontends/admin/query-service.ts'
import { settingsService } from '../../../src/frontends/admin/settings-service.ts'
import { storageService } from '../../../src/frontends/admin/storage-service.ts'
import { transactionsService } from '../../../src/frontends/admin/transactions-service.ts'
import { Administration } from '../../../src/admin/administration.ts'
import { localClients } from '../../../src/frontends/grpc/session/local-clients.ts'
import { testCalls } from './test-calls.ts'
import { WaitingReceives } from '../../../src/rpc/limits/waiting-receives.ts'

const OWN = nodeId(1)
const MEMBERS: readonly NodeId[] = [OWN]

/** The methods, and what ends the index behind them. */
export interface SimAdmin {
  readonly methods: readonly Method[]
  close(): Promise<void>
}

export async function simAdmin(
  sim: SimBroker,
  facade: SimFacade,
  access = new World({ mode: 'off' }).control,
): Promise<SimAdmin> {
  const { broker, clock, admin } = sim
  const logger = new QuietLogger()
  const calls = testCalls({ clock, leader: () => (broker.log.leading ? OWN : 0) })
  const cluster = new GroupCluster(OWN, broker.log, calls)
  const members = () => MEMBERS
  const facts = (): never => {
    throw new BrokerError('NOT_IMPLEMENTED', 'a simulated member has no data folder')
  }
  const administration = new Administration({
    refusals: () => [],
    ownId: OWN,
    members,
    broker,
    catalog: admin,
    changes: changesOf(sim),
    calls,
    clientSources: () => [localClients(facade.proxy, OWN, clock)],
    facts,
    routesPublished: async () => undefined,
    clock,
    logger,
  })
  const ledgers = ledgerFrontEnd({
    ledgers: sim.ledgers,
    broker,
    cluster,
    calls,
    links: { ownGroup: 'group', directory: broker.brokerGroups, calls },
    admin: administration,
    access,
    waitingReceives: new WaitingReceives(WAITING_RECEIVE_BYTES_MAX),
    overload: { budget: new ByteBudget(CLIENT_MEMORY_BYTES_DEFAULT, clock, logger) },
    quotas: new Quotas({ view: broker.machine, storedBytes: () => 0, members: () => 1, clock, logger }),
    clock,
    logger,
  })
  const { machine: view, reader } = broker
  const index = await MessageIndex.open({
    scheduler: broker.scheduler,
    recreate: async () => new SimKv(),
    kv: new SimKv(),
    view,
    reader,
    applied: () => view.appliedIndex,
    clock,
    logger,
  })
  const stop = new AbortController()
  const running = index.run(stop.signal)
  const queries = new Queries({ view, reader, index, matcher: broker.matcher })
  const queryAdmin = new QueryAdmin({
    timeout: (ms) => AbortSignal.timeout(ms),
    queries,
    waiting: new WaitingMessages({ view, log: broker.log, reader, scheduler: broker.scheduler }),
    view,
    reader,
    readIndex: () => administration.broker.readIndex(),
    waitApplied: (applied, signal) => broker.log.waitApplied(applied, signal),
    bodiesFrom: (position) => broker.log.retained.bodiesFrom(position),
    bodyAround: (position) => broker.log.retained.bodyAround(position),
  })
  const service = new ApacheAdmin({
    broker,
    brokerAdmin: administration.broker,
    messaging: facade.messaging,
    access,
    queries,
    queryAdmin,
    clients: administration.clients,
    setLogLevel: () => undefined,
    clock,
    cluster: 'test',
    brokerName: 'group',
    address: '127.0.0.1:8081',
  })
  const process = { effectiveConfig: () => [], metrics: () => '' }
  const group = { members: new KnownMembers(MEMBERS, []), calls, clock, access }
  const core = { ...group, admin: administration, broker, queries: { admin: queryAdmin }, facts, process }
  return {
    methods: [
      ...service.methods(),
      ...[
        queryService,
        adminService,
        clientsService,
        transactionsService,
        settingsService,
        membersService,
        storageService,
      ].flatMap((serviceOf) => bindHandlers(serviceOf(core), calls)),
      ...ledgers.grpc.methods,
    ],
    close: async () => {
      stop.abort()
      await sim.finish(running)
    },
  }
}

/** Nobody who is to be added answers. */
function changesOf({ broker, clock, logger }: SimBroker): MemberChanges {
  return new MemberChanges({
    ownId: OWN,
    log: broker.log,
    members: new KnownMembers(MEMBERS, []),
    meet: () => Promise.reject(new BrokerError('PEER_REFUSED', 'there are no others')),
    folderOf: () => '',
    shortageOf: async () => undefined,
    silentTicks: 10,
    clock,
    logger,
  })
}
