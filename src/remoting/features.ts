/** Builds the features of the Remoting front end from the parts of a member, and runs their background work. */
import type { Administration } from '../admin/administration.ts'
import type { GroupClients } from '../admin/cluster/group-client.ts'
import { groupClients } from '../core/group-clients.ts'
import type { MemberFacts } from '../admin/status/describe-member.ts'
import type { Overload } from '../admin/status/overload.ts'
import type { AccessControl } from '../auth/access-control.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { Signal } from '../base/signal.ts'
import type { Broker } from '../broker/broker.ts'
import type { CheckRelay } from '../broker/transaction/transaction-checker.ts'
import type { BrokerConfig } from '../config/config.ts'
import { DEFAULT_DELAY_LEVELS_MS } from '../config/remoting-schema.ts'
import { adminHandlers } from './admin/admin-handlers.ts'
import { Rates } from './admin/rates.ts'
import type { Handler, Members } from './api.ts'
import { consumerFeature } from './consumer/consumers.ts'
import { producerHandlers } from './producer/handlers.ts'
import type { ProducerOptions } from './producer/options.ts'
import { classicCheckRelay } from './producer/transactions.ts'
import { adminClients } from './session/admin-clients.ts'
import type { ClassicClients } from './session/classic-clients.ts'
import type { GroupLinks } from '../routing/groups/api.ts'
import type { MemberQueries } from '../admin/member-queries.ts'

const READ_MS = 5_000

export interface FeatureParts {
  readonly config: BrokerConfig
  readonly broker: Broker
  readonly admin: Administration
  readonly queries: MemberQueries
  readonly facts: () => MemberFacts
  readonly members: Members
  readonly clients: ClassicClients
  readonly links: GroupLinks
  readonly access: AccessControl
  readonly overload: Overload
  /** The address in offset message ids. */
  readonly storeAddress: () => Uint8Array
  readonly clock: Clock
  readonly logger: Logger
}

export interface RemotingFeatures {
  readonly handlers: readonly Handler[]
  /** Checks the transactions of classic producers, and passes the others to `grpc`. */
  checkRelay(grpc: CheckRelay): CheckRelay
  /** Call it once the broker has started. */
  start(): void
  /** Call it before the connections close. */
  stop(): void
}

export function openFeatures(parts: FeatureParts): RemotingFeatures {
  const { config, broker, admin, queries, clients, links, access, storeAddress, clock } = parts
  const { cluster, group: brokerName, remoting } = config
  // A leader without a `remoting` section still gets forwarded requests.
  const delayLevelsMs = remoting?.delayLevels ?? DEFAULT_DELAY_LEVELS_MS
  const clusterClients = (signal: Signal): GroupClients | undefined =>
    links.directory.groups.size === 0
      ? undefined
      : groupClients({ links, identity: access.memberIdentity, signal, remainingMs: () => READ_MS })
  const producer: ProducerOptions = {
    broker,
    clients,
    links,
    groupClients: () => clusterClients(AbortSignal.timeout(READ_MS)),
    clock,
    cluster,
    brokerName,
    storeAddress,
    autoCreateTopics: remoting?.autoCreateTopics ?? false,
    delayLevelsMs,
    delayMsMax: config.messages.delayMsMax,
    checkAfterMs: config.transactions.checkAfterMs,
  }
  const consumers = consumerFeature({ ...parts, budget: parts.overload.budget, cluster, delayLevelsMs })
  const rates = new Rates(broker.machine, clock)
  const administration = adminHandlers({
    ...parts,
    brokerName,
    clusterName: cluster,
    queries: queries.queries,
    queryAdmin: queries.admin,
    rates,
    cluster: clusterClients,
  })
  admin.clients.classic = adminClients({ local: clients.local, brokerName, cluster, storeAddress })
  return {
    handlers: [
      ...clients.handlers(),
      ...producerHandlers(producer),
      ...consumers.handlers,
      ...administration,
    ],
    checkRelay: (grpc) => classicCheckRelay(producer, grpc),
    start: () => {
      consumers.start()
      if (remoting !== undefined) rates.start(() => admin.broker.caughtUp(AbortSignal.timeout(READ_MS)))
    },
    stop: () => {
      consumers.stop()
      rates.stop()
    },
  }
}
