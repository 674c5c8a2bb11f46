/**
 * Deletes the segments below the state machine's floor. Their entries can never be applied again, so the tables are
 * synced first. A checkpoint that covers them is also written first, so that the remaining log can rebuild the tables.
 * No entry is deleted until a state that includes it is known to load.
 */
import { JobHealth } from '../../base/health/job-health.ts'
import { hasCode } from '../../store/has-code.ts'
import { type LogIndex, logIndex, type LogPosition, logPosition } from '../../base/brand.ts'
import type { Clock, Disk, Logger } from '../../base/ports.ts'
import type { StateMachine } from '../../base/state-machine.ts'
import { CheckpointKeeper } from './checkpoint-keeper.ts'
import type { LogStore } from '../log/log-store.ts'
import type { ExamineRows } from '../snapshot/incoming-state.ts'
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
    const floor = logPosition(Math.min(machine.floor, heldFrom() ?? machine.floor))
    if (this.#working !== undefined || floor <= this.#tried || !log.start.canDropBelow(floor)) return
    this.#tried = floor
    this.#working = this.#drop(floor).finally(() => {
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
    this.checkpoint.tick()
  }

  /** Resolves when no work is in progress. */
  async drained(): Promise<void> {
    while (this.#working !== undefined) await this.#working
    await this.checkpoint.drained()
  }

  async #drop(wanted: LogPosition): Promise<void> {
    const { log, tables, logger, failed, dropped } = this.#options
    const floor = await this.#checkpointed(wanted)
    if (this.checkpoint.isStopped) return
    if (floor === undefined) return this.#retryLater(wanted)
    this.#tried = floor
    try {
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
