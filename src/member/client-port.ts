/** Assembles the methods of the client port: the member's services, plus gRPC health and reflection. */
import { administrationRules } from '../admin/grpc/access-rules.ts'
import { clusterRules } from '../admin/grpc/cluster-service.ts'
import type { AccessControl } from '../auth/access-control.ts'
import { admission } from '../auth/admission.ts'
import { guard } from '../auth/guard.ts'
import type { AccessRule, AccessRules } from '../auth/rule.ts'
import type { MachineView } from '../broker/machine/view.ts'
import { ledgerRules } from '../ledger-service/access-rules.ts'
import { APPEND_PATHS } from '../ledger-service/cut-append.ts'
import { messagingRules } from '../proxy/access/messaging-rules.ts'
import { type NamespaceOptions, withNamespaces } from '../proxy/namespace/namespaces.ts'
import { apacheAdminRules } from '../proxy/admin/access-rules.ts'
import { apacheRefusal, UNDECODED_PATHS } from '../proxy/request-checks.ts'
import type { RpcServerOptions } from '../rpc/transport/server.ts'
import { healthMethods } from '../rpc/health.ts'
import { reflectionMethods } from '../rpc/reflection/reflection.ts'
import type { Method } from '../rpc/service.ts'
import type { GroupCluster } from '../routing/group-cluster.ts'
import { type CheckOptions, checkedMethods } from '../rpc/checks/checked-methods.ts'

/** The service names that health and reflection report. */
const SERVICES = [
  'apache.rocketmq.v2.MessagingService',
  'apache.rocketmq.v2.Admin',
  'dledger.v1.Admin',
  'dledger.v1.Ledger',
  'dledger.v1.Members',
  'dledger.v1.Snapshots',
  'dledger.v1.Query',
  'dledger.v1.Clients',
  'dledger.v1.Transactions',
  'dledger.v1.Access',
  'dledger.v1.Cluster',
  'dledger.v1.Monitor',
  'grpc.health.v1.Health',
] as const

/** These calls are served even when the connection limit is exceeded. */
export const STATUS_PATHS: ReadonlySet<string> = new Set([
  '/dledger.v1.Admin/DescribeMember',
  '/grpc.health.v1.Health/Check',
])

const CHECKS: CheckOptions = { exempt: new Set([...UNDECODED_PATHS, ...APPEND_PATHS]), reply: apacheRefusal }

export interface ClientPortOptions {
  readonly cluster: GroupCluster
  readonly access: AccessControl
  readonly view: MachineView
  readonly served: readonly Method[]
  readonly namespaces: NamespaceOptions
  /** Receives the methods that serve forwarded calls, in which names are already qualified. */
  readonly serveForwarded?: (methods: readonly Method[]) => void
}

/** Wraps all methods in access control. A member is healthy while it participates in its group and knows the leader. */
export function clientPort(
  options: ClientPortOptions,
): Pick<RpcServerOptions, 'methods' | 'admit' | 'isEnforcing'> {
  const { cluster, access, view, served } = options
  const health = healthMethods({
    services: SERVICES,
    isServing: () => ['here', 'elsewhere'].includes(cluster.leaderPlace()),
    changed: (signal) => cluster.leaderChange(signal),
  })
  const methods = [...served, ...health, ...reflectionMethods(SERVICES)]
  const rules = clientPortRules(view)
  const guarded = guard(methods, rules, access)
  options.serveForwarded?.(checkedMethods(guarded, CHECKS))
  return {
    // The order is: scan the request, qualify its names, then check access against the qualified names.
    methods: checkedMethods(withNamespaces(guarded, options.namespaces), CHECKS),
    admit: admission(methods, rules, access),
    isEnforcing: () => access.mode === 'enforce',
  }
}

/** The access rule of every method on the client port. Only health checks need no credentials. */
export function clientPortRules(view: Pick<MachineView, 'topicById'>): AccessRules {
  return new Map<string, AccessRule>([
    ...messagingRules(),
    ...apacheAdminRules(),
    ...administrationRules(view),
    ...clusterRules(),
    ...ledgerRules(),
    ['/grpc.reflection.v1.ServerReflection/ServerReflectionInfo', { requires: 'user' }],
    ['/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo', { requires: 'user' }],
    ['/grpc.health.v1.Health/Check', { requires: 'open' }],
    ['/grpc.health.v1.Health/Watch', { requires: 'open' }],
  ])
}
