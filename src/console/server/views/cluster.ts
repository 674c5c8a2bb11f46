/** The data of the Overview and Raft pages. `dledger.v1.Monitor` gathers and merges it. */
import { z } from 'zod'
import type { ClusterEvents, ClusterHistory, ClusterStatus } from '../../../rpc/generated/monitor-types.ts'
import { type AdviceStep, adviceSteps } from '../advice/advice-steps.ts'
import type { View } from '../api.ts'

const sinceMs = z.int().nonnegative().default(0)

export interface AdvisedStatus extends ClusterStatus {
  readonly steps: readonly AdviceStep[]
}

export const clusterStatusView = {
  name: 'cluster-status',
  request: z.object({}),
  async run(rpc): Promise<AdvisedStatus> {
    const status = await rpc.call('dledger.v1.Monitor/GetStatus', {})
    return { ...status, steps: adviceSteps(status.groups) }
  },
} as const satisfies View<object, AdvisedStatus>

export const clusterHistoryView = {
  name: 'cluster-history',
  request: z.object({ sinceMs }),
  run: (rpc, request): Promise<ClusterHistory> => rpc.call('dledger.v1.Monitor/GetHistory', request),
} as const satisfies View<{ sinceMs: number }, ClusterHistory>

export const clusterEventsView = {
  name: 'cluster-events',
  request: z.object({ sinceMs, limit: z.uint32().default(0) }),
  run: (rpc, request): Promise<ClusterEvents> => rpc.call('dledger.v1.Monitor/ListEvents', request),
} as const satisfies View<{ sinceMs: number; limit: number }, ClusterEvents>
