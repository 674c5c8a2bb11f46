/**
 * The messages that retention must not delete, whatever the size and age of the log: those of a queue from `keptFrom` on,
 * and the earlier ones that a keeping group has in flight or parked. The latter are kept one by one, so that a message that
 * no selector matches does not keep the consumed messages behind it.
 */
import { millis, type Millis, queueOffset, type QueueOffset } from '../../base/brand.ts'
import { QUEUE_PAGE_POINTERS } from '../../base/limits.ts'
import { ITEM_UNITS } from '../../base/scheduler.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { RetentionConfig } from '../../config/config.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import type { BrokerContext } from '../context.ts'
import { expiryIn } from '../delivery/verdict.ts'
import type { QueueNumber, QueuePlace, TopicId } from '../machine/commands.ts'
import type { QueueView } from '../machine/view.ts'
import { offsetByTime } from '../queue/offset-by-time.ts'
import { type IsBarred, type Keepers, keepersByTopic, undeliveredFrom } from './keepers.ts'

/** The size of the messages that a group holds in a queue is extrapolated from this many. */
const HELD_SAMPLES_MAX = 32

export interface KeptMessagesOptions extends Pick<BrokerContext, 'view' | 'reader'> {
  readonly config: RetentionConfig
  readonly expiryTime: () => Millis
  readonly isBarred: IsBarred
}

/** Offsets `[start, end)`. */
interface Range {
  readonly start: number
  readonly end: number
}

export class KeptMessages {
  readonly #options: KeptMessagesOptions
  /** Messages whose time to live has ended, and when that of the next one ends. With `#sizes`, an idle backlog needs no read. */
  readonly #expired = new WeakMap<QueueView, Range & { readonly nextAt: number }>()
  readonly #sizes = new WeakMap<QueueView, Range & { readonly bytes: number }>()

  constructor(options: KeptMessagesOptions) {
    this.#options = options
  }

  keepers(): ReadonlyMap<TopicId, Keepers> {
    const { view, config, isBarred } = this.#options
    return keepersByTopic(view, config.hours * HOUR_MS, isBarred)
  }

  /** The offset that no trim may pass. */
  async keptFrom(keepers: Keepers, queue: QueueView): Promise<QueueOffset> {
    const { view, reader, expiryTime } = this.#options
    const unconsumed = await this.#firstUnexpired(queue, undeliveredFrom(view, keepers, queue))
    if (keepers.longerMs === 0) return unconsumed
    const since = millis(Math.max(0, expiryTime() - keepers.longerMs))
    return queueOffset(Math.min(unconsumed, await offsetByTime(reader, queue, since)))
  }

  /** The kept messages below the minimum of their queue, once for each group that holds them. */
  async *stranded(): AsyncGenerator<QueuePlace> {
    const { view, expiryTime } = this.#options
    const all = this.keepers()
    for (const group of new Set([...all.values()].flatMap(({ groups }) => groups ?? []))) {
      for (const place of Array.from(view.stranded(millis(0), group.id))) {
        if (all.get(view.queue(place.queue)?.topicId ?? 0)?.groups?.includes(group) !== true) continue
        if ((await this.#expiryOf(place.queue, place.offset)) > expiryTime()) yield place
      }
    }
  }

  /** The size of what a topic keeps. */
  async bytesOf(keepers: Keepers): Promise<number> {
    const { view, reader } = this.#options
    let bytes = 0
    for (const number of Array.from(allQueuesOf(view, keepers.topic))) {
      const queue = view.queue(number)
      if (queue === undefined || queue.nextOffset === 0) continue
      await reader.pace(ITEM_UNITS)
      const from = await this.keptFrom(keepers, queue)
      bytes += (await this.#bytesFrom(queue, from)) + (await this.#heldBytes(keepers, number, from))
    }
    return bytes
  }

  async #firstUnexpired(queue: QueueView, start: number): Promise<QueueOffset> {
    const now = this.#options.expiryTime()
    const known = this.#expired.get(queue)
    const isKnown = known !== undefined && known.start <= start && start <= known.end
    let { end, nextAt } = isKnown ? known : { end: start, nextAt: 0 }
    for (const { nextOffset } = queue; nextAt <= now && end < nextOffset; ) {
      nextAt = await this.#expiryOf(queue.queue, queueOffset(end))
      if (nextAt <= now) end++
    }
    this.#expired.set(queue, { start, end, nextAt })
    return queueOffset(end)
  }

  /** 0 for a message that was deleted. */
  async #expiryOf(queue: QueueNumber, offset: QueueOffset): Promise<number> {
    const { view, reader } = this.#options
    await reader.pace(ITEM_UNITS)
    const stored = await reader.read(queue, offset)
    return stored === undefined ? 0 : expiryIn(view, queue, stored)
  }

  async #bytesFrom(queue: QueueView, start: QueueOffset): Promise<number> {
    const { view, reader } = this.#options
    const { end, laterBytes } = view.blockAt(queue.queue, start)
    const known = this.#sizes.get(queue)
    let { end: at, bytes } = known?.start === start ? known : { end: start, bytes: 0 }
    for (let row: Uint8Array | undefined; at < end; at++) {
      if (row === undefined || at % QUEUE_PAGE_POINTERS === 0) {
        await reader.pace(QUEUE_PAGE_POINTERS)
        row = await reader.page(queue.queue, queueOffset(at))
      }
      bytes += (row && view.entryInPage(row, queueOffset(at)))?.size ?? 0
    }
    this.#sizes.set(queue, { start, end: at, bytes })
    return bytes + laterBytes
  }

  /** An estimate for the messages in flight or parked below `end`, by the group that holds the most. */
  async #heldBytes({ groups = [] }: Keepers, queue: QueueNumber, end: QueueOffset): Promise<number> {
    const { view, reader } = this.#options
    let bytesMax = 0
    for (const { id } of groups) {
      const { inFlight = 0, parked = 0, cursor = 0 } = view.consumer(id, queue) ?? {}
      if (inFlight + parked === 0) continue
      const claims = view.claimsIn(id, queue, HELD_SAMPLES_MAX).map(({ offset }) => offset)
      const samples = claims.length > 0 ? claims : [queueOffset(cursor - 1)]
      let bytes = 0
      await reader.pace(samples.length * ITEM_UNITS)
      for (const offset of samples)
        if (offset < end) bytes += (await reader.pointer(queue, offset))?.size ?? 0
      bytesMax = Math.max(bytesMax, Math.round((bytes / samples.length) * (inFlight + parked)))
    }
    return bytesMax
  }
}
