/** The one error type that pages handle. */
import { BrokerError, messageOf, type Outcome } from '../../../base/errors.ts'

/** A failed request, or invalid input. `code` is the server's, or UNREACHABLE if no response of the server arrived. */
export class ApiError extends Error {
  readonly code: string
  readonly outcome: Outcome

  constructor(code: string, message: string, outcome: Outcome = 'none') {
    super(message)
    this.name = 'ApiError'
    this.code = code
    this.outcome = outcome
  }

  /** Whether a policy could allow the request. The refusal crosses members, which report its reason only as text. */
  get lacksPermission(): boolean {
    return this.code === 'FORBIDDEN' && /lacks the permission|super user/.test(this.message)
  }

  /** The resource is gone or forbidden, so data from an earlier response must not stay on the page. */
  get isFinal(): boolean {
    return this.code === 'FORBIDDEN' || this.code.endsWith('_NOT_FOUND')
  }
}

/** Converts anything that was thrown. */
export function apiErrorOf(error: unknown): ApiError {
  if (error instanceof ApiError) return error
  if (error instanceof BrokerError) return new ApiError(error.code, error.message, error.outcome)
  return new ApiError('', messageOf(error))
}
