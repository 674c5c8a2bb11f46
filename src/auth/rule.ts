/** The access rule that a front end declares for each of its gRPC methods. */
import { broken } from '../base/assert.ts'
import type { Draft } from '../rpc/draft.ts'
import { type CallDefinition, callsOf } from '../rpc/protos.ts'
import type { CallTypes } from '../rpc/typed-service.ts'
import type { Permission } from './permission.ts'
import type { Principal } from './principal.ts'
import type { AccessRefusal } from './refusal.ts'

/**
 * Who may call: anyone, any authenticated user, a super user, or a user with all the permissions that the function
 * returns. The function sees each request message of a stream, and is not called for a super user. If it throws, the
 * call is refused as `malformed`. With `operation`, the method calls the messaging service, which decides in place of the guard.
 */
export type Requirement<Request> =
  'open' | 'operation' | 'user' | 'superUser' | ((request: Request) => readonly Permission[])

/** The rule of one method. */
export interface AccessRule<Request = Buffer, Response = Uint8Array, Filtered = Uint8Array> {
  readonly requires: Requirement<Request>
  /**
   * The one response message that reports a refusal, for protocols with a status in the body. Without it the call ends
   * with a gRPC status. `request` is absent if the refusal is about the caller or comes later than the request.
   * A bidirectional stream ends after this message. A method of type `flow` does not use it.
   */
  readonly refusal?: (refusal: AccessRefusal, request?: Buffer) => Uint8Array
  /** Has a unary or `flow` method audited, and names what it acts on. It must not return a secret. */
  readonly change?: (request: Request) => string
  /** The result for the audit record, for protocols with a status in the body. The default is `ok`. */
  readonly result?: (response: Response) => string
  /** Removes from a unary response what a normal user may not see. */
  readonly filter?: (response: Response, principal: Principal, request: Request) => Filtered
  /** The method reports this member's status, and is served while the member's users are missing or may be outdated. */
  readonly isStatus?: boolean
}

/** Rules by the full path of their method. */
export type AccessRules = ReadonlyMap<string, AccessRule>

/** A rule over decoded messages for each call of a service. */
export type TypedRules<Calls extends CallTypes> = {
  readonly [Name in keyof Calls]: AccessRule<
    Calls[Name]['request'],
    Calls[Name]['response'],
    Draft<Calls[Name]['response']>
  >
}

/** The rules of a service whose calls are not hot. They decode with the codec that the handlers use. */
export function typedRules<Calls extends CallTypes>(
  serviceName: string,
  rules: TypedRules<Calls>,
): AccessRules {
  return new Map(
    Object.entries(callsOf(serviceName)).map(([name, call]) => [
      call.path,
      decodingRule(
        call,
        rules[name] ?? broken('every call of a service has an access rule', { serviceName, name }),
      ),
    ]),
  )
}

/** Adapts a rule over decoded messages to the bytes of its call. */
export function decodingRule(
  { request, response }: CallDefinition,
  typed: AccessRule<object, object, object>,
): AccessRule {
  const { requires, change, result, filter, ...untyped } = typed
  return {
    ...untyped,
    requires: typeof requires === 'string' ? requires : (bytes) => requires(request.decode(bytes)),
    ...(change && { change: (bytes) => change(request.decode(bytes)) }),
    ...(result && { result: (bytes) => result(response.decode(bytes)) }),
    ...(filter && {
      filter: (bytes, principal, asked) =>
        response.encode(filter(response.decode(bytes), principal, request.decode(asked))),
    }),
  }
}
