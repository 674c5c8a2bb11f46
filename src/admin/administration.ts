/** The administration operations of one member. */
import type { NodeId } from '../base/brand.ts'
import type { Clock, Logger } from '../base/ports.ts'
import { type CatalogAdmin, SettingsOperations } from '../broker/api/catalog.ts'
import { TransactionAdmin } from '../broker/api/delivery.ts'
import type { Broker } from '../broker/api/lifecycle.ts'
import type { Calls } from '../routing/calls/calls.ts'
import { AccessAdmin } from './access/access-admin.ts'
import { BrokerAdmin, READ_MS_MAX } from './broker-admin.ts'
import { ClientAdmin, type ClientAdminOptions, type ClientSource } from './client-admin.ts'
import { MemberAdmin } from './member-admin.ts'
import type { MemberChanges } from './member-changes.ts'
import { SettingsAdmin } from './settings/settings-admin.ts'
import type { MembershipFacts } from './peer-states.ts'
import { StorageOperations } from './storage-operations.ts'
import { SubscriptionAdmin } from './subscription-admin.ts'
import { TransactionOperations } from './transaction-operations.ts'

export interface AdministrationOptions {
  readonly ownId: NodeId
  /** The members that a change waits for. */
  readonly members: () => readonly NodeId[]
  /** The other standbys that are connected. They may have clients. */
  readonly standbys?: () => readonly NodeId[]
  readonly broker: Broker
  readonly catalog: CatalogAdmin
  readonly changes: MemberChanges
  readonly calls: Calls
  readonly clientSources: () => readonly ClientSource[]
  readonly refusals: ClientAdminOptions['refusals']
  readonly facts: () => MembershipFacts
  /** As in `BrokerAdminOptions`. */
  readonly routesPublished: () => Promise<void>
  readonly clock: Clock
  /** For events about clients. */
  readonly logger: Logger
}

/** Shared by all front ends. The owner starts and stops `clients`. */
export class Administration {
  readonly broker: BrokerAdmin
  readonly subscriptions: SubscriptionAdmin
  readonly members: MemberAdmin
  readonly clients: ClientAdmin
  readonly storage: StorageOperations
  readonly transactions: TransactionOperations
  readonly access: AccessAdmin
  readonly settings: SettingsAdmin

  constructor(options: AdministrationOptions) {
    const { ownId, members, broker, catalog, changes, calls, facts, clock, logger } = options
    const { machine, log, reader, operations } = broker
    this.broker = new BrokerAdmin({
      members,
      broker,
      catalog,
      calls,
      routesPublished: options.routesPublished,
      deleteGroup: (name, remove) =>
        this.clients.deleteGroup(name, broker.settings.isOn('groups.autoCreate'), remove),
    })
    this.subscriptions = new SubscriptionAdmin(broker, calls, () =>
      this.broker.caughtUp(AbortSignal.timeout(READ_MS_MAX)),
    )
    this.members = new MemberAdmin({ changes, calls, facts })
    this.clients = new ClientAdmin({
      ownId,
      members: () => [...members(), ...(options.standbys?.() ?? [])],
      broker,
      sources: options.clientSources,
      refusals: options.refusals,
      calls,
      clock,
      logger,
    })
    this.storage = new StorageOperations(broker, calls)
    this.transactions = new TransactionOperations(
      new TransactionAdmin(machine, log, reader, operations),
      calls,
    )
    this.settings = new SettingsAdmin({
      operations: new SettingsOperations(broker),
      calls,
      serving: (index) => this.broker.serving(index),
    })
    this.access = new AccessAdmin({
      view: machine,
      log,
      calls,
      caughtUp: () => this.broker.caughtUp(AbortSignal.timeout(READ_MS_MAX)),
      serving: (index) => this.broker.serving(index),
      clusterName: () => facts().config.cluster,
      clock,
    })
  }
}
