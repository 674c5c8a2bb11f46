/** Streams that are open. Each is decided again while it lasts, so that a revocation ends it. */
import { BrokerError } from '../base/errors.ts'
import type { Clock } from '../base/ports.ts'
import { Aborter } from '../base/signal.ts'
import { repeat, type Repeater } from '../base/tasks/repeat.ts'
import type { CallContext } from '../rpc/service.ts'
import type { MethodGate, Needs } from './method-gate.ts'
import { type Permission, permissionText } from './permission.ts'
import type { Principal } from './principal.ts'
import { AccessRefusal } from './refusal.ts'

/** A revocation that this member has applied ends a call within this time. */
export const REVIEW_EVERY_MS = 1_000
/** A stream that has used more distinct permissions is ended, for its client to reopen, when its user changes. */
export const PERMISSIONS_PER_STREAM_MAX = 1_024

const REOPEN = new AccessRefusal('unavailable', 'the access rules have changed; open the call again')

/** The set of open calls. Its timer runs only while the set is not empty. */
export class OpenCalls {
  readonly #calls = new Set<OpenCall>()
  readonly #reviews: Repeater

  constructor(clock: Clock) {
    this.#reviews = repeat(clock, REVIEW_EVERY_MS, () => {
      for (const call of this.#calls) call.reviewUsers()
    })
  }

  add(call: OpenCall): void {
    this.#calls.add(call)
    this.#reviews.start()
  }

  remove(call: OpenCall): void {
    this.#calls.delete(call)
    if (this.#calls.size === 0) this.#reviews.stop()
  }
}

/** One call: who makes it, and what it has needed so far. */
export class OpenCall {
  /** For the handler: its signal also aborts when the call is refused. */
  readonly context: CallContext
  /** Set once. The call then has to end with it. */
  refusal: AccessRefusal | undefined
  onRefused: (() => void) | undefined
  readonly #gate: MethodGate
  readonly #aborter = new Aborter()
  /** `undefined`: the call has passed no check, because the mode was not `enforce`. */
  #principal: Principal | undefined
  readonly #used = new Map<string, Permission>()
  /** What the call needs beyond `#used` is not known. */
  #hasUnrecordedNeeds = false

  /** Checks the headers. */
  constructor(gate: MethodGate, context: CallContext) {
    this.#gate = gate
    this.context = withSignal(context, this.#aborter)
    if (gate.control.mode === 'off') return
    const caller = gate.caller(context)
    if (caller instanceof AccessRefusal) this.#refuse(caller)
    else this.#principal = caller
  }

  get userName(): string | undefined {
    return this.#principal?.name
  }

  /** Checks a request, or the method alone. Afterwards `refusal` says whether the call may go on. */
  check(request: Buffer | undefined): void {
    if (this.#gate.control.mode === 'off') this.#principal = undefined
    this.review()
    const principal = this.#principal
    if (principal === undefined || this.refusal !== undefined) return
    this.#require(principal, this.#gate.needs(principal, request))
  }

  /** Decides again before a message passes. None passes while this member's users may be outdated. */
  review(): void {
    this.reviewUsers()
    const principal = this.#principal
    if (principal === undefined || !this.#gate.control.isBehind) return
    const refusal = this.#gate.checkReady(principal)
    if (refusal !== undefined) this.#refuse(refusal)
  }

  /** Decides again under the users and the mode that this member has. An idle stream thus outlasts an outage. */
  reviewUsers(): void {
    const { control } = this.#gate
    const known = this.#principal
    if (this.refusal !== undefined || control.mode === 'off') return
    if (known === undefined) return control.mode === 'enforce' ? this.#end(REOPEN) : undefined
    const principal = control.refresh(known)
    if (principal === known) return
    if (principal instanceof AccessRefusal) return this.#refuse(principal)
    this.#principal = principal
    const refusal = control.authorize(principal, [...this.#used.values()])
    if (refusal !== undefined) this.#refuse(refusal)
    else if (this.#hasUnrecordedNeeds && !principal.isSuper) this.#refuse(REOPEN)
  }

  #require(principal: Principal, needs: Needs): void {
    const refusal = this.#gate.check(principal, needs)
    if (refusal !== undefined || needs instanceof AccessRefusal) return this.#refuse(refusal ?? REOPEN)
    if (needs === 'superUser' || this.#used.size + needs.length > PERMISSIONS_PER_STREAM_MAX) {
      this.#hasUnrecordedNeeds = true
      return
    }
    for (const permission of needs) {
      const key = permissionText(permission)
      // The text cuts a very long name short, and such a name would stay in memory.
      if (key.endsWith(permission.resource.name ?? '')) this.#used.set(key, permission)
      else this.#hasUnrecordedNeeds = true
    }
  }

  #refuse(refusal: AccessRefusal): void {
    this.#principal = undefined
    if (this.#gate.refuses(this.context, refusal)) this.#end(refusal)
  }

  #end(refusal: AccessRefusal): void {
    this.refusal = refusal
    this.#aborter.abort(new BrokerError('CANCELLED', refusal.message))
    this.onRefused?.()
  }
}

/** `context` with `aborter` as its signal, which follows the original one. */
function withSignal(context: CallContext, aborter: Aborter): CallContext {
  const { signal } = context
  const follow = (): void =>
    aborter.abort(
      signal.reason instanceof Error ? signal.reason : new BrokerError('CANCELLED', 'the call ended'),
    )
  if (signal.aborted) follow()
  else signal.addEventListener('abort', follow, { once: true })
  return {
    metadata: (name) => context.metadata(name),
    peer: context.peer,
    localAddress: context.localAddress,
    deadlineMono: context.deadlineMono,
    signal: aborter,
    isTls: context.isTls === true,
    clientCertificate: context.clientCertificate,
    ...(context.connection && { connection: context.connection }),
  }
}
