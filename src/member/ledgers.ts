/** Wires a member's ledger service, its leader side, and the forwarding of calls to the leader. */
import type { AccessControl } from '../auth/access-control.ts'
import { authenticateCall } from '../auth/grpc-caller.ts'
import { AccessRefusal } from '../auth/refusal.ts'
import { hostOf } from '../auth/source-address.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { Broker } from '../broker/broker.ts'
import { ClusterLedgers } from '../ledger-service/cluster/cluster-ledgers.ts'
import { EntryMover } from '../ledger-service/entry-mover.ts'
import { LedgerLeader } from '../ledger-service/ledger-leader.ts'
import type { LedgersView } from '../broker/machine/ledger/view.ts'
import { LedgerService } from '../ledger-service/service.ts'
import { Sweeper } from '../ledger-service/sweeper.ts'
import type { ByteBudget } from '../rpc/limits/byte-budget.ts'
import type { CallContext, Method } from '../rpc/service.ts'
import type { CallerIdentity, GroupLinks } from '../routing/groups/api.ts'
import type { GroupCluster } from '../routing/group-cluster.ts'
import type { MemberAdmin } from '../admin/member-admin.ts'
import type { InternalCalls } from '../routing/internal-calls.ts'
import { ledgerCluster } from '../ledger-service/forwarding.ts'
import { membersHandlers } from '../admin/grpc/members-service.ts'
import type { GroupMemory } from './memory/group-memory.ts'

export interface MemberLedgersOptions {
  readonly view: LedgersView
  readonly broker: Broker
  readonly cluster: GroupCluster
  readonly calls: InternalCalls
  readonly members: MemberAdmin
  readonly budget: ByteBudget
  readonly memory: Pick<GroupMemory, 'admit'>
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

/** Maps invalid credentials to the empty user, because a call without an identity has a member's privileges. */
function identityOf(access: AccessControl, context: CallContext): CallerIdentity {
  const caller = authenticateCall(access, context)
  return caller instanceof AccessRefusal ? { user: '', address: hostOf(context.peer) } : caller.identity
}
