/** A member's own metrics, with the prefix `rocketmq_dledger_`. */
import { droppedLogLines } from '../../../observe/logger.ts'
import { logIndex } from '../../../base/brand.ts'
import type { Counter } from '../../../base/health/metrics.ts'
import { ALL_GROUPS, NO_LOSSES } from '../../../broker/api/state.ts'
import type { Family, Sample } from '../../../observe/prometheus.ts'
import { backupWarnings, lastBackupMs } from '../../../admin/last-backup.ts'
import { clusterFamilies } from '../cluster/describe-cluster.ts'
import { peerStates } from '../../../admin/peer-states.ts'
import { type MemberFacts, memberAddresses } from './describe-member.ts'
import { directoryMetrics } from './directory-size.ts'
import { standbySites } from '../verdict/standby-verdict.ts'
import { overdueStatus } from './overdue-holders.ts'

const ROLES: Readonly<Record<string, number>> = { preCandidate: 1, candidate: 1, follower: 2, leader: 3 }
const PREFIX = 'rocketmq_dledger_'

export function memberMetrics(facts: MemberFacts): readonly Family[] {
  return [
    ...raftGauges(facts),
    ...peerGauges(facts),
    ...standbyGauges(facts),
    ...clusterFamilies(facts.links, facts.broker.brokerGroups.rejoinReason !== undefined),
    ...logFamilies(facts),
    ...queueGauges(facts),
    ...conditionFamilies(facts),
    ...jobFamilies(facts),
    ...timeFamilies(facts),
    ...repeatFamilies(facts),
    ...consumeFamilies(facts),
    backupAge(facts),
    backupOverdue(facts),
    setAsideBytes(facts),
    ...directoryMetrics(facts.broker),
    ...facts.overload.metrics(),
    ...processGauges(facts),
  ]
}

function raftGauges({ broker, storage }: MemberFacts): readonly Family[] {
  const raft = broker.log.status
  const role = broker.log.refusal === null ? (ROLES[raft.role] ?? 0) : 0
  return [
    gauge('role', 'The role of this member: 0 refused, 1 candidate, 2 follower, 3 leader.', role),
    gauge('has_leader', 'Whether this member knows a leader.', raft.leader === 0 ? 0 : 1),
    gauge('term', 'The current term.', raft.term),
    gauge('last_index', 'The last entry in the log.', raft.lastIndex),
    gauge('durable_index', 'The last entry that is durable on this member.', raft.durableIndex),
    gauge('commit_index', 'The last entry that is known to be committed.', raft.commitIndex),
    gauge('applied_index', 'The last entry that was applied.', broker.machine.appliedIndex),
    gauge('log_bytes', 'The end position of the log.', storage.log.end),
  ]
}

function peerGauges({ broker, config }: MemberFacts): readonly Family[] {
  const { peers, lastIndex } = broker.log.status
  const samples = (value: (peer: (typeof peers)[number]) => number) =>
    peers.map((peer) => ({ labels: { peer: String(peer.peer) }, value: value(peer) }))
  return [
    gauge(
      'peer_match_index',
      'The last entry that a peer is known to hold. On a leader only.',
      samples((peer) => peer.matchIndex),
    ),
    gauge(
      'peer_lag_entries',
      'How many entries a peer is behind the log of this leader.',
      samples((peer) => lastIndex - peer.matchIndex),
    ),
    gauge(
      'peer_inflight_bytes',
      'Bytes sent to a peer that it has not confirmed.',
      samples((peer) => peer.inflightBytes),
    ),
    gauge(
      'peer_last_contact_milliseconds',
      'How long a peer has not answered this leader.',
      samples((peer) => peer.silentTicks * config.raft.tickMs),
    ),
  ]
}

function standbyGauges(facts: MemberFacts): readonly Family[] {
  const { log, settings } = facts.broker
  const listed = memberAddresses(facts)
  const flagOf = (member: number): number =>
    Number(listed.some(({ id, standby }) => id === member && standby))
  const objective = settings.value('standby.recoveryPointMsMax') / 1000
  const points = (log.leading ? standbySites(listed, peerStates(facts)) : []).map(
    ({ name, recoveryPointMs = Infinity }) => ({
      labels: { standby_site: name },
      value: recoveryPointMs / 1000,
    }),
  )
  return [
    gauge('standby', 'Whether this member is a standby.', flagOf(facts.config.id)),
    gauge(
      'peer_standby',
      'Whether a peer of this leader is a standby.',
      log.status.peers.map(({ peer }) => ({ labels: { peer: String(peer) }, value: flagOf(peer) })),
    ),
    gauge(
      'recovery_point_seconds',
      'The age of the oldest command that a standby site lacks; +Inf if unknown. On a leader only.',
      points,
    ),
    gauge('recovery_point_objective_seconds', 'The setting standby.recoveryPointMsMax.', objective),
    gauge(
      'recovery_point_exceeded',
      '1 on a leader while a recovery point is unknown or above the objective.',
      Number(points.some(({ value }) => value > objective)),
    ),
  ]
}

function logFamilies({ broker }: MemberFacts): readonly Family[] {
  const { metrics, diskHealth } = broker.log
  const timed = (name: string, help: string, value: (typeof metrics)['appendMs']): Family => ({
    type: 'histogram',
    name: `${PREFIX}${name}_latency_milliseconds`,
    help,
    samples: [{ value }],
  })
  return [
    timed('append', 'Time from creating an entry to answering its commands.', metrics.appendMs),
    timed('fsync', 'Duration of a log write, including its fdatasync.', metrics.syncMs),
    gauge('disk_slow', 'Whether the disk is slow or hung.', diskHealth.condition.type === 'healthy' ? 0 : 1),
    gauge(
      'disk_write_pending_milliseconds',
      'The age of the outstanding durable write.',
      diskHealth.pendingMs,
    ),
    timed('quorum_ack', 'Time from creating an entry until it is durable on a majority.', metrics.quorumMs),
    timed('apply', 'Time from committing an entry until it is applied.', metrics.applyMs),
    counter('entries_total', 'Entries that this member proposed as leader.', metrics.entriesCreated.value),
    counter('written_bytes_total', 'Bytes written to the log.', metrics.bytesWritten.value),
    counter('leader_changes_total', 'How often this member saw a new leader.', metrics.leaderChanges.value),
    counter('elections_total', 'Elections that this member began, and those that it won.', [
      { labels: { result: 'begun' }, value: metrics.electionsBegun },
      { labels: { result: 'won' }, value: metrics.electionsWon },
    ]),
    counter('rejected_appends_total', 'Rejected commands, by reason.', [
      { labels: { reason: 'overload' }, value: metrics.refusedBusy },
      { labels: { reason: 'not_leader' }, value: metrics.refusedNotLeader },
    ]),
  ]
}

/** The gauges of the write pipeline, from queued commands to uncommitted bytes. */
function queueGauges({ broker, storage }: MemberFacts): readonly Family[] {
  const { metrics, status } = broker.log
  const { waitingCount, waitingBytes, appendedBytes } = metrics.queue
  // After a snapshot was received, the commit index is ahead of the log that is still open.
  const committed = logIndex(Math.min(status.commitIndex, storage.log.lastIndex))
  const uncommitted = storage.log.start.bytesFrom(storage.log.start.endOf(committed))
  return [
    gauge('waiting_commands', 'Commands queued for the next log entry.', waitingCount),
    gauge('waiting_bytes', 'Their bytes.', waitingBytes),
    gauge('unanswered_bytes', 'Bytes of appended commands that are not yet answered.', appendedBytes),
    gauge('uncommitted_bytes', 'Bytes of the log that are not known to be committed.', uncommitted),
  ]
}

function conditionFamilies({ storage, broker, scrub }: MemberFacts): readonly Family[] {
  const { found, repaired, open } = storage.log.integrity.damage
  const inDoubt = broker.log.status.doubtTerm === null ? 0 : 1
  return [
    gauge('in_doubt', 'Whether this member may lack what it acknowledged: its vote counts less.', inDoubt),
    counter('damaged_records_total', 'Records that were found damaged on the disk.', found),
    counter('repaired_records_total', 'Repairs of damaged records from other members.', repaired),
    gauge('open_records', 'Damaged records that no other member could supply yet.', open),
    counter('table_rebuilds_total', 'Rebuilds of damaged or missing tables.', storage.rebuilds.tableCount),
    counter('index_rebuilds_total', 'Rebuilds of a damaged message index.', storage.rebuilds.indexCount),
    gauge(
      'checkpoint_index',
      'The entry of the checkpoint of the tables, 0 without one.',
      broker.log.retained.checkpoint.index,
    ),
    counter('scrub_passes_total', 'Completed background scrubs of the log.', scrub.passes),
    gauge('scrubbed_bytes', 'Progress of the current log scrub.', scrub.bytes),
  ]
}

/** The label is not `job`, which Prometheus sets on every series that it scrapes. */
function jobFamilies({ jobs }: MemberFacts): readonly Family[] {
  const samples = (value: (job: (typeof jobs)[number]) => number) =>
    jobs.map((job) => ({ labels: { job_name: job.name }, value: value(job) }))
  return [
    gauge(
      'job_failing',
      'Whether a background job keeps failing.',
      samples(({ problem }) => (problem === undefined ? 0 : 1)),
    ),
    counter(
      'job_failures_total',
      'Failed runs of a background job.',
      samples(({ failuresTotal }) => failuresTotal),
    ),
  ]
}

function timeFamilies({ broker, clock }: MemberFacts): readonly Family[] {
  const { machine, clocks, timerMetrics } = broker
  const transactions = machine.transactionCounts
  const { agreed, offsetMs, isOff } = clocks.state
  const behind = broker.log.leading ? Math.max(0, clock.wall() - offsetMs - broker.now()) : 0
  return [
    gauge('clocks_agree', 'Whether the clocks of a majority of the members agree.', agreed ? 1 : 0),
    gauge('clock_offset_milliseconds', "This member's clock minus the majority's time.", offsetMs),
    gauge('clock_off', "Whether this member's clock is ignored.", isOff ? 1 : 0),
    gauge(
      'log_time_behind_milliseconds',
      'How far log time lags the current time. 0 except on a leader.',
      behind,
    ),
    gauge(
      'log_time_skew_milliseconds',
      "Log time minus the majority's time. On a leader only.",
      broker.time.skewMs,
    ),
    counter('log_time_set_back_milliseconds_total', 'How far log time was set back.', machine.setBackMs),
    counter('scan_work_units_total', 'Work of filters, searches and listings.', broker.scheduler.unitsTotal),
    gauge('scan_turn_units_max', 'The most scan work in one event loop turn.', broker.scheduler.turnUnitsMax),
    gauge('scans_waiting', 'Scans that wait for a later event loop turn.', broker.scheduler.waitingCount),
    gauge('transactions_open', 'Open transactions, including parked ones.', transactions.open),
    gauge('transactions_parked', 'Open transactions that reached the check limit.', transactions.parked),
    gauge('transactions_open_bytes', 'Bytes of the half messages of open transactions.', transactions.bytes),
    gauge('timers_pending', 'Delayed messages that are not yet delivered.', machine.timers.count),
    gauge('timers_pending_bytes', 'Log bytes of pending delayed messages.', machine.timers.bytes),
    counter('timers_fired_total', 'Delayed messages that this leader released.', timerMetrics.fired.value),
    counter('timers_recalled_total', 'Delayed messages that were recalled.', timerMetrics.recalled.value),
    {
      type: 'histogram',
      name: `${PREFIX}timer_lateness_milliseconds`,
      help: 'Time from when a delayed message is due until it is enqueued.',
      samples: [{ value: timerMetrics.latenessMs }],
    },
  ]
}

function repeatFamilies({ broker }: MemberFacts): readonly Family[] {
  const { ids, reachMs, conflicts } = broker.dedupeWindow()
  return [
    gauge('dedupe_window_milliseconds', 'The time span of the deduplication window.', reachMs),
    gauge('dedupe_messages', 'Messages in the deduplication window.', ids),
    counter('dedupe_conflicts_total', 'Messages that reused a message id with a different body.', conflicts),
    counter(
      'dedupe_repeats_total',
      'Sends that were acknowledged and not stored, because they repeated a stored message.',
      Object.entries(broker.repeats.counts).map(([protocol, value]) => ({
        labels: { protocol },
        value,
      })),
    ),
  ]
}

function consumeFamilies({ broker }: MemberFacts): readonly Family[] {
  const passed = broker.queueReads.passedMessages
  const losses = broker.machine.losses().get(ALL_GROUPS) ?? NO_LOSSES
  return [
    gauge('in_flight_messages', 'Messages in flight or waiting for a retry.', broker.machine.inFlightInAll),
    gauge(
      'missed_messages',
      'Messages that retention deleted before delivery to a group.',
      broker.machine.missedInAll,
    ),
    counter(
      'purged_messages_total',
      'Messages that topic purges deleted.',
      broker.retention.purge.purgedMessages,
    ),
    counter(
      'unreadable_messages_total',
      'Messages that were skipped because their bytes were deleted before they expired.',
      broker.unreadable.count,
    ),
    counter('retention_lost_messages_total', 'Messages that retention removed before they were consumed.', [
      { labels: { kind: 'undelivered' }, value: losses.undelivered },
      { labels: { kind: 'unacknowledged' }, value: losses.unacknowledged },
      { labels: { kind: 'dead_letter' }, value: losses.deadLetters },
      { labels: { kind: 'mqtt' }, value: broker.machine.mqtt.counters.fields.lost },
    ]),
    counter(
      'retention_rolled_back_transactions_total',
      'Parked transactions that retention rolled back.',
      broker.retention.rolledBackTransactions,
    ),
    gauge(
      'overdue_bytes',
      'Log bytes of the messages that are past their retention, and stay for a holder. 0 except on a leader.',
      broker.log.leading ? (overdueStatus(broker)?.bytes ?? 0) : 0,
    ),
    counter(
      'expired_messages_total',
      'Messages whose time to live expired before delivery.',
      broker.traffic.expiredMessages,
    ),
    counter(
      'pulls_passed_messages_total',
      'Messages that pulls requested after retention deleted them.',
      passed,
    ),
  ]
}

function backupAge({ broker, clock }: MemberFacts): Family {
  const savedAtMs = lastBackupMs(broker.machine)
  return gauge(
    'backup_age_seconds',
    "The age of the group's last recorded backup; -1 if there is none.",
    savedAtMs === undefined ? -1 : Math.max(0, clock.wall() - savedAtMs) / 1000,
  )
}

function setAsideBytes({ setAside = [] }: MemberFacts): Family {
  const bytes = setAside.reduce((sum, copy) => sum + copy.bytes, 0)
  return gauge('set_aside_bytes', 'The size of the set-aside data in the data directory.', bytes)
}

function backupOverdue({ broker, clock }: MemberFacts): Family {
  return gauge(
    'backup_overdue',
    "1 if the group's last backup is older than backup.ageHoursMax, or if that is set and there is none.",
    backupWarnings(broker, clock.wall()).length,
  )
}

function processGauges({ broker, clock, startedMono, indexBehind }: MemberFacts): readonly Family[] {
  const { freeBytes, totalBytes } = broker.diskGuard.space
  const byDirectory = (field: 'freeBytes' | 'totalBytes'): Sample<number>[] =>
    broker.diskGuard.fileSystems.map((one) => ({ labels: { directory: one.folders[0] }, value: one[field] }))
  return [
    gauge('index_behind_messages', 'Messages that are not yet in the message index.', indexBehind()),
    gauge('disk_free_bytes', 'Free space on the fullest disk of the data directory.', freeBytes),
    gauge('disk_total_bytes', 'The size of the fullest disk of the data directory.', totalBytes),
    gauge(
      'file_system_free_bytes',
      'Free space on each disk of the data directory.',
      byDirectory('freeBytes'),
    ),
    gauge(
      'file_system_total_bytes',
      'The size of each disk of the data directory.',
      byDirectory('totalBytes'),
    ),
    counter(
      'log_lines_dropped_total',
      'Log and audit lines that a blocked output has lost.',
      droppedLogLines(),
    ),
    gauge('uptime_seconds', 'Uptime of this process.', (clock.mono() - startedMono) / 1000),
    {
      type: 'gauge',
      name: 'process_resident_memory_bytes',
      help: 'Resident memory of the process.',
      samples: [{ value: process.memoryUsage.rss() }],
    },
  ]
}

function gauge(name: string, help: string, value: number | readonly Sample<number>[]): Family {
  const samples = typeof value === 'number' ? [{ value }] : value
  return { type: 'gauge', name: `${PREFIX}${name}`, help, samples }
}

function counter(name: string, help: string, value: number | readonly Sample<Counter | number>[]): Family {
  const samples = typeof value === 'number' ? [{ value }] : value
  return { type: 'counter', name: `${PREFIX}${name}`, help, samples }
}
