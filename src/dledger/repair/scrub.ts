/**
 * Reads the whole log again and again, slowly, so that what rots on the disk is found while the other members
 * still have it. A pass takes about one period, however long the log is, and never reads faster than a bound. It goes on
 * where it was when the member starts again, and ahead of the floor: of what the log holds at any time, the pass has read
 * as large a share as has passed of its period. What is damaged is repaired like by any other read (record-repair.ts).
 */
import { rethrowInvariant } from '../../base/assert.ts'
import { type LogIndex, logIndex } from '../../base/brand.ts'
import { JobHealth } from '../../base/job-health.ts'
import { SCRUB_BYTES_PER_SECOND_MAX, SCRUB_CHUNK_BYTES } from '../../base/limits.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { ScrubFile } from './scrub-file.ts'

/** How often the scrub looks at what is due. */
const TURN_MS = 1_000

/** The place is written at most so often. */
const SAVE_EVERY_MS = 60_000

/** What the scrub reads. */
export interface ScrubbedLog {
  /**
   * Reads and checks whole records from `first` on, or from where the log begins, as many as fit `bytesMax` but at
   * least one. `null` when nothing that is committed and durable stands there. `sound` is false when some could not be
   * repaired.
   */
  check(first: LogIndex, bytesMax: number): Promise<CheckedRecords | null>
  /** How much there is to read now. */
  readonly bytes: number
  /** How much of that stands before `index`, which may be outside of the log. */
  bytesBefore(index: LogIndex): number
}

export interface CheckedRecords {
  readonly next: LogIndex
  readonly bytes: number
  readonly sound: boolean
}

/** How far the scrub is. */
export interface ScrubState {
  readonly passes: number
  /** Bytes of the present log that the pass under way has read. */
  readonly bytes: number
}

export interface ScrubOptions {
  readonly log: ScrubbedLog
  readonly file: ScrubFile
  /** One pass takes about so long. */
  readonly periodMs: number
  readonly clock: Clock
  readonly logger: Logger
}

export class Scrub {
  readonly health: JobHealth
  readonly #options: ScrubOptions
  #passes = 0
  /** Reads of this pass that found what could not be repaired. */
  #unsound = 0
  #next: LogIndex = logIndex(1)
  /** When the pass would have begun if the member had run ever since. */
  #startedAt: number
  #savedAt: number

  constructor(options: ScrubOptions) {
    this.#options = options
    this.health = new JobHealth('scrub', 'scrub could not read the log', options)
    this.#startedAt = options.clock.mono()
    this.#savedAt = this.#startedAt
  }

  get state(): ScrubState {
    return { passes: this.#passes, bytes: this.#options.log.bytesBefore(this.#next) }
  }

  /** Reads until the signal aborts. A disk that fails is others' concern: the scrub tells it and goes on. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#options
    await this.#trying(signal, () => this.#resume())
    while (!signal.aborted) {
      await this.#trying(signal, async () => {
        await clock.sleep(TURN_MS, signal)
        await this.#turn(signal)
        if (clock.mono() - this.#savedAt >= SAVE_EVERY_MS) await this.#save()
      })
    }
    await this.#trying(signal, () => this.#save())
  }

  async #trying(signal: AbortSignal, act: () => Promise<void>): Promise<void> {
    try {
      await act()
      this.health.clear()
    } catch (error) {
      if (signal.aborted) return rethrowInvariant(error)
      this.health.failed(error, { index: this.#next })
    }
  }

  async #resume(): Promise<void> {
    const place = await this.#options.file.read()
    if (place === undefined) return
    this.#next = place.next
    this.#startedAt -= place.elapsedMs
  }

  async #save(): Promise<void> {
    const { clock, file } = this.#options
    this.#savedAt = clock.mono()
    await file.write({ next: this.#next, elapsedMs: this.#savedAt - this.#startedAt })
  }

  /** Reads what is due since the pass began. A pass ends after its period, at the end of the log. */
  async #turn(signal: AbortSignal): Promise<void> {
    const { log, clock, periodMs } = this.#options
    const share = Math.min(1, (clock.mono() - this.#startedAt) / periodMs)
    const isDue = (): boolean => share === 1 || log.bytesBefore(this.#next) < log.bytes * share
    while (isDue()) {
      const checked = await log.check(this.#next, SCRUB_CHUNK_BYTES)
      if (checked === null) {
        if (share === 1) this.#endPass()
        return
      }
      this.#next = checked.next
      if (!checked.sound) this.#unsound++
      await clock.sleep((checked.bytes / SCRUB_BYTES_PER_SECOND_MAX) * 1_000, signal)
    }
  }

  #endPass(): void {
    const { clock, log, logger } = this.#options
    this.#passes++
    const ms = Math.round(clock.mono() - this.#startedAt)
    logger.info({ pass: this.#passes, bytes: log.bytes, ms, unsound: this.#unsound }, 'log scrubbed')
    this.#unsound = 0
    this.#next = logIndex(1)
    this.#startedAt = clock.mono()
  }
}
