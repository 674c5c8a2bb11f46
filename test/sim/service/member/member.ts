/** A simulated member across restarts: its data directory, the latency of its disk, its clock, and its current process. */
import { assert } from '../../../../src/base/assert.ts'
import type { NodeId } from '../../../../src/base/brand.ts'
import type { JobHealth } from '../../../../src/base/health/job-health.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { CatalogAdmin } from '../../../../src/broker/catalog/catalog-admin.ts'
import type { Broker } from '../../../../src/broker/broker.ts'
import type { SnapshotOptions } from '../../../../src/dledger/snapshot/snapshot-transfer.ts'
import { TablesDamaged } from '../../../../src/dledger/tables/tables-damaged.ts'
import type { LedgerLeader } from '../../../../src/frontends/ledger/ledger-leader.ts'
import type { LedgersView } from '../../../../src/broker/machine/ledger/view.ts'
import type { AccessSetup } from '../../../../src/member/access.ts'
import type { MemberParts } from '../../../../src/member/assemble.ts'
import { Rebuilds } from '../../../../src/dledger/tables/rebuilds.ts'
import type { Method } from '../../../../src/rpc/service.ts'
import { hasCode } from '../../../../src/store/has-code.ts'
import type { DiskOperation } from '../../../support/simulated/sim-disk.ts'
import { MemberClock } from '../../node/member-clock.ts'
import type { Scheduler } from '../../shared/scheduler.ts'
import type { Tally } from '../../shared/tally.ts'
import { DataDirectory, type OpenedDirectory } from './data-directory.ts'
import type { ServiceSettings } from '../settings.ts'

/** The operations that have latency on a healthy disk, besides reads. A write only reaches the page cache. */
const SYNCS: ReadonlySet<DiskOperation['kind']> = new Set(['sync', 'syncFolder'])
/** The service manager starts a member this long after a full disk has stopped it. */
const RESTART_US = 2_000_000
const NEVER = new Promise<void>(() => undefined)

/** The components of a running member that clients and checks use. */
export interface Service {
  readonly broker: Broker
  /** The methods of the client port. */
  readonly core: { readonly methods: readonly Method[] }
  readonly access: AccessSetup
  readonly admin: CatalogAdmin
  readonly ledgers: LedgersView
  readonly ledgerLeader: LedgerLeader
  readonly clock: MemberClock
  readonly disk: SnapshotOptions['disk']
  readonly log: OpenedDirectory['log']
  readonly rebuilds: Rebuilds
  readonly jobs: readonly JobHealth[]
  readonly parts: MemberParts
}

/** A member's interface to the simulated cluster. */
export interface MemberEnvironment {
  readonly settings: ServiceSettings
  readonly scheduler: Scheduler
  readonly tally: Tally
  /** Starts a process with `openProcess`. Resolves to `undefined` if the data directory is refused. */
  openService: (member: ServiceMember, process: ProcessPorts) => Promise<Service | undefined>
  /** Adds a line to the trace. */
  note(line: string): void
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
  /** The operations of the disk and the tables that are in progress. */
  pendingCount: number
  service: Service | null
}

export class ServiceMember {
  readonly id: NodeId
  directory = new DataDirectory()
  /** As of the last start. */
  clusterId = ''
  /** Every sync takes at least this long. */
  syncFloorUs = 0
  /** Takes effect at the next start. */
  memoryLimitBytes = Number.POSITIVE_INFINITY
  /** The live heap that the memory guard measures. */
  heapBytes = 0
  /** Called when the member's process has ended. */
  readonly stopListeners: ((losesPower: boolean) => void)[] = []
  readonly #world: MemberEnvironment
  readonly #prng: Prng
  #process: Process | null = null
  #wallOffsetMs = 0
  #diskBytes = Number.MAX_SAFE_INTEGER

  constructor(id: NodeId, world: MemberEnvironment, prng: Prng) {
    this.id = id
    this.#world = world
    this.#prng = prng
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
    this.#open(process).catch((error: unknown) => this.#failed(process, error))
  }

  /** Ends the process. With `losesPower`, some unsynced writes are lost too. */
  stop(losesPower: boolean): void {
    if (this.#process === null) return
    this.#process.clock.end()
    this.#process = null
    this.directory = this.directory.afterStop(losesPower ? this.#prng : null)
    this.resizeDisk(this.#diskBytes)
    for (const listener of this.stopListeners) listener(losesPower)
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

  async #open(process: Process): Promise<void> {
    const service = await this.#world.openService(this, {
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

  #snapshotReceived(process: Process): void {
    this.#world.tally.add('reached: state taken')
    this.#soon(process, () => this.#reopen(process))
  }

  /** Restarts the member, as `startMember` does after a snapshot transfer or detected corruption. */
  #reopen({ rebuilds }: Process): void {
    this.stop(false)
    this.start(rebuilds)
  }
}

function isOutOfSpace(error: unknown): boolean {
  return hasCode(error, 'ENOSPC') || (error instanceof Error && isOutOfSpace(error.cause))
}
