/** Divides a consumer group's lag into ready, in flight and retrying messages, by queue and in total. */
import type { GroupQueueStatus } from '../../../../rpc/generated/admin-types.ts'

const RETRY_PREFIX = '%RETRY%'

/** Rule: lag = ready + inFlight + (retrying ?? 0). `null` is unknown. */
export interface Lag {
  readonly lag: number
  readonly ready: number
  readonly inFlight: number
  readonly retrying: number | null
  /** The age of the oldest unacknowledged message. */
  readonly lagMs: number | null
}

/** Everything in a retry topic is a retry: a classic consumer's failure, or a redriven dead letter. */
export function lagOf({ topic, lag, inFlight, retrying, lagMs }: GroupQueueStatus): Lag {
  const age = lag === 0 ? 0 : (lagMs ?? null)
  if (topic.startsWith(RETRY_PREFIX)) return { lag, ready: 0, inFlight: 0, retrying: lag, lagMs: age }
  const again = inFlight === 0 ? 0 : (retrying ?? null)
  return { lag, ready: lag - inFlight, inFlight: inFlight - (again ?? 0), retrying: again, lagMs: age }
}

/** A figure of the total is unknown if that of any queue is. */
export function totalLag(queues: readonly GroupQueueStatus[]): Lag {
  const lags = queues.map(lagOf)
  const sum = (valueOf: (one: Lag) => number): number => lags.reduce((total, one) => total + valueOf(one), 0)
  const isCounted = lags.every((one) => one.retrying !== null)
  const retrying = sum((one) => one.retrying ?? 0)
  return {
    lag: sum((one) => one.lag),
    ready: sum((one) => one.ready),
    inFlight: sum((one) => one.inFlight) + (isCounted ? 0 : retrying),
    retrying: isCounted ? retrying : null,
    lagMs: lags.some((one) => one.lagMs === null)
      ? null
      : lags.reduce((max, one) => Math.max(max, one.lagMs ?? 0), 0),
  }
}
