/** Access control after the guard has allowed a telemetry stream: the caller's identity, and what may be pushed to it. */
import type { AccessControl } from '../../../auth/access-control.ts'
import type { Permission } from '../../../auth/permission.ts'
import { Principal } from '../../../auth/principal.ts'
import { PortCaller } from '../../../messaging/port-caller.ts'
import { refuse } from '../../../messaging/refusal.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import type { CallContext } from '../../../rpc/service.ts'
import { type Caller, callerOf } from '../caller.ts'

/** It has no effect without an `AccessControl`, or while the mode is `off`. */
export class CallerAccess {
  readonly #control: AccessControl | undefined

  constructor(control?: AccessControl) {
    this.#control = control
  }

  /** An authenticated client's id is scoped to its user (base/access/client-id.ts). Throws `Refusal`. */
  identify(context: CallContext): Caller {
    const caller = callerOf(context)
    const { clientId, identity } = new PortCaller(this.#control, context, caller.clientId, 0)
    if (identity instanceof Principal) return { ...caller, clientId, principal: identity }
    return identity !== undefined && this.#control?.mode === 'enforce'
      ? refuse(Code.UNAUTHORIZED, identity.message)
      : caller
  }

  /** See `AccessControl.mayReceive`. */
  mayReceive({ principal }: Caller, ...needs: readonly Permission[]): boolean {
    return this.#control?.mayReceive(principal, ...needs) ?? true
  }
}
