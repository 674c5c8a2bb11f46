/**
 * One member of a broker group: the replicated log, its state machine and the leader's jobs. It depends only on ports,
 * so the simulator runs it unchanged.
 */
import type { Millis } from '../base/brand.ts'
import type { JobHealth } from '../base/health/job-health.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { Scheduler } from '../base/scheduler.ts'
import { CONFIG_DEFAULTS } from '../config/config.ts'
import type { DLedgerServer, RoleChange } from '../dledger/server.ts'
import type { DLedgerEvents } from '../dledger/server-options.ts'
import { UserWatch } from './access/user-watch.ts'
import type { Activation } from './activation.ts'
import type { AmqpLeader } from './amqp/amqp-leader.ts'
import type { AmqpStore } from './amqp/amqp-store.ts'
import type { BrokerEvents, BrokerOptions } from './broker-options.ts'
import type { NameResolver } from './catalog/name-resolver.ts'
import type { ClassicBroker } from './classic/classic-broker.ts'
import type { ClockMonitor } from './clock/clock-monitor.ts'
import type { LeaderClock } from './clock/leader-clock.ts'
import type { Arrivals } from './consume/receive/arrivals.ts'
import type { ClientLiveness } from './consume/client-liveness.ts'
import type { DeadLetters } from './consume/settle/dead-letter-operations.ts'
import type { DeadlineDriver } from './consume/settle/deadline-driver.ts'
import { DeliveryMask } from './consume/settle/delivery-mask.ts'
import type { QueueReads } from './consume/offsets/offset-operations.ts'
import type { OffsetReset } from './consume/offsets/offset-reset.ts'
import type { Receivers } from './consume/receive/receivers.ts'
import type { Deduplicator } from './dedupe/deduplicator.ts'
import type { DroppedRepeats } from './dedupe/dropped-repeats.ts'
import type { DeliveryLimits } from './delivery/delivery-limits.ts'
import type { Matcher } from './filter/matcher.ts'
import { ClusterChanges } from './groups/cluster-changes.ts'
import { DirectoryWatch } from './groups/directory-watch.ts'
import { PlacementProgress } from './groups/placement-progress.ts'
import type { WritePermission } from './groups/write-permission.ts'
import { type Job, Jobs } from './jobs.ts'
import type { ChangeJournal } from './lease/change-journal.ts'
import type { Leases } from './lease/leases.ts'
import type { WriterKeeper } from './ledger/writer-keeper.ts'
import type { LiteOperations } from './lite/lite-operations.ts'
import type { Reply } from './machine/commands.ts'
import type { BrokerMachine } from './machine/index.ts'
import type { DedupeWindow, Effects } from './machine/view.ts'
import type { MqttStore } from './mqtt/mqtt-store.ts'
import type { Operations } from './operations.ts'
import type { MessageReader } from './queue/message-reader.ts'
import type { UnreadableMessages } from './queue/unreadable-messages.ts'
import { readBarrier } from './replicated-log.ts'
import type { DirectoryUsage } from './retention/space/directory-usage.ts'
import type { DiskGuardState } from './retention/space/disk-guard.ts'
import type { DiskSpace, GroupDiskSpaceState } from './retention/space/group-disk-space.ts'
import type { RetainedBudgetState } from './retention/keeping/retained-budget.ts'
import type { Retention } from './retention/retention.ts'
import type { SendPacerState } from './retention/space/send-pacer.ts'
import type { SubscriptionSync } from './subscription/subscription-sync.ts'
import { GroupSettings } from './settings/group-settings.ts'
import { makeDue } from './timer/make-due.ts'
import type { MessageRecall } from './timer/recall.ts'
import type { TimerDriver } from './timer/timer-driver.ts'
import type { TimerMetrics } from './timer/timer-metrics.ts'
import { CreationTimes } from './traffic/creation-times.ts'
import { Traffic } from './traffic/traffic.ts'
import type { Usage } from './usage/usage.ts'
import { wireDelivery } from './wiring/delivery.ts'
import { wireFoundation } from './wiring/foundation.ts'
import { type LogParts, openLog } from './wiring/log.ts'
import { wireOperations } from './wiring/operations.ts'
import { wireProtocols } from './wiring/protocols.ts'
import { wireRetention } from './wiring/retention.ts'
import type { TransactionChecker } from './transaction/transaction-checker.ts'
import type { GroupFilters } from './filter/group-filters.ts'
import type { Admission } from './write/admission.ts'

export class Broker {
  readonly machine: BrokerMachine
  readonly logger: Logger
  readonly settings: GroupSettings
  readonly log: DLedgerServer<Reply>
  /** What lies below the replicated log and beside the machine. Only for reading. */
  readonly stores: Pick<BrokerOptions, 'log' | 'ledgers'>
  /** Every write of new data asks here. The guards below only report their state. */
  readonly admission: Admission
  readonly operations: Operations
  readonly classic: ClassicBroker
  /** Its `submit` works only on the leader. */
  readonly mqtt: MqttStore
  /** Its `submit` works only on the leader. */
  readonly amqp: AmqpStore
  readonly leases: Leases
  readonly ledgerWriters: WriterKeeper
  readonly diskGuard: DiskGuardState
  readonly groupSpace: GroupDiskSpaceState
  readonly receivers: Receivers
  readonly deliveryLimits: DeliveryLimits
  readonly filters: GroupFilters
  readonly names: NameResolver
  readonly arrivals: Arrivals
  readonly queueReads: QueueReads
  readonly clocks: ClockMonitor
  readonly time: LeaderClock
  readonly deadLetters: DeadLetters
  readonly offsetReset: OffsetReset
  readonly activation: Activation
  readonly transactionChecker: TransactionChecker
  /** The users in the applied state, for access decisions. */
  readonly users: UserWatch
  /** The broker groups in the applied state. A change of a placement is reported by `catalogChanged`. */
  readonly brokerGroups: DirectoryWatch
  readonly deliveryMask: DeliveryMask
  readonly clusterChanges: ClusterChanges
  readonly writePermission: WritePermission
  readonly placementProgress: PlacementProgress
  readonly retention: Retention
  readonly subscriptionSync: SubscriptionSync
  readonly directory: DirectoryUsage
  readonly pacer: SendPacerState
  readonly lite: LiteOperations
  readonly delays: MessageRecall
  readonly room: RetainedBudgetState
  readonly timerMetrics: TimerMetrics
  readonly traffic: Traffic
  readonly usage: Usage
  readonly creationTimes: CreationTimes
  readonly reader: MessageReader
  readonly unreadable: UnreadableMessages
  /** The clock for client timeouts, many of which may expire together. */
  readonly clientClock: Clock
  /** Runs a callback at the end of this turn of the event loop. */
  readonly schedule: (run: () => void) => void
  /** Every scan of the member runs under this scheduler, including those of the front ends. */
  readonly scheduler: Scheduler
  readonly matcher: Matcher
  readonly #clock: Clock
  readonly #liveness: ClientLiveness
  readonly repeats: DroppedRepeats
  readonly deduplicator: Deduplicator
  readonly #mqttChanges: ChangeJournal
  readonly #amqpLeader: AmqpLeader
  readonly #amqpChanges: ChangeJournal
  readonly #deadlines: DeadlineDriver
  readonly #timers: TimerDriver
  readonly #jobs: Jobs
  readonly #events: BrokerEvents

  /** Each stage of `wiring` builds on the earlier ones. Their order is also the order in which the jobs start. */
  constructor(options: BrokerOptions, events: BrokerEvents) {
    const { machine, clock, clusterId } = options
    this.machine = machine
    this.stores = { log: options.log, ledgers: options.ledgers }
    this.logger = options.logger
    this.#clock = clock
    this.#events = events
    this.#jobs = new Jobs(clock)
    this.settings = new GroupSettings(options.configured, machine)
    this.users = new UserWatch(machine.users)
    this.deliveryMask = new DeliveryMask(machine, clusterId)
    this.brokerGroups = new DirectoryWatch(machine.brokerGroups, clusterId)
    this.creationTimes = new CreationTimes(clock)
    this.traffic = new Traffic({
      view: machine,
      termOf: (index) => options.log.termOf(index),
      labelSetsMax: options.labelSetsMax ?? CONFIG_DEFAULTS.metrics.labelSetsMax,
    })
    machine.setObserver(this.traffic)
    this.log = openLog(options, () => logParts, this.#logEvents())
    const { log, settings, traffic, brokerGroups } = this
    this.clusterChanges = new ClusterChanges(log)
    this.placementProgress = new PlacementProgress(machine, () => readBarrier(log))

    const base = { options, log, jobs: this.#jobs, settings, traffic, brokerGroups }
    const foundation = wireFoundation(base, () => this.#timeStepped())
    this.reader = foundation.context.reader
    this.scheduler = foundation.context.scheduler
    this.clientClock = foundation.clientClock
    this.schedule = foundation.schedule
    this.matcher = foundation.matcher
    this.diskGuard = foundation.diskGuard
    this.groupSpace = foundation.groupSpace
    this.clocks = foundation.clocks
    this.time = foundation.time
    this.usage = foundation.usage
    this.unreadable = foundation.unreadable

    const delivery = { ...foundation, ...wireDelivery(foundation) }
    this.receivers = delivery.receivers
    this.deliveryLimits = delivery.limits
    this.filters = delivery.filters
    this.timerMetrics = delivery.timerMetrics
    this.#liveness = delivery.liveness
    this.#deadlines = delivery.deadlines
    this.#timers = delivery.timers

    const retention = { ...delivery, ...wireRetention(delivery) }
    this.retention = retention.retention
    this.directory = retention.directory
    this.subscriptionSync = retention.sync
    this.pacer = retention.pacer
    this.room = retention.room
    this.admission = retention.admission

    const shared = { ...retention, ...wireOperations(retention) }
    this.activation = shared.activation
    this.transactionChecker = shared.checker
    this.names = shared.names
    this.arrivals = shared.arrivals
    this.queueReads = shared.queueReads
    this.deadLetters = shared.deadLetters
    this.offsetReset = shared.offsetReset
    this.lite = shared.lite
    this.delays = shared.delays
    this.operations = shared.operations
    this.ledgerWriters = shared.ledgerWriters

    const protocols = wireProtocols(foundation, delivery, retention, shared)
    this.repeats = protocols.repeats
    this.deduplicator = protocols.deduplicator
    this.leases = protocols.leases
    this.mqtt = protocols.mqtt
    this.amqp = protocols.amqp
    this.classic = protocols.classic
    this.writePermission = protocols.writePermission
    this.#mqttChanges = protocols.mqttChanges
    this.#amqpChanges = protocols.amqpChanges
    this.#amqpLeader = protocols.amqpLeader
    const logParts: LogParts = { ...shared, deduplicator: protocols.deduplicator }
  }

  /** The broker's background jobs. */
  get jobs(): readonly JobHealth[] {
    return [...this.#jobs.health, this.log.retained.health]
  }

  /** The names of the dormant jobs that have missed a wake-up. Any result is a bug. */
  get stalledJobs(): readonly string[] {
    return this.#jobs.stalled
  }

  /** What this member reports to its peers. */
  get diskSpace(): DiskSpace {
    const { retained } = this.log
    const { start } = retained.span
    const end = start + retained.bytesBetween(start, retained.span.end)
    return { ...this.diskGuard.space, log: { floor: this.machine.floor, start, end } }
  }

  /** On the leader: how long the earliest pending timer has been due. */
  get timersOverdueMs(): number {
    return this.#timers.overdueMs
  }

  /** The deduplication window. Its conflicts include those that this member has counted as the leader. */
  dedupeWindow(): DedupeWindow {
    const window = this.machine.dedupeWindow()
    return { ...window, conflicts: window.conflicts + this.deduplicator.conflicts }
  }

  /** The current log time on the leader; on other members, the timestamp of the last applied entry. */
  now(): Millis {
    return this.time.now()
  }

  /** The store timestamp of new messages. */
  storeTime(): Millis {
    return this.time.storeTime()
  }

  /** For development clusters (`timer/make-due.ts`). */
  makeDue(topic?: string): Promise<void> {
    return makeDue({ view: this.machine, log: this.log, reader: this.reader }, topic)
  }

  /** For a job that a front end starts and stops: while this member leads, the job is woken when it becomes due. */
  wakeWhenDue(job: Job): void {
    this.#jobs.addToReviews(job)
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

  #logEvents(): DLedgerEvents {
    const events = this.#events
    return {
      roleChanged: (change) => this.#roleChanged(change),
      leadingChanged: (leading) => this.#leadingChanged(leading),
      membersChanged: (members) => events.membersChanged?.(members),
      gathering: () => this.receivers.claimEarly(),
      applied: () => this.#applied(),
      snapshotReceived: () => events.snapshotReceived(),
      failed: (error) => events.failed(error),
    }
  }

  #timeStepped(): void {
    this.#deadlines.poke()
    this.#timers.poke()
    this.#jobs.reviewSoon()
  }

  #roleChanged(change: RoleChange): void {
    if (change.role === 'leader') this.traffic.elected(change.term)
    this.#events.roleChanged(change)
  }

  #leadingChanged(leading: boolean): void {
    this.deliveryLimits.leadershipChanged()
    if (leading) {
      this.#liveness.start(this.#clock.mono())
      this.#jobs.startLeader()
      this.subscriptionSync.catchUp()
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
    const { machine } = this
    const effects = machine.takeEffects()
    if (effects.usersChanged) this.users.changed()
    if (effects.brokerGroupsChanged) this.brokerGroups.changed()
    if (effects.catalogChanged) this.traffic.catalogChanged()
    if (effects.catalogChanged) this.#events.catalogChanged()
    if (effects.consumersChanged.length > 0) this.classic.consumersChanged(effects.consumersChanged)
    if (effects.mqttChanged.length > 0) this.#mqttChanges.add(machine.appliedIndex, effects.mqttChanged)
    if (effects.amqpChanged.length > 0) this.#amqpChanges.add(machine.appliedIndex, effects.amqpChanged)
    const { leading } = this.log
    if (leading) this.#appliedOnLeader(effects)
    this.#jobs.applied(effects, leading)
  }

  #appliedOnLeader(effects: Effects): void {
    if (effects.liteTaken.length > 0) this.#events.liteTaken?.(effects.liteTaken)
    if (effects.catalogChanged) this.deliveryLimits.catalogChanged()
    else this.deliveryLimits.claimsChanged()
    if (effects.arrived.size > 0) {
      this.receivers.arrived(effects.arrived)
      this.arrivals.arrived(effects.arrived)
    }
    if (effects.catalogChanged) this.arrivals.catalogChanged()
  }
}
