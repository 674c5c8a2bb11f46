/** Forwards ledger calls to the leader over the peer link, and answers forwarded calls there. */
import type { NodeId } from '../base/brand.ts'
import { BytesError } from '../base/bytes.ts'
import { BrokerError } from '../base/errors.ts'
import type { Cluster } from '../routing/cluster.ts'
import type { InternalCalls } from '../routing/internal-calls.ts'
import type { ByteBudget } from '../rpc/limits/byte-budget.ts'
import {
  decodeLedgerAnswer,
  decodeLedgerCall,
  encodeLedgerAnswer,
  encodeLedgerCall,
  type LedgerAnswer,
} from './leader-calls.ts'
import type { LedgerLeader } from './ledger-leader.ts'
import type { LedgerCluster } from './service.ts'

/** Adapts the broker group for the router of ledger calls. `leader` returns 0 while no leader is known. */
export function ledgerCluster(
  cluster: Pick<Cluster, 'leaderPlace' | 'leaderChange'>,
  leader: () => NodeId | 0,
  calls: Pick<InternalCalls, 'ledgerCall'>,
): LedgerCluster {
  return {
    leaderPlace: () => cluster.leaderPlace(),
    leaderChange: (signal) => cluster.leaderChange(signal),
    callLeader: async (head, request, signal) => {
      const to = leader()
      if (to === 0 || cluster.leaderPlace() !== 'elsewhere') {
        throw new BrokerError('NO_LEADER', 'there is currently no leader')
      }
      const timeoutMs = Math.max(1, head.remainingMs)
      return answerOf(to, await calls.ledgerCall(to, encodeLedgerCall(head, request), timeoutMs, signal))
    },
  }
}

/** Runs a forwarded call on the leader within the memory budget. Throws `BytesError` for a malformed call. */
export async function answerLedgerCall(
  leader: LedgerLeader,
  budget: ByteBudget,
  bytes: Uint8Array,
): Promise<Uint8Array> {
  const { request, term } = decodeLedgerCall(bytes)
  return encodeLedgerAnswer(await budget.during(request.byteLength, () => leader.run(request, term)))
}

function answerOf(from: NodeId, bytes: Uint8Array): LedgerAnswer {
  try {
    return decodeLedgerAnswer(bytes)
  } catch (cause) {
    if (!(cause instanceof BytesError)) throw cause
    const message = `member ${from} sent a reply that this member cannot decode`
    throw new BrokerError('CLOSED', message, { outcome: 'unknown', cause })
  }
}
