/** What a member serves on its client port: its services, and what tools ask any gRPC server. */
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

/** The services as health and reflection name them. */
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

/** The calls that a member serves beyond its connection limit. */
export const STATUS_PATHS: ReadonlySet<string> = new Set([
  '/dledger.v1.Admin/DescribeMember',
  '/grpc.health.v1.Health/Check',
])

const CHECKS: CheckOptions = { exempt: new Set([...UNDECODED_PATHS, ...APPEND_PATHS]), reply: apacheRefusal }

export interface ClientPortOptions {
  readonly cluster: GroupCluster
  readonly access: AccessControl
  readonly view: MachineView
  /** The methods of the services. */
  readonly served: readonly Method[]
  readonly namespaces: NamespaceOptions
  /** Receives the methods for forwarded calls, whose names are qualified already. */
  readonly serveForwarded?: (methods: readonly Method[]) => void
}

/** All methods, behind access control. A member is healthy while it takes part in its group and knows who leads. */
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
    // A request is scanned first, then its names are qualified, and then the guard sees them.
    methods: checkedMethods(withNamespaces(guarded, options.namespaces), CHECKS),
    admit: admission(methods, rules, access),
    isEnforcing: () => access.mode === 'enforce',
  }
}

/** The rule of every method on the client port. Only health is open. */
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
