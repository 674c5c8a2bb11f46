/**
 * Makes gRPC methods act on the whole cluster. A call that a member forwarded, and any call to a group that has not
 * joined, goes to the group's own method unchanged.
 */
import type { AdminLinks, CallerIdentity, GroupClients } from '../cluster/fan-out/group-client.ts'
import type { AccessControl } from '../auth/access-control.ts'
import { authenticateCall } from '../auth/grpc-caller.ts'
import { AccessRefusal } from '../auth/refusal.ts'
import { hostOf } from '../auth/source-address.ts'
import { BrokerError } from '../base/errors.ts'
import type { CallDefinition } from '../rpc/protos.ts'
import type { CallContext, UnaryMethod } from '../rpc/service.ts'
import { failureOf } from '../rpc/status.ts'
import { groupClients } from './group-clients.ts'

/** The part of a caller's deadline that is kept for reporting the groups that did not answer. */
const REPLY_RESERVE_MS = 400
/** Request fields that only members may set. */
const MEMBER_FIELDS = ['placement', 'readOnly', 'stored']

export interface ClusterWideOptions {
  readonly links: AdminLinks
  readonly access: AccessControl
}

/** The cluster-wide form of the method `own`. It belongs behind the access guard. */
export function clusterWide(
  call: CallDefinition,
  own: UnaryMethod,
  merge: (cluster: GroupClients, request: object) => Promise<object>,
  options: ClusterWideOptions,
): UnaryMethod {
  return async (context, bytes) => {
    if (context.forwarded !== undefined) return own(context, bytes)
    try {
      const request = call.request.decode(bytes)
      const field = MEMBER_FIELDS.find((one) => Reflect.get(request, one) !== undefined)
      if (field !== undefined) throw new BrokerError('BAD_REQUEST', `only members can set the field ${field}`)
      const cluster = clusterOf(options, context)
      if (cluster !== undefined) return call.response.encode(await merge(cluster, request))
      checkUnjoined(options.links.ownGroup, request)
    } catch (error) {
      throw error instanceof BrokerError ? failureOf(error) : error
    }
    return own(context, bytes)
  }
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

function checkUnjoined(
  ownGroup: string,
  { brokerGroups = [] }: { readonly brokerGroups?: readonly string[] },
): void {
  const other = brokerGroups.find((name) => name !== ownGroup)
  if (other === undefined) return
  const message = `broker group "${ownGroup}" has not joined a cluster, so it cannot reach "${other}"; see dledger-cli cluster join`
  throw new BrokerError('BAD_REQUEST', message)
}
