/** Remembers with which name servers this member currently fails to register, for `status`. */
import { BrokerError, type ErrorDetail } from '../../../base/errors.ts'
import type { ProblemCode } from '../../../base/health/problems.ts'
import type { Clock } from '../../../base/ports.ts'
import { describeTlsFailure } from '../../../client/errors/access-failure.ts'
import { describeError, networkFailureOf } from '../../../client/errors/error-description.ts'
import type { NameServerFailure } from '../../../rpc/generated/admin-types.ts'
import type { RegisterRequest } from '../../../rpc/generated/namesrv-types.ts'

/** A failed registration is retried every few seconds, so an older failure is of a name server that is no longer configured. */
export const FAILURE_AGE_MS_MAX = 20_000

const TLS_DETAILS: ReadonlySet<ErrorDetail> = new Set([
  'tls-required',
  'client-certificate-required',
  'tls-handshake-closed',
])

type Register = (address: string, request: RegisterRequest, signal: AbortSignal) => Promise<void>

export class NameServerFailures {
  readonly #failures = new Map<
    string,
    { readonly error: string; readonly code: ProblemCode; readonly mono: number }
  >()
  readonly #clock: Pick<Clock, 'mono'>

  constructor(clock: Pick<Clock, 'mono'>) {
    this.#clock = clock
  }

  /** Wraps `register` so that the outcome of each call is recorded. */
  observe(register: Register): Register {
    return async (address, request, signal) => {
      const startMono = this.#clock.mono()
      try {
        await register(address, request, signal)
        this.#failures.delete(address)
      } catch (error) {
        if (error instanceof BrokerError) {
          const text = describeError(error, Math.round((this.#clock.mono() - startMono) / 1_000) * 1_000)
          this.#failures.set(address, { error: text, code: codeOf(error), mono: this.#clock.mono() })
        }
        throw error
      }
    }
  }

  /** The name servers whose latest registration failed. */
  get current(): NameServerFailure[] {
    return [...this.#failures]
      .filter(([, { mono }]) => this.#clock.mono() - mono <= FAILURE_AGE_MS_MAX)
      .map(([address, { error, code }]) => ({ address, error, code }))
  }
}

function codeOf(error: BrokerError): ProblemCode {
  if (error.code === 'TIMEOUT') return 'other'
  if (error.detail === 'address-untrusted') return error.detail
  const network = networkFailureOf(error)
  if (network !== undefined && network !== 'handshakeClosed')
    return network === 'refused' ? 'connection-refused' : 'other'
  if (
    network === 'handshakeClosed' ||
    describeTlsFailure(error) !== undefined ||
    (error.detail !== undefined && TLS_DETAILS.has(error.detail))
  )
    return 'tls-failed'
  // OpenSSL gives only a sentence for its rarer failures.
  return /certificate|TLS|SSL/.test(error.message) ? 'tls-failed' : 'other'
}
