/** Wires the administration of the cluster's broker groups. */
import { GrowthAdmin } from '../admin/growth/growth-admin.ts'
import { type GroupFacts, LeaderSteps } from '../admin/growth/leader-steps.ts'
import { probePeerPort } from '../admin/growth/peer-probe.ts'
import { clusterMethods } from '../admin/grpc/cluster-service.ts'
import type { MemberFacts } from '../admin/status/describe-member.ts'
import type { CatalogAdmin } from '../broker/catalog/catalog-admin.ts'
import type { PeerTls } from '../dledger/peers/index.ts'
import type { LedgersView } from '../ledger-service/machine/view.ts'
import type { GroupLinks } from '../routing/groups/api.ts'
import type { Method } from '../rpc/service.ts'

export interface GrowthOptions {
  readonly facts: () => MemberFacts
  readonly catalog: CatalogAdmin
  readonly ledgers: LedgersView
  readonly links: GroupLinks
  readonly peerTls: () => PeerTls | undefined
}

/** Starts to answer the other groups, and returns the methods of `dledger.v1.Cluster`. */
export function openGrowth({ facts, catalog, ledgers, links, peerTls }: GrowthOptions): readonly Method[] {
  const { broker, clock } = facts()
  const steps = new LeaderSteps({
    view: broker.machine,
    log: broker.ledger,
    catalog,
    changes: broker.clusterChanges,
    progress: broker.placementProgress,
    facts: () => groupFacts(facts(), ledgers),
  })
  const probePeer = (group: string, address: string): Promise<string | undefined> =>
    probePeerPort(group, address, peerTls())
  return clusterMethods(new GrowthAdmin({ ownGroup: links.ownGroup, steps, links, clock, probePeer }))
}

function groupFacts(
  { config, storage, members, securityModes }: MemberFacts,
  ledgers: LedgersView,
): GroupFacts {
  return {
    own: {
      name: config.group,
      clusterId: storage.identity.identity.clusterId,
      members: members.members.map(({ id, peer, client }) => ({ id, peer, client })),
    },
    cluster: config.cluster,
    authMode: securityModes.authMode,
    peerTlsMode: securityModes.peerTlsMode,
    isolatesNamespaces: config.namespaces.isolate,
    ledgers: [...ledgers.ledgers()].map(({ name }) => name),
  }
}
