/** Access control after the guard has allowed a call: the caller's identity and any further permissions. */
import type { AccessControl } from '../../../auth/access-control.ts'
import { authenticateCall } from '../../../auth/grpc-caller.ts'
import { onGroup, onTopic, type Permission } from '../../../auth/permission.ts'
import { AccessRefusal } from '../../../auth/refusal.ts'
import { hostOf } from '../../../auth/source-address.ts'
import type { GroupDirectory } from '../../../base/cluster/broker-groups.ts'
import { ownedClientId } from '../../../base/access/client-id.ts'
import type { LeaderMethod } from '../legacy/call-head.ts'
import type { GroupCallHead } from '../../../routing/groups/api.ts'
import type { Resource } from '../../../rpc/generated/apache-definition.ts'
import { Code } from '../../../rpc/generated/apache-enums.ts'
import type { MessageCodec } from '../../../rpc/protos.ts'
import type { CallContext } from '../../../rpc/service.ts'
import { type Caller, callerOf } from '../caller.ts'
import {
  heartbeatRequests,
  pullRequests,
  receiveRequests,
  routeRequests,
  subscriptions,
  syncLiteRequests,
  updateOffsetRequests,
} from '../codecs.ts'
import { refuse } from '../../../messaging/refusal.ts'

/** For each call that can create a topic or group automatically, the permission that the creation requires. */
const CREATES: Readonly<Partial<Record<LeaderMethod, (request: Uint8Array) => Permission>>> = {
  queryRoute: (request) => onTopic(routeRequests.decode(request).topic?.name ?? '', 'Create'),
  heartbeat: createsGroup(heartbeatRequests),
  contact: createsGroup(subscriptions),
  receiveMessage: createsGroup(receiveRequests),
  pullMessage: createsGroup(pullRequests),
  updateOffset: createsGroup(updateOffsetRequests),
  syncLite: createsGroup(syncLiteRequests),
}

const WITH_RECEIPT_HANDLES: ReadonlySet<LeaderMethod> = new Set([
  'ackMessage',
  'changeInvisible',
  'forwardDead',
])

/** One for each member. It has no effect without an `AccessControl`, or while the mode is `off`. */
export class CallerAccess {
  readonly #control: AccessControl | undefined
  readonly #cluster: { readonly directory: GroupDirectory } | undefined

  /** With `cluster`, callers carry an identity for the other broker groups once the group has joined. */
  constructor(control?: AccessControl, cluster?: { readonly directory: GroupDirectory }) {
    this.#control = control
    this.#cluster = cluster
  }

  /**
   * Identifies the caller. An authenticated client's id is scoped to its user (base/access/client-id.ts), which separates
   * claims, lite subscriptions, telemetry sessions and deduplication by user on every member. Throws `Refusal`.
   */
  identify(context: CallContext): Caller {
    const caller = this.#authenticate(context)
    if ((this.#cluster?.directory.groups.size ?? 0) === 0) return caller
    const { clientId, language, clientVersion, userAgent, principal } = caller
    const identity = principal?.identity ?? { user: '', address: hostOf(context.peer) }
    return principal === undefined
      ? { clientId, language, clientVersion, userAgent, identity }
      : { clientId, language, clientVersion, userAgent, principal, identity }
  }

  #authenticate(context: CallContext): Caller {
    const caller = callerOf(context)
    const control = this.#control
    if (control === undefined || control.mode === 'off') return caller
    const principal = authenticateCall(control, context)
    if (principal instanceof AccessRefusal) {
      return control.mode === 'enforce' ? refuse(Code.UNAUTHORIZED, principal.message) : caller
    }
    const { clientId, language, clientVersion, userAgent } = caller
    return {
      clientId: ownedClientId(principal.name, clientId),
      language,
      clientVersion,
      userAgent,
      principal,
    }
  }

  /** See `AccessControl.mayReceive`. */
  mayReceive({ principal }: Caller, ...needs: readonly Permission[]): boolean {
    return this.#control?.mayReceive(principal, ...needs) ?? true
  }

  /** Returns the head, marked as confined if the leader must restrict the call (`confinement.ts`). */
  confine(head: GroupCallHead, caller: Caller, request: Uint8Array): GroupCallHead {
    if (this.#control?.mode !== 'enforce' || caller.principal?.isSuper === true) return head
    const create = CREATES[head.method]
    const isConfined =
      create === undefined
        ? WITH_RECEIPT_HANDLES.has(head.method)
        : !this.#control.mayAutoCreate(caller.principal, create(request))
    return isConfined ? { ...head, isConfined } : head
  }
}

function createsGroup<Request extends { readonly group?: Resource | null | undefined }>(
  requests: MessageCodec<Request>,
): (request: Uint8Array) => Permission {
  return (request) => onGroup(requests.decode(request).group?.name ?? '', 'Create')
}
