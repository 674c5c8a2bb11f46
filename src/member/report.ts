/** What an open member reports about itself: its status facts, its metrics page and its readiness. */
import { backupWarnings } from '../admin/last-backup.ts'
import { problemsWith } from '../base/health/problems.ts'
import { writePermissionWarnings } from '../broker/api/cluster.ts'
import { budgetWarnings } from '../broker/api/lifecycle.ts'
import { MetricsPage } from '../health/metrics/metrics-page.ts'
import type { MemberFacts } from '../health/status/member/describe-member.ts'
import { sizeLimitWarnings } from '../health/status/member/directory-size.ts'
import { idleBacklogWarnings } from '../health/status/member/idle-backlogs.ts'
import { memberMetrics } from '../health/status/member/member-metrics.ts'
import { overdueWarnings } from '../health/status/member/overdue-holders.ts'
import { peerPortBypassNotes } from '../health/status/member/peer-notes.ts'
import { quotaMetrics, quotaWarnings } from '../core/quotas/quota-reports.ts'
import { unreadyReason } from '../routing/readiness.ts'
import { logOutputWarnings } from '../observe/logger.ts'
import type { MemberParts } from './assemble.ts'
import { standbyNotice } from '../routing/standby-clients.ts'
import { filterWarnings } from '../health/status/member/filter-waits.ts'

export function memberFacts(parts: MemberParts): MemberFacts {
  const { storage, broker, link, tls, access, queries, scrub } = parts
  const frontEnds = parts.frontEnds.facts()
  return {
    config: parts.currentConfig,
    storage,
    broker,
    clock: parts.clock,
    startedMono: parts.startedMono,
    classic: frontEnds.classic,
    scrub: scrub.state,
    diskForecast: parts.forecaster.forecast,
    setAside: parts.setAside.copies,
    indexBehind: () => queries.index.behind,
    jobs: [
      ...broker.jobs,
      broker.log.retained.checkpoint.writeHealth,
      broker.log.retained.checkpoint.scrubHealth,
      scrub.health,
      storage.log.indexer.health,
      ...frontEnds.jobs,
      queries.index.health,
    ],
    connected: (peer) => link.transport.connected(peer, 'raft'),
    members: parts.members,
    behindMs: (standby) => parts.recoveryPoint.behindMs(standby),
    links: parts.links,
    overload: parts.overload,
    refusalOf: (peer, isConnected) => parts.connections.refusalOf(peer, isConnected),
    ownRefusalCode: parts.rollbacks.hasDiverged ? 'history-diverged' : parts.connections.ownRefusalCode,
    memoryRefusal: parts.memoryLimit.group.exhaustion()?.message,
    memoryProblems: parts.memoryLimit.problems(),
    foundingProblems: parts.founding.problems(),
    clientWarnings: parts.admin.clients.warnings,
    warnings: [
      ...parts.rollbacks.warnings(),
      ...problemsWith('messages-unreadable', broker.unreadable.warnings),
      ...problemsWith('memory-budget', budgetWarnings(broker.machine)),
      ...problemsWith('disk-forecast', parts.forecaster.warnings()),
      ...problemsWith('log-output', logOutputWarnings()),
      ...problemsWith('size-limit', sizeLimitWarnings(broker)),
      ...problemsWith('defect', parts.monitoring.defects.warnings()),
      ...problemsWith('quota', quotaWarnings(parts.quotas, access.mode !== 'off')),
      ...problemsWith('count-limit', parts.countLimits.warnings(broker.log.leading)),
      // The time of the last backup and the permissions are replicated, so one member reports them.
      ...(broker.log.leading
        ? [
            ...problemsWith('backup', backupWarnings(broker, parts.clock.wall())),
            ...problemsWith('write-permission', writePermissionWarnings(broker.machine)),
            ...idleBacklogWarnings(broker),
            ...overdueWarnings(broker),
            ...filterWarnings(broker),
          ]
        : []),
    ],
    nameServerFailures: parts.nameServerFailures.current,
    securityModes: {
      peerTlsMode: tls.peers.mode,
      clientTlsMode: tls.mode,
      authMode: access.mode,
      metricsAuth: access.mode === 'enforce',
      ...tls.revocations.report,
    },
    peerTls: link.transport,
    peerLinks: link.transport.links,
    firstUser: parts.memberAccess.firstUser,
    securityNotes: [
      ...problemsWith('other', [
        ...parts.memberAccess.notes(),
        ...tls.certificates.warnings,
        ...tls.revocations.warnings,
        ...peerPortBypassNotes(tls.peers.mode, access.mode),
        ...hiddenPeerPortNotes(parts),
        ...parts.trustedNetworks.notes,
        ...parts.nameServers.securityNotes,
      ]),
      ...frontEnds.securityNotes,
    ],
  }
}

/** A member that was alone at its start learns only from its log that it has joined a cluster, or that its group has grown. */
function hiddenPeerPortNotes({ config, members, broker }: MemberParts): string[] {
  const isAlone = members.members.length <= 1 && broker.machine.brokerGroups.groups.size <= 1
  if (config.hidesPeerPort !== true || isAlone) return []
  return [
    'other hosts cannot reach the peer port, which is on loopback: set trustedNetworks or "peerTls.mode: required", and restart',
  ]
}

export function metricsPage(parts: MemberParts): MetricsPage {
  const { config, broker, storage, requests, activity, clock } = parts
  return new MetricsPage({
    identity: config,
    broker,
    log: storage.log,
    requests,
    clients: () => parts.admin.clients.connectedHere(),
    ownFamilies: () => [
      ...memberMetrics(parts.facts()),
      ...parts.memoryLimit.metrics(),
      ...parts.monitoring.defects.metrics(),
      ...parts.countLimits.metrics(),
      ...parts.deliveries.metrics(),
      ...quotaMetrics(parts.quotas, parts.quotaExchange.lastRound),
      ...parts.forecaster.metrics(),
      ...parts.tls.metrics(),
      ...parts.memberAccess.metrics(),
      ...parts.frontEnds.metrics(),
    ],
    activity,
    clock,
  })
}

/** The reason why the member cannot serve clients, or `undefined` if it can. */
export function unready({ ownId, broker, cluster, access, link }: MemberParts): string | undefined {
  const { members } = link.members
  return (
    unreadyReason({
      place: cluster.leaderPlace(),
      refusal: broker.log.refusal,
      isReceivingSnapshot: broker.log.snapshots.progress !== undefined,
      hasBadLink: hasBadLinkToLeader({ cluster, link }),
      hasOutdatedUsers: access.isBehind,
      isMember: members.some(({ id }) => id === ownId),
      unreachable: members.filter(({ id }) => id !== ownId && !link.transport.connected(id, 'raft')),
    }) ?? standbyNotice(members, ownId)
  )
}

/** Whether this member's link to the leader is impaired, while the links of a majority are much better. */
export function hasBadLinkToLeader({ cluster, link }: Pick<MemberParts, 'cluster' | 'link'>): boolean {
  const leader = cluster.leaderId()
  return leader !== 0 && link.transport.links.isBlamedBy(leader)
}

/** Whether the connected voters other than this member are a majority. */
export function hasSuccessors({ ownId, link }: MemberParts): boolean {
  const voters = link.members.members.filter(({ role }) => role !== 'learner')
  const others = voters.filter(({ id }) => id !== ownId && link.transport.connected(id, 'raft'))
  return 2 * others.length > voters.length
}
