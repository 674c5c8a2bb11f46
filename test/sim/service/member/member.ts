/**
 * A member of the service ring across restarts: the production storage, log service and `Broker`, with all of the
 * leader's background jobs, on a simulated disk, tables, links and clock.
 */
import { assert } from '../../../../src/base/assert.ts'
import type { NodeId } from '../../../../src/base/brand.ts'
import { CONFIG_DEFAULTS } from '../../../../src/config/config.ts'
import type { JobHealth } from '../../../../src/base/health/job-health.ts'
import type { Logger } from '../../../../src/base/ports.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { CatalogAdmin } from '../../../../src/broker/catalog/catalog-admin.ts'
import { Broker } from '../../../../src/broker/broker.ts'
import type { BrokerHost } from '../../../../src/broker/broker-options.ts'
import { NEWEST_LEVEL, SERVED_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { LogRepair } from '../../../../src/dledger/log/log-store.ts'
import type { SnapshotOptions } from '../../../../src/dledger/snapshot/snapshot-transfer.ts'
import { TablesDamaged } from '../../../../src/dledger/tables/tables-damaged.ts'
import { LedgerLeader } from '../../../../src/frontends/ledger/ledger-leader.ts'
import type { LedgersView } from '../../../../src/broker/machine/ledger/view.ts'
import { examineRows } from '../../../../src/broker/load-machine.ts'
import type { MemberParts } from '../../../../src/member/assemble.ts'
import { Rebuilds } from '../../../../src/dledger/tables/rebuilds.ts'
import { Raft } from '../../../../src/raft/index.ts'
import { hasCode } from '../../../../src/store/has-code.ts'
import type { DiskOperation } from '../../../support/simulated/sim-disk.ts'
import type { Links } from '../../node/links.ts'
import { MemberClock } from '../../node/member-clock.ts'
import type { PeerCalls } from '../../node/peer-calls.ts'
import type { Scheduler } from '../../shared/scheduler.ts'
import type { Serve } from '../../node/member-environment.ts'
import type { Tally } from '../../shared/tally.ts'
import type { CallNetwork } from './call-network.ts'
import { DataDirectory, type OpenedDirectory } from './data-directory.ts'
import { assembleCore, type MemberCore } from './member-core.ts'
import { DISK_RESERVE_BYTES, RAFT_TIMES, type ServiceSettings, turnUnitsOf } from '../settings.ts'
import type { Watchdog } from '../checks/watchdog.ts'

/** The operations that have latency on a healthy disk, besides reads. A write only reaches the page cache. */
const SYNCS: ReadonlySet<DiskOperation['kind']> = new Set(['sync', 'syncFolder'])
/** With `smallSteps`, a deletion, reset or trim that removes more than this takes several commands. */
const SMALL_STEP_COST = 8
/** An empty, automatically created group is reclaimed after this time. */
const GROUP_IDLE_MS = 2000
/** The service manager starts a member this long after a full disk has stopped it. */
const RESTART_US = 2_000_000
const NEVER = new Promise<void>(() => undefined)

/** The components of a running member that clients and checks use. */
export interface Service {
  readonly broker: Broker
  readonly core: MemberCore
  readonly admin: CatalogAdmin
  readonly ledgers: LedgersView
  readonly ledgerLeader: LedgerLeader
  readonly clock: MemberClock
  readonly disk: SnapshotOptions['disk']
  readonly log: OpenedDirectory['log']
  readonly rebuilds: Rebuilds
  readonly jobs: readonly JobHealth[]
  /** Only in a group with sites. */
  readonly parts?: MemberParts
}

/** A member's interface to the simulated cluster. */
export interface MemberEnvironment {
  readonly settings: ServiceSettings
  readonly group: string
  readonly ids: readonly NodeId[]
  readonly network: CallNetwork
  readonly scheduler: Scheduler
  readonly links: Links
  readonly calls: PeerCalls<ServiceMember>
  readonly tally: Tally
  readonly watchdog: Watchdog
  /** Called for each process of a member, before it starts. */
  watch(member: ServiceMember, broker: Broker): void
  /** Replaces the wiring of this file. Resolves to `undefined` if the data directory is refused. */
  openService?: (member: ServiceMember, process: ProcessPorts) => Promise<Service | undefined>
  loggerOf(id: NodeId): Logger
  /** Adds a line to the trace. */
  note(line: string): void
  /** Reports a leadership change. */
  disturbed(): void
  /** Forwards a transaction check to a producer. Returns whether one was reached. */
  checkTransaction(topic: string, id: string, stored: Uint8Array): boolean
}

export interface ProcessPorts extends Pick<Process, 'clock' | 'rebuilds'> {
  readonly prng: Prng
  readonly isOver: () => boolean
  readonly schedule: (run: () => void) => void
  readonly failed: (error: unknown) => void
  readonly snapshotReceived: () => void
}

/** One incarnation of the member's process. */
interface Process {
  readonly clock: MemberClock
  readonly rebuilds: Rebuilds
  core?: MemberCore
  /** The operations of the disk and the tables that are in progress. */
  pendingCount: number
  serve: Serve | null
  service: Service | null
}

export class ServiceMember {
  readonly id: NodeId
  directory = new DataDirectory()
  /** As of the last start; empty in a group without sites. */
  clusterId = ''
  /** Every sync takes at least this long. */
  syncFloorUs = 0
  /** Takes effect at the next start. */
  memoryLimitBytes = Number.POSITIVE_INFINITY
  /** The live heap that the memory guard measures. */
  heapBytes = 0
  /** Called when the member's role changes, and when it starts or stops serving as the leader. */
  onLeadership: () => void = () => undefined
  /** Called when the member's process has ended. */
  readonly stopListeners: ((losesPower: boolean) => void)[] = []
  readonly #world: MemberEnvironment
  readonly #prng: Prng
  readonly #logger: Logger
  #process: Process | null = null
  #wallOffsetMs = 0
  #diskBytes = Number.MAX_SAFE_INTEGER

  constructor(id: NodeId, world: MemberEnvironment, prng: Prng) {
    this.id = id
    this.#world = world
    this.#prng = prng
    this.#logger = world.loggerOf(id)
  }

  /** Null while the member is down or starting. */
  get service(): Service | null {
    return this.#process?.service ?? null
  }

  get isUp(): boolean {
    return this.service !== null
  }

  get isDiskIdle(): boolean {
    return (this.#process?.pendingCount ?? 0) === 0
  }

  get server(): Broker['log'] {
    assert(this.service !== null, 'the member is running', { id: this.id })
    return this.service.broker.log
  }

  get serve(): Serve | null {
    return this.#process?.serve ?? null
  }

  /** Sets the wall clock's offset, which survives restarts. */
  setWallOffset(ms: number): void {
    this.#wallOffsetMs = ms
    if (this.#process !== null) this.#process.clock.wallOffsetMs = ms
  }

  /** Sets the space for the data directory, which survives restarts and restores. */
  resizeDisk(bytes: number): void {
    this.#diskBytes = this.directory.disk.capacityBytes = bytes
  }

  /** Starts the process unless it is running. */
  start(rebuilds = new Rebuilds()): void {
    if (this.#process !== null) return
    const process: Process = {
      clock: new MemberClock(this.#world.scheduler, 1),
      rebuilds,
      pendingCount: 0,
      serve: null,
      service: null,
    }
    this.#process = process
    this.setWallOffset(this.#wallOffsetMs)
    this.resizeDisk(this.#diskBytes)
    const { disk, kv } = this.directory
    disk.hook = ({ kind }) => {
      if (this.#process !== process) return NEVER
      if (kind !== 'read' && !SYNCS.has(kind)) return undefined
      const floorUs = SYNCS.has(kind) ? this.syncFloorUs : 0
      return this.#delay(process, floorUs + this.#prng.below(this.#world.settings.syncUs, 50))
    }
    kv.hook = (call) =>
      this.#delay(process, (call === 'sync' ? this.syncFloorUs : 0) + this.#prng.below(300, 20))
    const { openService } = this.#world
    const opening = openService === undefined ? this.#open(process) : this.#openWith(openService, process)
    opening.catch((error: unknown) => this.#failed(process, error))
  }

  /** Ends the process. With `losesPower`, some unsynced writes are lost too. */
  stop(losesPower: boolean): void {
    if (this.#process === null) return
    this.#process.clock.end()
    this.#process.core?.end()
    this.#process = null
    this.directory = this.directory.afterStop(losesPower ? this.#prng : null)
    this.resizeDisk(this.#diskBytes)
    this.#world.links.ended(this.id, !losesPower)
    for (const listener of this.stopListeners) listener(losesPower)
  }

  get #isUpgraded(): boolean {
    return this.#world.scheduler.now / 1000 >= this.#world.settings.upgradeMs
  }

  /** Resolves after a delay, or never if the process has ended by then. */
  #delay(process: Process, us: number): Promise<void> {
    const { scheduler } = this.#world
    process.pendingCount++
    return new Promise((resolve) => {
      scheduler.at(scheduler.now + us, () => {
        process.pendingCount--
        if (this.#process === process) resolve()
      })
    })
  }

  #failed(process: Process, error: unknown): void {
    if (this.#process !== process) return
    if (isOutOfSpace(error)) return this.#soon(process, () => this.#exitOnFullDisk())
    if (!(error instanceof TablesDamaged && this.directory.wasDamaged))
      return this.#world.scheduler.fail(error)
    this.#world.tally.add('reached: damage found by a running member')
    // The limit on repeated rebuilds is ignored: a run damages tables more often than a real disk does.
    process.rebuilds.found(error, process.clock.mono())
    this.#soon(process, () => this.#reopen(process))
  }

  #exitOnFullDisk(): void {
    const { scheduler, tally } = this.#world
    tally.add('reached: member stopped by ENOSPC')
    this.#world.note(`member ${this.id} stops with ENOSPC`)
    this.stop(false)
    const { directory } = this
    scheduler.at(scheduler.now + RESTART_US, () => this.directory === directory && this.start())
  }

  /** Runs `run` as the next event, unless the process has ended by then. */
  #soon(process: Process, run: () => void): void {
    const { scheduler } = this.#world
    scheduler.at(scheduler.now, () => {
      if (this.#process === process) run()
    })
  }

  async #openWith(open: NonNullable<MemberEnvironment['openService']>, process: Process): Promise<void> {
    const service = await open(this, {
      clock: process.clock,
      rebuilds: process.rebuilds,
      prng: this.#prng,
      isOver: () => this.#process !== process,
      schedule: (run) => this.#soon(process, run),
      failed: (error) => this.#failed(process, error),
      snapshotReceived: () => this.#snapshotReceived(process),
    })
    if (this.#process !== process) return
    if (service === undefined) this.stop(false)
    else process.service = service
  }

  async #open(process: Process): Promise<void> {
    const { settings, links, calls } = this.#world
    const peers = this.#world.ids.filter((id) => id !== this.id)
    const repair: LogRepair = {
      source: { peers, fetch: (peer, first, bytesMax) => calls.fetch(this.id, peer, first, bytesMax) },
      signal: new AbortController().signal,
      recovering: (serve) => {
        process.serve = serve
      },
    }
    const snapshots: SnapshotOptions = {
      disk: this.directory.disk,
      link: { call: (to, request) => calls.state(this.id, to, request) },
      source: repair.source,
      examine: examineRows,
      bytesPerSecond: 1 << 24,
    }
    const opened = await this.directory.open({
      clock: process.clock,
      logger: this.#logger,
      repair,
      snapshots,
      rebuilds: process.rebuilds,
      tailCacheBytesMax: settings.tailCacheBytesMax,
      onFailure: (error) => this.#failed(process, error),
    })
    if (this.#process !== process) return
    if (settings.faults.has('smallSteps'))
      Object.assign(Reflect.get(opened.machine, 'state'), { bulkStepCostMax: SMALL_STEP_COST })
    const core = assembleCore(this.#world, this, {
      machine: opened.machine,
      clock: process.clock,
      logger: this.#logger,
      openBroker: (memory, host) => this.#openBroker(process, opened, snapshots, memory, host),
    })
    const { broker } = core
    process.core = core
    const shared = { view: opened.ledgers, log: broker.log, clock: process.clock }
    const { checkpoint } = broker.log.retained
    const jobs = [...broker.jobs, checkpoint.writeHealth, checkpoint.scrubHealth, opened.log.indexer.health]
    this.#world.watch(this, broker)
    this.#world.watchdog.watch(this, broker, process.clock, jobs)
    core.start()
    await broker.start()
    if (this.#process !== process) return
    process.serve = (first, bytesMax) => opened.log.integrity.serve(first, bytesMax)
    process.service = {
      broker,
      core,
      admin: new CatalogAdmin(broker.machine, broker.log, broker.settings.retention),
      ledgers: opened.ledgers,
      ledgerLeader: new LedgerLeader({
        ...shared,
        term: () => broker.log.role.term,
        requireCurrentWriters: () => broker.ledgerWriters.requireCurrent(),
        admission: broker.admission,
        repeats: broker.repeats,
      }),
      clock: process.clock,
      disk: snapshots.disk,
      log: opened.log,
      rebuilds: process.rebuilds,
      jobs,
    }
    links.started(this.id)
  }

  #openBroker(
    process: Process,
    opened: OpenedDirectory,
    snapshots: SnapshotOptions,
    memory: MemberCore['memory']['group'],
    host: BrokerHost,
  ): Broker {
    const { settings, links, calls } = this.#world
    const raft = this.#openRaft(opened)
    const peers = (): readonly NodeId[] => snapshots.source.peers
    const ask = <T>(peer: NodeId, read: (service: Service) => T): Promise<T> =>
      calls.call(this.id, peer, ({ service }) =>
        service === null ? undefined : Promise.resolve(read(service)),
      )
    const nothing = (): void => undefined
    return new Broker(
      {
        ...opened,
        id: this.id,
        raft,
        host,
        link: {
          sendRaft: (to, chunks, mayOvertake = false, sent = nothing) => {
            const isSent = this.#process === process && links.send(this.id, to, chunks, mayOvertake)
            if (isSent) sent()
            return isSent
          },
          flush: nothing,
        },
        disk: snapshots.disk,
        clock: process.clock,
        logger: this.#logger,
        tickMs: RAFT_TIMES.tickMs,
        configured: {
          ...CONFIG_DEFAULTS,
          retention: settings.retention,
          transactions: { ...CONFIG_DEFAULTS.transactions, checkIntervalMs: 8000, checksMax: 1000 },
        },
        turnUnits: turnUnitsOf(settings),
        groupIdleMs: GROUP_IDLE_MS,
        diskReserveBytes: DISK_RESERVE_BYTES,
        memory,
        peerClocks: { peers, ask: (peer) => ask(peer, ({ clock }) => clock.wall()) },
        peerLevels: { peers, levelOf: () => (this.#isUpgraded ? NEWEST_LEVEL : SERVED_LEVEL) },
        peerSpaces: { peers, ask: (peer) => ask(peer, ({ broker }) => broker.diskSpace) },
        snapshots,
        relay: {
          check: (topic, id, stored) => Promise.resolve(this.#world.checkTransaction(topic, id, stored)),
        },
        schedule: (run) => this.#soon(process, run),
        // Two of three members always count as busy.
        activeMs: () => (this.id === 1 ? 0 : process.clock.mono()),
      },
      {
        roleChanged: ({ role, term }) => {
          this.#world.note(`member ${this.id} is ${role} in term ${term}`)
          process.core?.leadershipChanged()
          this.onLeadership()
        },
        leadingChanged: (leading) => {
          if (leading) memory.start()
          else memory.stop()
          process.core?.leadershipChanged()
          this.#world.disturbed()
          this.onLeadership()
        },
        catalogChanged: () => process.core?.catalogChanged(),
        applied: () => {
          opened.ledgers.takeChanged()
          process.core?.applied()
        },
        snapshotReceived: () => this.#snapshotReceived(process),
        failed: (error) => this.#failed(process, error),
      },
    )
  }

  #snapshotReceived(process: Process): void {
    this.#world.tally.add('reached: state taken')
    this.#soon(process, () => this.#reopen(process))
  }

  /** Restarts the member, as `startMember` does after a snapshot transfer or detected corruption. */
  #reopen({ rebuilds }: Process): void {
    this.stop(false)
    this.start(rebuilds)
  }

  #openRaft({ log, meta, machine }: OpenedDirectory): Raft {
    return new Raft({
      ...RAFT_TIMES,
      id: this.id,
      voters: this.#world.ids,
      priorities: this.#world.settings.priorities,
      seed: this.#prng.uint32(),
      inflightCountMax: 64,
      inflightBytesMax: 1 << 20,
      appendEntriesMax: 512,
      appendBytesMax: 1 << 17,
      recovered: {
        hardState: meta.hardState,
        doubtTerm: log.integrity.doubtTerm,
        base: log.base,
        lastIndex: log.lastIndex,
        termRuns: log.termRuns,
        configurations: log.configurations,
        appliedIndex: machine.appliedIndex,
        sizeOf: (index) => log.sizeAtMost(index),
      },
    })
  }
}

function isOutOfSpace(error: unknown): boolean {
  return hasCode(error, 'ENOSPC') || (error instanceof Error && isOutOfSpace(error.cause))
}
