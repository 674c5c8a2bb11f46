/**
 * Copies queued messages from below a rising floor to the end of the log.
 *
 * A message that entered its queue after the floor has not expired, wherever its bytes are, and is always copied. One
 * that entered before has expired; it is copied only while a group needs it and has move budget left.
 */
import { type LogPosition, queueOffset, type Millis } from '../../../base/brand.ts'
import { NO_GAPS, rangesOutside } from '../../../base/gaps.ts'
import { MOVED_BYTES_TARGET } from '../../../base/limits.ts'
import { ITEM_UNITS } from '../../../base/scheduler.ts'
import type { MovedItem, Pointer, QueueNumber, QueuePlace } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { MessageReader } from '../../queue/message-reader.ts'
import { type Budget, type Demand, shareBudget } from './move-budget.ts'
import type { LatePointers } from './late-pointers.ts'
import { PageMerger } from './page-merger.ts'
import type { ExpiredRange, QueueTrimmer } from './queue-trimmer.ts'
import type { ReplicatedLog } from '../../replicated-log.ts'

/** Offsets `[start, end)` of a queue. */
interface Range {
  readonly queue: QueueNumber
  readonly start: number
  end: number
}

/** The expired messages that one group needs and that have no budget yet. Each list is served from its end. */
interface Needs {
  /** In flight or parked. */
  readonly places: QueuePlace[]
  /** Dead letters and redriven messages. */
  readonly ranges: Range[]
}

/** Serves one rise of the floor, after the queues were trimmed to it. */
export class MessageMover {
  readonly #view: MachineView
  readonly #log: ReplicatedLog
  readonly #reader: MessageReader
  readonly #floor: LogPosition
  readonly #expired: readonly ExpiredRange[]
  readonly #merger: PageMerger
  /** Offsets in flight or parked that have budget, by queue: a message that several groups need is charged once. */
  readonly #granted = new Map<QueueNumber, Set<number>>()
  #items: MovedItem[] = []
  #bytes = 0

  /** `expired`: what the trim to `floor` returned. */
  constructor(
    view: MachineView,
    log: ReplicatedLog,
    reader: MessageReader,
    floor: LogPosition,
    expired: readonly ExpiredRange[],
  ) {
    this.#view = view
    this.#log = log
    this.#reader = reader
    this.#floor = floor
    this.#expired = expired
    this.#merger = new PageMerger(view, log, reader)
  }

  /** Moves every message that became due, was committed, dead-lettered or redriven after the floor. */
  async moveUnexpired(late: LatePointers): Promise<void> {
    const expiredEnds = new Map(this.#expired.map(({ queue, end }) => [queue, end]))
    for (const queue of Array.from(this.#view.queues(), (one) => one.queue)) {
      for await (const offset of late.below(queue, this.#floor)) {
        if (offset < (expiredEnds.get(queue) ?? 0)) continue
        const pointer = await this.#pointerOf({ queue, offset })
        if (pointer !== undefined) await this.#move({ queue, offset }, pointer)
      }
    }
    await this.#flush()
  }

  /** Moves these messages whatever their age, and returns how many it copied. */
  async moveAll(places: AsyncIterable<QueuePlace>): Promise<number> {
    let count = 0
    for await (const place of places) {
      const pointer = await this.#pointerOf(place)
      if (pointer !== undefined && (await this.#move(place, pointer))) count++
    }
    await this.#flush()
    return count
  }

  /**
   * Moves expired messages that groups still need, each group within its share of `budget`: those in flight, then
   * parked ones, then dead letters, the newest first. Dead letters without budget are trimmed; the others end when
   * the floor passes. Messages that were deliverable since before `since` and were not received are not needed.
   */
  async moveNeeded(since: Millis, budget: Budget, trimmer: QueueTrimmer): Promise<void> {
    const needs = this.#needs(since, budget.count)
    await shareBudget(
      budget,
      needs.map((one) => this.#demand(one)),
    )
    await this.#flush()
    const refused = needs.flatMap(({ ranges }) => ranges)
    await trimmer.trimTo(refused.map(({ queue, end }) => ({ queue, minOffset: queueOffset(end) })))
  }

  /** Returns a copy, because the state changes while messages are moved. */
  #needs(since: Millis, countMax: number): Needs[] {
    const byGroup = new Map<string, Needs>()
    for (const { id, name } of this.#view.groups()) {
      const places: QueuePlace[] = []
      for (const place of this.#view.stranded(since, id)) if (places.push(place) >= countMax) break
      if (places.length > 0) byGroup.set(name, { places: places.toReversed(), ranges: [] })
    }
    for (const { group, queue, start, end } of this.#expired) {
      const needs = byGroup.get(group) ?? { places: [], ranges: [] }
      const ranges = rangesOutside(this.#view.queue(queue)?.gaps ?? NO_GAPS, start, end)
      needs.ranges.unshift(...ranges.map((range) => ({ queue, ...range })))
      byGroup.set(group, needs)
    }
    return [...byGroup.values()]
  }

  #demand(needs: Needs): Demand {
    return async (share) => {
      const used = { bytes: 0, count: 0 }
      for (let place = nextOf(needs); place !== undefined; place = nextOf(needs)) {
        const granted = this.#granted.get(place.queue) ?? new Set()
        const pointer = granted.has(place.offset) ? undefined : await this.#pointerOf(place)
        if (pointer !== undefined) {
          const isHeld = needs.places.length > 0
          // The count limits memory, and a pointer in a page takes none.
          const count = isHeld ? 1 : 0
          const fits = used.bytes + pointer.size <= share.bytes && used.count + count <= share.count
          if (!fits) return { used, isSatisfied: false }
          used.bytes += pointer.size
          used.count += count
          if (isHeld) this.#granted.set(place.queue, granted.add(place.offset))
          await this.#move(place, pointer)
        }
        dropNext(needs)
      }
      return { used, isSatisfied: true }
    }
  }

  async #pointerOf({ queue, offset }: QueuePlace): Promise<Pointer | undefined> {
    await this.#reader.pace(ITEM_UNITS)
    return this.#reader.readablePointer(queue, offset)
  }

  /** Copies the message unless it is safe where it is. True if it does. */
  async #move({ queue, offset }: QueuePlace, pointer: Pointer): Promise<boolean> {
    if (!mustMove(this.#view, { queue, offset }, pointer, this.#floor)) return false
    const stored = await this.#reader.message(pointer)
    this.#items.push({ queue, offset, position: pointer.position, stored })
    this.#bytes += stored.byteLength
    if (this.#bytes >= MOVED_BYTES_TARGET) await this.#propose()
    return true
  }

  async #flush(): Promise<void> {
    await this.#propose()
    await this.#merger.flush()
  }

  async #propose(): Promise<void> {
    if (this.#items.length === 0) return
    const items = this.#items
    this.#items = []
    this.#bytes = 0
    await this.#log.propose(encodeCommand({ type: 'moveUp', items }))
    for (const item of items) await this.#merger.add(item)
  }
}

/** Whether a needed message would be lost if the floor rose to `floor` now. */
export function mustMove(
  view: MachineView,
  place: QueuePlace,
  pointer: Pointer,
  floor: LogPosition,
): boolean {
  const { queue, offset } = place
  // A page before the minimum is about to be dropped, wherever it leads.
  const keepsPointer =
    offset >= (view.queue(queue)?.minOffset ?? 0) || view.movedPointer(queue, offset) !== undefined
  return pointer.position < floor || !keepsPointer
}

function nextOf({ places, ranges }: Needs): QueuePlace | undefined {
  const range = ranges.at(-1)
  return places.at(-1) ?? (range && { queue: range.queue, offset: queueOffset(range.end - 1) })
}

function dropNext({ places, ranges }: Needs): void {
  if (places.pop() !== undefined) return
  const range = ranges.at(-1)
  if (range !== undefined && --range.end === range.start) ranges.pop()
}
