/** Wires the administration of the cluster's broker groups. */
import { GrowthAdmin } from '../growth/growth-admin.ts'
import { type GroupFacts, LeaderSteps } from '../growth/leader-steps.ts'
import { probePeerPort } from '../growth/peer-probe.ts'
import { watchRemoval } from '../growth/removal-watch.ts'
import { clusterMethods } from './cluster-service.ts'
import type { MemberFacts } from '../status/describe-member.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { Broker } from '../../broker/broker.ts'
import type { CatalogAdmin } from '../../broker/catalog/catalog-admin.ts'
import { readRestoredStateTime } from '../../dledger/membership/restore-record.ts'
import type { PeerTls } from '../../dledger/peers/index.ts'
import type { LedgersView } from '../../broker/machine/ledger/view.ts'
import type { Links } from '../../routing/groups/links.ts'
import type { Method } from '../../rpc/service.ts'

export interface GrowthOptions {
  readonly broker: Broker
  readonly clock: Clock
  readonly facts: () => MemberFacts
  readonly catalog: CatalogAdmin
  readonly ledgers: LedgersView
  readonly links: Links
  readonly logger: Logger
  readonly peerTls: () => PeerTls | undefined
}

export interface MemberGrowth {
  /** The methods of `dledger.v1.Cluster`. */
  readonly methods: readonly Method[]
  /** Resolves after `stop` has aborted, possibly only once the broker has closed. */
  readonly stopped: Promise<void>
}

/** Starts serving the other broker groups, and watches for this group's removal and for new topics. */
export function openGrowth(options: GrowthOptions, stop: AbortSignal): MemberGrowth {
  const { broker, facts, catalog, ledgers, links, peerTls, clock, logger } = options
  const { ownGroup } = links
  const steps = new LeaderSteps({
    view: broker.machine,
    log: broker.log,
    catalog,
    changes: broker.clusterChanges,
    progress: broker.placementProgress,
    facts: () => groupFacts(facts(), ledgers),
    restoredStateMs: () => readRestoredStateTime(facts().storage.disk),
  })
  const probePeer = (group: string, address: string): Promise<string | undefined> =>
    probePeerPort(group, address, peerTls())
  const watch = {
    ownGroup,
    directory: broker.brokerGroups,
    isLeading: () => broker.log.leading,
    reachability: () => links.reachability(),
    changes: broker.clusterChanges,
    clock,
    logger,
  }
  const admin = new GrowthAdmin({ ownGroup, steps, links, clock, probePeer })
  const forwards = { view: broker.machine, now: () => broker.now(), isLeading: watch.isLeading, logger }
  return {
    methods: clusterMethods(admin),
    stopped: Promise.all([watchRemoval(watch, stop), admin.watchForwards(forwards, stop)]).then(
      () => undefined,
    ),
  }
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
