/** Access control for messaging operations: decides and audits. The mode `log` refuses nothing. */
import type { AccessControl } from '../auth/access-control.ts'
import type { AuditedCall } from '../auth/audit-log.ts'
import type { Permission, Resource } from '../auth/permission.ts'
import { Principal } from '../auth/principal.ts'
import { AccessRefusal, type RefusalReason } from '../auth/refusal.ts'
import { BrokerError, type ErrorCode, messageOf } from '../base/errors.ts'
import { Code } from '../rpc/generated/apache-enums.ts'
import { type Client, principalOf } from './caller.ts'
import type { LeaderOperation } from './leader-operation.ts'
import { Refusal } from './refusal.ts'

export const MESSAGING_PATH = '/apache.rocketmq.v2.MessagingService/'

/** RocketMQ answers UNAUTHORIZED to failed authentication and to a missing permission alike. */
const CODES: Readonly<Record<RefusalReason, readonly [status: number, ErrorCode]>> = {
  unauthenticated: [Code.UNAUTHORIZED, 'FORBIDDEN'],
  denied: [Code.UNAUTHORIZED, 'FORBIDDEN'],
  malformed: [Code.BAD_REQUEST, 'BAD_REQUEST'],
  unavailable: [Code.INTERNAL_SERVER_ERROR, 'NO_LEADER'],
}

type Guarded<Request> = Pick<
  LeaderOperation<Request, unknown>,
  'method' | 'permissions' | 'creates' | 'hasHandles'
>

export class MessagingAccess {
  readonly control: AccessControl
  readonly #ownGroup: string

  constructor(control: AccessControl, ownGroup: string) {
    this.control = control
    this.#ownGroup = ownGroup
  }

  /** Whether only this member's lag, as after a restart or during an election, prevents a decision. */
  mustWait({ identity }: Client): boolean {
    return (
      identity instanceof Principal &&
      this.control.isBehind &&
      this.control.checkReady(identity) !== undefined
    )
  }

  /** Throws `BrokerError` unless the client may make the request. */
  authorize<Request>(
    operation: Guarded<Request>,
    client: Client,
    request: Request,
    identity = client.identity,
  ): void {
    if (identity === undefined || operation.permissions === undefined) return
    if (identity instanceof AccessRefusal) return this.#refuse(operation, client, identity, groupOf(request))
    const unready = this.control.checkReady(identity)
    if (unready !== undefined) return this.#refuse(operation, client, unready)
    if (identity.isSuper) return
    let needs: readonly Permission[]
    try {
      needs = operation.permissions(request)
    } catch (error) {
      // A malformed request keeps the specific error that it has without access control.
      this.#audit(operation, client, new AccessRefusal('malformed', messageOf(error), identity.name))
      throw error
    }
    const refusal = this.control.authorize(identity, needs)
    if (refusal !== undefined) this.#refuse(operation, client, refusal)
  }

  /** As `authorize`, for a call that has waited, so that the users may have changed. */
  review<Request>(operation: Guarded<Request>, client: Client, request: Request): void {
    if (this.control.mode !== 'enforce') return
    const { identity } = client
    this.authorize(
      operation,
      client,
      request,
      identity instanceof Principal ? this.control.refresh(identity) : identity,
    )
  }

  /** See `LeaderCall.isConfined`. */
  confines<Request>(operation: Guarded<Request>, client: Client, request: Request): boolean {
    if (operation.creates === undefined && operation.hasHandles !== true) return false
    const principal = principalOf(client)
    if (this.control.mode !== 'enforce' || principal?.isSuper === true) return false
    return (
      operation.creates === undefined || !this.control.mayAutoCreate(principal, operation.creates(request))
    )
  }

  /** See `AuditLog.failed`. */
  failed(
    operation: Pick<Guarded<never>, 'method'>,
    client: Client,
    subject: Resource,
    error: unknown,
    isPaused: boolean,
  ): void {
    if (error instanceof AccessError) return
    this.control.audit.failed(
      auditedCall(operation, client),
      principalOf(client)?.name,
      subject,
      error,
      isPaused,
    )
  }

  #refuse(
    operation: Pick<Guarded<never>, 'method'>,
    client: Client,
    refusal: AccessRefusal,
    group?: string,
  ): void {
    this.#audit(operation, client, refusal, group)
    if (this.control.mode !== 'enforce') return
    if (client.via === undefined) throw accessErrorOf(refusal)
    const { reason, message, detail } = refusal
    throw new BrokerError(CODES[reason][1], `broker group "${this.#ownGroup}" refuses the call: ${message}`, {
      detail,
    })
  }

  #audit(
    operation: Pick<Guarded<never>, 'method'>,
    client: Client,
    refusal: AccessRefusal,
    group?: string,
  ): void {
    this.control.audit.refused(
      auditedCall(operation, client),
      refusal,
      this.control.mode === 'enforce',
      group,
    )
  }
}

function auditedCall({ method }: Pick<Guarded<never>, 'method'>, client: Client): AuditedCall {
  const { host, via } = client
  return { address: host, method: client.method ?? `${MESSAGING_PATH}${method}`, ...(via && { via }) }
}

function groupOf(request: unknown): string | undefined {
  const hasGroup = typeof request === 'object' && request !== null && 'group' in request
  return hasGroup && typeof request.group === 'string' ? request.group : undefined
}

/** A refusal by the access control of the entry member. */
export class AccessError extends Refusal {}

export function accessErrorOf({ reason, message }: AccessRefusal): AccessError {
  const [status, code] = CODES[reason]
  return new AccessError(status, message, code)
}
