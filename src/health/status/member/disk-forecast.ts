/** Predicts when this member's disk reaches its reserve, from the recent growth of the log and from what retention will delete. */
import { rethrowInvariant } from '../../../base/assert.ts'
import { logPosition } from '../../../base/brand.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import { aligned, repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import { HOUR_MS } from '../../../base/units.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import { LOG_SHARE_MIN, timesOf } from '../../../broker/api/state.ts'
import type { RetentionConfig } from '../../../config/config.ts'
import type { Family } from '../../../observe/prometheus.ts'
import type { DiskForecast } from '../../../rpc/generated/admin-types.ts'

const SAMPLE_MS = 10_000
/** The write rate is the average over 15 minutes, and unknown for the first 2. */
const SAMPLES_MAX = 91
const SAMPLES_MIN = 13
const WARNING_HOURS = 6
/** A segment that has been due for longer is held, because a rise of the floor takes less. */
const HELD_MS_MIN = 300_000

export interface DiskForecasterOptions {
  readonly broker: Broker
  readonly retention: () => RetentionConfig
  readonly clock: Clock
  readonly logger: Logger
}

/** The inputs of a forecast: the log, its write rate, its retention and the free space. */
export interface LogOutlook {
  /** The log's share of the free space above the reserve. */
  readonly roomBytes: number
  readonly logBytes: number
  readonly segmentBytes: number
  readonly bytesPerMs: number
  /** The age of the oldest retained entry. */
  readonly ageMs: number
  /** Infinite while the log stays beyond its retention time, for example for overdue messages. */
  readonly retentionMs: number
  /** The log's share of `retention.bytes`. */
  readonly retentionBytes: number | undefined
}

export class DiskForecaster {
  readonly #options: DiskForecasterOptions
  /** Recent samples of the size of the applied log, taken while this member was caught up. */
  #samples: { readonly mono: number; readonly end: number }[] = []
  /** The timestamp of the first entry of the log that begins at `start`. */
  #oldest: { readonly start: number; readonly stampMs: number } | undefined
  /** The timestamp of the entry at `#laterPosition`, once the log has one. */
  #later: { readonly position: number; readonly stampMs: number } | undefined
  #isReading = false
  #wasShort = false
  readonly #checks: Repeater

  constructor(options: DiskForecasterOptions) {
    this.#options = options
    this.#checks = repeat(options.clock, aligned(options.clock, SAMPLE_MS), () => this.#check())
  }

  start(): void {
    this.#checks.start()
  }

  stop(): void {
    this.#checks.stop()
  }

  #check(): void {
    this.#sample()
    void this.#readStamps()
    const isShort = this.#isShort
    if (isShort && !this.#wasShort)
      this.#options.logger.warn({ ...this.forecast }, 'the disk will be full soon')
    this.#wasShort = isShort
  }

  /** `undefined` while the write rate is unknown. */
  get forecast(): DiskForecast | undefined {
    const { broker, retention, clock } = this.#options
    const [first, last] = [this.#samples[0], this.#samples.at(-1)]
    if (first === undefined || last === undefined || this.#samples.length < SAMPLES_MIN) return undefined
    const bytesPerMs = (last.end - first.end) / (last.mono - first.mono)
    const { start, segmentBytes } = broker.log.retained.span
    const { space, fileSystems, low } = broker.diskGuard
    const { hours, bytes } = retention()
    const { logBytes: retainedBytes, tableBytes, indexBytes, checkpointBytes } = broker.directory.parts
    // The tables, the index and the checkpoint are assumed to grow with the log, so the log gets only its share of the room.
    const logBytes = Math.max(retainedBytes, segmentBytes)
    const share = logBytes / (logBytes + tableBytes + indexBytes + checkpointBytes)
    const sizes: Record<string, number> = {
      log: logBytes + checkpointBytes,
      tables: tableBytes,
      index: indexBytes,
    }
    const rooms = fileSystems.map(({ folders, freeBytes }) => {
      const growingBytes = folders.reduce((sum, folder) => sum + (sizes[folder] ?? 0), 0)
      return (logBytes / Math.max(1, growingBytes)) * (freeBytes - space.reserveBytes)
    })
    const fullInMs = timeUntilFull({
      roomBytes: low ? 0 : Math.min(...rooms),
      logBytes: retainedBytes,
      segmentBytes,
      bytesPerMs,
      ageMs: Math.max(1, clock.wall() - (this.#oldest?.stampMs ?? clock.wall())),
      retentionMs: this.#isHeld ? Infinity : hours * HOUR_MS,
      retentionBytes:
        bytes === undefined
          ? undefined
          : Math.max(LOG_SHARE_MIN, share) * bytes + broker.machine.copiedBytesFrom(start),
    })
    const isFilling = fullInMs <= Number.MAX_SAFE_INTEGER
    return { writtenBytesPerSecond: 1000 * bytesPerMs, ...(isFilling && { fullInMs: Math.round(fullInMs) }) }
  }

  warnings(): string[] {
    if (!this.#isShort) return []
    return [
      `the disk will be full within ${WARNING_HOURS} hours at the current write rate: find the largest topics with "dledger-cli topic list", and keep less or add space`,
    ]
  }

  metrics(): Family[] {
    const fullInMs = this.#options.broker.diskGuard.low ? 0 : this.forecast?.fullInMs
    return [
      {
        type: 'gauge',
        name: 'rocketmq_dledger_disk_time_until_full_seconds',
        help: 'Time until only the reserve is free, at the current write rate and retention. +Inf if never or unknown.',
        samples: [{ value: (fullInMs ?? Number.POSITIVE_INFINITY) / 1000 }],
      },
    ]
  }

  /** Only the leader knows the holders of overdue messages, but every member sees that expired segments stay. */
  get #isHeld(): boolean {
    const { retention, clock } = this.#options
    const ageMs = clock.wall() - (this.#later?.stampMs ?? Infinity)
    return this.#later?.position === this.#laterPosition && ageMs > retention().hours * HOUR_MS + HELD_MS_MIN
  }

  /** Once the log before this position has expired, the floor rises even if members lag. */
  get #laterPosition(): number {
    const { broker, retention } = this.#options
    const { start, segmentBytes } = broker.log.retained.span
    return start + segmentBytes * (1 + Math.ceil(retention().awayBytes / segmentBytes))
  }

  /** Whether the disk will be full within `WARNING_HOURS`. A disk that is already full is reported as a problem instead. */
  get #isShort(): boolean {
    const fullInMs = this.forecast?.fullInMs ?? 0
    return fullInMs > 0 && fullInMs < WARNING_HOURS * HOUR_MS
  }

  /**
   * Adds a sample. The earlier samples are discarded while the member is cut off or applies old entries, because catching up is
   * not the group's write rate.
   */
  #sample(): void {
    const { broker, clock } = this.#options
    const end = broker.log.retained.appliedBytes
    const isCatchingUp =
      end !== this.#samples.at(-1)?.end && clock.wall() - broker.machine.now > 6 * SAMPLE_MS
    if (isCatchingUp || broker.log.status.leader === 0) this.#samples = []
    if (this.#samples.push({ mono: clock.mono(), end }) > SAMPLES_MAX) this.#samples.shift()
  }

  /**
   * Reads the two timestamps, and again only after retention has deleted a segment. A failed read is repeated
   * with the next sample.
   */
  async #readStamps(): Promise<void> {
    const { retained } = this.#options.broker.log
    const { start } = retained.span
    if (this.#isReading) return
    this.#isReading = true
    try {
      const oldestMs = this.#oldest?.start === start ? undefined : await this.#stampFrom(start)
      if (oldestMs !== undefined) this.#oldest = { start, stampMs: oldestMs }
      const position = this.#laterPosition
      if (this.#later?.position === position || position >= retained.appliedEnd) return
      const stampMs = await this.#stampFrom(position)
      if (stampMs !== undefined) this.#later = { position, stampMs }
    } catch (error) {
      rethrowInvariant(error)
    } finally {
      this.#isReading = false
    }
  }

  async #stampFrom(position: number): Promise<number | undefined> {
    for await (const body of this.#options.broker.log.retained.bodiesFrom(logPosition(position))) {
      const stampMs = timesOf(body)?.stampMs
      if (stampMs !== undefined) return stampMs
    }
    return undefined
  }
}

/**
 * Milliseconds until the room is used up; Infinity if never. The log grows at the full rate until its oldest segment expires.
 * From then on retention deletes the present log, at the average rate at which that was written. Once all of it is replaced,
 * the size is steady. `retention.bytes` caps the size throughout.
 */
export function timeUntilFull(outlook: LogOutlook): number {
  const { roomBytes, logBytes, segmentBytes, bytesPerMs, ageMs, retentionBytes = Infinity } = outlook
  if (roomBytes <= 0) return 0
  const isCapped = Math.max(retentionBytes, 2 * segmentBytes) < logBytes + roomBytes
  if (isCapped || bytesPerMs <= 0) return Infinity
  // A segment expires with its last entry.
  const keptMs = outlook.retentionMs + segmentBytes / bytesPerMs
  const firstDeletionMs = Math.max(0, keptMs - ageMs)
  const roomThen = roomBytes - bytesPerMs * firstDeletionMs
  if (roomThen <= 0) return roomBytes / bytesPerMs
  const netBytesPerMs = bytesPerMs - logBytes / ageMs
  const fullInMs = netBytesPerMs > 0 ? firstDeletionMs + roomThen / netBytesPerMs : Infinity
  return fullInMs <= keptMs ? fullInMs : Infinity
}
