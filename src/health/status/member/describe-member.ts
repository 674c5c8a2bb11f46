/** A member's own state in one answer, for `dledger-cli status` and tests. */
import type { NodeId } from '../../../base/brand.ts'
import { type Problem, type ProblemCode, problemsWith } from '../../../base/health/problems.ts'
import { countText } from '../../../base/text/count-text.ts'
import { shellWord } from '../../../base/text/shell-word.ts'
import type { AuthMode, PeerTlsMode, TlsMode } from '../../../config/config.ts'
import type { JobHealth } from '../../../base/health/job-health.ts'
import type { Clock, Disk } from '../../../base/ports.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import { ALL_GROUPS, NO_LOSSES } from '../../../broker/api/state.ts'
import { NEWEST_LEVEL } from '../../../broker/machine/levels.ts'
import { diskHealthProblems } from '../../../dledger/replication/disk-health.ts'
import { isStandby } from '../../../dledger/membership/known-members.ts'
import type { ScrubState } from '../../../dledger/repair/scrub.ts'
import type { SetAsideCopy } from '../../../dledger/set-aside/copy-list.ts'
import { PROGRAM_VERSION } from '../../../observe/version.ts'
import type {
  DiskForecast,
  LogCondition,
  MemberAddress,
  MemberStatus,
  NameServerFailure,
  RetentionStatus,
} from '../../../rpc/generated/admin-types.ts'
import type { Draft } from '../../../rpc/draft.ts'
import { type MembershipFacts, peerStates } from '../../../admin/peer-states.ts'
import { lastBackupMs } from '../../../admin/last-backup.ts'
import { runbook } from '../../findings/declaration.ts'
import { catalogSummary, type LinkState, recordedGroups } from '../cluster/describe-cluster.ts'
import { directorySize } from './directory-size.ts'
import { siteSwitchState } from '../verdict/interrupted-switch.ts'
import { sentenceFields } from './member-problems.ts'
import { fallbackNotes } from './peer-notes.ts'
import type { Overload } from './overload.ts'
import type { LogStore } from '../../../dledger/log/log-store.ts'
import type { IdentityStore } from '../../../dledger/membership/identity-store.ts'
import type { Rebuilds } from '../../../dledger/tables/rebuilds.ts'
import { overdueStatus } from './overdue-holders.ts'
import { quotaRefusals } from './quota-refusals.ts'

/** How a member serves classic clients. */
export interface ClassicFacts {
  /** The configured address, while `updateBrokerConfig` has replaced it. */
  readonly directAddress?: string
  /** The advertised address of the classic listener. */
  readonly address: string
  /** What routes give as broker id 0 in place of the leader's address, or empty. */
  readonly stableAddress: string
  /** Empty without an alias. */
  readonly aliasAddress: string
  /** The member is stopping and has left the routes. */
  readonly isLeaving: boolean
  readonly connections: number
  /** Whether the member has the floating address. Absent if none is configured. */
  readonly holdsAddress?: boolean | undefined
}

export interface MemberFacts extends MembershipFacts {
  /** Absent unless the member listens for classic clients. */
  readonly classic?: ClassicFacts | undefined
  readonly storage: {
    readonly disk: Disk
    readonly identity: IdentityStore
    readonly log: LogStore
    readonly rebuilds: Rebuilds
  }
  readonly clock: Clock
  readonly startedMono: number
  readonly scrub: ScrubState
  readonly diskForecast?: DiskForecast | undefined
  readonly setAside?: readonly SetAsideCopy[]
  /** Messages that the message index lacks yet. A function, because it visits every queue and only a scrape needs it. */
  readonly indexBehind: () => number
  readonly jobs: readonly JobHealth[]
  readonly links: LinkState
  readonly overload: Overload
  /** A memory limit that is too small, or that has refused sends, in sentences. */
  readonly memoryProblems: readonly string[]
  /** Why a leader refuses all sends for lack of memory. */
  readonly memoryRefusal?: string | undefined
  /** Why this member does not found its group yet, in sentences. */
  readonly foundingProblems: readonly string[]
  /** The code of the log's `refusal`, if it has one. */
  readonly ownRefusalCode?: ProblemCode | undefined
  /** Warnings about the clients. Only the leader has any. */
  readonly clientWarnings: readonly Problem[]
  /** What needs attention but does not affect the verdict. */
  readonly warnings: readonly Problem[]
  readonly nameServerFailures: readonly NameServerFailure[]
  /** The modes that are in effect, which a reload can change. */
  readonly securityModes: {
    readonly peerTlsMode: PeerTlsMode
    readonly clientTlsMode: TlsMode
    readonly authMode: AuthMode
    readonly metricsAuth?: boolean
    readonly revokedKeyCount?: number
    readonly revokedKeysDigest?: string
  }
  /** Notes that do not affect the verdict. Members that report the same sentence are listed together. */
  readonly securityNotes: readonly Problem[]
  readonly firstUser: 'stored' | 'pending' | ''
}

/** `summarize` makes the catalog summary, which only the leader of a joined group reports. */
export function describeMember(
  facts: MemberFacts,
  summarize: typeof catalogSummary = catalogSummary,
): Draft<MemberStatus> {
  const { config, storage, broker, clock } = facts
  const raft = broker.log.status
  const digests = broker.machine.digests()
  const dedupe = broker.dedupeWindow()
  const { descriptorLimit } = facts.overload.connections
  const { freeBytes, totalBytes } = broker.diskGuard.space
  const members = memberAddresses(facts)
  const peers = peerStates(facts)
  const sendRefusal = broker.diskGuard.low
    ? `the leader's disk is nearly full${broker.diskGuard.detail}`
    : (broker.groupSpace.refusal ?? facts.memoryRefusal)
  const backupMs = lastBackupMs(broker.machine)
  const brokerGroups = recordedGroups(facts.links)
  return {
    clusterId: storage.identity.identity.clusterId,
    group: config.group,
    id: config.id,
    role: broker.log.refusal === null ? raft.role : 'refused',
    term: raft.term,
    leaderId: raft.leader,
    lastIndex: raft.lastIndex,
    lastTerm: raft.lastTerm,
    durableIndex: raft.durableIndex,
    commitIndex: raft.commitIndex,
    appliedIndex: broker.machine.appliedIndex,
    digests: [...digests.samples, digests.applied],
    members,
    ...(members.some(({ standby }) => standby) && {
      recoveryPointMsMax: broker.settings.value('standby.recoveryPointMsMax'),
    }),
    ...(members.some(({ site }) => site) && { siteSwitch: siteSwitchState(facts.members.logged, members) }),
    peers,
    uptimeMs: Math.round(clock.mono() - facts.startedMono),
    diskFreeBytes: freeBytes,
    diskTotalBytes: totalBytes,
    ...(facts.diskForecast && { diskForecast: facts.diskForecast }),
    directorySize: directorySize(broker),
    setAside: facts.setAside ?? [],
    logBytes: storage.log.end,
    version: PROGRAM_VERSION,
    processId: process.pid,
    ...sentenceFields({
      problems: problemsOf(facts),
      warnings: [...facts.warnings, ...unaskedTransactions(broker).warnings],
      securityNotes: [
        ...facts.securityNotes,
        ...problemsWith('other', fallbackNotes(facts.securityModes.peerTlsMode, peers)),
      ],
    }),
    dedupeIds: dedupe.ids,
    dedupeWindowMs: dedupe.reachMs,
    dedupeConflicts: dedupe.conflicts,
    memoryBytes: process.memoryUsage.rss(),
    dataFolder: config.dataFolder,
    logTimeMs: broker.now(),
    wallTimeMs: clock.wall(),
    ...(Number.isFinite(descriptorLimit) ? { descriptorLimit } : {}),
    memoryLimitBytes: config.memory?.limitBytes ?? 0,
    diskReserveBytes: config.log.diskReserveBytes,
    ...(broker.log.leading && sendRefusal !== undefined && { sendRefusal }),
    ...(broker.log.commitStallMs > 0 && { commitStallMs: broker.log.commitStallMs }),
    logTimeSkewMs: broker.time.skewMs,
    formatLevel: broker.machine.level,
    formatLevelKnown: NEWEST_LEVEL,
    logCondition: logCondition(facts),
    retention: retentionStatus(broker),
    ...(backupMs === undefined ? {} : { lastBackupMs: backupMs }),
    nameServerFailures: facts.nameServerFailures,
    ...facts.securityModes,
    firstUser: facts.firstUser,
    ...(facts.classic && {
      remotingEndpoint: facts.classic.address,
      remotingStableAddress: facts.classic.stableAddress,
      remotingConnections: facts.classic.connections,
      ...(facts.classic.holdsAddress !== undefined && { holdsFloatingAddress: facts.classic.holdsAddress }),
    }),
    brokerGroups,
    ...(brokerGroups.length > 0 && broker.log.leading ? { catalog: summarize(broker.machine) } : {}),
  }
}

function logCondition({ storage, broker, scrub }: MemberFacts): LogCondition {
  const { found, repaired, open } = storage.log.integrity.damage
  return {
    inDoubt: broker.log.status.doubtTerm !== null,
    damagedRecords: found,
    repairedRecords: repaired,
    openRecords: open,
    scrubPasses: scrub.passes,
    scrubbedBytes: scrub.bytes,
    retainedBytes: storage.log.integrity.bytes,
  }
}

export function memberAddresses({ members }: MemberFacts): MemberAddress[] {
  return members.members.map(({ id, client, peer, role, goal, replaces, site }) => ({
    id,
    clientEndpoint: client,
    peerEndpoint: peer,
    role,
    joining: role === 'learner' && goal === 'voter',
    replaces,
    ...(site ? { site } : {}),
    ...(isStandby({ role, goal }) && { standby: true }),
  }))
}

function problemsOf(facts: MemberFacts): Problem[] {
  const problems: Problem[] = []
  const { failure, loadFailure } = facts.broker.log.retained.checkpoint
  if (loadFailure !== null) {
    problems.push({
      code: 'state-not-loaded',
      text: `the state of this member does not load (${loadFailure}), so it keeps its log and its disk fills: report this defect, and do not delete its log`,
    })
  }
  if (failure !== null) {
    problems.push({
      code: 'checkpoint-failed',
      text: `no checkpoint could be written (${failure}), so this member cannot rebuild its tables from its own log: free space on its disk; it is retried automatically`,
    })
  }
  const { refusal } = facts.broker.log
  problems.push(
    ...(refusal === null
      ? problemsWith('founding', facts.foundingProblems)
      : problemsWith(facts.ownRefusalCode ?? 'other', [refusal])),
  )
  const { rejoinReason } = facts.broker.brokerGroups
  const { open } = facts.storage.log.integrity.damage
  if (open > 0)
    problems.push({
      code: 'log-damaged',
      text: `${countText(open, 'record of the log is', 'records of the log are')} damaged and no other member could supply ${open === 1 ? 'it' : 'them'} yet`,
    })
  if (facts.broker.log.status.doubtTerm !== null) {
    problems.push({
      code: 'vote-in-doubt',
      text: 'the end of the log was damaged or rolled back: its vote counts only where all members vote',
    })
  }
  problems.push(
    ...ownStanding(facts),
    ...problemsWith('rejoin-pending', [rejoinReason]),
    ...problemsWith(
      'subscriptions-behind',
      rejoinReason === undefined ? facts.broker.subscriptionSync.problems() : [],
    ),
    ...facts.clientWarnings,
    ...problemsWith('overloaded', facts.overload.problems()),
    ...problemsWith('memory-limit', facts.memoryProblems),
    ...problemsWith('memory-exhausted', facts.broker.log.leading ? [facts.memoryRefusal] : []),
  )
  const { lagging } = facts.broker.activation
  if (lagging !== null) problems.push({ code: 'upgrade-pending', text: lagging })
  const { parked } = facts.broker.machine.transactionCounts
  if (parked > 0 && facts.broker.log.leading) {
    problems.push({
      code: 'transactions-parked',
      text: `${countText(parked, 'transaction was not ended by its producer', 'transactions were not ended by their producers')}: dledger-cli transaction list --parked`,
    })
  }
  problems.push(
    ...unaskedTransactions(facts.broker).problems,
    ...problemsWith('messages-unreadable', facts.broker.unreadable.problems),
    ...problemsWith('log-time-skewed', facts.broker.time.problems),
  )
  const { isOff, offsetMs } = facts.broker.clocks.state
  if (isOff) {
    problems.push({
      code: 'clock-ignored',
      text: `the clock of this member differs from the majority's by ${offsetMs} ms and is ignored`,
    })
  }
  const { diskHealth } = facts.broker.log
  const diskCode = diskHealth.condition.type === 'slow' ? 'disk-slow' : 'disk-hung'
  problems.push(...diskProblems(facts), ...problemsWith(diskCode, diskHealthProblems(diskHealth)))
  problems.push(...facts.jobs.flatMap(({ problem }) => problem ?? []))
  return problems
}

/** The problems of disk space. A follower reports only its own disk; the leader also reports refused sends and full followers. */
function diskProblems({ broker, members }: MemberFacts): Problem[] {
  const { diskGuard, groupSpace, log } = broker
  if (!log.leading) {
    if (!diskGuard.low) return []
    return [
      {
        code: 'disk-low',
        text: `the disk is nearly full: this member stops replicating before it fills up${diskGuard.detail}`,
      },
    ]
  }
  const problems: Problem[] = []
  if (diskGuard.low)
    problems.push({
      code: 'disk-refuses-sends',
      text: `the disk is nearly full: sends are refused${diskGuard.detail}`,
    })
  if (groupSpace.refusal !== null)
    problems.push({ code: 'disk-refuses-sends', text: `sends are refused: ${groupSpace.refusal}` })
  if (problems.length > 0) {
    problems.push({
      code: 'disk-remedy',
      text: `to free disk space: dledger-cli topic purge, then dledger-cli log compact (${runbook('the-disks-are-full')})`,
    })
  }
  if (groupSpace.isReserveExhausted) {
    problems.push({
      code: 'disk-reserve-exhausted',
      text: 'nothing is received or acknowledged either: the remaining disk space is reserved for retention',
    })
  }
  for (const id of groupSpace.spared) {
    if (members.members.some((member) => member.id === id && isStandby(member))) continue
    problems.push({
      code: 'follower-disk-full',
      memberId: id,
      text: `member ${id} receives no log entries until its disk has free space`,
    })
  }
  return problems
}

/** The problem to report if this member was removed from the group or has not been added yet. */
function ownStanding({ members, config, storage }: MemberFacts): Problem[] {
  const id = config.id as NodeId
  if (members.isRemoved(id))
    return [{ code: 'removed', text: 'this member was removed from the group: stop it permanently' }]
  const isMember = members.members.some((member) => member.id === id)
  if (isMember || storage.identity.identity.members.length > 0) return []
  return [
    {
      code: 'not-added',
      text: 'this member is waiting to be added to the group: dledger-cli member add, or member replace',
    },
  ]
}

const GROUPS_NAMED_MAX = 5

/** Names the consumer groups with the most recent losses, the latest first. */
export function retentionStatus(
  broker: Pick<Broker, 'machine' | 'log' | 'room' | 'retention' | 'time'>,
): RetentionStatus {
  const { machine } = broker
  const { rolledBackTransactions } = broker.retention
  const overdue = broker.log.leading ? overdueStatus(broker) : undefined
  const losses = machine.losses()
  const latestFirst = [...losses].sort(([, one], [, other]) => other.lastAtMs - one.lastAtMs)
  return {
    losses: losses.get(ALL_GROUPS) ?? NO_LOSSES,
    groups: latestFirst.flatMap(([id]) => machine.groupById(id)?.name ?? []).slice(0, GROUPS_NAMED_MAX),
    mqttLost: machine.mqtt.counters.fields.lost,
    mqttLostAtMs: machine.mqtt.counters.fields.lostAt,
    quotaRefusals: broker.log.leading ? quotaRefusals(broker) : [],
    ...(overdue !== undefined && { overdue }),
    ...(rolledBackTransactions > 0 && { rolledBackTransactions }),
  }
}

/** An absent producer is only a warning at first, because a problem fails health checks and stops a rolling upgrade. */
export function unaskedTransactions({
  log,
  transactionChecker,
}: Broker): Record<'problems' | 'warnings', Problem[]> {
  if (!log.leading) return { problems: [], warnings: [] }
  const overdue = new Set(transactionChecker.overdueTopics())
  const waiting = transactionChecker.unaskedTopics().filter((topic) => !overdue.has(topic))
  return { problems: Array.from(overdue, unaskedProblem), warnings: waiting.map(unaskedProblem) }
}

function unaskedProblem(topic: string): Problem {
  return {
    code: 'transactions-unasked',
    topic,
    text: `no producer of topic "${topic}" is there to be asked about its transactions: dledger-cli transaction list --topic ${shellWord(topic)}`,
  }
}
