/** Puts access control around the methods of a gRPC server. A method without a rule is refused. */
import { broken, unreachable } from '../base/assert.ts'
import { BrokerError } from '../base/errors.ts'
import { hideNames } from '../base/access/hidden-names.ts'
import { type CallContext, GrpcFailure, type Method, type UnaryMethod } from '../rpc/service.ts'
import { CODE_KEY, OUTCOME_KEY } from '../rpc/status.ts'
import type { AccessControl } from './access-control.ts'
import { guardBidi, guardFlow } from './guard-streams.ts'
import { MethodGate, type Needs } from './method-gate.ts'
import { OpenCalls } from './open-calls.ts'
import { lists } from './permission.ts'
import type { Principal } from './principal.ts'
import { AccessRefusal } from './refusal.ts'
import type { AccessRules } from './rule.ts'

/** The same methods, each behind its rule. They follow changes of the mode and of the users. */
export function guard(
  methods: readonly Method[],
  rules: AccessRules,
  control: AccessControl,
): readonly Method[] {
  const open = new OpenCalls(control.clock)
  return methods.map((method): Method => {
    const rule = rules.get(method.path)
    if (rule?.requires === 'open' || rule?.requires === 'operation') return method
    const gate = new MethodGate(control, method.path, rule)
    switch (method.type) {
      case 'unary':
        return { ...method, handle: whenCurrent(gate, guardUnary(gate, method.handle)) }
      case 'serverStream':
        return broken('the messaging service authorizes every long poll', { path: method.path })
      case 'flow':
        return { ...method, handle: whenCurrent(gate, guardFlow(gate, open, method.handle)) }
      case 'bidi':
        return { ...method, handle: whenCurrent(gate, guardBidi(gate, open, method.handle)) }
      default:
        return unreachable(method)
    }
  })
}

/** Holds a call back while this member is behind, as after a restart or during an election, instead of refusing it. */
function whenCurrent<Rest extends unknown[], Result>(
  gate: MethodGate,
  handle: (context: CallContext, ...rest: Rest) => Promise<Result>,
): typeof handle {
  return (context, ...rest) =>
    gate.mustWait(context)
      ? gate.control.untilCurrent(context.deadlineMono, context.signal).then(() => handle(context, ...rest))
      : handle(context, ...rest)
}

/** An allowed call of a method without a filter or an audit record adds no promise. */
function guardUnary(gate: MethodGate, handle: UnaryMethod): UnaryMethod {
  const { control, rule } = gate
  const isPlain = rule?.change === undefined && rule?.filter === undefined
  const refuse = async (refusal: AccessRefusal, request: Buffer): Promise<Uint8Array> =>
    gate.reply(refusal, request)
  const decide = (
    context: CallContext,
    request: Buffer,
    caller: Principal | undefined,
    needs: Needs,
  ): Promise<Uint8Array> => {
    const refusal = needs instanceof AccessRefusal ? needs : caller && control.authorize(caller, needs)
    if (refusal !== undefined && gate.refuses(context, refusal)) return refuse(refusal, request)
    return isPlain ? handle(context, request) : runObserved(gate, handle, context, request, caller)
  }
  return (context, request) => {
    if (control.mode === 'off') return handle(context, request)
    const caller = gate.caller(context)
    if (caller instanceof AccessRefusal) return decide(context, request, undefined, caller)
    return decide(context, request, caller, gate.needs(caller, request))
  }
}

/** Runs a method whose outcome is audited or whose response is filtered. */
async function runObserved(
  gate: MethodGate,
  handle: UnaryMethod,
  context: CallContext,
  request: Buffer,
  caller: Principal | undefined,
): Promise<Uint8Array> {
  const { control, rule } = gate
  let result = 'ok'
  try {
    const response = await handle(context, request)
    result = rule?.result?.(response) ?? result
    const isFiltered = control.mode === 'enforce' && caller !== undefined && !caller.isSuper
    return isFiltered && rule?.filter !== undefined ? rule.filter(response, caller, request) : response
  } catch (error) {
    result = resultOf(error)
    const isHidden = control.mode === 'enforce' && caller !== undefined && error instanceof GrpcFailure
    throw isHidden ? withoutHiddenNames(error, caller, request) : error
  } finally {
    gate.auditChange(context, caller?.name, request, result)
  }
}

/** A change can fail because of a topic or group that its request does not name. */
function withoutHiddenNames(failure: GrpcFailure, caller: Principal, request: Buffer): GrpcFailure {
  const sees = (type: 'Topic' | 'Group') => (name: string) =>
    request.includes(name) || caller.may(lists({ type, name }))
  const message = hideNames(failure.message, { seesTopic: sees('Topic'), seesGroup: sees('Group') })
  if (message === failure.message) return failure
  return new GrpcFailure(failure.code, message, { metadata: failure.metadata, cause: failure })
}

/** Only the code: the message of an error can quote the request. */
function resultOf(error: unknown): string {
  const [code, outcome] =
    error instanceof GrpcFailure
      ? [error.metadata[CODE_KEY], error.metadata[OUTCOME_KEY]]
      : error instanceof BrokerError
        ? [error.code, error.outcome]
        : []
  return `${code ?? 'ERROR'}${outcome === 'none' ? '' : ' (outcome unknown)'}`
}
