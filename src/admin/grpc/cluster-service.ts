/** `dledger.v1.Cluster`: the gRPC binding of the administration of broker groups, and its access rules. */
import { onCluster, onEvery, onTopic } from '../../auth/permission.ts'
import { type AccessRules, typedRules } from '../../auth/rule.ts'
import type { ClusterCalls } from '../../rpc/generated/cluster-types.ts'
import type { Method } from '../../rpc/service.ts'
import { typedService } from '../../rpc/typed-service.ts'
import type { GrowthAdmin } from '../growth/growth-admin.ts'

/** The methods for the client port. */
export function clusterMethods(growth: GrowthAdmin): readonly Method[] {
  return typedService<ClusterCalls>('dledger.v1.Cluster', {
    Inventory: (_context, { salt }) => growth.inventory(salt),
    Probe: async (_context, { groups }) => ({ faults: await growth.probe(groups) }),
    Record: async (_context, { groups, dissolve, replace }) => {
      await (dissolve ? growth.dissolve() : growth.record(groups, replace))
      return {}
    },
    List: ({ signal }) => growth.list(signal),
    Sync: ({ signal }, request) => growth.sync(request, signal),
    ExtendTopics: ({ signal }, request) => growth.extend(request, signal),
    Drain: ({ signal }, request) => growth.drain(request, signal),
    Remove: ({ signal }, request) => growth.remove(request, signal),
  })
}

/** A group that joins receives every user's secret, so only a super user changes the groups. */
export function clusterRules(): AccessRules {
  const flags = (request: object): string =>
    Object.entries(request)
      .flatMap(([flag, value]) => (value === true ? [` ${flag}`] : []))
      .join('')
  const group = (request: { readonly group: string }): string =>
    `BrokerGroup:${request.group}${flags(request)}`
  return typedRules<ClusterCalls>('dledger.v1.Cluster', {
    Inventory: { requires: 'superUser' },
    Probe: { requires: 'superUser' },
    Record: {
      requires: 'superUser',
      change: (request) => `BrokerGroup:${request.groups.map(({ name }) => name).join(',')}${flags(request)}`,
    },
    List: { requires: () => [onCluster('List', 'Get')] },
    Sync: { requires: 'superUser', change: (request) => `BrokerGroup:*${flags(request)}` },
    ExtendTopics: {
      requires: ({ all, topics }) => [
        onCluster('Update'),
        ...(all ? [onEvery('Topic', 'Create')] : topics.map((name) => onTopic(name, 'Create'))),
      ],
      change: (request) =>
        `Topic:${request.topics.join(',') || '*'} to BrokerGroup:${request.brokerGroups.join(',') || '*'}${flags(request)}`,
    },
    Drain: { requires: 'superUser', change: group },
    Remove: { requires: 'superUser', change: group },
  })
}
