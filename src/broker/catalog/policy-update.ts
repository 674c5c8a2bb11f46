/**
 * Converts between a consumer group's delivery policy and its form in the admin API. Zero and an empty list mean "not
 * set", because protobuf cannot distinguish them from absent fields.
 *
 * Pure.
 */
import { BrokerError } from '../../base/errors.ts'
import { DELIVERY_ATTEMPTS_DEFAULT } from '../../base/limits.ts'
import { checkMillis } from '../../base/text/request-rules.ts'
import {
  attributesFault,
  attributesOf,
  backoffFault,
  DEFAULT_BACKOFF,
  type GroupPolicy,
  type RetryBackoff,
  withoutDefaults,
} from '../machine/index.ts'

export interface PolicyUpdate {
  readonly attemptsMax: number
  readonly fifo: boolean
  /** The delay of each retry. The last one applies to all further retries. */
  readonly backoffDelaysMs: readonly number[]
  /** Alternatively, an exponential back-off, which needs all three fields. */
  readonly backoffInitialMs: number
  readonly backoffMaxMs: number
  readonly backoffMultiplier: number
  readonly liteExclusive?: boolean
  /** Here 0 is a value. */
  readonly priorityFactor?: number
  readonly liteSubscriptionQuota?: number
}

/** The policy, with defaults for unset fields. Throws BAD_REQUEST. */
export function groupPolicy(update: PolicyUpdate): GroupPolicy {
  const backoff = backoffOf(update)
  const { liteSubscriptionQuota, ...withoutQuota } = update
  const attributes = withoutDefaults(liteSubscriptionQuota === 0 ? withoutQuota : update)
  const fault = backoffFault(backoff) ?? attributesFault(attributes)
  if (fault !== undefined) throw new BrokerError('BAD_REQUEST', fault)
  return {
    attemptsMax: update.attemptsMax === 0 ? DELIVERY_ATTEMPTS_DEFAULT : update.attemptsMax,
    fifo: update.fifo,
    backoff,
    ...(update.liteExclusive === true && { exclusive: true }),
    ...attributes,
  }
}

function backoffOf(update: PolicyUpdate): RetryBackoff {
  const { backoffDelaysMs, backoffInitialMs, backoffMaxMs, backoffMultiplier } = update
  const exponential = backoffInitialMs !== 0 || backoffMaxMs !== 0 || backoffMultiplier !== 0
  if (exponential && backoffDelaysMs.length > 0) {
    throw new BrokerError('BAD_REQUEST', 'a back-off is a list or exponential, not both')
  }
  if (exponential) {
    return {
      kind: 'exponential',
      initialMs: checkMillis('a delay', backoffInitialMs),
      maxMs: checkMillis('a delay', backoffMaxMs),
      multiplierThousandths: Math.round(backoffMultiplier * 1000),
    }
  }
  if (backoffDelaysMs.length === 0) return DEFAULT_BACKOFF
  return { kind: 'list', delaysMs: backoffDelaysMs.map((delay) => checkMillis('a delay', delay)) }
}

/** The inverse of `groupPolicy`. */
export function policyUpdateOf({
  attemptsMax,
  fifo,
  backoff,
  exclusive = false,
  ...rest
}: GroupPolicy): PolicyUpdate {
  const exponential = backoff.kind === 'exponential' ? backoff : undefined
  return {
    attemptsMax,
    fifo,
    backoffDelaysMs: backoff.kind === 'list' ? backoff.delaysMs : [],
    backoffInitialMs: exponential?.initialMs ?? 0,
    backoffMaxMs: exponential?.maxMs ?? 0,
    backoffMultiplier: (exponential?.multiplierThousandths ?? 0) / 1000,
    ...(exclusive && { liteExclusive: true }),
    ...attributesOf(rest),
  }
}
