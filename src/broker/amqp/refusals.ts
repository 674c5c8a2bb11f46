/** Turns the errors of the broker's rules into refusals that the log records. */
import { BrokerError, type ErrorCode } from '../../base/errors.ts'
import { type Refusal, type Refused, refusedAs } from '../machine/amqp/operations.ts'

/** The longest text of a refusal. The text can quote a client's input, and is stored in both the operation and its result. */
const TEXT_LENGTH_MAX = 400

const REFUSAL_OF: Partial<Record<ErrorCode, Refusal>> = {
  BAD_REQUEST: 'invalid',
  ILLEGAL_TOPIC: 'invalid',
  TOPIC_NOT_FOUND: 'notFound',
  FORBIDDEN: 'notAllowed',
  WRONG_MESSAGE_TYPE: 'notAllowed',
  DATA_DAMAGED: 'notAllowed',
  LIMIT_REACHED: 'limit',
  DISK_FULL: 'limit',
  BUSY: 'unavailable',
  NO_LEADER: 'unavailable',
}

/** Rethrows an error that concerns the whole batch, such as the loss of the leadership. */
export function refusalOf(error: unknown, codes = REFUSAL_OF): Refused {
  const refusal = error instanceof BrokerError ? (codes[error.code] ?? REFUSAL_OF[error.code]) : undefined
  if (refusal === undefined || !(error instanceof BrokerError)) throw error
  return refusedAs(refusal, error.message.slice(0, TEXT_LENGTH_MAX))
}
