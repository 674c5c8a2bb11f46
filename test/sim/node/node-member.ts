/**
 * A simulated member across restarts: the production log service on a simulated disk, and the invariant checker's view
 * of it. An `Incarnation` is one process: it begins with recovery and ends with a crash, a kill, a stop or a failure.
 */
import { assert } from '../../../src/base/assert.ts'
import { logIndex, nodeId, term, type LogIndex, type NodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { Disk, Kv } from '../../../src/base/ports.ts'
import type { Prng } from '../../../src/base/prng.ts'
import { IdentityStore } from '../../../src/dledger/membership/identity-store.ts'
import { type LogRepair, LogStore } from '../../../src/dledger/log/log-store.ts'
import { META_MAGIC, META_PATH, MetaStore } from '../../../src/dledger/log/files/meta-store.ts'
import { DLedgerServer } from '../../../src/dledger/server.ts'
import { parseHeader, RECORD_HEADER_BYTES } from '../../../src/dledger/log/files/record-codec.ts'
import { decodeSlot, SLOT_BYTES } from '../../../src/dledger/log/files/slot-pair.ts'
import { installSnapshot } from '../../../src/dledger/snapshot/snapshot-install.ts'
import { openOrFetchSnapshot } from '../../../src/dledger/snapshot/snapshot-fetcher.ts'
import type { SnapshotOptions } from '../../../src/dledger/snapshot/snapshot-transfer.ts'
import {
  type EntryMark,
  Raft,
  type Configuration,
  type HardState,
  type Input,
  type RaftHead,
  type RaftStatus,
  type Ready,
  type TransferOutcome,
} from '../../../src/raft/index.ts'
import { SimCrash, SimDisk, SimDiskError } from '../../support/simulated/sim-disk.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import type { AppendMachine, AppendReply } from '../workloads/append-machine.ts'
import { DurableLog } from './durable-log.ts'
import type { DiskFaults } from './disk-faults.ts'
import type { Watched } from '../shared/invariant-checker.ts'
import { isLazy } from '../core/member.ts'
import type { MemberClock } from './member-clock.ts'
import type { Serve, MemberEnvironment } from './member-environment.ts'
import { examineRows, machineIn, ownedBy, watched, watchedMachine } from './node-parts.ts'
import { checkSingleHistory } from '../shared/single-history.ts'

/** The time allowed for answering entries already in the log before leadership is transferred. */
const HAND_OVER_MS = 1_000

interface Incarnation {
  readonly clock: MemberClock
  readonly disk: Disk
  readonly kv: Kv
  /** Serves peers that repair their logs, even before this member has finished recovery. */
  serve: Serve | null
  log: LogStore | null
  raft: Raft | null
  machine: AppendMachine | null
  server: DLedgerServer<AppendReply> | null
}

export class NodeMember implements Watched {
  readonly id: NodeId
  readonly disk = new SimDisk()
  readonly kv = new SimKv()
  readonly diskFaults: DiskFaults
  readonly #world: MemberEnvironment
  readonly #prng: Prng
  #incarnation: Incarnation | null = null
  readonly #durable: DurableLog
  /** The positions of applied entries. Their index pages may be evicted before the world observes their commit. */
  readonly #appliedAt = new Map<number, number>()

  constructor(id: NodeId, world: MemberEnvironment, diskFaults: DiskFaults, prng: Prng) {
    this.id = id
    this.diskFaults = diskFaults
    this.#world = world
    this.#prng = prng
    this.#durable = new DurableLog(this.disk, world.settings.segmentBytes, world.positions)
    this.disk.hook = (operation) => diskFaults.before(operation)
    this.kv.hook = () => this.#whileAlive(diskFaults.beforeTables())
  }

  /** Whether the `fullDisk` fault limits its disk. */
  get isFull(): boolean {
    return this.disk.capacityBytes < Number.MAX_SAFE_INTEGER
  }

  /** Whether corruption was ever injected into its disk. */
  get isCorrupt(): boolean {
    return this.#durable.isCorrupt
  }

  /** Whether it participates in Raft. */
  get isUp(): boolean {
    return this.#incarnation?.server != null
  }

  /** Whether it is up or starting. */
  get isAlive(): boolean {
    return this.#incarnation !== null
  }

  get server(): DLedgerServer<AppendReply> {
    const server = this.#incarnation?.server
    assert(server != null, 'the member is running', { id: this.id })
    return server
  }

  get machine(): AppendMachine {
    const machine = this.#incarnation?.machine
    assert(machine != null, 'the member is running', { id: this.id })
    return machine
  }

  get leads(): boolean {
    return this.#incarnation?.server?.leading === true
  }

  /** The entry that precedes its log. */
  get base(): EntryMark {
    return this.#incarnation?.log?.base ?? { index: logIndex(0), term: term(0) }
  }

  get clock(): MemberClock | null {
    return this.#incarnation?.clock ?? null
  }

  get serve(): Serve | null {
    return this.#incarnation?.serve ?? null
  }

  /** Whether it may have lost acknowledged entries. */
  get inDoubt(): boolean {
    return this.#incarnation?.log?.integrity.doubtTerm != null
  }

  /** Starts a process. Startup takes time, and may fail or be interrupted. */
  start(): void {
    assert(this.#incarnation === null, 'a member lives once at a time', { id: this.id })
    this.diskFaults.failed = this.isFull
    const isAlive = (): boolean => this.#incarnation === incarnation
    const incarnation: Incarnation = {
      clock: this.#world.newClock(),
      disk: ownedBy(this.disk, isAlive, (method) =>
        this.#world.reached(`ended process calls disk.${method}`),
      ),
      kv: ownedBy(this.kv, isAlive, (method) => this.#world.reached(`ended process calls kv.${method}`)),
      serve: null,
      log: null,
      raft: null,
      machine: null,
      server: null,
    }
    this.#incarnation = incarnation
    this.#open(incarnation).catch((error: unknown) => this.#failed(incarnation, error))
  }

  /** Simulates power loss: unsynced data survives only in part. */
  crash(): void {
    this.#end()
    this.disk.crash(this.#prng)
    this.kv.crash(this.#prng)
  }

  /** Kills the process. The operating system keeps everything that was written. */
  kill(): void {
    this.#end()
    this.disk.kill()
  }

  /** Transfers leadership to `to` (0: any member), as the broker does before it stops. The member must be up. */
  handOver(to: NodeId | 0): Promise<TransferOutcome> {
    const deadline = new AbortController()
    this.clock?.timer(HAND_OVER_MS, () => deadline.abort())
    return this.server.handOver(deadline.signal, to)
  }

  /** Stops gracefully. Resolves to false if the process ended for another reason first. */
  async stop(): Promise<boolean> {
    const incarnation = this.#incarnation
    if (incarnation?.server == null) return false
    try {
      incarnation.server.requests.stopping()
      await this.handOver(0)
      if (this.#incarnation !== incarnation) return false
      await incarnation.server.close()
    } catch (error) {
      this.#failed(incarnation, error)
      return false
    }
    if (this.#incarnation !== incarnation) return false
    this.kill()
    return true
  }

  status(): RaftStatus {
    return this.server.status
  }

  head(): RaftHead {
    const raft = this.#incarnation?.raft
    assert(raft != null, 'the member is running', { id: this.id })
    return raft.head()
  }

  termAt(index: number): number | undefined {
    const log = this.#incarnation?.log
    return log == null || index < log.base.index || index > log.lastIndex
      ? undefined
      : log.termOf(logIndex(index))
  }

  configurationIn(index: number): Configuration | undefined {
    return this.#incarnation?.log?.configurations.find((known) => known.index === index)?.configuration
  }

  /** The header CRC, which covers the whole history up to the entry. */
  contentAt(index: number): number | undefined {
    const log = this.#incarnation?.log
    if (log == null || index <= log.base.index || index > log.lastIndex) return undefined
    const at = logIndex(index)
    const parsed = log.cachedRecords(at, at)?.[0]
    const header = parsed === undefined ? undefined : parseHeader(parsed)
    return header?.type === 'ok' ? header.header.headerCrc : undefined
  }

  /** The position of an entry's record. */
  positionOf(index: number): number {
    const log = this.#incarnation?.log
    assert(log != null, 'the member is running', { id: this.id })
    return this.#appliedAt.get(index) ?? log.positionOf(logIndex(index))
  }

  holds(index: LogIndex, entryTerm: number): boolean {
    return this.#durable.holds(index, entryTerm)
  }

  held(index: LogIndex, entryTerm: number): boolean {
    return this.#durable.held(index, entryTerm)
  }

  /** Flips a bit or loses a sector in its log. Returns false if there is nothing to corrupt. */
  corrupt(prng: Prng): boolean {
    return this.#durable.corrupt(prng)
  }

  /** Reads and verifies all committed entries, which repairs the corrupt ones. */
  async scrub(): Promise<void> {
    const log = this.#incarnation?.log
    assert(log != null, 'the member is running', { id: this.id })
    let next: LogIndex | undefined = logIndex(1)
    while (next !== undefined) next = (await log.integrity.check(next, 100_000))?.next
  }

  durableHardState(): HardState {
    const bytes = this.disk.durableBytes(META_PATH, 0, 2 * SLOT_BYTES)
    const [first, second] = [decodeSlot(META_MAGIC, bytes, 0), decodeSlot(META_MAGIC, bytes, SLOT_BYTES)]
    const newest = (first?.sequence ?? 0) >= (second?.sequence ?? 0) ? first : second
    if (newest === undefined) return { term: term(0), votedFor: 0 }
    return { term: term(newest.first), votedFor: newest.second === 0 ? 0 : nodeId(newest.second) }
  }

  /** The initial members as its data directory records them: none for a member that joins later. */
  get #founders(): readonly NodeId[] {
    const { founders } = this.#world
    return founders.includes(this.id) ? founders : []
  }

  /** Awaits `waiting`, but never resolves if the process has ended, so that a dead process does nothing more. */
  async #whileAlive(waiting: Promise<void>): Promise<void> {
    const incarnation = this.#incarnation
    await waiting
    // `incarnation` is null if a remaining continuation of a dead process made the call.
    if (incarnation === null || this.#incarnation !== incarnation) await new Promise<void>(() => undefined)
  }

  #end(): void {
    this.#incarnation?.clock.end()
    this.#incarnation = null
  }

  #failed(incarnation: Incarnation, error: unknown): void {
    if (this.#incarnation !== incarnation || error instanceof SimCrash) return
    const isOfDisk =
      error instanceof BrokerError ? error.code === 'STORAGE_FAILED' : error instanceof SimDiskError
    // A member also stops if no peer can currently supply its corrupt record.
    const isCorrupt = error instanceof BrokerError && error.code === 'DATA_DAMAGED' && this.isCorrupt
    if (!(isOfDisk && this.diskFaults.failed) && !isCorrupt) this.#world.fail(error)
    else this.#world.stopped(this)
  }

  async #open(incarnation: Incarnation): Promise<void> {
    const { settings, logger } = this.#world
    const { clock, disk, kv } = incarnation
    const members = this.#founders
    const expected = { group: 'simulated', memberId: this.id, members, clusterId: 'simulated' }
    const known = await IdentityStore.load(disk, expected)
    const create = known === undefined
    const onFailure = (error: BrokerError): void => this.#failed(incarnation, error)
    const meta = await MetaStore.open(disk, { create, onFailure }, logger)
    const repair = this.#repair(incarnation)
    const options = { ...settings, clock, create, onFailure, term: meta.hardState.term, repair }
    const open = async (): Promise<{ readonly machine: AppendMachine; readonly log: LogStore }> => {
      await installSnapshot(disk, kv, logger)
      const machine = await machineIn(kv)
      const committedIndex = machine.appliedIndex
      return { machine, log: await LogStore.open(disk, { ...options, committedIndex }, logger) }
    }
    const { machine, log } = await openOrFetchSnapshot(open, () => ({
      ...this.#snapshots(incarnation),
      clock,
      log: options,
      logger,
      signal: repair.signal,
    }))
    if (create) await IdentityStore.create(disk, expected, `folder ${this.id}`)
    if (this.#incarnation !== incarnation) return
    incarnation.log = log
    this.#durable.log = log
    const apply = machine.apply.bind(machine)
    machine.apply = (place, body) => {
      this.#appliedAt.set(place.index, place.position - RECORD_HEADER_BYTES)
      return apply(place, body)
    }
    incarnation.serve = (first, bytesMax) => log.integrity.serve(first, bytesMax)
    this.#serve(incarnation, log, meta, machine)
  }

  #repair(incarnation: Incarnation): LogRepair {
    const peers = this.#world.members.filter((id) => id !== this.id)
    return {
      source: {
        peers,
        fetch: (peer, first, bytesMax) => this.#world.fetch(this.id, peer, first, bytesMax),
      },
      signal: new AbortController().signal,
      recovering: (serve) => {
        incarnation.serve = serve
      },
    }
  }

  #snapshots(incarnation: Incarnation): SnapshotOptions {
    return {
      disk: incarnation.disk,
      link: { call: (to, request) => this.#world.stateCall(this.id, to, request) },
      source: this.#repair(incarnation).source,
      examine: examineRows,
      bytesPerSecond: this.#world.settings.stateBytesPerSecond,
    }
  }

  #serve(incarnation: Incarnation, log: LogStore, meta: MetaStore, machine: AppendMachine): void {
    const { settings, logger } = this.#world
    const raft = new Raft({
      ...settings,
      id: this.id,
      voters: this.#founders,
      seed: this.#prng.uint32(),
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
    const steps: { readonly inputs: readonly Input[]; readonly ready: Ready }[] = []
    incarnation.raft = raft
    incarnation.machine = machine
    incarnation.server = new DLedgerServer<AppendReply>({
      id: this.id,
      isLazy: ({ size }) => isLazy(size),
      raft: watched(raft, (inputs, ready) => steps.push({ inputs, ready })),
      log,
      meta,
      kv: incarnation.kv,
      machine: watchedMachine(machine, (index, data, replies) => this.#world.applied(index, data, replies)),
      link: {
        sendRaft: (to, chunks, mayOvertake = false, sent = () => undefined) => {
          const isSent =
            this.#incarnation === incarnation && this.#world.send(this.id, to, chunks, mayOvertake)
          if (isSent) sent()
          return isSent
        },
        flush: () => undefined,
      },
      clock: incarnation.clock,
      logger,
      tickMs: settings.tickMs,
      encodeBatch: (commands) => ({
        size: commands.reduce((sum, command) => sum + command.size, 0),
        chunks: commands.flatMap((command) => command.chunks),
      }),
      snapshots: this.#snapshots(incarnation),
      events: {
        snapshotReceived: () => {
          if (this.#incarnation === incarnation) this.#world.renewed(this)
        },
        roleChanged: checkSingleHistory,
        leadingChanged: () => undefined,
        applied: () => undefined,
        failed: (error) => this.#failed(incarnation, error),
      },
      schedule: (run) =>
        this.#world.soon(() => {
          if (this.#incarnation !== incarnation) return
          run()
          for (const { inputs, ready } of steps.splice(0)) this.#world.stepped(this, inputs, ready)
          this.#world.compare(machine)
        }),
    })
    this.#world.started(this)
    incarnation.server.start()
  }
}
