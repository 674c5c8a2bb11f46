/** Applies the rules of `size-limit.ts` to the leader's log under one configuration. */
import type { RetentionConfig } from '../../../config/config.ts'
import type { RetainedLog } from '../../../dledger/log/retained-log.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { CopyAccount } from '../floor/copy-account.ts'
import type { DirectoryUsage } from './directory-usage.ts'
import { floorTarget } from '../floor/floor-target.ts'
import { logBytesMax, moveBudgetBytes } from './size-limit.ts'

/** Senders are not slowed for an excess of up to one segment and this share of the limit. */
const EXCESS_SHARE = 1 / 16
/** Senders are refused at an excess of one segment and this share of the limit. */
const EXCESS_SHARE_MAX = 1 / 3

/** How far the log is from its limit. */
export interface LimitProgress {
  readonly floor: number
  /** The floor that the limit asks for, as far as lagging members allow. */
  readonly dueFloor: number
  /** `retention.bytes`; infinite without that key. */
  readonly limitBytes: number
  /** The size that the log may have, with what lagging members and compactions add. */
  readonly allowedBytes: number
  readonly toleranceBytes: number
  /** The excess at which sends are refused. Infinite while there is too little live data for copies to fall behind. */
  readonly excessBytesMax: number
}

export interface LogLimitOptions {
  readonly view: MachineView
  readonly config: RetentionConfig
  readonly retained: RetainedLog
  readonly directory: Pick<DirectoryUsage, 'logShare'>
  readonly copies: CopyAccount
  /** False while sends are refused for lack of disk space. */
  readonly hasSpace: () => boolean
}

export class LogLimit {
  readonly #options: LogLimitOptions
  readonly #kept: { readonly total: number }

  constructor(options: LogLimitOptions, kept: { readonly total: number }) {
    this.#options = options
    this.#kept = kept
  }

  /** What absent holders may keep together under the limit. */
  get budgetBytes(): number {
    const { config, view } = this.#options
    return moveBudgetBytes(config.bytes ?? Number.POSITIVE_INFINITY, view.pinnedBytes + this.#kept.total)
  }

  /** Whether there is enough live data for a rise to copy whole segments and free nothing. */
  get copiesSegments(): boolean {
    return this.#liveBytes >= this.#options.retained.span.segmentBytes
  }

  /** The size of the log from the floor on. */
  get logBytes(): number {
    const { retained, view } = this.#options
    const { start, end } = retained.span
    return retained.bytesBetween(Math.max(view.floors.position, start), end)
  }

  get progress(): LimitProgress {
    const { config, retained, view } = this.#options
    const { start, segmentBytes } = retained.span
    const floor = Math.max(view.floors.position, start)
    const { bytes = Number.POSITIVE_INFINITY } = config
    const { target, bytesMax } = this.#fit(floor)
    const dueFloor = this.sparingLagging(target, floor)
    const copiesMuch = this.#liveBytes >= Math.min(segmentBytes, EXCESS_SHARE * bytes)
    return {
      floor,
      dueFloor,
      limitBytes: bytes,
      // The newest segment stays under any limit.
      allowedBytes: Math.max(bytesMax, segmentBytes) + target - dueFloor,
      toleranceBytes: segmentBytes + EXCESS_SHARE * bytes,
      excessBytesMax: copiesMuch ? segmentBytes + EXCESS_SHARE_MAX * bytes : Number.POSITIVE_INFINITY,
    }
  }

  /** The first segment from `floor` on with which the log is within its limit, or the newest one. */
  target(floor: number): number {
    return this.#fit(floor).target
  }

  /** `target`, and the size that the log may have from there on. */
  #fit(floor: number): { readonly target: number; readonly bytesMax: number } {
    const { config, retained, view, directory, copies, hasSpace } = this.#options
    const { start, end, segmentBytes } = retained.span
    let target = Math.max(floor, start)
    if (config.bytes === undefined) return { target, bytesMax: Number.POSITIVE_INFINITY }
    // The copies of compactions do not count, because they would push other messages out of the log early. They do if they
    // alone exceed the limit and the disks are full: otherwise no lower limit could free them.
    const exemptsCopies = view.copiedBytesFrom(floor) <= config.bytes || hasSpace()
    copies.dropBelow(view.floors.position)
    const bytesMax = logBytesMax({
      limitBytes: config.bytes,
      logShare: directory.logShare,
      segmentBytes,
      exemptsCopies,
      retainedBytes: view.pinnedBytes + this.#kept.total,
      movedBytes: Math.max(0, view.movedBytes - this.#kept.total),
      writtenBytes: copies.neededBytes(this.#liveBytes),
    })
    const newest = retained.appliedEnd - segmentBytes
    const bytesMaxFrom = (position: number): number =>
      bytesMax + (exemptsCopies ? view.copiedBytesFrom(position) : 0)
    while (target < newest && retained.bytesBetween(target, end) > bytesMaxFrom(target))
      target += segmentBytes
    return { target, bytesMax: bytesMaxFrom(target) }
  }

  /**
   * Lowers a target by up to `awayBytes` for lagging members, unless the disks are full. A member that lags further gets a
   * snapshot transfer (dledger/snapshot).
   */
  sparingLagging(target: number, floor: number): number {
    const { config, retained, hasSpace } = this.#options
    const { start, segmentBytes } = retained.span
    const floorMin = Math.max(floor, start)
    if (target <= floorMin) return floorMin
    const laggingBytesMax = hasSpace() ? config.awayBytes : 0
    return floorTarget({ target, floorMin, sharedEnd: retained.sharedEnd, segmentBytes, laggingBytesMax })
  }

  /** Records copies that are appended at `position`. The state has its own account of those of a compaction. */
  copied(position: number, bytes: number): void {
    const { view, retained, copies } = this.#options
    if (view.isCompacting) return
    copies.dropBelow(view.floors.position)
    const { segmentBytes } = retained.span
    const start = position - (position % segmentBytes)
    // A record that does not fit leaves the rest of the segment unused, and starts the next one.
    const restBytes = start + segmentBytes - position
    copies.add(start, Math.min(bytes, restBytes), this.#liveBytes)
    if (bytes > restBytes) copies.add(start + segmentBytes, bytes, this.#liveBytes)
  }

  get #liveBytes(): number {
    const { view } = this.#options
    return view.pinnedBytes + Math.max(this.#kept.total, view.movedBytes)
  }
}
