/**
 * Reads messages that are needed from below a rising floor and has them appended again, up to a limit: first
 * what groups have in flight, then dead letters and what came into a queue later than it was sent, the newest first.
 */
import { queueOffset, type LogPosition, type Millis, type QueueOffset } from '../base/brand.ts'
import { MOVED_BYTES_TARGET, STRANDED_MAX, TRANSACTION_REACH_BYTES } from '../base/limits.ts'
import type { MovedItem, QueueNumber, QueuePlace } from './machine/commands.ts'
import { encodeCommand } from './machine/index.ts'
import {
  acceptedTypes,
  holdsOldMessages,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_TRANSACTION,
} from './machine/topics.ts'
import type { MachineView } from './machine/view.ts'
import type { MessageReader } from './message-reader.ts'
import type { ReplicatedLog } from './replicated-log.ts'

export class MessageMover {
  readonly #view: MachineView
  readonly #log: ReplicatedLog
  readonly #reader: MessageReader
  readonly #liveBytesMax: number
  #items: MovedItem[] = []
  #bytes = 0
  /** Of those items that are moved for the first time: the machine counts the others already. */
  #addedBytes = 0

  /** `liveBytesMax` is for all messages together that were ever moved up and are still needed. */
  constructor(view: MachineView, log: ReplicatedLog, reader: MessageReader, liveBytesMax: number) {
    this.#view = view
    this.#log = log
    this.#reader = reader
    this.#liveBytesMax = liveBytesMax
  }

  /**
   * Moves what is in flight before the minimum of its queue, then what is parked there behind other messages. What has no
   * room is left, the last of them, and so is what nobody came for since a time and what comes after `countMax` messages.
   * What was moved before has its room already.
   */
  async moveStranded(target: LogPosition, since: Millis, countMax = STRANDED_MAX): Promise<void> {
    let hasRoom = true
    let count = 0
    for (const place of this.#stranded(since, countMax)) {
      if (!hasRoom && !this.#wasMoved(place)) continue
      if (await this.#move(place.queue, place.offset, target)) count++
      else hasRoom = false
      if (count >= countMax) break
    }
    await this.#propose()
  }

  #wasMoved({ queue, offset }: QueuePlace): boolean {
    return this.#view.movedPointer(queue, offset) !== undefined
  }

  /**
   * Each message once, as it is now: the state changes while they are moved. After `countMax` only those that were moved
   * before, whose turn comes when others find no room.
   */
  #stranded(since: Millis, countMax: number): readonly QueuePlace[] {
    const seen = new Map<QueueNumber, Set<QueueOffset>>()
    const places: QueuePlace[] = []
    for (const place of this.#view.stranded(since)) {
      if (places.length >= countMax && !this.#wasMoved(place)) continue
      const offsets = seen.get(place.queue) ?? new Set()
      if (offsets.has(place.offset)) continue
      seen.set(place.queue, offsets.add(place.offset))
      places.push(place)
    }
    return places
  }

  /**
   * Moves what queues hold from below: dead letters, delayed messages and committed ones, which stay for the retention
   * time from when they came. What has no room is trimmed away, the oldest first.
   */
  async moveOlder(target: LogPosition): Promise<void> {
    for (const { name, messageType, queues } of this.#view.topics()) {
      const holdsOlder = holdsOldMessages(name) || acceptedTypes(messageType).includes(MESSAGE_TYPE_DELAY)
      for (const queue of queues) {
        if (holdsOlder) await this.#moveQueue(queue, target)
        else if (messageType === MESSAGE_TYPE_TRANSACTION) await this.#moveCommitted(queue, target)
      }
    }
  }

  /** Moves what was committed lately of half messages from below. */
  async #moveCommitted(number: QueueNumber, target: LogPosition): Promise<void> {
    await this.#moveQueue(number, target, await this.#endOfReach(number, target))
  }

  /**
   * The first committed message behind which none is from below `target`: a commit reaches back a limited way, so that
   * only the beginning of the queue is looked at.
   */
  async #endOfReach(number: QueueNumber, target: LogPosition): Promise<number> {
    const { minOffset = 0, nextOffset = 0 } = this.#view.queue(number) ?? {}
    for (let offset = minOffset; offset < nextOffset; offset++) {
      const entry = await this.#reader.entry(number, queueOffset(offset))
      if (entry !== undefined && entry.position >= target + TRANSACTION_REACH_BYTES) return offset
    }
    return nextOffset
  }

  /** Moves the newest before `end` first. What has no room is trimmed away, with what is before it. */
  async #moveQueue(number: QueueNumber, target: LogPosition, end?: number): Promise<void> {
    const queue = this.#view.queue(number)
    if (queue === undefined) return
    for (let offset = (end ?? queue.nextOffset) - 1; offset >= queue.minOffset; offset--) {
      if (await this.#move(number, queueOffset(offset), target)) continue
      const queues = [{ queue: number, minOffset: queueOffset(offset + 1) }]
      await this.#log.propose(encodeCommand({ type: 'trim', queues }))
      break
    }
    await this.#propose()
  }

  /** False when there is no room for the message. */
  async #move(queue: QueueNumber, offset: QueueOffset, target: LogPosition): Promise<boolean> {
    const pointer = await this.#reader.pointer(queue, offset)
    const moved = this.#view.movedPointer(queue, offset)
    const isStranded = offset < (this.#view.queue(queue)?.minOffset ?? 0)
    // A page before the minimum is about to be dropped, wherever it leads.
    const stays = pointer !== undefined && pointer.position >= target && (moved !== undefined || !isStranded)
    if (pointer === undefined || stays) return true
    const added = moved === undefined ? pointer.size : 0
    if (added > 0 && this.#view.movedBytes + this.#addedBytes + added > this.#liveBytesMax) return false
    const stored = await this.#reader.message(pointer)
    this.#items.push({ queue, offset, position: pointer.position, stored })
    this.#bytes += stored.byteLength
    this.#addedBytes += added
    if (this.#bytes >= MOVED_BYTES_TARGET) await this.#propose()
    return true
  }

  async #propose(): Promise<void> {
    if (this.#items.length === 0) return
    const items = this.#items
    this.#items = []
    await this.#log.propose(encodeCommand({ type: 'moveUp', items }))
    this.#bytes = 0
    this.#addedBytes = 0
  }
}
