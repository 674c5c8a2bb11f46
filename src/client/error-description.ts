/** Why a call failed, in words for a person who asks "why does it not answer?". Pure. */
import type { BrokerError } from '../base/errors.ts'
import { describeTlsFailure } from './access-failure.ts'

/** `waitedMs` is how long the caller was ready to wait. */
export function describeError(error: BrokerError, waitedMs: number): string {
  if (error.code === 'TIMEOUT') return `no answer within ${waitedMs / 1_000} s`
  // The member answered. A network error in its text is about its connection to the other group.
  if (/broker group "[^"]+" is unavailable/.test(error.message)) return error.message
  if (/ECONNREFUSED/.test(error.message)) return 'connection refused, nothing listens there'
  if (/ENOTFOUND|EAI_AGAIN|Name resolution failed/.test(error.message)) return 'the host name is unknown'
  // A server that is stopping or overloaded does the same, so this is no certain failure of TLS.
  if (/before secure TLS connection was established/.test(error.message))
    return 'the server closed the connection during the TLS handshake; check that it offers TLS'
  if (/ECONNRESET|socket hang up|EPIPE/.test(error.message)) return 'the connection was reset'
  if (/EHOSTUNREACH|ENETUNREACH|ETIMEDOUT/.test(error.message)) return 'the host cannot be reached'
  return describeTlsFailure(error) ?? error.message
}
