/** Classifies errors by whether a retry of the same request can succeed. Pure. */
import { BrokerError, type ErrorCode } from '../base/errors.ts'

/** These tell of the way to the leader and not of the request: another try may go well. */
const PASSING: ReadonlySet<ErrorCode> = new Set(['NOT_LEADER', 'NO_LEADER', 'TIMEOUT', 'CANCELLED', 'CLOSED'])

/**
 * These tell of what the leader takes at this moment and not of the request: an earlier try of the same call may have
 * gone well.
 */
const MOMENTARY: ReadonlySet<ErrorCode> = new Set([
  'BUSY',
  'DISK_FULL',
  'LIMIT_REACHED',
  'FORBIDDEN',
  'WRONG_BROKER_GROUP',
])

/** Whether the request may be tried again, at another leader or later, before its client is answered. */
export function isPassing(error: unknown): error is BrokerError {
  if (!(error instanceof BrokerError) || error.code === 'INTERNAL') return false
  return error.outcome === 'unknown' || PASSING.has(error.code)
}

/** Whether the request was refused only for what the leader takes at this moment. */
export function isMomentary(error: unknown): error is BrokerError {
  return error instanceof BrokerError && MOMENTARY.has(error.code)
}

/** A refusal of the last try says nothing about the one before it. */
export function mayHaveWorked(method: string, refusal: BrokerError): BrokerError {
  const message = `${method}: an earlier try was not confirmed, and now: ${refusal.message}`
  return new BrokerError(refusal.code, message, { outcome: 'unknown', cause: refusal })
}
