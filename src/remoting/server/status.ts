/** The one table from an error to the response that a classic client gets. Pure. */
import { asBrokerError } from '../../base/defects.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError, type ErrorCode, clientMessageOf } from '../../base/errors.ts'
import { RemotingError, type Reply } from '../codec/command.ts'
import { RequestCode, ResponseCode } from '../codes.ts'

/**
 * Errors that are not listed are SYSTEM_ERROR. Overload is SERVICE_NOT_AVAILABLE, because 4.9 producers do not retry
 * SYSTEM_BUSY. No error maps to 10, 11 or 12, which producers return without an exception.
 */
const CODES: Readonly<Partial<Record<ErrorCode, number>>> = {
  NOT_LEADER: ResponseCode.SERVICE_NOT_AVAILABLE,
  NO_LEADER: ResponseCode.SERVICE_NOT_AVAILABLE,
  TIMEOUT: ResponseCode.SERVICE_NOT_AVAILABLE,
  CANCELLED: ResponseCode.SERVICE_NOT_AVAILABLE,
  BUSY: ResponseCode.SERVICE_NOT_AVAILABLE,
  CLOSED: ResponseCode.SERVICE_NOT_AVAILABLE,
  WRONG_BROKER_GROUP: ResponseCode.SERVICE_NOT_AVAILABLE,
  LIMIT_REACHED: ResponseCode.SERVICE_NOT_AVAILABLE,
  DISK_FULL: ResponseCode.SERVICE_NOT_AVAILABLE,
  TOPIC_NOT_FOUND: ResponseCode.TOPIC_NOT_EXIST,
  GROUP_NOT_FOUND: ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
  WRONG_MESSAGE_TYPE: ResponseCode.MESSAGE_ILLEGAL,
  OFFSET_NOT_FOUND: ResponseCode.QUERY_NOT_FOUND,
  CLIENT_NOT_FOUND: ResponseCode.CONSUMER_NOT_ONLINE,
  NOT_IMPLEMENTED: ResponseCode.REQUEST_CODE_NOT_SUPPORTED,
  FORBIDDEN: ResponseCode.NO_PERMISSION,
}

/** Remarks can quote the request, so they are cut. */
const REMARK_LENGTH_MAX = 2_048

/** The response to a failed request of code `requestCode`, or `close` to close the connection instead. */
export function refusalOf(error: BrokerError, requestCode: number): Reply | 'close' {
  const isUnknown = error.outcome === 'unknown'
  const code = isUnknown
    ? ResponseCode.SERVICE_NOT_AVAILABLE
    : (CODES[error.code] ?? ResponseCode.SYSTEM_ERROR)
  // A 4.9 consumer takes any error response for "no offset stored", and would skip its backlog.
  const isTransient = code === ResponseCode.SERVICE_NOT_AVAILABLE
  if (requestCode === RequestCode.QUERY_CONSUMER_OFFSET && isTransient) return 'close'
  return {
    code,
    remark: clientMessageOf(error).slice(0, REMARK_LENGTH_MAX),
  }
}

/** What a handler threw, as its reply or as a `BrokerError`. Anything else is reported as a defect. */
export function outcomeOf(error: unknown): Reply | BrokerError {
  if (error instanceof RemotingError)
    return { code: error.code, remark: error.message.slice(0, REMARK_LENGTH_MAX) }
  if (error instanceof BytesError) return new BrokerError('BAD_REQUEST', error.message, { cause: error })
  return asBrokerError(error)
}
