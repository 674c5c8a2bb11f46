/** What a member does for and with the clients of its group, put together. */
import type { NodeId } from '../base/brand.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { Broker } from '../broker/broker.ts'
import { TransactionAdmin } from '../broker/transaction/transaction-admin.ts'
import type { Proxy } from '../proxy/proxy.ts'
import type { Method } from '../rpc/service.ts'
import type { AdminRouter } from '../routing/admin-router.ts'
import { ClientAdmin } from '../admin/client-admin.ts'
import type { AdminCall, InternalCalls } from '../routing/internal-calls.ts'
import { ProducerRelay } from '../routing/producer-relay.ts'
import { TransactionsService } from '../admin/grpc/transactions-service.ts'
import { localClients } from '../proxy/session/local-clients.ts'
import { clientsMethods } from '../admin/grpc/clients-service.ts'

export interface ClientsOptions {
  readonly ownId: NodeId
  readonly members: () => readonly NodeId[]
  readonly broker: Broker
  readonly proxy: Proxy
  readonly atLeader: AdminRouter
  readonly calls: InternalCalls
  readonly clock: Clock
  readonly logger: Logger
}

/** The services about clients and their transactions, and the way of checks to producers. */
export class MemberClients {
  readonly relay: ProducerRelay
  readonly service: ClientAdmin
  readonly #transactions: TransactionsService

  constructor(options: ClientsOptions) {
    const { ownId, members, broker, proxy, atLeader, calls, clock, logger } = options
    const { commands } = proxy
    const { machine, ledger, reader, operations } = broker
    this.relay = new ProducerRelay({ ownId, members, commands, calls })
    this.service = new ClientAdmin({
      ownId,
      members,
      broker,
      local: localClients(proxy, ownId, clock),
      calls,
      clock,
      logger,
    })
    const admin = new TransactionAdmin(machine, ledger, reader, operations)
    this.#transactions = new TransactionsService(admin, atLeader)
  }

  /** What is odd about the clients, as the leader saw it last; nothing on other members. */
  get warnings(): readonly string[] {
    return this.service.warnings
  }

  start(): void {
    this.service.start()
  }

  stop(): void {
    this.service.stop()
  }

  /** The methods for the client port. */
  methods(): readonly Method[] {
    return [...clientsMethods(this.service), ...this.#transactions.methods()]
  }

  /** Does `run` know the call? */
  knows(call: AdminCall): boolean {
    return this.service.knows(call) || this.#transactions.knows(call)
  }

  /** Runs a call of another member on this one. */
  run(call: AdminCall): Promise<unknown> {
    return this.service.knows(call) ? this.service.run(call) : this.#transactions.run(call)
  }
}
