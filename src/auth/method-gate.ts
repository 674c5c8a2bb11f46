/** Applies the rule of one gRPC method: decides, audits a refusal, and encodes it. The mode `log` refuses nothing. */
import { broken, InvariantError } from '../base/assert.ts'
import { BrokerError, type ErrorCode, messageOf } from '../base/errors.ts'
import { type CallContext, GrpcCode, GrpcFailure } from '../rpc/service.ts'
import { failureOf } from '../rpc/status.ts'
import type { AccessControl } from './access-control.ts'
import type { AuditedCall } from './audit-log.ts'
import { authenticateCall } from './grpc-caller.ts'
import type { Permission } from './permission.ts'
import type { Principal } from './principal.ts'
import { AccessRefusal, type RefusalReason } from './refusal.ts'
import type { AccessRule } from './rule.ts'
import { hostOf } from './source-address.ts'

/** What one request needs. */
export type Needs = readonly Permission[] | 'superUser' | AccessRefusal

const AUDITED_RESOURCE_LENGTH_MAX = 4_096
const NOTHING: readonly Permission[] = []
const NO_RULE = new AccessRefusal('denied', 'the method has no access rule')

/** The gRPC status, and the code that the clients of this project act on. */
const CODES: Readonly<Record<RefusalReason, readonly [GrpcCode, ErrorCode]>> = {
  unauthenticated: [GrpcCode.UNAUTHENTICATED, 'FORBIDDEN'],
  denied: [GrpcCode.PERMISSION_DENIED, 'FORBIDDEN'],
  malformed: [GrpcCode.INVALID_ARGUMENT, 'BAD_REQUEST'],
  unavailable: [GrpcCode.UNAVAILABLE, 'NO_LEADER'],
}

/** How a refused call ends. The outcome is `unknown` if its handler has already run. */
export function failureOfRefusal({ reason, message, detail }: AccessRefusal, hasRun = false): GrpcFailure {
  const [grpcCode, code] = CODES[reason]
  const { metadata } = failureOf(
    new BrokerError(code, message, { outcome: hasRun ? 'unknown' : 'none', detail }),
  )
  return new GrpcFailure(grpcCode, message, { metadata })
}

export class MethodGate {
  readonly control: AccessControl
  readonly path: string
  /** `undefined`: every call is refused. */
  readonly rule: AccessRule | undefined

  constructor(control: AccessControl, path: string, rule: AccessRule | undefined) {
    this.control = control
    this.path = path
    this.rule = rule
  }

  /** Whether only this member's lag stands between the caller and a decision. */
  mustWait(context: CallContext): boolean {
    if (!this.control.isBehind) return false
    const principal = authenticateCall(this.control, context)
    return !(principal instanceof AccessRefusal) && this.checkReady(principal) !== undefined
  }

  /** Refuses while this member's users may be outdated, unless the method reports its status. */
  checkReady(principal: Principal): AccessRefusal | undefined {
    return this.rule?.isStatus === true ? undefined : this.control.checkReady(principal)
  }

  /** The check that needs only the headers. */
  caller(context: CallContext): Principal | AccessRefusal {
    const principal = authenticateCall(this.control, context)
    if (principal instanceof AccessRefusal) return principal
    if (this.rule === undefined) return NO_RULE
    return this.checkReady(principal) ?? principal
  }

  /** What `request` needs from `principal`. Without a request, what the method needs for any request. */
  needs(principal: Principal, request: Buffer | undefined): Needs {
    const requires = this.rule?.requires ?? broken('a method without a rule is refused by its headers')

    if (requires === 'superUser') return 'superUser'
    if (typeof requires === 'string' || request === undefined) return NOTHING
    if (principal.isSuper) return 'superUser'
    try {
      return requires(request)
    } catch (error) {
      return undecided(principal, error)
    }
  }

  /** The refusal of a caller who does not meet `needs`. */
  check(principal: Principal, needs: Needs): AccessRefusal | undefined {
    return needs instanceof AccessRefusal ? needs : this.control.authorize(principal, needs)
  }

  /** Audits a refusal. Returns whether the call has to end. */
  refuses(context: CallContext, refusal: AccessRefusal): boolean {
    const isEnforced = this.control.mode === 'enforce'
    this.control.audit.refused(this.#audited(context), refusal, isEnforced)
    return isEnforced
  }

  /** Writes the audit record of a call, if its rule asks for one. */
  auditChange(context: CallContext, user: string | undefined, request: Buffer, result: string): void {
    const change = this.rule?.change
    if (change === undefined) return
    const resource = describe(change, request)
    this.control.audit.changed({ user, ...this.#audited(context), resource, result })
  }

  /** The response that reports a refusal. Throws `GrpcFailure` if the protocol has none. */
  reply(refusal: AccessRefusal, request?: Buffer, hasRun = false): Uint8Array {
    const encode = this.rule?.refusal
    if (encode === undefined) throw failureOfRefusal(refusal, hasRun)
    return encode(refusal, request)
  }

  #audited({ peer, forwarded }: CallContext): AuditedCall {
    return { address: hostOf(peer), method: this.path, ...(forwarded && { via: forwarded.group }) }
  }
}

/** A rule could not tell what a request needs: the request is malformed, or a look-up failed. */
function undecided({ name }: Principal, error: unknown): AccessRefusal {
  if (error instanceof InvariantError) throw error
  const isLookUp = error instanceof BrokerError && error.code !== 'BAD_REQUEST'
  return new AccessRefusal(isLookUp ? 'unavailable' : 'malformed', messageOf(error), name)
}

function describe(change: (request: Buffer) => string, request: Buffer): string {
  try {
    return change(request).slice(0, AUDITED_RESOURCE_LENGTH_MAX)
  } catch (error) {
    if (error instanceof InvariantError) throw error
    return '(malformed request)'
  }
}
