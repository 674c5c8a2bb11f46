/** Why access is refused, independent of any protocol. Pure. */
import type { ErrorDetail } from '../base/errors.ts'

/**
 * `unauthenticated`: no valid credentials. `denied`: the user lacks a permission. `malformed`: the request does not
 * show what it needs. `unavailable`: this member cannot decide yet, and the client should retry or try another.
 */
export const REFUSAL_REASONS = ['unauthenticated', 'denied', 'malformed', 'unavailable'] as const

/** One of `REFUSAL_REASONS`. */
export type RefusalReason = (typeof REFUSAL_REASONS)[number]

/** A value, not an `Error`: a flood of refusals should not pay for stack traces. */
export class AccessRefusal {
  readonly reason: RefusalReason
  /** For the client. It contains no secret and does not reveal whether a user exists. */
  readonly message: string
  /** For the audit log: the user that the caller is or claims to be, if that user exists. */
  readonly user: string | undefined
  /** For the audit log. */
  readonly resource: string | undefined
  /** The detail of the error that reports this refusal. */
  readonly detail: ErrorDetail | undefined
  /** The consumer groups in which the refused request wanted to consume. */
  readonly groups: readonly string[] | undefined

  constructor(
    reason: RefusalReason,
    message: string,
    user?: string,
    resource?: string,
    detail?: ErrorDetail,
    groups?: readonly string[],
  ) {
    this.reason = reason
    this.message = message
    this.user = user
    this.resource = resource
    this.detail = detail
    this.groups = groups
  }
}
