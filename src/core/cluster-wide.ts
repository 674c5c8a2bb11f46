/**
 * Makes gRPC methods act on the whole cluster. A call that a member forwarded, and any call to a group that has not
 * joined, goes to the group's own method unchanged.
 */
import type { AdminLinks, CallerIdentity, GroupClients } from '../admin/cluster/group-client.ts'
import type { AccessControl } from '../auth/access-control.ts'
import { authenticateCall } from '../auth/grpc-caller.ts'
import { AccessRefusal } from '../auth/refusal.ts'
import { hostOf } from '../auth/source-address.ts'
import { broken } from '../base/assert.ts'
import { BrokerError } from '../base/errors.ts'
import type { Draft } from '../rpc/draft.ts'
import { callsOf } from '../rpc/protos.ts'
import type { CallContext, Method, UnaryMethod } from '../rpc/service.ts'
import { failureOf } from '../rpc/status.ts'
import type { CallTypes } from '../rpc/typed-service.ts'
import { groupClients } from './group-clients.ts'

/** The part of a caller's deadline that is kept for reporting the groups that did not answer. */
const REPLY_RESERVE_MS = 400
/** Request fields that only members may set. */
const MEMBER_FIELDS = ['placement', 'readOnly', 'stored']

type Operations<Calls extends CallTypes> = {
  readonly [Name in keyof Calls]: (
    cluster: GroupClients,
    request: Calls[Name]['request'],
  ) => Promise<Draft<Calls[Name]['response']>>
}

type Wrapper = (own: UnaryMethod, options: ClusterWideOptions) => UnaryMethod

/** Cluster-wide operations with the paths of their methods. */
export type ClusterOperations = readonly (readonly [path: string, wrap: Wrapper])[]

export interface ClusterWideOptions {
  readonly links: AdminLinks
  readonly access: AccessControl
}

/** The same methods, of which those with a cluster-wide operation run it. They belong behind the access guard. */
export function clusterWide(
  methods: readonly Method[],
  operations: ClusterOperations,
  options: ClusterWideOptions,
): readonly Method[] {
  const wrappers = new Map(operations)
  return methods.map((method) => {
    const wrap = wrappers.get(method.path)
    return wrap === undefined || method.type !== 'unary'
      ? method
      : { ...method, handle: wrap(method.handle, options) }
  })
}

/** The cluster for the caller of a call; `undefined` if the call is for this group alone. */
export function clusterOf(
  { links, access }: ClusterWideOptions,
  context: CallContext,
): GroupClients | undefined {
  if (context.forwarded !== undefined || links.directory.groups.size === 0) return undefined
  return groupClients({
    links,
    identity: identityOf(access, context),
    signal: context.signal,
    remainingMs: () => context.deadlineMono - access.clock.mono() - REPLY_RESERVE_MS,
  })
}

/** Maps invalid credentials to the empty user, because a call without an identity has a member's privileges. */
export function identityOf(access: AccessControl, context: CallContext): CallerIdentity {
  const caller = authenticateCall(access, context)
  return caller instanceof AccessRefusal ? { user: '', address: hostOf(context.peer) } : caller.identity
}

export function clusterOperations<Calls extends CallTypes>(
  service: string,
  operations: Operations<Calls>,
): ClusterOperations {
  const calls = callsOf(service)
  return Object.keys(operations).map((name) => {
    const call = calls[name] ?? broken('a service has the call', { service, name })
    const wrap: Wrapper = (own, options) => async (context, bytes) => {
      if (context.forwarded !== undefined) return own(context, bytes)
      try {
        const request = call.request.decode(bytes)
        const field = MEMBER_FIELDS.find((one) => Reflect.get(request, one) !== undefined)
        if (field !== undefined)
          throw new BrokerError('BAD_REQUEST', `only members can set the field ${field}`)
        const cluster = clusterOf(options, context)
        if (cluster !== undefined)
          return call.response.encode((await operations[name]?.(cluster, request)) ?? {})
        checkUnjoined(options.links.ownGroup, request)
      } catch (error) {
        throw error instanceof BrokerError ? failureOf(error) : error
      }
      return own(context, bytes)
    }
    return [call.path, wrap]
  })
}

function checkUnjoined(
  ownGroup: string,
  { brokerGroups = [] }: { readonly brokerGroups?: readonly string[] },
): void {
  const other = brokerGroups.find((name) => name !== ownGroup)
  if (other === undefined) return
  const message = `broker group "${ownGroup}" has not joined a cluster, so it cannot reach "${other}"; see dledger-cli cluster join`
  throw new BrokerError('BAD_REQUEST', message)
}
