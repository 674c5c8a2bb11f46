/** A running broker: its options, its log, its jobs and its budgets. */
export type { BrokerEvents, BrokerHost, BrokerOptions } from '../broker-options.ts'
export { Broker } from '../broker.ts'
export { CLOCKS_AGREE_MS } from '../clock/agreed-time.ts'
export { LeaderJob } from '../leader-job.ts'
export { budgetWarnings } from '../memory-budgets.ts'
export { readBarrier, type ReplicatedLog } from '../replicated-log.ts'
export type { DiskSpace } from '../retention/group-disk-space.ts'
export type { RetainedBudget } from '../retention/retained-budget.ts'
