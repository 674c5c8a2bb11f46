/** Authenticates an AMQP client through the SASL exchange of its connection. */
import type { AccessControl } from '../../../auth/access-control.ts'
import { type Credentials, unauthenticated } from '../../../auth/credentials.ts'
import { AccessRefusal } from '../../../auth/refusal.ts'
import { plainCredentials } from '../../../auth/sasl-plain.ts'
import { type ScramExchange, ScramServer } from '../../../auth/sasl-scram.ts'
import { type AccessContext, identifyClient } from '../../../core/holder/client-access.ts'
import type { Authenticate, Authentication, SaslStep } from '../endpoint/ports.ts'
import { ClientPermissions } from './client-permissions.ts'

/** The largest response that a client may send in the SASL exchange. */
export const SASL_RESPONSE_BYTES_MAX = 2_048
/** A failed SCRAM proof is answered this late, which hides that keys are derived only for users who exist. */
export const SCRAM_FAILURE_MS = 200

const SCRAM = 'SCRAM-SHA-256'
const NO_CREDENTIALS = unauthenticated(
  'the client sent no credentials; this member requires a user name and a password',
)
const TOO_LARGE = unauthenticated(`a SASL response has at most ${SASL_RESPONSE_BYTES_MAX} bytes`)
const NOT_OFFERED = failed(unauthenticated('the SASL mechanism is not one of those offered'))
const OUT_OF_ORDER = failed(unauthenticated('the SASL frame is out of order'))
const UNPROVEN = failed(unauthenticated('the access key or the secret key is wrong'))

export function authenticator(context: AccessContext): Authenticate {
  const scram = new ScramServer((accessKey) => context.access.candidates(accessKey))
  return ({ host, isTls }, allowsPlaintext = false) =>
    new SaslExchange(context, scram, host, isTls || allowsPlaintext)
}

type Continuation = (response: Uint8Array | AccessRefusal) => Promise<SaslStep>

class SaslExchange implements Authentication {
  readonly mechanisms: readonly string[]
  readonly #context: AccessContext
  readonly #scram: ScramServer
  readonly #host: string
  readonly #acceptsSecret: boolean
  #isStarted = false
  /** Set while a challenge awaits its response. */
  #continuation: Continuation | undefined

  constructor(context: AccessContext, scram: ScramServer, host: string, acceptsSecret: boolean) {
    this.mechanisms = mechanismsOf(context.access.mode, acceptsSecret)
    this.#context = context
    this.#scram = scram
    this.#host = host.split('%')[0] ?? ''
    this.#acceptsSecret = acceptsSecret
  }

  async start(mechanism: string, response: Uint8Array | undefined): Promise<SaslStep> {
    if (this.#isStarted) return OUT_OF_ORDER
    this.#isStarted = true
    // ANONYMOUS and PLAIN are taken even if they were not offered, so that their refusals are explained and audited.
    if (mechanism === 'ANONYMOUS') return this.#decide(NO_CREDENTIALS)
    if (mechanism !== 'PLAIN' && !this.mechanisms.includes(mechanism)) return NOT_OFFERED
    const step = this.#challenge(new Uint8Array(0), (first) => {
      if (mechanism === SCRAM) return this.#startScram(first)
      return this.#decide(
        first instanceof AccessRefusal ? first : plainCredentials(first, this.#acceptsSecret),
      )
    })
    return response === undefined ? step : this.next(response)
  }

  async next(response: Uint8Array): Promise<SaslStep> {
    const continuation = this.#continuation
    this.#continuation = undefined
    return continuation?.(response.length > SASL_RESPONSE_BYTES_MAX ? TOO_LARGE : response) ?? OUT_OF_ORDER
  }

  #challenge(data: Uint8Array, continuation: Continuation): SaslStep {
    this.#continuation = continuation
    return { type: 'challenge', data }
  }

  async #startScram(first: Uint8Array | AccessRefusal): Promise<SaslStep> {
    const exchange = first instanceof AccessRefusal ? first : this.#scram.start(first)
    if (exchange instanceof AccessRefusal) return this.#refuseScram(exchange)
    return this.#challenge(exchange.challenge, (final) => this.#finishScram(exchange, final))
  }

  async #finishScram(exchange: ScramExchange, final: Uint8Array | AccessRefusal): Promise<SaslStep> {
    const { clock } = this.#context.access
    const failAtMono = clock.mono() + SCRAM_FAILURE_MS
    const credentials = final instanceof AccessRefusal ? final : await exchange.finish(final)
    if (credentials instanceof AccessRefusal) return this.#refuseScram(credentials)
    const step = await this.#decide(credentials)
    const data = credentials.verifier()
    if (step.type === 'passed' && data !== undefined) return { ...step, data }
    await new Promise<void>((resolve) => clock.timer(Math.max(0, failAtMono - clock.mono()), resolve))
    return step.type === 'failed' ? step : UNPROVEN
  }

  /** SCRAM fails in the mode `log` too, because the client expects a proof that the server knows its password. */
  async #refuseScram(refusal: AccessRefusal): Promise<SaslStep> {
    await this.#decide(refusal)
    return failed(refusal)
  }

  async #decide(credentials: Credentials | AccessRefusal): Promise<SaslStep> {
    const { access } = this.#context
    const host = this.#host
    const caller = await identifyClient(access, { address: host, method: 'amqp/sasl' }, () =>
      credentials instanceof AccessRefusal ? credentials : access.authenticate(credentials, host),
    )
    if (caller instanceof AccessRefusal) return failed(caller)
    return {
      type: 'passed',
      data: undefined,
      permissions: new ClientPermissions(this.#context, host, caller),
    }
  }
}

/**
 * A client picks the strongest mechanism on offer, and SCRAM rejects a wrong password in every mode. SCRAM is therefore
 * offered only under `enforce`, and under `log` without TLS.
 */
function mechanismsOf(mode: AccessControl['mode'], acceptsSecret: boolean): string[] {
  if (mode === 'enforce') return acceptsSecret ? [SCRAM, 'PLAIN'] : [SCRAM]
  return mode === 'log' && !acceptsSecret ? [SCRAM, 'PLAIN', 'ANONYMOUS'] : ['PLAIN', 'ANONYMOUS']
}

function failed({ reason, message }: AccessRefusal): SaslStep {
  return { type: 'failed', isTransient: reason === 'unavailable', text: message }
}
