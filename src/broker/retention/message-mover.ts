/**
 * Copies queued messages from below a rising floor to the end of the log.
 *
 * A message that entered its queue after the floor has not expired, wherever its bytes are, and is always copied. One
 * that entered before has expired; it is copied only while a group needs it and has move budget left.
 */
import { queueOffset, type Millis } from '../../base/brand.ts'
import { MOVED_BYTES_TARGET, TRANSACTION_REACH_BYTES } from '../../base/limits.ts'
import type { MovedItem, Pointer, QueueNumber, QueuePlace } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import { ownerGroupOf } from '../machine/retention/needed-messages.ts'
import { acceptedTypes, MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../machine/catalog/topics.ts'
import type { MachineView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import { type Budget, type Demand, shareBudget } from './move-budget.ts'
import { firstAfterFloor, type FloorMark, type QueueTrimmer } from './queue-trimmer.ts'
import type { ReplicatedLog } from '../replicated-log.ts'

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
  readonly #floor: FloorMark
  /** Offsets that have budget, by queue: a message that several groups need is charged once. */
  readonly #granted = new Map<QueueNumber, Set<number>>()
  #items: MovedItem[] = []
  #bytes = 0

  constructor(view: MachineView, log: ReplicatedLog, reader: MessageReader, floor: FloorMark) {
    this.#view = view
    this.#log = log
    this.#reader = reader
    this.#floor = floor
  }

  /** Moves every message that became due, was committed, dead-lettered or redriven after the floor. */
  async moveUnexpired(): Promise<void> {
    for (const { name, messageType, queues } of this.#view.topics()) {
      for (const queue of queues) {
        const { minOffset: start = 0, nextOffset: end = 0 } = this.#view.queue(queue) ?? {}
        if (ownerGroupOf(name) !== undefined) {
          await this.#moveRange({ queue, start: await this.#firstUnexpired(queue), end })
        } else if (acceptedTypes(messageType).includes(MESSAGE_TYPE_DELAY)) {
          await this.#moveRange({ queue, start, end })
        } else if (messageType === MESSAGE_TYPE_TRANSACTION) {
          await this.#moveRange({ queue, start, end: await this.#endOfReach({ queue, start, end }) })
        }
      }
    }
    await this.#propose()
  }

  /**
   * Moves expired messages that groups still need, each group within its share of `budget`: those in flight, then
   * parked ones, then dead letters, the newest first. Dead letters without budget are trimmed; the others end when
   * the floor passes. Messages that were deliverable since before `since` and were not received are not needed.
   */
  async moveNeeded(since: Millis, budget: Budget, trimmer: QueueTrimmer): Promise<void> {
    const needs = await this.#needs(since, budget.count)
    await shareBudget(
      budget,
      needs.map((one) => this.#demand(one)),
    )
    await this.#propose()
    const refused = needs.flatMap(({ ranges }) => ranges)
    await trimmer.trimTo(refused.map(({ queue, end }) => ({ queue, minOffset: queueOffset(end) })))
  }

  /** A snapshot, because the state changes while messages are moved. */
  async #needs(since: Millis, countMax: number): Promise<Needs[]> {
    const byGroup = new Map<string, Needs>()
    for (const { id, name } of this.#view.groups()) {
      const places: QueuePlace[] = []
      for (const place of this.#view.stranded(since, id)) if (places.push(place) >= countMax) break
      if (places.length > 0) byGroup.set(name, { places: places.toReversed(), ranges: [] })
    }
    for (const { name, queues } of this.#view.topics()) {
      const group = ownerGroupOf(name)
      if (group === undefined) continue
      for (const queue of queues) {
        const start = this.#view.queue(queue)?.minOffset ?? 0
        const end = await this.#firstUnexpired(queue)
        if (start >= end) continue
        const needs = byGroup.get(group) ?? { places: [], ranges: [] }
        needs.ranges.unshift({ queue, start, end })
        byGroup.set(group, needs)
      }
    }
    return [...byGroup.values()]
  }

  #demand(needs: Needs): Demand {
    return async (share) => {
      const used = { bytes: 0, count: 0 }
      for (let place = nextOf(needs); place !== undefined; place = nextOf(needs)) {
        const granted = this.#granted.get(place.queue) ?? new Set()
        const pointer = granted.has(place.offset)
          ? undefined
          : await this.#reader.pointer(place.queue, place.offset)
        if (pointer !== undefined) {
          const fits = used.bytes + pointer.size <= share.bytes && used.count + 1 <= share.count
          if (!fits) return { used, isSatisfied: false }
          used.bytes += pointer.size
          used.count++
          this.#granted.set(place.queue, granted.add(place.offset))
          await this.#move(place, pointer)
        }
        dropNext(needs)
      }
      return { used, isSatisfied: true }
    }
  }

  async #firstUnexpired(number: QueueNumber): Promise<number> {
    const queue = this.#view.queue(number)
    return queue === undefined ? 0 : firstAfterFloor(this.#reader, queue, this.#floor)
  }

  /**
   * The first committed message behind which none is from below the floor: a commit reaches back a limited way, so that
   * only the beginning of the queue is looked at.
   */
  async #endOfReach({ queue, start, end }: Range): Promise<number> {
    const reach = this.#floor.position + TRANSACTION_REACH_BYTES
    for (let offset = start; offset < end; offset++) {
      const entry = await this.#reader.entry(queue, queueOffset(offset))
      if (entry !== undefined && entry.position >= reach) return offset
    }
    return end
  }

  async #moveRange({ queue, start, end }: Range): Promise<void> {
    for (let offset = start; offset < end; offset++) {
      const place = { queue, offset: queueOffset(offset) }
      const pointer = await this.#reader.pointer(place.queue, place.offset)
      if (pointer !== undefined) await this.#move(place, pointer)
    }
  }

  /** Copies the message unless it is safe where it is. */
  async #move({ queue, offset }: QueuePlace, pointer: Pointer): Promise<void> {
    // A page before the minimum is about to be dropped, wherever it leads.
    const keepsPointer =
      offset >= (this.#view.queue(queue)?.minOffset ?? 0) ||
      this.#view.movedPointer(queue, offset) !== undefined
    if (pointer.position >= this.#floor.position && keepsPointer) return
    const stored = await this.#reader.message(pointer)
    this.#items.push({ queue, offset, position: pointer.position, stored })
    this.#bytes += stored.byteLength
    if (this.#bytes >= MOVED_BYTES_TARGET) await this.#propose()
  }

  async #propose(): Promise<void> {
    if (this.#items.length === 0) return
    const items = this.#items
    this.#items = []
    this.#bytes = 0
    await this.#log.propose(encodeCommand({ type: 'moveUp', items }))
  }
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
