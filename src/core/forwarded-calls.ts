/**
 * Runs the calls that a member forwards on a caller's behalf. The caller is authenticated, authorized and audited here
 * under this group's `auth.mode`, users and policies, whatever the forwarding member decided.
 */
import type { AccessControl } from '../auth/access-control.ts'
import { AccessRefusal } from '../auth/refusal.ts'
import { bufferOf } from '../base/bytes.ts'
import { BrokerError } from '../base/errors.ts'
import type { Signal } from '../base/signal.ts'
import type { WireCaller } from '../routing/calls/envelope.ts'
import { METHOD_CALL } from '../routing/groups/link-calls.ts'
import type { LinkServices } from '../routing/groups/links.ts'
import { type CallContext, GrpcFailure, type Method, type UnaryMethod } from '../rpc/service.ts'
import { brokerErrorOf } from '../rpc/status.ts'

export class ForwardedCalls implements LinkServices {
  readonly #ownGroup: string
  readonly #control: AccessControl
  #methods: ReadonlyMap<string, UnaryMethod> | undefined

  constructor(ownGroup: string, control: AccessControl) {
    this.#ownGroup = ownGroup
    this.#control = control
  }

  /** Sets the methods that `methodCall` dispatches to. They must already be wrapped by `guard`. */
  serveMethods(guarded: readonly Method[]): void {
    this.#methods = new Map(guarded.flatMap((one) => (one.type === 'unary' ? [[one.path, one.handle]] : [])))
  }

  async methodCall(
    group: string,
    caller: WireCaller,
    path: string,
    request: Uint8Array,
    signal: Signal,
  ): Promise<Uint8Array> {
    if (this.#methods === undefined) throw stillStarting()
    const handle = this.#methods.get(path)
    if (handle === undefined) {
      throw new BrokerError(
        'NOT_IMPLEMENTED',
        `broker group "${this.#ownGroup}" does not serve ${path} to other members`,
      )
    }
    try {
      return await handle(this.contextOf(group, caller, signal), bufferOf(request))
    } catch (error) {
      if (!(error instanceof GrpcFailure)) throw error
      throw brokerErrorOf(error.code, error.message, (name) => error.metadata[name], error)
    }
  }

  /** Members of the same group trust each other, even during a rolling change of `auth.mode`. */
  authorizeMember(group: string, caller: WireCaller, kind: number): void {
    const control = this.#control
    if (control.mode !== 'enforce' || group === this.#ownGroup) return
    const principal = control.recognize({ group, ...caller })
    const refusal = principal instanceof AccessRefusal ? principal : control.authorize(principal, 'superUser')
    if (refusal === undefined) return
    control.audit.refused(
      { address: caller.address, method: `cluster call ${kind}`, via: group },
      refusal,
      true,
    )
    throw this.errorOf(refusal)
  }

  errorOf({ reason, message, detail }: AccessRefusal): BrokerError {
    const code = reason === 'unavailable' ? 'NO_LEADER' : reason === 'malformed' ? 'BAD_REQUEST' : 'FORBIDDEN'
    return new BrokerError(code, `broker group "${this.#ownGroup}" refuses the call: ${message}`, { detail })
  }

  contextOf(group: string, { user, address, proof }: WireCaller, signal: Signal): CallContext {
    return {
      metadata: noMetadata,
      peer: `[${address}]:0`,
      localAddress: '',
      deadlineMono: this.#control.clock.mono() + METHOD_CALL.timeoutMs,
      signal,
      forwarded: { group, user, address, proof },
    }
  }
}

function stillStarting(): BrokerError {
  return new BrokerError('NO_LEADER', 'this member is still starting')
}

function noMetadata(): undefined {
  return undefined
}
