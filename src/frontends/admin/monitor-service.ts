/** The methods of `dledger.v1.Monitor`: the status, history and events of the cluster. */
import type { AccessControl } from '../../auth/access-control.ts'
import { authenticateCall } from '../../auth/grpc-caller.ts'
import { onCluster, onEvery, onGroup, onTopic } from '../../auth/permission.ts'
import type { Principal } from '../../auth/principal.ts'
import { AccessRefusal } from '../../auth/refusal.ts'
import type { AdminService } from '../../core/admin-method.ts'
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'
import type { MonitorCalls } from '../../rpc/generated/monitor-types.ts'
import type { CallContext } from '../../rpc/service.ts'
import type { Monitor } from '../../health/monitor/monitor.ts'
import { visibleStatus } from '../../health/status/member/status-visibility.ts'

const STATUS = {
  requires: () => [onCluster('Get')],
  audit: null,
  filter: null,
  limits: {},
  target: 'cluster',
  merge: null,
  console: 'exposed',
  isStatus: true,
} as const

export function monitorService(monitor: Monitor, access: AccessControl): AdminService<MonitorCalls> {
  const note = 'The response has no names of topics, groups or users.'
  return {
    name: 'dledger.v1.Monitor',
    methods: {
      GetStatus: {
        ...STATUS,
        note: 'Findings name only the topics and groups with List/Get.',
        run: (_request, context) => monitor.status(filterOf(access, context)),
      },
      GetHistory: { ...STATUS, note, run: ({ sinceMs }) => monitor.history(sinceMs) },
      ListEvents: { ...STATUS, note, run: (request) => monitor.events(request) },
    },
  }
}

/** A member's status as a normal user sees it. Without a caller, no name is shown. */
export function statusFor(status: MemberStatus, caller: Principal | undefined): MemberStatus {
  return visibleStatus(status, {
    seesTopic: (name) => caller?.may(onTopic(name, 'List', 'Get')) === true,
    seesEveryTopic: caller?.may(onEvery('Topic', 'List', 'Get')) === true,
    seesClients: caller?.may(onCluster('List', 'Get')) === true,
    seesGroup: (name) => caller?.may(onGroup(name, 'List', 'Get')) === true,
  })
}

/** The redaction for the caller's status. A response filter would run too late, because the verdict quotes names in its sentences. */
function filterOf(access: AccessControl, context: CallContext): (status: MemberStatus) => MemberStatus {
  if (access.mode !== 'enforce') return (status) => status
  const caller = authenticateCall(access, context)
  if (caller instanceof AccessRefusal) return (status) => statusFor(status, undefined)
  return (status) => (caller.isSuper ? status : statusFor(status, caller))
}
