/**
 * Measures ranges of queues, and finds runs of expired messages. Results are cached, so an idle backlog needs no read. A caller
 * that asks about several ranges of one queue gives each its own `slot`.
 */
import { queueOffset, type QueueOffset } from '../../../base/brand.ts'
import { countOutside, type Interval, rangesOutside, skipGap } from '../../../base/gaps.ts'
import { QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import { ITEM_UNITS } from '../../../base/scheduler.ts'
import type { BrokerContext } from '../../context.ts'
import { expiryIn } from '../../delivery/verdict.ts'
import type { QueueNumber } from '../../machine/commands.ts'
import { BLOCK_OFFSETS, blockOf } from '../../machine/queue/queue-bytes.ts'
import type { UnconsumedEnd } from '../../machine/retention/release-commands.ts'
import type { QueueView } from '../../machine/view.ts'

type Options = Pick<BrokerContext, 'view' | 'reader' | 'now'>

export class QueueScans {
  readonly #options: Options
  /** Messages whose time to live has ended, and when that of the next one ends. */
  readonly #expired = new WeakMap<
    QueueView,
    (Interval & { readonly nextAt: number; readonly reason: UnconsumedEnd })[]
  >()
  readonly #sizes = new WeakMap<
    QueueView,
    (Interval & { readonly bytes: number; readonly count: number })[]
  >()

  constructor(options: Options) {
    this.#options = options
  }

  /** The end of the messages from `start` on that have expired or cannot be read. No search passes `endMax`. */
  async endedFrom(
    queue: QueueView,
    start: number,
    slot: number,
    endMax = queue.nextOffset,
  ): Promise<{ end: number; reason: UnconsumedEnd }> {
    const now = this.#options.now()
    const results = this.#expired.getOrInsertComputed(queue, () => [])
    const known = results[slot]
    const isKnown = known !== undefined && known.start <= start && start <= known.end
    let { end, nextAt } = isKnown ? known : { end: start, nextAt: 0 }
    let reason = isKnown && start < end ? known.reason : 'expired'
    while (nextAt <= now && end < endMax) {
      end = skipGap(queue.gaps, end)
      if (end >= endMax) break
      nextAt = await this.expiryOf(queue.queue, queueOffset(end))
      if (nextAt === 0) reason = 'lost'
      if (nextAt <= now) end++
    }
    results[slot] = { start, end, nextAt, reason }
    return { end, reason }
  }

  /** 0 for a message that was deleted. */
  async expiryOf(queue: QueueNumber, offset: QueueOffset): Promise<number> {
    const { view, reader } = this.#options
    await reader.pace(ITEM_UNITS)
    const stored = await reader.read(queue, offset)
    return stored === undefined ? 0 : expiryIn(view, queue, stored)
  }

  async bytesFrom(queue: QueueView, start: QueueOffset): Promise<number> {
    const { end, laterBytes } = this.#options.view.blockAt(queue.queue, start)
    return laterBytes + (await this.#measure(queue, { start, end }, 0))
  }

  /** Reads only the pages of the first and the last block. It uses `slot` and the next slot of `#measure`. */
  async bytesBetween(queue: QueueView, start: QueueOffset, end: QueueOffset, slot: number): Promise<number> {
    const { view } = this.#options
    const first = view.blockAt(queue.queue, start)
    if (end <= first.end) return this.#measure(queue, { start, end }, slot)
    const lastStart = blockOf(end) * BLOCK_OFFSETS
    const between = first.laterBytes - view.blockAt(queue.queue, queueOffset(lastStart - 1)).laterBytes
    const head = await this.#measure(queue, { start, end: first.end }, slot)
    return head + between + (await this.#measure(queue, { start: lastStart, end }, slot + 1))
  }

  /** The size of a range by its pointers. */
  async #measure(queue: QueueView, { start, end }: Interval, slot: number): Promise<number> {
    const { view, reader } = this.#options
    const { gaps } = queue
    const sizes = this.#sizes.getOrInsertComputed(queue, () => [])
    const known = sizes[slot]
    const isKnown =
      known?.start === start && known.end <= end && known.count === countOutside(gaps, start, known.end)
    let bytes = isKnown ? known.bytes : 0
    for (const range of rangesOutside(gaps, isKnown ? known.end : start, end)) {
      for (let at = range.start, row: Uint8Array | undefined; at < range.end; at++) {
        if (row === undefined || at % QUEUE_PAGE_POINTERS === 0) {
          await reader.pace(QUEUE_PAGE_POINTERS)
          row = await reader.page(queue.queue, queueOffset(at))
        }
        bytes += (row && view.entryInPage(row, queueOffset(at)))?.size ?? 0
      }
    }
    sizes[slot] = { start, end, bytes, count: countOutside(gaps, start, end) }
    return bytes
  }
}
