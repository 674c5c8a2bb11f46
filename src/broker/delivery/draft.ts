/** The messages that a planner has chosen for one receiver, and the data that it lacks. */
import type { QueueOffset } from '../../base/brand.ts'
import { endsReply, fitsReply } from '../consume/receive/reply-size.ts'
import type { MessageFilter } from '../filter/message-filter.ts'
import type { ClaimInOrder, ClaimPart, NextMessage, Pointer, QueueNumber } from '../machine/commands.ts'

export interface ClaimRequest {
  readonly filter: MessageFilter
  readonly messagesMax: number
  /** As in `ReceiveRequest`. */
  readonly isOnePerLane?: boolean | undefined
}

/** A chosen message, with its pointer to save a second lookup. */
export interface Chosen {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  readonly pointer: Pointer
}

/** A pointer that is not in memory or, if `pointer` is set, a message that is not. */
export interface Missing {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  readonly pointer: Pointer | undefined
}

/** One receiver's plan under construction, limited by count and bytes. */
export class Draft {
  readonly filter: MessageFilter
  readonly parts: ClaimPart[] = []
  readonly chosen: Chosen[] = []
  /** Data that must be read from disk before planning can continue. */
  readonly missing: Missing[] = []
  /** The number of messages that still fit. */
  room: number
  #bytes = 0
  #bytesFull = false

  constructor({ filter, messagesMax }: ClaimRequest) {
    this.filter = filter
    this.room = messagesMax
  }

  get full(): boolean {
    return this.#bytesFull || this.room <= 0
  }

  /** Reserves room for a message whose pointer must be read first. */
  lack(missing: Missing): void {
    this.room--
    this.missing.push(missing)
  }

  /** Whether the pointer was found in memory. Lists it as missing otherwise. */
  isLocated(queue: QueueNumber, offset: QueueOffset, pointer: Pointer | undefined): pointer is Pointer {
    if (pointer === undefined) this.missing.push({ queue, offset, pointer })
    return pointer !== undefined
  }

  /** False if the pointer is missing, or the message would make the reply too large. The first message always fits. */
  choose(queue: QueueNumber, offset: QueueOffset, pointer: Pointer | undefined): boolean {
    if (!this.isLocated(queue, offset, pointer)) return false
    if (this.#bytesFull || !fitsReply(this.#bytes, pointer.size)) {
      this.#bytesFull = true
      return false
    }
    this.#bytes += pointer.size
    this.#bytesFull = endsReply(pointer.size)
    this.room--
    this.chosen.push({ queue, offset, pointer })
    return true
  }
}

export function bytesOf(chosen: readonly Chosen[]): number {
  let bytes = 0
  for (const { pointer } of chosen) bytes += pointer.size
  return bytes
}

/** The plan of a `claimInOrder` command. */
export class OrderDraft extends Draft {
  readonly lanes: ClaimInOrder['lanes'][number][] = []
  readonly cursors: ClaimInOrder['cursors'][number][] = []
  readonly messages: NextMessage[] = []
  readonly isOnePerLane: boolean

  constructor(request: ClaimRequest) {
    super(request)
    this.isOnePerLane = request.isOnePerLane === true
  }
}
