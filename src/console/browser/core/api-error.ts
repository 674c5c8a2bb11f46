/** The one error type that pages handle. */
import { BrokerError, type ErrorDetail, messageOf, type Outcome } from '../../../base/errors.ts'

/** A failed request, or invalid input. `code` is the server's, or UNREACHABLE if no response of the server arrived. */
export class ApiError extends Error {
  readonly code: string
  readonly outcome: Outcome
  readonly detail: ErrorDetail | undefined

  constructor(code: string, message: string, outcome: Outcome = 'none', detail?: ErrorDetail) {
    super(message)
    this.name = 'ApiError'
    this.code = code
    this.outcome = outcome
    this.detail = detail
  }

  /** Whether a policy could allow the request. */
  get lacksPermission(): boolean {
    return this.detail === 'permission-missing'
  }

  /** The resource is gone or forbidden, so data from an earlier response must not stay on the page. */
  get isFinal(): boolean {
    return this.code === 'FORBIDDEN' || this.code.endsWith('_NOT_FOUND')
  }
}

/** Converts anything that was thrown. */
export function apiErrorOf(error: unknown): ApiError {
  if (error instanceof ApiError) return error
  if (error instanceof BrokerError)
    return new ApiError(error.code, error.message, error.outcome, error.detail)
  return new ApiError('', messageOf(error))
}
