/**
 * Deletes the segments below the state machine's floor. Their entries can never be applied again, so the tables are
 * synced first. A checkpoint that covers them is also written first, so that the remaining log can rebuild the tables.
 *
 * No entry is deleted until a dry run has loaded a state that includes it. Checksums show only that the rows are those
 * that were written. If the loader refused them after the log was deleted, no member could start.
 *
 * A synced LevelDB write would not suffice, because the rows in an older LevelDB log file may not be in a table file
 * yet. The memtables are therefore flushed.
 */
import { JobHealth } from '../../base/health/job-health.ts'
import { hasCode } from '../../store/has-code.ts'
import { type LogIndex, logIndex, type LogPosition, logPosition } from '../../base/brand.ts'
import type { Clock, Disk, Logger } from '../../base/ports.ts'
import type { StateMachine } from '../../base/state-machine.ts'
import { CheckpointKeeper } from './checkpoint-keeper.ts'
import type { LogStore } from '../log/log-store.ts'
import { segmentStart } from '../log/files/segment.ts'
import { setPartial } from '../log/partial-marker.ts'
import type { ExamineRows } from '../snapshot/incoming-snapshot.ts'
import type { TableStore } from './table-store.ts'

/** The retry delay after a full disk, because each attempt syncs the tables and logs a warning. */
const RETRY_MS = 5_000

export interface FloorKeeperOptions {
  readonly log: LogStore
  readonly tables: TableStore
  readonly disk: Disk
  readonly machine: Pick<StateMachine<unknown>, 'appliedIndex' | 'floor' | 'digests'>
  readonly examine: ExamineRows
  /** The free space that a checkpoint must leave. */
  readonly checkpointSpareBytes?: number
  readonly clock: Clock
  readonly logger: Logger
  readonly failed: (error: unknown) => void
  /** The log must be kept from this position for a snapshot reader; `undefined` if there is none. */
  readonly heldFrom: () => LogPosition | undefined
  /** Entries up to `index` have been deleted permanently. */
  readonly dropped: (index: LogIndex) => void
}

export class FloorKeeper {
  readonly health: JobHealth
  readonly checkpoint: CheckpointKeeper
  readonly #options: FloorKeeperOptions
  /** The floor that was tried last: after a full disk only a higher one is tried before `#retryMono`. */
  #tried = 0
  /** Segments below this position may be deleted even if the machine's floor is lower. */
  #released = 0
  /** The marker of a partial log may exist. */
  #mayBePartial = true
  #retryMono: number | undefined
  #working: Promise<void> | undefined

  constructor(options: FloorKeeperOptions) {
    this.#options = options
    this.health = new JobHealth('segment_removal', 'segments not removed', options)
    this.checkpoint = new CheckpointKeeper(options)
  }

  /** Call it after applying entries, which may have moved the floor. */
  onApplied(): void {
    const { machine, log, heldFrom } = this.#options
    if (this.checkpoint.isStopped) return
    const allowed = Math.max(machine.floor, this.#released)
    const floor = logPosition(Math.min(allowed, heldFrom() ?? allowed))
    if (this.#working !== undefined || floor <= this.#tried || !log.start.canDropBelow(floor)) return
    this.#tried = floor
    this.#run(this.#drop(floor))
  }

  /**
   * Deletes the applied segments below a committed floor that this member has no room to receive. Raft relies on no
   * applied entry (thesis 5.1). The tables may still point into these segments, but the member cannot be elected before
   * it has the entries up to that floor, which move or delete all such messages (thesis 3.6.1).
   */
  releaseBelow(floor: LogPosition): void {
    const { machine, log } = this.#options
    const lastApplied = Math.max(0, log.start.endOf(machine.appliedIndex) - 1)
    const end = segmentStart(Math.min(floor, lastApplied), log.start.span.segmentBytes)
    this.#released = Math.max(this.#released, end)
    this.onApplied()
  }

  #run(work: Promise<void>): void {
    this.#working = work.finally(() => {
      this.#working = undefined
      // The floor may have moved meanwhile, and an idle group applies no further entry to trigger this.
      this.onApplied()
    })
  }

  /** Retries periodically, because no entry signals that space was freed or a hold released. */
  tick(): void {
    if (this.#retryMono !== undefined && this.#options.clock.mono() >= this.#retryMono) {
      this.#retryMono = undefined
      this.#tried = 0
    }
    this.onApplied()
    this.#endPartial()
    this.checkpoint.tick()
  }

  #endPartial(): void {
    const { machine, log, disk, failed } = this.#options
    if (!this.#mayBePartial || this.#working !== undefined || machine.floor < log.start.span.start) return
    this.#mayBePartial = false
    this.#run(setPartial(disk, false).catch(failed))
  }

  /** Resolves when no work is in progress. */
  async drained(): Promise<void> {
    while (this.#working !== undefined) await this.#working
    await this.checkpoint.drained()
  }

  async #drop(wanted: LogPosition): Promise<void> {
    const { log, tables, disk, machine, logger, failed, dropped } = this.#options
    const floor = await this.#checkpointed(wanted)
    if (this.checkpoint.isStopped) return
    if (floor === undefined) return this.#retryLater(wanted)
    this.#tried = floor
    try {
      if (floor > machine.floor) {
        this.#mayBePartial = true
        await setPartial(disk, true)
      }
      await tables.flushDurably()
      await log.start.dropBelow(floor)
      dropped(log.base.index)
      this.health.clear()
      logger.info({ floor, start: log.start.span.start }, 'segments below the floor removed')
    } catch (error) {
      if (!hasCode(error, 'ENOSPC')) return failed(error)
      this.health.failed(error, { floor })
      this.#retryLater(wanted)
    }
  }

  #retryLater(floor: LogPosition): void {
    this.#tried = floor
    this.#retryMono = this.#options.clock.mono() + RETRY_MS
  }

  /**
   * Writes a checkpoint if `floor` needs one, and returns the position below which segments may be deleted. If the
   * write fails, the segments that the old checkpoint covers are deleted first, which may free space for the next
   * attempt. The rest are then deleted without a checkpoint if the tables load; otherwise the result is `undefined`.
   */
  async #checkpointed(floor: LogPosition): Promise<LogPosition | undefined> {
    const { start } = this.#options.log
    const firstRetained = start.firstOfSegment(floor)
    await this.checkpoint.cover(logIndex(firstRetained - 1))
    if (this.checkpoint.index >= firstRetained - 1) return floor
    const covered = start.endOf(logIndex(this.checkpoint.index))
    if (start.canDropBelow(covered)) return covered
    return this.checkpoint.provenIndex >= firstRetained - 1 ? floor : undefined
  }
}
