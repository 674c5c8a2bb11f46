/** Access control for messaging operations: decides and audits. The mode `log` refuses nothing. */
import type { AccessControl } from '../auth/access-control.ts'
import type { Permission } from '../auth/permission.ts'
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
    if (identity instanceof AccessRefusal) return this.#refuse(operation, client, identity)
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

  #refuse(operation: Pick<Guarded<never>, 'method'>, client: Client, refusal: AccessRefusal): void {
    this.#audit(operation, client, refusal)
    if (this.control.mode !== 'enforce') return
    if (client.via === undefined) throw accessErrorOf(refusal)
    const { reason, message, detail } = refusal
    throw new BrokerError(CODES[reason][1], `broker group "${this.#ownGroup}" refuses the call: ${message}`, {
      detail,
    })
  }

  #audit({ method }: Pick<Guarded<never>, 'method'>, client: Client, refusal: AccessRefusal): void {
    const { host, via } = client
    const call = { address: host, method: client.method ?? `${MESSAGING_PATH}${method}`, ...(via && { via }) }
    this.control.audit.refused(call, refusal, this.control.mode === 'enforce')
  }
}

/** A refusal by the access control of the entry member. */
export class AccessError extends Refusal {}

export function accessErrorOf({ reason, message }: AccessRefusal): AccessError {
  const [status, code] = CODES[reason]
  return new AccessError(status, message, code)
}
