/** Wires the administration of the cluster's broker groups. */
import { readForkTime } from '../../cluster/growth/fork-time.ts'
import { GrowthAdmin } from '../../cluster/growth/growth-admin.ts'
import { type GroupFacts, LeaderSteps } from '../../cluster/growth/leader-steps.ts'
import { probePeerPort } from '../../cluster/growth/peer-probe.ts'
import { watchRemoval } from '../../cluster/growth/removal-watch.ts'
import type { StandbyPosition } from '../../cluster/growth/steps.ts'
import { clusterService } from './cluster-service.ts'
import type { MemberFacts } from '../../health/status/member/describe-member.ts'
import { isStandby } from '../../dledger/membership/known-members.ts'
import { readRestoredStateTime } from '../../dledger/membership/restore-record.ts'
import { SettingsOperations } from '../../broker/api/catalog.ts'
import type { LedgersView } from '../../broker/api/ledger.ts'
import type { Core } from '../../core/core.ts'
import type { Signal } from '../../base/signal.ts'
import { type ClusterLeadership, untilLeadingInCluster } from '../../cluster/growth/cluster-leadership.ts'
import { ChangeSignal } from '../../routing/change-signal.ts'

export interface MemberGrowth {
  readonly service: ReturnType<typeof clusterService>
  /** Watches for this group's removal and for new topics. After `stop`, it may not resolve until the broker closes. */
  run(stop: AbortSignal): Promise<unknown>
}

export function openGrowth(core: Core): MemberGrowth {
  const { broker, facts, ledgers, links, clock } = core
  const logger = core.logger.child({ part: 'groups' })
  const { ownGroup } = links
  const steps = new LeaderSteps({
    view: broker.machine,
    reader: broker.reader,
    kept: broker.retention.kept,
    log: broker.log,
    catalog: core.admin.broker.catalog,
    changes: broker.clusterChanges,
    writePermission: broker.writePermission,
    subscriptions: broker.subscriptionSync,
    progress: broker.placementProgress,
    settings: new SettingsOperations(broker),
    facts: () => groupFacts(facts(), ledgers),
    standbys: () => standbyPositions(core),
    restoredStateMs: () => readRestoredStateTime(core.storage.disk),
    forkTimeMs: (recordedId) => readForkTime(core.storage, core.storage.identity.identity, recordedId),
  })
  const probePeer = (group: string, address: string): Promise<string | undefined> =>
    probePeerPort(group, address, core.process.peerTls())
  const directoryChanges = new ChangeSignal()
  broker.brokerGroups.onChange(() => directoryChanges.notify())
  const leadership: ClusterLeadership = {
    groupCount: () => broker.brokerGroups.groups.size,
    isLeading: () => broker.log.leading,
    directoryChange: (signal) => directoryChanges.next(signal),
    leaderChange: (signal) => links.leaderOf(ownGroup).leaderChange(signal),
  }
  const { isLeading } = leadership
  const untilNeeded = (signal: Signal): Promise<void> => untilLeadingInCluster(leadership, signal)
  const watch = {
    ownGroup,
    directory: broker.brokerGroups,
    isLeading,
    untilNeeded,
    reachability: () => links.reachability(),
    changes: broker.clusterChanges,
    clock,
    logger,
  }
  const admin = new GrowthAdmin({ ownGroup, steps, calls: links.calls, clock, probePeer })
  const forwards = { view: broker.machine, now: () => broker.now(), isLeading, untilNeeded, logger }
  return {
    service: clusterService(admin),
    run: (stop) => Promise.all([watchRemoval(watch, stop), admin.watchForwards(forwards, stop)]),
  }
}

function standbyPositions({ members, broker }: Core): StandbyPosition[] {
  const { peers } = broker.log.status
  return members.members.filter(isStandby).map(({ id, site = '' }) => ({
    site,
    matchIndex: peers.find(({ peer }) => peer === id)?.matchIndex ?? 0,
  }))
}

function groupFacts(
  { config, broker, storage, members, securityModes }: MemberFacts,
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
    isolatesNamespaces: broker.settings.isOn('namespaces.isolate'),
    ledgers: [...ledgers.ledgers()].map(({ name }) => name),
  }
}
