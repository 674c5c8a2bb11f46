/** Wires a member's ledger service, its leader side, and the forwarding of calls to the leader. */
import type { AccessControl } from '../auth/access-control.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { Broker } from '../broker/broker.ts'
import { ClusterLedgers } from './cluster/cluster-ledgers.ts'
import { EntryMover } from './entry-mover.ts'
import { LedgerLeader } from './ledger-leader.ts'
import type { LedgersView } from '../broker/machine/ledger/view.ts'
import { LedgerService } from './service.ts'
import { Sweeper } from './sweeper.ts'
import type { ByteBudget } from '../rpc/limits/byte-budget.ts'
import type { Method } from '../rpc/service.ts'
import type { GroupLinks } from '../routing/groups/api.ts'
import type { GroupCluster } from '../routing/group-cluster.ts'
import type { MemberAdmin } from '../admin/member-admin.ts'
import type { InternalCalls } from '../routing/internal-calls.ts'
import { ledgerCluster } from './forwarding.ts'
import { membersHandlers } from '../core/members-handlers.ts'
import type { BrokerError } from '../base/errors.ts'
import { identityOf } from '../core/cluster-wide.ts'

export interface MemberLedgersOptions {
  readonly view: LedgersView
  readonly broker: Broker
  readonly cluster: GroupCluster
  readonly calls: InternalCalls
  readonly members: MemberAdmin
  readonly budget: ByteBudget
  readonly memory: { admit(messages: number): BrokerError | null }
  readonly clock: Clock
  readonly logger: Logger
}

export interface MemberLedgers {
  readonly leaderPart: LedgerLeader
  readonly service: LedgerService
  /** Started and stopped by the member. */
  readonly sweeper: Sweeper
}

export function openLedgers(options: MemberLedgersOptions): MemberLedgers {
  const { view, broker, members, clock, logger } = options
  const shared = { view, log: broker.log, clock }
  const leaderPart = new LedgerLeader({
    ...shared,
    term: () => broker.log.role.term,
    requireSpace: () => {
      broker.groupSpace.requireSpace()
      const refusal = options.memory.admit(0)
      if (refusal !== null) throw refusal
    },
    room: broker.room,
  })
  broker.retention.moveLedgersBy(new EntryMover(shared))
  const service = new LedgerService({
    ...shared,
    leaderPart,
    members: membersHandlers(members),
    budget: options.budget,
    cluster: ledgerCluster(options.cluster, () => broker.log.role.leader, options.calls),
    leadership: () => broker.log.role,
  })
  return {
    leaderPart,
    service,
    sweeper: new Sweeper({ ...shared, logger, now: () => broker.grace.expiryTime() }),
  }
}

/** The methods for the client port. They reach the ledgers of all broker groups. */
export function ledgerMethods(
  options: Pick<MemberLedgersOptions, 'view' | 'clock'> & {
    readonly local: LedgerService
    readonly links: GroupLinks
    readonly access: AccessControl
  },
): readonly Method[] {
  return new ClusterLedgers({
    ...options,
    identityOf: (context) => identityOf(options.access, context),
    isForwarded: (context) => context.forwarded !== undefined,
  }).methods()
}
