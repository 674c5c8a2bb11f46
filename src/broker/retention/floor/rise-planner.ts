/** Gathers on the leader what `planRise` decides from: the floors that age and size ask for, the overdue messages and the free space. */
import { type LogPosition, queueOffset } from '../../../base/brand.ts'
import { ABSENCE_MS_MIN } from '../../../base/limits.ts'
import { HOUR_MS } from '../../../base/units.ts'
import type { RetentionConfig } from '../../../config/config.ts'
import type { RetainedLog } from '../../../dledger/log/retained-log.ts'
import type { BrokerContext } from '../../context.ts'
import { binarySearch } from '../../queue/binary-search.ts'
import type { OverdueMessages } from '../overdue/overdue-messages.ts'
import { planRise, type RisePlan } from '../overdue/rise-plan.ts'
import { isBestEffort } from '../retention-kinds.ts'
import type { DiskRoom } from '../space/group-disk-space.ts'
import type { LogLimit } from '../space/log-limit.ts'
import { markAt, stampFrom } from './floor-marks.ts'
import type { QueueTrimmer } from './queue-trimmer.ts'

export interface RisePlannerOptions extends Pick<BrokerContext, 'view' | 'now'> {
  readonly config: RetentionConfig
  readonly retained: RetainedLog
  readonly timeWithLeader: () => number
  readonly room: () => Promise<DiskRoom>
  /** False while sends are refused for lack of disk space. */
  readonly hasSpace: () => boolean
  /** As in `GroupDiskSpace`. */
  readonly spareBytes: () => number
  /** The size of the log's disk. */
  readonly diskBytes: () => number
}

interface Parts {
  readonly limit: LogLimit
  readonly overdue: OverdueMessages
  readonly trimmer: QueueTrimmer
}

export interface PlannedRise extends RisePlan {
  /** The target as far as lagging members allow. */
  readonly position: LogPosition
}

export class RisePlanner {
  readonly #options: RisePlannerOptions & Parts
  /** The position before which `overdue` knows the messages that are due. */
  #surveyedEnd = 0

  constructor(options: RisePlannerOptions & Parts) {
    this.#options = options
  }

  /** Call it when the leadership ends, or the retention of the log changes. */
  clear(): void {
    this.#options.overdue.clear()
    this.#surveyedEnd = 0
  }

  /** Changes nothing in the log. */
  async plan(rising: LogPosition): Promise<PlannedRise> {
    const { view, config, retained, limit, overdue, trimmer } = this.#options
    const { start, segmentBytes } = retained.span
    const floor = Math.max(rising, start)
    const bySize = limit.target(floor)
    const byAge = await this.#targetByAge(floor)
    const hardMs = (config.hoursMax ?? Infinity) * HOUR_MS
    const byHardLimit = Math.min(byAge, await this.#firstYounger(floor, () => hardMs))
    const due = Math.max(byAge, bySize)
    // What a compaction has moved is not due, although it entered its queue before the floor.
    if (due > this.#surveyedEnd && (due > floor || view.compactedTo !== floor)) {
      await trimmer.plan(await markAt(this.#options, due))
      this.#surveyedEnd = due
    }
    const account = await overdue.measure(await this.#absentSince(due))
    const plan = planRise({
      floor,
      byAge,
      byHardLimit,
      bySize,
      segmentBytes,
      agedBytes: retained.bytesBetween(floor, byAge),
      spareBytes: account.bytes === 0 ? Infinity : await this.#spareBytes(),
      budgetBytes: limit.budgetBytes,
      overdue: account,
    })
    // Expired segments that stay for overdue messages count toward `retention.awayBytes`. The hard limit waits for no member.
    const floorMax = limit.sparingLagging(Math.max(plan.target, byAge), byHardLimit)
    return { ...plan, position: Math.min(plan.target, floorMax) as LogPosition }
  }

  /**
   * A size limit can make the log shorter than the retention time. The age of the log counts then, or an abandoned reader would
   * stop the senders for the rest of the retention time.
   */
  async #absentSince(due: number): Promise<number> {
    const { config, retained, now, timeWithLeader } = this.#options
    const stamp = config.bytes === undefined ? undefined : await stampFrom(retained, due)
    const logAgeMs = stamp === undefined ? Infinity : Math.max(ABSENCE_MS_MIN, now() - stamp)
    return timeWithLeader() - Math.min(config.hours * HOUR_MS, logAgeMs)
  }

  /** A shortage is measured anew, and without the segments that wait for their deletion, so that no holder yields twice for it. */
  async #spareBytes(): Promise<number> {
    const { view, retained, spareBytes, room } = this.#options
    if (spareBytes() < 0) await room()
    const { start } = retained.span
    return spareBytes() + retained.bytesBetween(start, Math.max(start, view.floors.position))
  }

  /** Segments wait for a best-effort retention while there is room. The trims by age expire the other topics on time. */
  #targetByAge(floor: number): Promise<number> {
    const { view, retained, config, hasSpace, diskBytes } = this.#options
    const roomBytes = hasSpace() ? (config.bytes ?? diskBytes() / 2) : 0
    const retentionMs = config.hours * HOUR_MS
    let longestMs = retentionMs
    for (const topic of config.hoursMax === undefined ? view.topics() : [])
      if (isBestEffort(topic) && topic.retentionMs > longestMs && view.storedBytes(topic.id) > 0)
        longestMs = topic.retentionMs
    const { end } = retained.span
    return this.#firstYounger(floor, (position) => (end - position <= roomBytes ? longestMs : retentionMs))
  }

  /** The start of the first segment from `floor` on that has not reached its age limit, or else of the newest one. */
  async #firstYounger(floor: number, limitMsAt: (position: number) => number): Promise<number> {
    const { retained, now } = this.#options
    const { segmentBytes } = retained.span
    const isYounger = async (segment: number): Promise<boolean> => {
      const position = floor + segment * segmentBytes
      const limitMs = limitMsAt(position)
      const stamp = limitMs === Infinity ? undefined : await stampFrom(retained, position + segmentBytes)
      return stamp === undefined || now() - stamp < limitMs
    }
    const count = Math.ceil((retained.appliedEnd - segmentBytes - floor) / segmentBytes)
    // Usually no segment has expired. Overdue messages can hold thousands that have.
    if (count <= 0 || (await isYounger(0))) return floor
    return floor + segmentBytes * (await binarySearch(queueOffset(1), queueOffset(count), isYounger))
  }
}
