/** Finds everything that is still needed from the oldest part of the log, whatever its age. */
import { type LogPosition, type QueueOffset } from '../../../base/brand.ts'
import { nextPresent } from '../../../base/gaps.ts'
import { QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import { ITEM_UNITS } from '../../../base/scheduler.ts'
import type { BrokerContext } from '../../context.ts'
import type { QueuePlace } from '../../machine/commands.ts'
import { relayCursor } from '../../machine/mqtt/addressed-sends.ts'
import { neededFrom } from '../../machine/mqtt/backlog.ts'
import { PAGE_BYTES_MAX, pageOf } from '../../machine/queue/consume-queue.ts'
import type { QueueView } from '../../machine/view.ts'
import type { SegmentCost } from './compaction-plan.ts'
import { LatePointers } from './late-pointers.ts'
import { mustMove } from './message-mover.ts'
import { carriesPage } from './page-merger.ts'
import type { Extent, PinMover } from './pin-movers.ts'

/** An upper estimate of what a move writes besides the message: its part of the command, and its row. */
const MOVE_OVERHEAD_BYTES = 64
/** The part of that estimate that a page in the log replaces. */
const MOVED_ROW_BYTES = 32

export type LiveDataOptions = Pick<BrokerContext, 'view' | 'log' | 'reader' | 'clock'>

export interface Survey {
  /** The start of the first segment. */
  readonly start: number
  readonly segments: number
  readonly segmentBytes: number
  readonly movers: readonly PinMover[]
  /** Leaves out the messages that groups hold below the minimum of a queue. */
  readonly omitsStranded?: boolean
}

export class LiveData {
  readonly #options: LiveDataOptions
  readonly late: LatePointers
  /** For each queue, an offset before which every message was sent below the floor. Searches start there. */
  readonly #searchStarts = new WeakMap<QueueView, number>()

  constructor(options: LiveDataOptions) {
    this.#options = options
    this.late = new LatePointers(options.view, options.reader)
  }

  /** The cost of compacting each segment. */
  async costs(survey: Survey): Promise<SegmentCost[]> {
    const { start, segments, segmentBytes, movers, omitsStranded = false } = survey
    const { view, reader } = this.#options
    const costs = Array.from({ length: segments }, () => ({ bytes: 0, queuedBytes: 0 }))
    const end = (start + segments * segmentBytes) as LogPosition
    const add = ({ position, size }: Extent): void => {
      const cost = costs[Math.max(0, Math.floor((position - start) / segmentBytes))]
      if (cost !== undefined) cost.bytes += size + MOVE_OVERHEAD_BYTES
    }
    // A step first trims the queues of MQTT filters, and the relay queue, to these offsets.
    const needed = new Map(
      Array.from(view.mqtt.filters.values(), (one) => [one.fields.queue, neededFrom(one)]),
    )
    if (view.mqtt.relayQueue !== undefined) needed.set(view.mqtt.relayQueue.queue, relayCursor(view.mqtt))
    // For each segment, the last message whose page was counted.
    const paged = new Map<number, QueuePlace>()
    for await (const place of this.messages(() => end)) {
      await reader.pace(ITEM_UNITS)
      if (place.offset < (needed.get(place.queue) ?? 0)) continue
      if (omitsStranded && place.offset < (view.queue(place.queue)?.minOffset ?? 0)) continue
      const pointer = await reader.readablePointer(place.queue, place.offset)
      if (pointer === undefined) continue
      let { size } = pointer
      if (carriesPage(view, place)) {
        const segment = Math.floor((pointer.position - start) / segmentBytes)
        const last = paged.get(segment)
        const isCounted = last?.queue === place.queue && pageOf(last.offset) === pageOf(place.offset)
        size += (isCounted ? 0 : PAGE_BYTES_MAX) - MOVED_ROW_BYTES
        paged.set(segment, place)
      }
      add({ position: pointer.position, size })
    }
    for (const cost of costs) cost.queuedBytes = cost.bytes
    for (const mover of movers) {
      const extents = mover.extentsBelow(end)
      // Extents in memory are read without a wait, during which the state could change.
      if (Symbol.iterator in extents) for (const extent of extents) add(extent)
      else for await (const extent of extents) add(extent)
    }
    return costs
  }

  /** The copies of these stranded messages, if `floor` raises the floor to `end`. */
  async strandedBytes(
    end: LogPosition,
    places: readonly QueuePlace[] | AsyncIterable<QueuePlace>,
  ): Promise<number> {
    const { view, reader } = this.#options
    let bytes = 0
    for await (const place of places) {
      const pointer = await reader.readablePointer(place.queue, place.offset)
      if (pointer !== undefined && mustMove(view, place, pointer, end))
        bytes += pointer.size + MOVE_OVERHEAD_BYTES
      await reader.pace(ITEM_UNITS)
    }
    return bytes
  }

  /** As `messages`, without the stranded messages whose bytes lie above `end`. */
  async *messagesBelow(end: LogPosition): AsyncGenerator<QueuePlace> {
    for await (const place of this.messages(() => end)) {
      const pointer = await this.#options.reader.readablePointer(place.queue, place.offset)
      if (pointer !== undefined && pointer.position < end) yield place
    }
  }

  /**
   * The queued messages whose bytes lie below `end`, which may fall meanwhile. Then all that groups hold below the
   * minimum of a queue: they come last, so that a trim during the search hides none.
   */
  async *messages(end: () => LogPosition): AsyncGenerator<QueuePlace> {
    const { view } = this.#options
    yield* this.queued(end)
    for (const place of Array.from(view.stranded())) {
      yield place
      await this.#options.reader.pace(ITEM_UNITS)
    }
  }

  /** The messages from each queue's minimum on whose bytes lie below `end`. */
  async *queued(end: () => LogPosition): AsyncGenerator<QueuePlace> {
    for (const queue of Array.from(this.#options.view.queues())) {
      for (const offsets of [this.late.below(queue.queue, end()), this.#sentBelow(queue, end)]) {
        for await (const offset of offsets) yield { queue: queue.queue, offset }
      }
    }
  }

  /** The messages that were never moved and entered the queue when they were sent. Their positions ascend. */
  async *#sentBelow(source: QueueView, end: () => LogPosition): AsyncGenerator<QueueOffset> {
    const { view, reader } = this.#options
    const { queue, nextOffset } = source
    let start = nextPresent(source, this.#searchStarts.get(source) ?? 0)
    let row: Uint8Array | undefined
    let page = -1
    for (let offset = start; offset < nextOffset; offset = nextPresent(source, offset + 1)) {
      if (row === undefined || page !== pageOf(offset)) {
        page = pageOf(offset)
        this.#searchStarts.set(source, start)
        await reader.pace(QUEUE_PAGE_POINTERS)
        row = await reader.page(queue, offset)
      }
      const entry = row && view.entryInPage(row, offset)
      if (row === undefined || entry === undefined) continue
      // A late pointer ends the search too: every message after it was sent after its bytes were stored.
      if (entry.position >= end()) return
      if (offset === start && entry.position < view.floors.position) start = nextPresent(source, start + 1)
      const { position } = view.movedPointer(queue, offset) ?? view.pointerInPage(row, offset) ?? entry
      if (entry.sinceSeconds === 0 && position === entry.position) yield offset
    }
  }
}
