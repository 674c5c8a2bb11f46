/** `dledger.v1.Monitor`: the gRPC binding of the monitor, and its access rules. */
import type { AccessControl } from '../../auth/access-control.ts'
import { authenticateCall } from '../../auth/grpc-caller.ts'
import { onCluster, onEvery, onGroup, onTopic } from '../../auth/permission.ts'
import type { Principal } from '../../auth/principal.ts'
import { AccessRefusal } from '../../auth/refusal.ts'
import { type AccessRules, typedRules } from '../../auth/rule.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import type { MonitorCalls } from '../../rpc/generated/monitor-types.ts'
import type { CallContext, Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { Monitor } from '../monitor/monitor.ts'
import { visibleStatus } from '../status/status-visibility.ts'

const SERVICE = 'dledger.v1.Monitor'

/** The methods for the client port. They belong behind the access guard. */
export function monitorMethods(monitor: Monitor, access: AccessControl): readonly Method[] {
  return typedService<MonitorCalls>(SERVICE, {
    GetStatus: (context) => monitor.status(filterOf(access, context)),
    GetHistory: (_context, { sinceMs }) => monitor.history(sinceMs),
    ListEvents: (_context, request) => monitor.events(request),
  })
}

/** The same permission as for `DescribeMember`. */
export function monitorRules(): AccessRules {
  const rule = { requires: () => [onCluster('Get')], isStatus: true }
  return typedRules<MonitorCalls>(SERVICE, { GetStatus: rule, GetHistory: rule, ListEvents: rule })
}

/** A member's status as a normal user sees it. Without a caller, no name is shown. */
export function statusFor(status: MemberStatus, caller: Principal | undefined): MemberStatus {
  return visibleStatus(status, {
    seesTopic: (name) => caller?.may(onTopic(name, 'List', 'Get')) === true,
    seesEveryTopic: caller?.may(onEvery('Topic', 'List', 'Get')) === true,
    seesGroup: (name) => caller?.may(onGroup(name, 'List', 'Get')) === true,
  })
}

/** A rule's filter would come too late, because the verdict quotes names in its sentences. */
function filterOf(access: AccessControl, context: CallContext): (status: MemberStatus) => MemberStatus {
  if (access.mode !== 'enforce') return (status) => status
  const caller = authenticateCall(access, context)
  if (caller instanceof AccessRefusal) return (status) => statusFor(status, undefined)
  return (status) => (caller.isSuper ? status : statusFor(status, caller))
}
