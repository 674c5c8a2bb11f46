/** The ledgers of one member: their service, what of it the leader does, and the way to the leader. */
import type { Clock, Logger } from '../base/ports.ts'
import { BrokerError } from '../base/errors.ts'
import type { Broker } from '../broker/broker.ts'
import { EntryMover } from '../ledger-service/entry-mover.ts'
import { LedgerLeader } from '../ledger-service/ledger-leader.ts'
import type { LedgersView } from '../ledger-service/machine/view.ts'
import { type LedgerCluster, LedgerService } from '../ledger-service/service.ts'
import { Sweeper } from '../ledger-service/sweeper.ts'
import type { ByteBudget } from '../rpc/limits/byte-budget.ts'
import type { GroupCluster } from '../routing/group-cluster.ts'
import type { MembersService } from '../admin/grpc/members-service.ts'
import type { InternalCalls } from '../routing/internal-calls.ts'

export interface MemberLedgersOptions {
  readonly view: LedgersView
  readonly broker: Broker
  readonly cluster: GroupCluster
  readonly calls: InternalCalls
  readonly members: MembersService
  readonly budget: ByteBudget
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
  const shared = { view, log: broker.ledger, clock }
  const leaderPart = new LedgerLeader({
    ...shared,
    term: () => broker.ledger.role.term,
    requireSpace: () => broker.groupSpace.requireSpace(),
    room: broker.room,
  })
  broker.retention.moveLedgersBy(new EntryMover(shared))
  const service = new LedgerService({
    ...shared,
    leaderPart,
    members: members.calls,
    budget: options.budget,
    cluster: clusterOf(options),
    leadership: () => broker.ledger.role,
  })
  return {
    leaderPart,
    service,
    sweeper: new Sweeper({ ...shared, logger, now: () => broker.grace.expiryTime() }),
  }
}

/** Calls of ledgers go the way of all others, as a kind of their own. */
function clusterOf({ broker, cluster, calls }: MemberLedgersOptions): LedgerCluster {
  return {
    leaderPlace: () => cluster.leaderPlace(),
    leaderChange: (signal) => cluster.leaderChange(signal),
    callLeader: async (head, request, signal) => {
      const { leader } = broker.ledger.role
      if (leader === 0 || cluster.leaderPlace() !== 'elsewhere') {
        throw new BrokerError('NO_LEADER', 'nobody leads at the moment')
      }
      return calls.ledgerCall(leader, head, request, signal)
    },
  }
}
