/** Copies the messages that are still needed from below a rising floor to the end of the log. */
import type { LogPosition } from '../../../base/brand.ts'
import { MOVED_BYTES_TARGET } from '../../../base/limits.ts'
import { ITEM_UNITS } from '../../../base/scheduler.ts'
import type { MovedItem, Pointer, QueuePlace } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { MessageReader } from '../../queue/message-reader.ts'
import { PageMerger } from './page-merger.ts'
import type { ReplicatedLog } from '../../replicated-log.ts'

/** Serves one rise of the floor, after the queues were trimmed to it. */
export class MessageMover {
  readonly #view: MachineView
  readonly #log: ReplicatedLog
  readonly #reader: MessageReader
  readonly #floor: LogPosition
  readonly #merger: PageMerger
  #items: MovedItem[] = []
  #bytes = 0

  constructor(view: MachineView, log: ReplicatedLog, reader: MessageReader, floor: LogPosition) {
    this.#view = view
    this.#log = log
    this.#reader = reader
    this.#floor = floor
    this.#merger = new PageMerger(view, log, reader)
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
