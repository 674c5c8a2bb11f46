/** Authenticates a gRPC call at its headers, so that the transport reads no body from an unknown caller. */
import type { Admit, Method } from '../rpc/service.ts'
import { RequestRefused } from '../rpc/transport/request-refused.ts'
import type { AccessControl } from './access-control.ts'
import { authenticateCall } from './grpc-caller.ts'
import { failureOfRefusal, MethodGate } from './method-gate.ts'
import { AccessRefusal } from './refusal.ts'
import type { AccessRules } from './rule.ts'

/** For `RpcServerOptions.admit`. It applies the share of connections, and `guard` makes the full access decision. */
export function admission(methods: readonly Method[], rules: AccessRules, control: AccessControl): Admit {
  const gates = new Map(
    methods.map((method) => [
      method.path,
      { method, gate: new MethodGate(control, method.path, rules.get(method.path)) },
    ]),
  )
  return (context, path, assign) => {
    const known = control.mode === 'off' ? undefined : gates.get(path)
    if (known === undefined || known.gate.rule?.requires === 'open') return 'anonymous'
    const { method, gate } = known
    const caller = authenticateCall(control, context)
    if (!(caller instanceof AccessRefusal)) {
      const excess = assign?.(control.chargedUser(caller))
      return excess === undefined ? 'authenticated' : new RequestRefused('busy', excess)
    }
    if (control.mode === 'log') return 'anonymous'
    // Only the guard can put this refusal into a response. Until then, the call has the budgets of an anonymous one.
    if (gate.rule?.refusal !== undefined && !('notTaken' in method)) return 'anonymous'
    gate.refuses(context, caller)
    return caller.reason === 'unauthenticated'
      ? new RequestRefused('unauthenticated', caller.message)
      : failureOfRefusal(caller)
  }
}
