/**
 * One member of a broker group: the replicated log, its state machine and the leader's jobs. It depends only on ports,
 * so the simulator runs it unchanged.
 */
import type { Millis, NodeId } from '../base/brand.ts'
import { CONFIG_DEFAULTS } from '../config/config.ts'
import type { BrokerError } from '../base/errors.ts'
import type { JobHealth } from '../base/health/job-health.ts'
import type { Clock, Disk, Kv, Logger } from '../base/ports.ts'
import { clockWithDeferredTimers } from '../base/deferred-timers.ts'
import { clockInTurns, Turns } from '../base/turns.ts'
import { Scheduler } from '../base/scheduler.ts'
import { paddedToBlock } from '../dledger/log/block-padding.ts'
import { DLedgerServer, type RaftCore, type RoleChange } from '../dledger/server.ts'
import type { LoggedMembers } from '../dledger/membership/known-members.ts'
import type { LogStore } from '../dledger/log/log-store.ts'
import type { MetaStore } from '../dledger/log/files/meta-store.ts'
import type { RaftLink } from '../dledger/replication/peer-sender.ts'
import type { EncodedCommand } from '../dledger/replication/proposals.ts'
import { type FirstUser, UserMaintenance } from './access/user-maintenance.ts'
import { UserWatch } from './access/user-watch.ts'
import { Activation, type PeerLevels } from './activation.ts'
import { AmqpLeader } from './amqp/amqp-leader.ts'
import { amqpMaintenanceJob } from './amqp/amqp-maintenance.ts'
import { amqpReads } from './amqp/amqp-reads.ts'
import type { AmqpStore } from './amqp/amqp-store.ts'
import type { May } from './amqp/destinations.ts'
import { DeliveryMask } from './consume/delivery-mask.ts'
import { RecentResets } from './classic/recent-resets.ts'
import { Arrivals } from './consume/arrivals.ts'
import { BulkDriver } from './bulk-driver.ts'
import { ClockMonitor, type PeerClocks } from './clock/clock-monitor.ts'
import type { SnapshotOptions } from '../dledger/snapshot/snapshot-transfer.ts'
import { ClientLiveness } from './consume/client-liveness.ts'
import { DeadLetters } from './consume/dead-letter-operations.ts'
import { DeadlineDriver } from './consume/deadline-driver.ts'
import { Deduplicator } from './dedupe/deduplicator.ts'
import { DroppedRepeats } from './dedupe/dropped-repeats.ts'
import { windowExpiryJob } from './dedupe/window-expiry.ts'
import { Jobs } from './jobs.ts'
import { ChangeJournal } from './lease/change-journal.ts'
import type { MemoryAdmission } from './lease/home-leader.ts'
import { MessageRecall } from './timer/recall.ts'
import { checkpointSpareBytes, DiskGuard } from './retention/disk-guard.ts'
import { Forwarder } from './forward/forwarder.ts'
import { ClusterChanges } from './groups/cluster-changes.ts'
import { DirectoryWatch } from './groups/directory-watch.ts'
import { PlacementProgress } from './groups/placement-progress.ts'
import { WritePermission } from './groups/write-permission.ts'
import { floorLearnerJob } from './retention/floor-learner.ts'
import { type DiskSpace, GroupDiskSpace, type PeerSpaces } from './retention/group-disk-space.ts'
import { GroupReclaimer } from './catalog/group-reclaimer.ts'
import { NameResolver } from './catalog/name-resolver.ts'
import { LeaderClock } from './clock/leader-clock.ts'
import { RetainedBudget } from './retention/retained-budget.ts'
import { LiteCleanup } from './lite/lite-cleanup.ts'
import { LiteOperations } from './lite/lite-operations.ts'
import { type BrokerMachine, isMessageTraffic, isOfPart, sentCount } from './machine/index.ts'
import type { Reply } from './machine/commands.ts'
import { isAddressedSend, sentTopicId } from './machine/dedupe/send-command.ts'
import { OPERATIONS_LEVEL, RESOURCES_LEVEL } from './machine/levels.ts'
import type { DedupeWindow, LiteTaken } from './machine/view.ts'
import { catalogRefusal } from './memory-budgets.ts'
import { MessageReader } from './queue/message-reader.ts'
import { UnreadableMessages } from './queue/unreadable-messages.ts'
import { QueueReads } from './consume/offset-operations.ts'
import { OffsetReset } from './consume/offset-reset.ts'
import { Operations } from './operations.ts'
import { Receivers } from './consume/receivers.ts'
import { readBarrier } from './replicated-log.ts'
import { Retention } from './retention/retention.ts'
import { RetentionGrace } from './retention/retention-grace.ts'
import { TimerDriver } from './timer/timer-driver.ts'
import { TimerMetrics } from './timer/timer-metrics.ts'
import { type CheckRelay, TransactionChecker } from './transaction/transaction-checker.ts'
import { TransactionMover } from './transaction/transaction-mover.ts'
import { CreationTimes } from './traffic/creation-times.ts'
import { Traffic } from './traffic/traffic.ts'
import { Usage } from './usage/usage.ts'
import { ClassicBroker } from './classic/classic-broker.ts'
import { GroupProtocols } from './classic/group-protocols.ts'
import { readRestorePoint } from './classic/restore-point.ts'
import { exitedHoldersJob, type ExitedHoldersOptions } from './lease/exited-holders.ts'
import type { IsBarred } from './retention/keepers.ts'
import { Leases } from './lease/leases.ts'
import { MqttLeader } from './mqtt/mqtt-leader.ts'
import { mqttMaintenanceJob } from './mqtt/mqtt-maintenance.ts'
import { mqttReads } from './mqtt/mqtt-reads.ts'
import type { MqttStore } from './mqtt/mqtt-store.ts'
import { type GroupConfig, GroupSettings } from './settings/group-settings.ts'
import { Matcher } from './filter/matcher.ts'

export interface BrokerOptions {
  readonly id: NodeId
  /** Distinguishes a restored or recovered group from the one that its group directory records. */
  readonly clusterId?: string | undefined
  readonly raft: RaftCore
  readonly log: LogStore
  readonly meta: MetaStore
  readonly kv: Kv
  readonly machine: BrokerMachine
  readonly link: RaftLink
  readonly disk: Disk
  readonly clock: Clock
  readonly logger: Logger
  readonly tickMs: number
  /** What is in effect until the log sets a key. */
  readonly configured: GroupConfig
  /** Shortens the time after which an abandoned consumer group is reclaimed. */
  readonly groupIdleMs?: number | undefined
  /** The last index of the backup from which the group was restored. */
  readonly foundedAt?: number | undefined
  readonly diskReserveBytes: number
  /** The number of members on the file system. Default: 1. */
  readonly diskSharedBy?: number | undefined
  readonly isStandby?: (peer: NodeId) => boolean
  readonly peerClocks: PeerClocks
  readonly peerLevels: PeerLevels
  readonly peerSpaces: PeerSpaces
  readonly snapshots: SnapshotOptions
  /** Delivers transaction checks to producers. */
  readonly relay: CheckRelay
  /** Reads the super user that the leader stores if the log has never had a user. */
  readonly firstUser?: () => FirstUser | undefined
  /** How many topics, and how many subscriptions, have their own traffic counters. */
  readonly labelSetsMax?: number | undefined
  /** The last check of a command before it is proposed; `null` admits it. */
  readonly admit?: (command: EncodedCommand) => BrokerError | null
  readonly memory?: MemoryAdmission | undefined
  readonly schedule?: (run: () => void) => void
  /** Overrides `TURN_UNITS`. */
  readonly turnUnits?: number | undefined
}

/** Callbacks to the owner of a broker. */
export interface BrokerEvents {
  roleChanged(change: RoleChange): void
  leadingChanged(leading: boolean): void
  /** Topics or groups changed. */
  catalogChanged(): void
  /** As in `DLedgerEvents`. */
  membersChanged?(members: LoggedMembers): void
  /** Entries of the log were applied. */
  applied(): void
  /** On the leader: these clients have lost lite topics and must be notified. */
  liteTaken?(taken: readonly LiteTaken[]): void
  /** A snapshot was received: the member must be closed and reopened. */
  snapshotReceived(): void
  /** A fatal error: the process must exit. */
  failed(error: unknown): void
}

export class Broker {
  readonly machine: BrokerMachine
  readonly logger: Logger
  readonly settings: GroupSettings
  readonly log: DLedgerServer<Reply>
  readonly operations: Operations
  readonly classic: ClassicBroker
  /** Its `submit` works only on the leader. */
  readonly mqtt: MqttStore
  /** Its `submit` works only on the leader. */
  readonly amqp: AmqpStore
  /** Set by the member's wiring once access control exists. It is asked only about clients that have a user. */
  amqpMay: May = () => false
  /** Set with `amqpMay`. */
  isBarred: IsBarred = () => false
  /** Set by the member's wiring once the links to its peers exist. */
  exitedMembers: ExitedHoldersOptions['exitedMembers'] = () => []
  readonly leases: Leases
  readonly diskGuard: DiskGuard
  readonly groupSpace: GroupDiskSpace
  readonly receivers: Receivers
  readonly names: NameResolver
  readonly arrivals: Arrivals
  readonly queueReads: QueueReads
  readonly clocks: ClockMonitor
  readonly time: LeaderClock
  readonly deadLetters: DeadLetters
  readonly offsetReset: OffsetReset
  readonly activation: Activation
  /** The users in the applied state, for access decisions. */
  readonly users: UserWatch
  /** The broker groups in the applied state. A change of a placement is reported by `catalogChanged`. */
  readonly brokerGroups: DirectoryWatch
  readonly deliveryMask: DeliveryMask
  readonly clusterChanges: ClusterChanges
  readonly writePermission: WritePermission
  readonly placementProgress: PlacementProgress
  readonly retention: Retention
  readonly grace: RetentionGrace
  readonly lite: LiteOperations
  readonly delays: MessageRecall
  readonly room: RetainedBudget
  readonly memory: MemoryAdmission | undefined
  readonly timerMetrics = new TimerMetrics()
  readonly traffic: Traffic
  readonly usage: Usage
  readonly creationTimes: CreationTimes
  readonly reader: MessageReader
  readonly unreadable: UnreadableMessages
  /** The clock for client timeouts, many of which may expire together. */
  readonly clientClock: Clock
  /** Every scan of the member runs under this scheduler, including those of the front ends. */
  readonly scheduler: Scheduler
  readonly matcher: Matcher
  readonly #clock: Clock
  readonly #liveness = new ClientLiveness()
  readonly repeats: DroppedRepeats
  readonly #deduplicator: Deduplicator
  readonly #mqttChanges: ChangeJournal
  readonly #amqpLeader: AmqpLeader
  readonly #amqpChanges: ChangeJournal
  readonly #driver: DeadlineDriver
  readonly #timers: TimerDriver
  readonly #jobs = new Jobs()
  readonly #events: BrokerEvents

  constructor(options: BrokerOptions, events: BrokerEvents) {
    const { machine, clock, logger } = options
    this.machine = machine
    this.logger = logger
    const settings = new GroupSettings(options.configured, machine)
    this.settings = settings
    this.users = new UserWatch(machine.users)
    this.deliveryMask = new DeliveryMask(machine, options.clusterId)
    this.brokerGroups = new DirectoryWatch(machine.brokerGroups, options.clusterId)
    this.#clock = clock
    this.memory = options.memory
    const turns = new Turns(() => clock.mono(), options.schedule ?? setImmediate)
    this.clientClock = clockWithDeferredTimers(clockInTurns(clock, turns))
    const scheduler = new Scheduler(clock, options.schedule ?? setImmediate, options.turnUnits)
    this.scheduler = scheduler
    const matcher = new Matcher(scheduler)
    this.matcher = matcher
    this.#events = events
    const traffic = new Traffic({
      view: machine,
      termOf: (index) => options.log.termOf(index),
      labelSetsMax: options.labelSetsMax ?? CONFIG_DEFAULTS.metrics.labelSetsMax,
    })
    this.traffic = traffic
    this.creationTimes = new CreationTimes(clock)
    machine.setObserver(traffic)
    this.log = new DLedgerServer<Reply>({
      ...options,
      encodeBatch: (commands: readonly EncodedCommand[], position: number) => {
        const entry = this.time.encodeEntry(commands)
        // Entries with messages are not padded, so they stay in the page cache for the index and for consumers.
        const body = commands.every(isOfPart) ? paddedToBlock(entry, position) : entry
        this.groupSpace.appended(body.size)
        return body
      },
      refusalOf: (command) =>
        this.activation.refusalOf(command) ??
        this.groupSpace.refusalOf(command) ??
        (sentCount(command) > 0 ? this.brokerGroups.sendRefusal() : null) ??
        catalogRefusal(machine, command) ??
        options.admit?.(command) ??
        null,
      // Followers deliver to MQTT and AMQP clients from their own applied state.
      isLazy: (command) =>
        isMessageTraffic(command) &&
        (machine.mqtt.filters.size === 0 || !isAddressedSend(command)) &&
        !(sentCount(command) > 0 && machine.amqp.byFeed.has(-sentTopicId(command))),
      intercept: (command, append) => this.#deduplicator.propose(command, append),
      admitsAppend: (leader, bytes, backlogBytes) => {
        // A leader of an earlier version copies without a check for room, and would use up the last reserve.
        const checksRoom = (options.peerLevels.levelOf(leader) ?? 0) >= RESOURCES_LEVEL
        return this.diskGuard.admit(bytes, checksRoom ? backlogBytes : Number.POSITIVE_INFINITY)
      },
      isDiskScarce: () => this.diskGuard.isScarce,
      checkpointSpareBytes: checkpointSpareBytes(
        options.diskReserveBytes,
        options.log.start.span.segmentBytes,
        options.diskSharedBy,
      ),
      spares: (peer) => this.groupSpace.spares(peer),
      retainsForStandbys: () => this.groupSpace.hasSurplus,
      unfit: () => this.groupSpace.unfitToLead,
      events: {
        roleChanged: (change) => this.#roleChanged(change),
        leadingChanged: (leading) => this.#leadingChanged(leading),
        membersChanged: (members) => events.membersChanged?.(members),
        gathering: () => this.receivers.claimEarly(),
        applied: () => this.#applied(),
        snapshotReceived: () => events.snapshotReceived(),
        failed: (error) => events.failed(error),
      },
    })
    const jobs = this.#jobs
    // The disk guard starts first, so that no other job runs before the free space is known.
    this.diskGuard = jobs.add(
      'member',
      new DiskGuard(
        options.disk,
        options.diskReserveBytes,
        clock,
        logger,
        options.diskSharedBy,
        () => options.log.unwrittenBytes,
      ),
    )
    this.clocks = jobs.add('member', new ClockMonitor(options.peerClocks, clock, logger))
    const log = this.log
    this.usage = jobs.add('member', new Usage({ machine, log, clock, logger }))
    this.clusterChanges = new ClusterChanges(log)
    this.placementProgress = new PlacementProgress(machine, () => readBarrier(log))
    const stepped = (): void => {
      this.#driver.poke()
      this.#timers.poke()
    }
    this.time = jobs.add(
      'leader',
      new LeaderClock({ view: machine, log, clock, logger, clocks: this.clocks, stepped }),
    )
    this.unreadable = new UnreadableMessages(machine, options.clock, logger)
    const reader = new MessageReader(machine, log, this.unreadable, scheduler)
    this.reader = reader
    const now = (): Millis => this.now()
    const context = { view: machine, log, reader, clock, now, logger, scheduler }
    this.groupSpace = jobs.add(
      'leader',
      new GroupDiskSpace({
        ownId: options.id,
        own: this.diskGuard,
        spaces: options.peerSpaces,
        isStandby: options.isStandby,
        isUpgraded: () => machine.level >= OPERATIONS_LEVEL,
        voters: () => log.status.configuration.configuration.voters,
        clock,
      }),
    )
    const { groupSpace } = this
    jobs.add(
      'member',
      floorLearnerJob({
        own: this.diskGuard,
        spaces: options.peerSpaces,
        retained: log.retained,
        clock,
      }),
    )
    const protocols = new GroupProtocols(context)
    this.receivers = new Receivers({ ...context, matcher, protocols, traffic, clock: this.clientClock })
    this.#driver = jobs.add(
      'leader',
      new DeadlineDriver({
        ...context,
        liveness: this.#liveness,
        space: groupSpace,
        pump: () => this.receivers.pumpAll(),
      }),
    )
    this.#timers = jobs.add(
      'leader',
      new TimerDriver({ ...context, space: groupSpace, metrics: this.timerMetrics, time: this.time }),
    )
    this.grace = jobs.add(
      'leader',
      new RetentionGrace({
        ...context,
        config: settings.retention,
        pausedMs: () => this.time.pausedMs,
        setBackMs: () => this.time.setBackMs,
      }),
    )
    const expiryTime = (): Millis => this.grace.expiryTime()
    this.retention = jobs.add(
      'leader',
      new Retention({
        ...context,
        config: settings.retention,
        retained: log.retained,
        expiryTime,
        passed: () => this.#driver.poke(),
        room: () => groupSpace.room(),
        isBarred: (user, topic) => this.isBarred(user, topic),
        hasSpace: () => groupSpace.hasSpace,
      }),
    )
    jobs.add(
      'leader',
      new TransactionChecker({ ...context, settings, relay: options.relay, space: groupSpace }),
    )
    jobs.add(
      'leader',
      new LiteCleanup({ ...context, liveness: this.#liveness, space: groupSpace, expiryTime }),
    )
    this.room = new RetainedBudget(
      machine,
      () => (settings.retention.bytes ?? this.diskGuard.totalBytes) / 2,
      this.retention.keptBytes,
    )
    jobs.add('leader', new Forwarder({ ...context, space: groupSpace, room: this.room }))
    jobs.add('leader', new BulkDriver(context))
    this.activation = jobs.add('leader', new Activation({ ...context, levels: options.peerLevels }))
    const { firstUser = () => undefined } = options
    jobs.add('leader', new UserMaintenance({ ...context, firstUser }))
    const names = new NameResolver({ ...context, settings })
    this.names = names
    this.arrivals = new Arrivals(clock)
    this.queueReads = new QueueReads({
      ...context,
      matcher,
      names,
      arrivals: this.arrivals,
      traffic,
      protocols,
    })
    this.deadLetters = new DeadLetters({ ...context, names })
    const resets = new RecentResets(clock)
    this.offsetReset = new OffsetReset({ ...context, names, resets, arrivals: this.arrivals })
    this.lite = new LiteOperations({ ...context, names, receivers: this.receivers })
    const delays = new MessageRecall({ ...context, metrics: this.timerMetrics, time: this.time })
    this.delays = delays
    this.operations = new Operations({
      ...context,
      directory: this.brokerGroups,
      names,
      hasPredecessor: options.foundedAt !== undefined,
      mover: new TransactionMover(machine, log, reader),
      lite: this.lite,
      receivers: this.receivers,
      liveness: this.#liveness,
      space: groupSpace,
      delays,
      room: this.room,
      protocols,
    })
    const timeWithLeader = (): number => this.time.timeWithLeader()
    this.repeats = new DroppedRepeats(log)
    this.#deduplicator = new Deduplicator({ ...context, timeWithLeader, repeats: this.repeats })
    const canWrite = (): boolean => !groupSpace.isReserveExhausted
    jobs.add('leader', windowExpiryJob({ ...context, timeWithLeader, canWrite }))
    this.leases = jobs.add('leader', new Leases({ ...context, timeWithLeader, canWrite }))
    this.#mqttChanges = new ChangeJournal(machine.appliedIndex, this.clientClock)
    const mqttJob = jobs.add(
      'leader',
      mqttMaintenanceJob({ ...context, timeWithLeader, expiryTime, canWrite }),
    )
    const mqttLeader = new MqttLeader({
      ...context,
      directory: this.brokerGroups,
      hasSpace: () => groupSpace.hasSpace,
      room: this.room,
      memory: options.memory,
      repeats: this.repeats,
      storeTime: () => this.storeTime(),
    })
    this.mqtt = {
      submit: (batch) => mqttLeader.submit(batch),
      ...mqttReads({ ...context, journal: this.#mqttChanges }),
    }
    this.#amqpChanges = new ChangeJournal(machine.appliedIndex, this.clientClock)
    const amqpJob = jobs.add('leader', amqpMaintenanceJob({ ...context, timeWithLeader }))
    const revoked = (): void => {
      mqttJob.poke()
      amqpJob.poke()
    }
    jobs.add('leader', exitedHoldersJob({ ...context, exitedMembers: () => this.exitedMembers(), revoked }))
    const may: May = (client, action, topic) => this.amqpMay(client, action, topic)
    this.#amqpLeader = new AmqpLeader({
      ...context,
      matcher,
      traffic,
      names,
      settings,
      delays,
      directory: this.brokerGroups,
      deduplicator: this.#deduplicator,
      repeats: this.repeats,
      space: groupSpace,
      room: this.room,
      memory: options.memory,
      may,
      retentionBytes: () => settings.retention.bytes ?? this.diskGuard.totalBytes,
      storeTime: () => this.storeTime(),
    })
    this.amqp = {
      submit: (batch, signal) => this.#amqpLeader.submit(batch, signal),
      ...amqpReads({ ...context, matcher, may, traffic, journal: this.#amqpChanges }),
    }
    this.writePermission = new WritePermission({ ...context, settings, timeWithLeader })
    jobs.add(
      'leader',
      new GroupReclaimer({ ...context, settings, canWrite, timeWithLeader, idleMs: options.groupIdleMs }),
    )
    this.classic = jobs.add(
      'leader',
      new ClassicBroker({
        ...context,
        repeats: this.repeats,
        resets,
        leases: this.leases,
        writePermission: this.writePermission,
        timeWithLeader,
        restorePoint: () => readRestorePoint(options.log, options.foundedAt ?? 0),
        names,
        protocols,
        operations: this.operations,
        reads: this.queueReads,
        delays,
        room: this.room,
        space: groupSpace,
      }),
    )
  }

  /** The broker's background jobs. */
  get jobs(): readonly JobHealth[] {
    return [...this.#jobs.health, this.log.retained.health]
  }

  /** What this member reports to its peers. */
  get diskSpace(): DiskSpace {
    const { start, end } = this.log.retained.span
    return { ...this.diskGuard.space, log: { floor: this.machine.floor, start, end } }
  }

  /** On the leader: how long the earliest pending timer has been due. */
  get timersOverdueMs(): number {
    return this.#timers.overdueMs
  }

  /** The deduplication window. Its conflicts include those that this member has counted as the leader. */
  dedupeWindow(): DedupeWindow {
    const window = this.machine.dedupeWindow()
    return { ...window, conflicts: window.conflicts + this.#deduplicator.conflicts }
  }

  /** The current log time on the leader; on other members, the timestamp of the last applied entry. */
  now(): Millis {
    return this.time.now()
  }

  /** The store timestamp of new messages. */
  storeTime(): Millis {
    return this.time.storeTime()
  }

  async start(): Promise<void> {
    await this.#jobs.startMember()
    this.log.start()
  }

  async close(): Promise<void> {
    this.#jobs.stop('leader')
    this.#jobs.stop('member')
    await this.log.close()
  }

  #roleChanged(change: RoleChange): void {
    if (change.role === 'leader') this.traffic.elected(change.term)
    this.#events.roleChanged(change)
  }

  #leadingChanged(leading: boolean): void {
    if (leading) {
      this.#liveness.start(this.#clock.mono())
      this.#jobs.startLeader()
      this.receivers.pumpAll()
    } else {
      this.#jobs.stop('leader')
      this.receivers.leadershipLost()
      this.arrivals.leadershipLost()
      this.#amqpLeader.leadershipLost()
    }
    this.#events.leadingChanged(leading)
  }

  #applied(): void {
    this.#events.applied()
    this.users.applied()
    this.#deduplicator.followLevel()
    this.brokerGroups.applied()
    const effects = this.machine.takeEffects()
    this.#jobs.applied('member', effects)
    if (effects.catalogChanged) this.traffic.catalogChanged()
    if (effects.catalogChanged) this.#events.catalogChanged()
    this.classic.applied(effects.consumersChanged)
    this.#mqttChanges.add(this.machine.appliedIndex, effects.mqttChanged)
    this.#amqpChanges.add(this.machine.appliedIndex, effects.amqpChanged)
    if (!this.log.leading) return
    if (effects.liteTaken.length > 0) this.#events.liteTaken?.(effects.liteTaken)
    if (effects.arrived.size > 0) {
      this.receivers.arrived(effects.arrived)
      this.arrivals.arrived(effects.arrived)
    }
    this.#jobs.applied('leader', effects)
  }
}
