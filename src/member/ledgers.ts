/** The ledgers of one member: their service, what of it the leader does, and the way to the leader. */
import type { Clock, Logger } from '../base/ports.ts'
import type { Broker } from '../broker/broker.ts'
import { EntryMover } from '../ledger-service/entry-mover.ts'
import { LedgerLeader } from '../ledger-service/ledger-leader.ts'
import type { LedgersView } from '../ledger-service/machine/view.ts'
import { LedgerService } from '../ledger-service/service.ts'
import { Sweeper } from '../ledger-service/sweeper.ts'
import type { ByteBudget } from '../rpc/limits/byte-budget.ts'
import type { GroupCluster } from '../routing/group-cluster.ts'
import type { MemberAdmin } from '../admin/member-admin.ts'
import type { InternalCalls } from '../routing/internal-calls.ts'
import { ledgerCluster } from '../ledger-service/forwarding.ts'
import { membersHandlers } from '../admin/grpc/members-service.ts'

export interface MemberLedgersOptions {
  readonly view: LedgersView
  readonly broker: Broker
  readonly cluster: GroupCluster
  readonly calls: InternalCalls
  readonly members: MemberAdmin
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
    members: membersHandlers(members),
    budget: options.budget,
    cluster: ledgerCluster(options.cluster, () => broker.ledger.role.leader, options.calls),
    leadership: () => broker.ledger.role,
  })
  return {
    leaderPart,
    service,
    sweeper: new Sweeper({ ...shared, logger, now: () => broker.grace.expiryTime() }),
  }
}
