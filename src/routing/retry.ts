/** Classifies errors by whether a retry of the same request can succeed. Pure. */
import { BrokerError, type ErrorCode } from '../base/errors.ts'

/** Errors that concern reaching the leader, not the request itself. A retry may succeed. */
const PASSING: ReadonlySet<ErrorCode> = new Set(['NOT_LEADER', 'NO_LEADER', 'TIMEOUT', 'CANCELLED', 'CLOSED'])

/**
 * Refusals that depend on the leader's current state, not on the request itself. An earlier attempt of the same call
 * may have succeeded.
 */
const MOMENTARY: ReadonlySet<ErrorCode> = new Set([
  'BUSY',
  'DISK_FULL',
  'LIMIT_REACHED',
  'FORBIDDEN',
  'WRONG_BROKER_GROUP',
])

/** Whether the request may be retried, later or on another leader, before the client gets a response. */
export function isRetryable(error: unknown): error is BrokerError {
  if (!(error instanceof BrokerError) || error.code === 'INTERNAL') return false
  return error.outcome === 'unknown' || PASSING.has(error.code)
}

/** Whether the request was refused only because of the leader's current state. */
export function isTransientRefusal(error: unknown): error is BrokerError {
  return error instanceof BrokerError && MOMENTARY.has(error.code)
}

/** Gives a refusal the outcome `unknown`, because an earlier attempt may have succeeded. */
export function mayHaveWorked(method: string, refusal: BrokerError): BrokerError {
  const message = `${method}: an earlier attempt was not confirmed, and the retry failed: ${refusal.message}`
  return new BrokerError(refusal.code, message, { outcome: 'unknown', cause: refusal })
}
