/** What a member serves on its client port: its services, and what tools ask any gRPC server. */
import { type NamespaceOptions, withNamespaces } from '../proxy/namespace/namespaces.ts'
import { healthMethods } from '../rpc/health.ts'
import { reflectionMethods } from '../rpc/reflection/reflection.ts'
import type { Method } from '../rpc/service.ts'
import type { GroupCluster } from '../routing/group-cluster.ts'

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
  'grpc.health.v1.Health',
] as const

/** The calls that a member serves beyond its connection limit. */
export const STATUS_PATHS: ReadonlySet<string> = new Set([
  '/dledger.v1.Admin/DescribeMember',
  '/grpc.health.v1.Health/Check',
])

export interface ClientPortOptions {
  readonly cluster: GroupCluster
  /** The methods of the services. */
  readonly served: readonly Method[]
  readonly namespaces: NamespaceOptions
}

/** All methods. A member is healthy while it takes part in its group and knows who leads. */
export function clientPortMethods({ cluster, namespaces, served }: ClientPortOptions): readonly Method[] {
  const health = healthMethods({
    services: SERVICES,
    isServing: () => ['here', 'elsewhere'].includes(cluster.leaderPlace()),
    changed: (signal) => cluster.leaderChange(signal),
  })
  return withNamespaces([...served, ...health, ...reflectionMethods(SERVICES)], namespaces)
}
