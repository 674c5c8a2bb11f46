/**
 * Evaluates filters that read message contents, for one planner. A message in memory is tested directly; any other is
 * reported as missing, together with its successors for read-ahead. The number of reads is bounded, and a filter stops
 * when the scheduler's budget is spent.
 */
import type { QueueOffset } from '../../base/brand.ts'
import type { Pointer, QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/view.ts'
import type { MessageFilter } from './message-filter.ts'
import type { Matcher } from './matcher.ts'
import { ALL_MESSAGES } from './tag-filter.ts'

/** Messages that one planner's filters may read: a few milliseconds of work. */
const READ_MAX = 1024
/** The work that a planner does even if the budget is spent, so that its claim is worth a log entry. */
const UNITS_MIN = 192
/** The read-ahead per queue, in messages and in bytes. */
const AHEAD_MAX = 256
const AHEAD_BYTES_MAX = 1024 * 1024

/** A pointer that is not in memory or, if `pointer` is set, a message that is not. */
export interface Missing {
  readonly queue: QueueNumber
  readonly offset: QueueOffset
  readonly pointer: Pointer | undefined
}

export type PointerLookup = (queue: QueueNumber, offset: QueueOffset) => Pointer | undefined
/** The stored message, if it is in memory, or `UNREADABLE`. */
export type MessageLookup = (pointer: Pointer) => Uint8Array | undefined

/** The placeholder for an unreadable message. It matches every filter, so it is claimed, then dropped as a loss. */
export const UNREADABLE = new Uint8Array(0)

export interface FilterReadsOptions {
  readonly view: MachineView
  readonly stored: MessageLookup
  /** Absent where a state machine is planned for without a member. */
  readonly matcher?: Matcher
}

export class FilterReads {
  readonly #view: MachineView
  readonly #pointer: PointerLookup
  readonly #stored: MessageLookup
  /** Queues whose read-ahead is already requested. Later plans request only the message that they need. */
  readonly #named = new Set<QueueNumber>()
  readonly #matcher: Matcher | undefined
  #left = READ_MAX
  #units = 0

  constructor({ view, stored, matcher }: FilterReadsOptions, pointer: PointerLookup) {
    this.#matcher = matcher
    this.#view = view
    this.#pointer = pointer
    this.#stored = stored
  }

  /** `undefined` if the result is not known yet: the message was added to `missing`, or a budget is spent. */
  matches(
    filter: MessageFilter,
    queue: QueueNumber,
    offset: QueueOffset,
    pointer: Pointer,
    missing: Missing[],
  ): boolean | undefined {
    if (filter === ALL_MESSAGES) return true
    const matcher = this.#matcher
    if (this.#units++ >= UNITS_MIN && matcher?.scheduler.isSpent === true) return undefined
    matcher?.scheduler.charge(1)
    if (!filter.mayMatch(pointer.tagHash)) return false
    if (!filter.readsMessage) return true
    const stored = this.read(queue, offset, pointer, missing)
    return stored && (stored === UNREADABLE || this.#evaluate(filter, stored, pointer))
  }

  #evaluate(filter: MessageFilter, stored: Uint8Array, pointer: Pointer): boolean {
    if (this.#matcher === undefined) return filter.matches(stored)
    const before = this.#matcher.unitsTotal
    const matches = this.#matcher.matches(filter, stored, pointer)
    this.#units += this.#matcher.unitsTotal - before
    return matches
  }

  /** The stored message; `undefined` as with `matches`. */
  read(
    queue: QueueNumber,
    offset: QueueOffset,
    pointer: Pointer,
    missing: Missing[],
  ): Uint8Array | undefined {
    if (this.#left === 0) return undefined
    const stored = this.#stored(pointer)
    if (stored !== undefined) this.#left--
    else if (this.#named.has(queue)) missing.push({ queue, offset, pointer })
    else this.#fetchFrom(queue, offset, pointer, missing)
    return stored
  }

  /** Adds the message to `missing`, with the successors that the filter will need next. */
  #fetchFrom(queue: QueueNumber, first: QueueOffset, pointer: Pointer, missing: Missing[]): void {
    this.#named.add(queue)
    const end = Math.min(this.#view.queue(queue)?.nextOffset ?? 0, first + AHEAD_MAX)
    let next: Pointer | undefined = pointer
    let bytes = 0
    for (let offset = first; offset < end && next !== undefined; offset++) {
      bytes += next.size
      if (offset > first && bytes > AHEAD_BYTES_MAX) break
      missing.push({ queue, offset, pointer: next })
      next = this.#pointer(queue, (offset + 1) as QueueOffset)
    }
  }
}
