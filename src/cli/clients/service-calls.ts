/** Single calls of a `dledger.v1` service, on the first member that answers. Each opens and closes its own connection. */
import type { Draft } from '../../rpc/draft.ts'
import type { CallTypes } from '../../rpc/typed-service.ts'
import { type CommonOptions, endpointsOf } from '../options/cli-options.ts'
import { reportCoverage, scopeOf } from './cluster-scope.ts'
import { openFailoverClient } from '../../ops/clients/connections.ts'

/** `timeoutMs` applies to each member that is tried, and replaces the `callMs` of the service. */
export type CommandCaller<Calls extends CallTypes> = <Name extends keyof Calls & string>(
  options: CommonOptions,
  name: Name,
  request: Draft<Calls[Name]['request']>,
  timeoutMs?: number,
) => Promise<Calls[Name]['response']>

export function callerOf<Calls extends CallTypes>(service: string, callMs: number): CommandCaller<Calls> {
  return async (options, name, request, timeoutMs = callMs) => {
    using client = openFailoverClient<Calls>(endpointsOf(options).addresses, service)
    return await client.call(name, request, { timeoutMs })
  }
}

/** As `callerOf`, but each call acts on the groups of `--broker-groups`, and reports the groups that its answer lacks. */
export function scopedCallerOf<Calls extends CallTypes>(
  service: string,
  callMs: number,
): CommandCaller<Calls> {
  const call = callerOf<Calls>(service, callMs)
  return async (options, name, request, timeoutMs) =>
    reportCoverage(await call(options, name, Object.assign(scopeOf(options), request), timeoutMs))
}
