/** Builds the features of the Remoting front end on the core of a member, and runs their background work. */
import type { LocalClients } from '../../admin/client-admin.ts'
import type { Logger } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import type { CheckRelay } from '../../broker/api/delivery.ts'
import type { GroupClients } from '../../cluster/fan-out/group-client.ts'
import { DEFAULT_DELAY_LEVELS_MS } from '../../config/remoting-schema.ts'
import type { Core } from '../../core/core.ts'
import { groupClients } from '../../core/group-clients.ts'
import { registration } from '../../health/status/member/registration.ts'
import { serveReadCounts } from '../../routing/groups/read-counts.ts'
import { adminHandlers } from './admin/admin-handlers.ts'
import type { AdminContext } from './admin/context.ts'
import { memberCounters } from './admin/counters.ts'
import { Rates } from './admin/rates.ts'
import type { Members } from './api.ts'
import { type ConsumerFeature, consumerFeature } from './consumer/consumers.ts'
import { MemberRoutes } from './names/member-routes.ts'
import { routeHandlers } from './names/route-handlers.ts'
import { producerHandlers } from './producer/handlers.ts'
import type { ProducerOptions } from './producer/options.ts'
import { classicCheckRelay } from './producer/transactions.ts'
import { adminClients } from './session/admin-clients.ts'
import type { ClassicClients } from './session/classic-clients.ts'

const READ_MS = 5_000

/** The parts of the front end that the features share. */
export interface FeatureParts {
  readonly members: Members
  readonly clients: ClassicClients
  /** The address in offset message ids. */
  readonly storeAddress: () => Uint8Array
  readonly advertise: AdminContext['advertise']
  readonly logger: Logger
}

export interface RemotingFeatures extends ConsumerFeature {
  readonly clients: LocalClients
  /** Checks the transactions of classic producers, and passes the others to `grpc`. */
  checkRelay(grpc: CheckRelay): CheckRelay
}

export function openFeatures(core: Core, own: FeatureParts): RemotingFeatures {
  const parts = { ...core, ...own }
  const { config, broker, admin, queries, clients, links, access, storeAddress, clock } = parts
  const { cluster, group: brokerName, remoting } = config
  // A leader without a `remoting` section still gets forwarded requests.
  const delayLevelsMs = remoting?.delayLevels ?? DEFAULT_DELAY_LEVELS_MS
  const clusterClients = (signal: Signal): GroupClients | undefined =>
    links.directory.groups.size === 0
      ? undefined
      : groupClients({ links, identity: access.memberIdentity, signal, remainingMs: () => READ_MS })
  core.messaging.serveClassic({
    broker,
    storeAddress,
    delayLevelsMs,
    autoCreatesTopics: () => broker.settings.isOn('remoting.autoCreateTopics'),
    groupClients: () => clusterClients(AbortSignal.timeout(READ_MS)),
  })
  const producer: ProducerOptions = {
    broker,
    clients,
    quotas: core.quotas,
    links,
    clock,
    cluster,
    brokerName,
    storeAddress,
    delayLevelsMs,
    get checkAfterMs() {
      return broker.settings.value('transactions.checkAfterMs')
    },
  }
  const external = remoting?.stableAddress === undefined ? undefined : 'external'
  const stableAddressKind = remoting?.failover === undefined ? external : 'members'
  const consumers = consumerFeature({
    ...parts,
    audit: access.audit,
    readCounts: serveReadCounts(links, broker.machine),
    stableAddressKind,
    cluster,
    brokerName,
  })
  const rates = new Rates(broker.machine, clock, () => memberCounters(broker, core.requests))
  const administration = adminHandlers({
    ...parts,
    brokerName,
    clusterName: cluster,
    queries: queries.queries,
    waiting: queries.waiting,
    queryAdmin: queries.admin,
    rates,
    cluster: clusterClients,
  })
  return {
    handlers: [
      ...clients.handlers(),
      ...producerHandlers(producer),
      ...consumers.handlers,
      ...administration,
      ...routeHandlers(openRoutes(core, own.logger), own.logger, core),
    ],
    clients: adminClients({ local: clients.local, brokerName, cluster, storeAddress }),
    checkRelay: (grpc) => classicCheckRelay(producer, grpc),
    start: () => {
      consumers.start()
      if (remoting !== undefined) rates.start(() => admin.broker.caughtUp(AbortSignal.timeout(READ_MS)))
    },
    restartLostPulls: () => consumers.restartLostPulls(),
    stop: () => {
      consumers.stop()
      rates.stop()
    },
  }
}

function openRoutes({ links, members, registrar, facts, clock }: Core, logger: Logger): MemberRoutes {
  const groups = (): Map<string, number[]> => {
    const ids = new Map<string, number[]>()
    for (const [name, recorded] of links.directory.groups)
      ids.set(
        name,
        (links.leaderReport(name) ?? recorded).members.map(({ id }) => id),
      )
    return ids.set(
      links.ownGroup,
      members.members.map(({ id }) => id),
    )
  }
  return new MemberRoutes({
    links,
    groups,
    registration: () => registration(facts()),
    changeCount: () => registrar.pokeCount,
    clock,
    logger,
  })
}
