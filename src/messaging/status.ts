/**
 * The only mapping from errors to the status in the body of a client's response. The codes are those of
 * `apache.rocketmq.v2.Code`. Pure.
 */
import { clientMessageOf, type ErrorCode } from '../base/errors.ts'
import { Code } from '../rpc/generated/apache-enums.ts'
import type { NotTakenReason } from '../rpc/service.ts'
import { Refusal, requestErrorOf } from './refusal.ts'

/** A `Status` of apache.rocketmq.v2. */
export interface ClientStatus {
  readonly code: number
  readonly message: string
}

export const OK: ClientStatus = { code: Code.OK, message: 'OK' }

const CODES: Readonly<Record<ErrorCode, number>> = {
  NOT_LEADER: Code.INTERNAL_SERVER_ERROR,
  NO_LEADER: Code.INTERNAL_SERVER_ERROR,
  TIMEOUT: Code.INTERNAL_SERVER_ERROR,
  CANCELLED: Code.INTERNAL_SERVER_ERROR,
  BUSY: Code.TOO_MANY_REQUESTS,
  WRONG_BROKER_GROUP: Code.TOO_MANY_REQUESTS,
  CLOSED: Code.INTERNAL_SERVER_ERROR,
  BAD_REQUEST: Code.BAD_REQUEST,
  TOPIC_NOT_FOUND: Code.TOPIC_NOT_FOUND,
  TOPIC_EXISTS: Code.BAD_REQUEST,
  GROUP_NOT_FOUND: Code.CONSUMER_GROUP_NOT_FOUND,
  GROUP_EXISTS: Code.BAD_REQUEST,
  LEDGER_NOT_FOUND: Code.BAD_REQUEST,
  LEDGER_EXISTS: Code.BAD_REQUEST,
  USER_NOT_FOUND: Code.BAD_REQUEST,
  USER_EXISTS: Code.BAD_REQUEST,
  ILLEGAL_LEDGER: Code.BAD_REQUEST,
  CONDITION_FAILED: Code.BAD_REQUEST,
  INCOMPLETE: Code.INTERNAL_SERVER_ERROR,
  INDEX_OUT_OF_RANGE: Code.BAD_REQUEST,
  LEDGER_FORKED: Code.BAD_REQUEST,
  WRITER_FENCED: Code.BAD_REQUEST,
  SNAPSHOT_NOT_FOUND: Code.BAD_REQUEST,
  ILLEGAL_TOPIC: Code.ILLEGAL_TOPIC,
  ILLEGAL_GROUP: Code.ILLEGAL_CONSUMER_GROUP,
  INVALID_RECEIPT_HANDLE: Code.INVALID_RECEIPT_HANDLE,
  ILLEGAL_OPERATION: Code.INTERNAL_SERVER_ERROR,
  WRONG_MESSAGE_TYPE: Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE,
  ILLEGAL_OFFSET: Code.ILLEGAL_OFFSET,
  OFFSET_NOT_FOUND: Code.OFFSET_NOT_FOUND,
  INVALID_TRANSACTION_ID: Code.INVALID_TRANSACTION_ID,
  CLIENT_NOT_FOUND: Code.NOT_FOUND,
  LIMIT_REACHED: Code.TOO_MANY_REQUESTS,
  ILLEGAL_LITE_TOPIC: Code.ILLEGAL_LITE_TOPIC,
  LITE_TOPIC_QUOTA: Code.LITE_TOPIC_QUOTA_EXCEEDED,
  LITE_SUBSCRIPTION_QUOTA: Code.LITE_SUBSCRIPTION_QUOTA_EXCEEDED,
  NOT_IMPLEMENTED: Code.NOT_IMPLEMENTED,
  FORBIDDEN: Code.FORBIDDEN,
  DISK_FULL: Code.INTERNAL_SERVER_ERROR,
  STORAGE_FAILED: Code.INTERNAL_SERVER_ERROR,
  DATA_DAMAGED: Code.INTERNAL_SERVER_ERROR,
  FOLDER_REFUSED: Code.INTERNAL_SERVER_ERROR,
  PEER_REFUSED: Code.INTERNAL_SERVER_ERROR,
  CONFIG_INVALID: Code.INTERNAL_SERVER_ERROR,
  INTERNAL: Code.INTERNAL_SERVER_ERROR,
}

/**
 * The status for a thrown error. An unknown outcome is always PROXY_TIMEOUT, never a definite failure. An unexpected
 * error is reported as a defect.
 */
export function statusOf(error: unknown): ClientStatus {
  if (error instanceof Refusal) return { code: error.status, message: error.message }
  const failure = requestErrorOf(error)
  const code = failure.outcome === 'unknown' ? Code.PROXY_TIMEOUT : CODES[failure.code]
  return { code, message: clientMessageOf(failure) }
}

/** Errors about a name. The client knows the name without its namespace, so their messages state the namespace. */
const NAME_ERRORS: ReadonlySet<number> = new Set([
  Code.TOPIC_NOT_FOUND,
  Code.CONSUMER_GROUP_NOT_FOUND,
  Code.ILLEGAL_TOPIC,
  Code.ILLEGAL_CONSUMER_GROUP,
])

/** The status as a client of the namespace gets it. */
export function statusIn(namespace: string, { code, message }: ClientStatus): ClientStatus {
  return { code, message: NAME_ERRORS.has(code) ? `in namespace "${namespace}": ${message}` : message }
}

/** The status for a request that the server rejected before handling it, so it certainly had no effect. */
export function notTaken(reason: NotTakenReason, message: string): ClientStatus {
  if (reason === 'unauthenticated') return { code: Code.UNAUTHORIZED, message }
  return { code: reason === 'tooLarge' ? Code.PAYLOAD_TOO_LARGE : Code.TOO_MANY_REQUESTS, message }
}

/** The status shared by all entries of a response, or MULTIPLE_RESULTS if they differ. */
export function commonStatus(entries: readonly ClientStatus[]): ClientStatus {
  const [first] = entries
  if (first === undefined) return { code: Code.INTERNAL_SERVER_ERROR, message: 'no entries' }
  return entries.every((entry) => entry.code === first.code)
    ? first
    : { code: Code.MULTIPLE_RESULTS, message: 'multiple results' }
}
