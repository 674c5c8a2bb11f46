/** The errors that the endpoint reports to clients. */
import { asBrokerError } from '../../../base/health/defects.ts'
import type { Refusal, Result } from '../../../broker/api/amqp.ts'
import { ProtocolFault } from '../codec/performatives.ts'
import type { Fault } from './ports.ts'

export const CONDITION = {
  forced: 'amqp:connection:forced',
  framing: 'amqp:connection:framing-error',
  frameSize: 'amqp:frame-size-too-small',
  illegalState: 'amqp:illegal-state',
  internal: 'amqp:internal-error',
  invalidField: 'amqp:invalid-field',
  limit: 'amqp:resource-limit-exceeded',
  messageSize: 'amqp:link:message-size-exceeded',
  notImplemented: 'amqp:not-implemented',
  rollback: 'amqp:transaction:rollback',
  unauthorized: 'amqp:unauthorized-access',
} as const

const CONDITION_OF_REFUSAL: Readonly<Record<Refusal, string>> = {
  ended: CONDITION.forced,
  inUse: 'amqp:resource-locked',
  notFound: 'amqp:not-found',
  notAllowed: 'amqp:not-allowed',
  otherUser: CONDITION.unauthorized,
  invalid: CONDITION.invalidField,
  tooLarge: CONDITION.messageSize,
  limit: CONDITION.limit,
  unavailable: CONDITION.internal,
  staleReceipt: 'amqp:precondition-failed',
}

export const STOPPING = faultOf(CONDITION.forced, 'this member is stopping')
export const CONNECTION_ENDED = faultOf(CONDITION.forced, 'the broker has ended the connection')
export const SOURCE_DELETED = faultOf('amqp:resource-deleted', 'the source of the link was deleted')
export const NO_MEMORY = faultOf(CONDITION.limit, 'the memory for clients (clients.memoryBytes) is exhausted')
export const UNKNOWN_TRANSACTION = faultOf('amqp:transaction:unknown-id', 'the transaction does not exist')

export function faultOf(condition: string, description: string): Fault {
  return { condition, description }
}

/** Translates a refusal of the store, or a result of an unexpected type, into the error for the client. */
export function faultOfResult(result: Result): Fault {
  if (result.type === 'refused') return faultOf(CONDITION_OF_REFUSAL[result.refusal], result.text)
  return faultOf(CONDITION.internal, `the store returned the unexpected result ${result.type}`)
}

export function faultOfError(error: unknown): Fault {
  if (error instanceof ProtocolFault) return faultOf(error.condition, error.message)
  return faultOf(CONDITION.internal, asBrokerError(error).message)
}

/**
 * Whether the broker forced the end of a connection or its user lacks a permission. No message caused such a fault, so the
 * unsettled deliveries use no attempt.
 */
export function isPassing({ condition }: Fault): boolean {
  return condition === CONDITION.forced || condition === CONDITION.unauthorized
}
