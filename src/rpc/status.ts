/**
 * The only mapping between `BrokerError` and gRPC statuses for the dledger.v1 services. The trailer `dledger-code`
 * names the error, and `dledger-outcome` reports whether the operation may still have taken effect.
 */
import { BrokerError, type ErrorCode, knownDetail, type Outcome } from '../base/errors.ts'
import { GrpcCode, GrpcFailure } from './service.ts'

/** Names the `ErrorCode` in the trailers of a failed call. */
export const CODE_KEY = 'dledger-code'
/** Holds the `Outcome` in the trailers of a failed call. */
export const OUTCOME_KEY = 'dledger-outcome'
/** Holds the `ErrorDetail`, if the error has one. */
export const DETAIL_KEY = 'dledger-detail'

const GRPC_CODES: Readonly<Record<ErrorCode, GrpcCode>> = {
  NOT_LEADER: GrpcCode.UNAVAILABLE,
  NO_LEADER: GrpcCode.UNAVAILABLE,
  TIMEOUT: GrpcCode.DEADLINE_EXCEEDED,
  CANCELLED: GrpcCode.CANCELLED,
  BUSY: GrpcCode.RESOURCE_EXHAUSTED,
  WRONG_BROKER_GROUP: GrpcCode.RESOURCE_EXHAUSTED,
  CLOSED: GrpcCode.UNAVAILABLE,
  BAD_REQUEST: GrpcCode.INVALID_ARGUMENT,
  TOPIC_NOT_FOUND: GrpcCode.NOT_FOUND,
  TOPIC_EXISTS: GrpcCode.ALREADY_EXISTS,
  GROUP_NOT_FOUND: GrpcCode.NOT_FOUND,
  GROUP_EXISTS: GrpcCode.ALREADY_EXISTS,
  LEDGER_NOT_FOUND: GrpcCode.NOT_FOUND,
  LEDGER_EXISTS: GrpcCode.ALREADY_EXISTS,
  USER_NOT_FOUND: GrpcCode.NOT_FOUND,
  USER_EXISTS: GrpcCode.ALREADY_EXISTS,
  ILLEGAL_LEDGER: GrpcCode.INVALID_ARGUMENT,
  CONDITION_FAILED: GrpcCode.ABORTED,
  INCOMPLETE: GrpcCode.ABORTED,
  INDEX_OUT_OF_RANGE: GrpcCode.OUT_OF_RANGE,
  LEDGER_FORKED: GrpcCode.FAILED_PRECONDITION,
  WRITER_FENCED: GrpcCode.FAILED_PRECONDITION,
  SNAPSHOT_NOT_FOUND: GrpcCode.NOT_FOUND,
  ILLEGAL_TOPIC: GrpcCode.INVALID_ARGUMENT,
  ILLEGAL_GROUP: GrpcCode.INVALID_ARGUMENT,
  INVALID_RECEIPT_HANDLE: GrpcCode.INVALID_ARGUMENT,
  ILLEGAL_OPERATION: GrpcCode.FAILED_PRECONDITION,
  WRONG_MESSAGE_TYPE: GrpcCode.FAILED_PRECONDITION,
  ILLEGAL_OFFSET: GrpcCode.OUT_OF_RANGE,
  OFFSET_NOT_FOUND: GrpcCode.NOT_FOUND,
  INVALID_TRANSACTION_ID: GrpcCode.NOT_FOUND,
  CLIENT_NOT_FOUND: GrpcCode.NOT_FOUND,
  LIMIT_REACHED: GrpcCode.RESOURCE_EXHAUSTED,
  ILLEGAL_LITE_TOPIC: GrpcCode.INVALID_ARGUMENT,
  LITE_TOPIC_QUOTA: GrpcCode.RESOURCE_EXHAUSTED,
  LITE_SUBSCRIPTION_QUOTA: GrpcCode.RESOURCE_EXHAUSTED,
  NOT_IMPLEMENTED: GrpcCode.UNIMPLEMENTED,
  FORBIDDEN: GrpcCode.PERMISSION_DENIED,
  DISK_FULL: GrpcCode.RESOURCE_EXHAUSTED,
  STORAGE_FAILED: GrpcCode.INTERNAL,
  DATA_DAMAGED: GrpcCode.DATA_LOSS,
  FOLDER_REFUSED: GrpcCode.FAILED_PRECONDITION,
  PEER_REFUSED: GrpcCode.FAILED_PRECONDITION,
  CONFIG_INVALID: GrpcCode.FAILED_PRECONDITION,
  INTERNAL: GrpcCode.INTERNAL,
}

/** The error code for each status, if the trailers name none. */
const FOREIGN: Readonly<Record<number, ErrorCode>> = {
  [GrpcCode.CANCELLED]: 'CANCELLED',
  [GrpcCode.INVALID_ARGUMENT]: 'BAD_REQUEST',
  [GrpcCode.DEADLINE_EXCEEDED]: 'TIMEOUT',
  [GrpcCode.PERMISSION_DENIED]: 'FORBIDDEN',
  [GrpcCode.RESOURCE_EXHAUSTED]: 'BUSY',
  [GrpcCode.UNIMPLEMENTED]: 'NOT_IMPLEMENTED',
  [GrpcCode.UNAUTHENTICATED]: 'FORBIDDEN',
}

/** The statuses with which a server refuses a call. A client library can also synthesize them in mid-call. */
const REFUSALS: ReadonlySet<number> = new Set([
  GrpcCode.PERMISSION_DENIED,
  GrpcCode.UNIMPLEMENTED,
  GrpcCode.UNAUTHENTICATED,
])

/** Converts a `BrokerError` to a gRPC status with trailers. */
export function failureOf(error: BrokerError): GrpcFailure {
  const metadata = {
    [CODE_KEY]: error.code,
    [OUTCOME_KEY]: error.outcome,
    ...(error.detail !== undefined && { [DETAIL_KEY]: error.detail }),
  }
  return new GrpcFailure(GRPC_CODES[error.code], error.message, { metadata, cause: error })
}

/**
 * Converts a failed call to a `BrokerError`. `metadata` looks up a trailer. The outcome is `none` only if the server
 * reported it, either in `dledger-outcome` or by refusing the call.
 */
export function brokerErrorOf(
  code: number,
  message: string,
  metadata: (name: string) => string | undefined,
  cause?: unknown,
): BrokerError {
  const named = metadata(CODE_KEY)
  if (named !== undefined && isErrorCode(named)) {
    const outcome = metadata(OUTCOME_KEY) === 'none' ? 'none' : 'unknown'
    return new ServerError(named, message, { outcome, cause, detail: knownDetail(metadata(DETAIL_KEY)) })
  }
  // No library produces INVALID_ARGUMENT. Only a server's trailers-only response has a content type among its trailers.
  const isRefused =
    code === GrpcCode.INVALID_ARGUMENT || (REFUSALS.has(code) && metadata('content-type') !== undefined)
  const outcome: Outcome = isRefused ? 'none' : 'unknown'
  return new BrokerError(FOREIGN[code] ?? 'CLOSED', message, { outcome, cause })
}

/** Whether a member has named the error in its trailers. A client library produces some of the same codes by itself. */
export function isFromServer(error: BrokerError): boolean {
  return error instanceof ServerError
}

class ServerError extends BrokerError {}

function isErrorCode(name: string): name is ErrorCode {
  return Object.hasOwn(GRPC_CODES, name)
}

/** Converts a `BrokerError` rejection to the gRPC failure that ends the call. */
export async function withGrpcErrors<T>(promise: Promise<T>): Promise<T> {
  try {
    return await promise
  } catch (error) {
    throw error instanceof BrokerError ? failureOf(error) : error
  }
}
