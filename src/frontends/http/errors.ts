/** The only mapping from failures to the statuses and error objects of the HTTP API. */
import type { Outcome } from '../../base/errors.ts'
import { asBrokerError } from '../../base/health/defects.ts'
import type { ClientStatus } from '../../messaging/status.ts'
import { Code } from '../../rpc/generated/apache-enums.ts'
import { GrpcFailure } from '../../rpc/service.ts'
import { brokerErrorOf } from '../../rpc/status.ts'
import { RequestRefused, UnreadableRequest } from '../../rpc/transport/request-refused.ts'

type Kind = readonly [status: number, code: string]

const FORBIDDEN: Kind = [403, 'FORBIDDEN']
const UNAVAILABLE: Kind = [503, 'UNAVAILABLE']
const UNKNOWN: Kind = [504, 'OUTCOME_UNKNOWN']
const REFUSALS = {
  unauthenticated: [401, 'UNAUTHORIZED'],
  tooLarge: [413, 'PAYLOAD_TOO_LARGE'],
  busy: [429, 'TOO_MANY_REQUESTS'],
  malformed: [400, 'BAD_REQUEST'],
  unsupportedCoding: [415, 'BAD_REQUEST'],
  headersTooLarge: [431, 'REQUEST_HEADER_FIELDS_TOO_LARGE'],
} as const

/** A RocketMQ code begins with its HTTP status. The later entries override that rule. */
const KINDS = new Map<number, Kind>([
  ...Object.entries(Code).map(([name, code]) => [code, [Math.floor(code / 100), name]] as const),
  // The port has authenticated the caller, so a permission is missing.
  [Code.UNAUTHORIZED, FORBIDDEN],
  [Code.MESSAGE_BODY_EMPTY, [400, 'MESSAGE_BODY_EMPTY']],
  [Code.MESSAGE_PROPERTIES_TOO_LARGE, [413, 'MESSAGE_PROPERTIES_TOO_LARGE']],
  [Code.INTERNAL_SERVER_ERROR, UNAVAILABLE],
  [Code.PROXY_TIMEOUT, UNKNOWN],
])

/** Rule: the outcome is unknown exactly if the status is 504. */
export class HttpError extends Error {
  readonly status: number
  readonly code: string

  constructor(status: number, code: string, message: string) {
    super(message)
    this.status = status
    this.code = code
  }

  toJSON(): { code: string; message: string; outcome: Outcome } {
    return { code: this.code, message: this.message, outcome: this.status === 504 ? 'unknown' : 'none' }
  }
}

export function badRequest(message: string): HttpError {
  return new HttpError(400, 'BAD_REQUEST', message)
}

export function errorOfStatus({ code, message }: ClientStatus): HttpError {
  return new HttpError(...(KINDS.get(code) ?? UNKNOWN), message)
}

/** An unexpected error is reported as a defect. */
export function httpErrorOf(error: unknown): HttpError {
  if (error instanceof HttpError) return error
  if (error instanceof RequestRefused || error instanceof UnreadableRequest) {
    const kind: Kind = REFUSALS[error.reason]
    return new HttpError(...kind, error.message)
  }
  const { code, outcome, message } =
    error instanceof GrpcFailure
      ? brokerErrorOf(error.code, error.message, (name) => error.metadata[name])
      : asBrokerError(error)
  if (outcome === 'unknown') return new HttpError(...UNKNOWN, message)
  return new HttpError(...(code === 'FORBIDDEN' ? FORBIDDEN : UNAVAILABLE), message)
}
