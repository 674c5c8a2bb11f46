/** The applied messages that the index has yet to read, grouped so that it looks up the bytes of each send only once. */
import type { LogPosition } from '../../base/brand.ts'
import type { Pointer, QueueNumber } from '../machine/commands.ts'

/** A message has three numbers: queue, offset and size. */
export const NUMBERS_PER_MESSAGE = 3

/** Messages that are adjacent in the log. They are in one record, because each record starts with a header. */
export interface Span {
  readonly position: LogPosition
  size: number
  count: number
}

export class AppliedMessages {
  bytes = 0
  readonly spans: Span[] = []
  /** The messages of all spans, in order. */
  readonly numbers: number[] = []
  #last: Span | undefined

  add(queue: QueueNumber, offset: number, { position, size }: Pointer): void {
    const last = this.#last
    if (last !== undefined && last.position + last.size === position) {
      last.size += size
      last.count++
    } else {
      this.#last = { position, size, count: 1 }
      this.spans.push(this.#last)
    }
    this.numbers.push(queue, offset, size)
    this.bytes += size
  }
}
