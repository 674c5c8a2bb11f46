/**
 * Keeps a checkpoint from which the retained log can be replayed, and scrubs it and the tables. A checkpoint is taken
 * at the applied index, so the next one is needed only when retention reaches that index: one per retention window. A
 * checkpoint counts only after the machine's loader has accepted it.
 */
import { rethrowInvariant } from '../../base/assert.ts'
import type { LogIndex } from '../../base/brand.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { JobHealth } from '../../base/health/job-health.ts'
import type { Clock, Disk, KvRows, Logger } from '../../base/ports.ts'
import type { IndexedDigest } from '../../base/row-audit.ts'
import type { StateMachine } from '../../base/state-machine.ts'
import { DutyCycle } from '../../base/tasks/duty-cycle.ts'
import { Mutex } from '../../base/tasks/mutex.ts'
import {
  readCheckpointIndex,
  readCheckpointRows,
  removeCheckpoint,
  writeCheckpoint,
} from './checkpoint-file.ts'
import type { LogStore } from '../log/log-store.ts'
import type { ExamineRows } from '../snapshot/incoming-snapshot.ts'
import { ALL_ROWS_END, ALL_ROWS_START } from '../snapshot/row-pages.ts'
import type { TableStore } from './table-store.ts'
import { isCorruption } from './tables-damaged.ts'

/** The minimum pauses after a failed checkpoint and after a scrub. */
const RETRY_MS = 5_000
const SCRUB_PAUSE_MS = 60_000

export interface CheckpointKeeperOptions {
  readonly disk: Disk
  readonly log: LogStore
  readonly tables: TableStore
  readonly machine: Pick<StateMachine<unknown>, 'digests'>
  readonly examine: ExamineRows
  /** The free space that a checkpoint must leave. */
  readonly checkpointSpareBytes?: number
  readonly clock: Clock
  readonly logger: Logger
}

/** The rows were read without error, but the loader rejects them. */
class Unloadable extends Error {}

export class CheckpointKeeper {
  readonly writeHealth: JobHealth
  readonly scrubHealth: JobHealth
  readonly #options: CheckpointKeeperOptions
  /** The index of the checkpoint on disk, 0 without one; `undefined` until the file has been checked. */
  #index: number | undefined
  #provenIndex = 0
  #failure: string | null = null
  #loadFailure: string | null = null
  #retryMono = 0
  #scrubMono: number
  readonly #retryCycle = new DutyCycle(RETRY_MS)
  readonly #scrubCycle = new DutyCycle(SCRUB_PAUSE_MS)
  readonly #writes = new Mutex()
  #isMaintaining = false
  #isScrubbing = false
  #isStopped = false

  constructor(options: CheckpointKeeperOptions) {
    this.#options = options
    this.writeHealth = new JobHealth('checkpoint', 'checkpoint not written', options)
    this.scrubHealth = new JobHealth('table_scrub', 'tables or checkpoint not scrubbed', options)
    this.#scrubMono = options.clock.mono() + SCRUB_PAUSE_MS
  }

  /** The index of the checkpoint, 0 without one. */
  get index(): number {
    return this.#index ?? 0
  }

  /** Why the log cannot rebuild the tables at present; `null` when it can, or when no attempt has failed yet. */
  get failure(): string | null {
    return this.index < this.#options.log.base.index ? this.#failure : null
  }

  /** The latest index whose rows are known to load. It exceeds `index` when there was no room for the file. */
  get provenIndex(): number {
    return this.#provenIndex
  }

  /** Why the latest rows did not load; `null` if they did. */
  get loadFailure(): string | null {
    return this.#loadFailure
  }

  /** Writes a checkpoint unless one exists at `index` or later. Never rejects: check `index` and `provenIndex`. */
  cover(index: LogIndex): Promise<void> {
    return this.#writes.run(() => this.#cover(index))
  }

  /** Starts a scrub when due, and writes a missing checkpoint, as after an upgrade, a restore or a snapshot transfer. */
  tick(): void {
    const { clock, log } = this.#options
    if (this.#isStopped) return
    const isMissing = this.index < log.base.index
    if (isMissing && !this.#isMaintaining && clock.mono() >= this.#retryMono) {
      this.#isMaintaining = true
      void this.cover(log.base.index).finally(() => {
        this.#isMaintaining = false
      })
    }
    if (!this.#isScrubbing && clock.mono() >= this.#scrubMono) void this.#scrub()
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Cancels the work in progress at its next page. */
  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when no checkpoint is being written. */
  drained(): Promise<void> {
    return this.#writes.settled()
  }

  async #cover(index: LogIndex): Promise<void> {
    const { disk, log, clock } = this.#options
    const began = clock.mono()
    if (this.#loadFailure !== null && began < this.#retryMono) return
    try {
      this.#throwIfStopped()
      this.#index ??= await this.#proveExisting()
      if (this.#index >= index) return
      // A checkpoint that the log does not continue only wastes space.
      if (((await readCheckpointIndex(disk)) ?? 0) < log.base.index) await removeCheckpoint(disk)
      await this.#write()
      this.#failure = null
      this.writeHealth.clear()
    } catch (error) {
      rethrowInvariant(error)
      if (this.#isStopped) return
      if (error instanceof Unloadable) this.#loadFailure = error.message
      else this.#failure = messageOf(error)
      this.#retryMono = this.#afterPause(began, this.#retryCycle)
      this.writeHealth.failed(error)
    }
  }

  /** The index of an existing checkpoint, or 0 unless it loads. An earlier process may not have verified it. */
  async #proveExisting(): Promise<number> {
    const { disk, log, logger } = this.#options
    const index = await readCheckpointIndex(disk)
    if (index === undefined || index < log.base.index) return 0
    try {
      await this.#prove(readCheckpointRows(disk), { index })
      return index
    } catch (error) {
      if (!(error instanceof Unloadable) && !isCorruption(error)) throw error
      logger.warn({ index, error: error.message }, 'checkpoint damaged')
      return 0
    }
  }

  async #write(): Promise<void> {
    const { disk, tables, machine, logger } = this.#options
    const { captured: state, rows } = await tables.freeze(() => machine.digests().applied)
    const { index } = state
    const all = (): KvRows => rows.scan(ALL_ROWS_START, ALL_ROWS_END)
    try {
      const prove = (written: KvRows): Promise<void> => this.#prove(written, state)
      const bytes = await writeCheckpoint(disk, index, all(), (size) => this.#requireSpace(size), prove)
      this.#index = index
      logger.info({ index, bytes }, 'checkpoint written')
    } catch (error) {
      // Retention may be the only way to free space, so it proceeds without a checkpoint if the tables load.
      if (!(error instanceof Unloadable) && !this.#isStopped) await this.#prove(all(), state)
      throw error
    } finally {
      await rows.close()
    }
  }

  /** Rejects with `Unloadable` unless the rows load to the expected state, or with the error that reading them gave. */
  async #prove(chunks: KvRows, expected: Partial<IndexedDigest>): Promise<void> {
    const { examine, clock } = this.#options
    let readError: unknown
    const read = async function* (check: () => void): KvRows {
      try {
        for await (const rows of chunks) {
          check()
          yield rows
        }
      } catch (error) {
        readError = error
        throw error
      }
    }
    const pause = (): Promise<void> => new Promise((resolve) => clock.timer(0, resolve))
    // A bug in the loader must only suspend retention, not stop a working member.
    const { index, digest } = await examine(
      read(() => this.#throwIfStopped()),
      pause,
    ).catch((error: unknown) => {
      throw error === readError ? error : new Unloadable(messageOf(error))
    })
    if (index !== expected.index || digest !== (expected.digest ?? digest)) {
      throw new Unloadable(`the rows load to another state, with digest ${digest} at entry ${index}`)
    }
    this.#provenIndex = index
    this.#loadFailure = null
  }

  /** A failed write of the log stops the member, so a checkpoint always leaves room for the largest one. */
  async #requireSpace(bytes: number): Promise<void> {
    this.#throwIfStopped()
    const { disk, log, checkpointSpareBytes = 0 } = this.#options
    const { freeBytes } = await disk.space()
    if (freeBytes - bytes >= Math.max(log.start.shape.writeBytesMax, checkpointSpareBytes)) return
    throw new BrokerError('DISK_FULL', `the disk has only ${freeBytes} bytes free`)
  }

  /** Never rejects. The table store reports its own damage. */
  async #scrub(): Promise<void> {
    const { tables, clock } = this.#options
    const began = clock.mono()
    this.#isScrubbing = true
    try {
      const { rows } = await tables.freeze(() => undefined)
      try {
        await this.#readAll(rows.scan(ALL_ROWS_START, ALL_ROWS_END))
      } finally {
        await rows.close()
      }
      await this.#scrubFile()
      this.scrubHealth.clear()
    } catch (error) {
      rethrowInvariant(error)
      if (!this.#isStopped) this.scrubHealth.failed(error)
    }
    this.#isScrubbing = false
    this.#scrubMono = this.#afterPause(began, this.#scrubCycle)
  }

  /** A checkpoint that is damaged or was deleted counts as missing, so that `tick` replaces it from the tables. */
  async #scrubFile(): Promise<void> {
    const { disk, logger } = this.#options
    const index = this.index
    if (index === 0) return
    try {
      if ((await readCheckpointIndex(disk)) === undefined) {
        throw new BrokerError('DATA_DAMAGED', 'the file is missing or its header is damaged')
      }
      await this.#readAll(readCheckpointRows(disk))
    } catch (error) {
      if (!isCorruption(error)) throw error
      if (this.#index !== index) return
      logger.warn({ index, error: error.message }, 'checkpoint damaged')
      this.#index = 0
    }
  }

  async #readAll(chunks: KvRows): Promise<void> {
    for await (const _ of chunks) this.#throwIfStopped()
  }

  #afterPause(began: number, cycle: DutyCycle): number {
    const now = this.#options.clock.mono()
    return now + cycle.pauseMsAfter(now - began)
  }

  #throwIfStopped(): void {
    if (this.#isStopped) throw new BrokerError('CLOSED', 'the member is stopping')
  }
}
