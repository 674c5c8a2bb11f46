/**
 * Removes the segments that the machine reads no more. What the machine did with the entries in them must be on
 * the disk first, with a sync: those entries can never be applied again. A checkpoint behind them is written first too, so
 * that the rest of the log can rebuild the tables. No entry is removed until a state that includes it is known to load.
 */
import { JobHealth } from '../../base/job-health.ts'
import { hasCode } from '../../store/has-code.ts'
import { type LogIndex, logIndex, type LogPosition, logPosition } from '../../base/brand.ts'
import type { Clock, Disk, Logger } from '../../base/ports.ts'
import type { StateMachine } from '../../base/state-machine.ts'
import { CheckpointKeeper } from './checkpoint-keeper.ts'
import type { LogStore } from '../log/log-store.ts'
import type { ExamineRows } from '../snapshot/incoming-state.ts'
import type { TableStore } from './table-store.ts'

/** After a full disk the same floor is tried again so much later: each try syncs the tables and warns. */
const RETRY_MS = 5_000

export interface FloorKeeperOptions {
  readonly log: LogStore
  readonly tables: TableStore
  readonly disk: Disk
  readonly machine: Pick<StateMachine<unknown>, 'appliedIndex' | 'floor' | 'digests'>
  readonly examine: ExamineRows
  readonly clock: Clock
  readonly logger: Logger
  readonly failed: (error: unknown) => void
  /** From here on the log stays, as it is being read to be sent; `undefined`: nothing is held. */
  readonly heldFrom: () => LogPosition | undefined
  /** Entries up to `index` are gone for good. */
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

  /** Entries were applied: the floor may have moved. */
  look(): void {
    const { machine, log, heldFrom } = this.#options
    if (this.checkpoint.isStopped) return
    const floor = logPosition(Math.min(machine.floor, heldFrom() ?? machine.floor))
    if (this.#working !== undefined || floor <= this.#tried || !log.start.canDropBelow(floor)) return
    this.#tried = floor
    this.#working = this.#drop(floor).finally(() => {
      this.#working = undefined
      // It may have moved meanwhile, and in an idle group nothing more is applied.
      this.look()
    })
  }

  /** Time has passed: there may be room again, or what was held was released, with no entry to tell of it. */
  tick(): void {
    if (this.#retryMono !== undefined && this.#options.clock.mono() >= this.#retryMono) {
      this.#retryMono = undefined
      this.#tried = 0
    }
    this.look()
    this.checkpoint.tick()
  }

  /** Resolves when nothing is under way. */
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
   * Takes a checkpoint if `floor` needs one, and returns how far segments go now. When that fails, those that the old
   * checkpoint covers go first, which may free the space for the next attempt. Then the rest goes without a checkpoint,
   * if the tables load; otherwise the result is `undefined`.
   */
  async #checkpointed(floor: LogPosition): Promise<LogPosition | undefined> {
    const { start } = this.#options.log
    const firstKept = start.firstOfSegment(floor)
    await this.checkpoint.cover(logIndex(firstKept - 1))
    if (this.checkpoint.index >= firstKept - 1) return floor
    const covered = start.endOf(logIndex(this.checkpoint.index))
    if (start.canDropBelow(covered)) return covered
    return this.checkpoint.provenIndex >= firstKept - 1 ? floor : undefined
  }
}
