/** Evaluates the filters of all protocols on one member: charges their work, and parses a message once for all readers. */
import { ITEM_UNITS, type Scheduler } from '../../base/scheduler.ts'
import type { Pointer } from '../machine/commands.ts'
import type { MessageFilter } from './message-filter.ts'
import { ParsedMessage } from './parsed-message.ts'

/** Room for a few thousand small messages, which is more than one page of a scan. */
const CACHE_BYTES_MAX = 4 * 1024 * 1024

export class Matcher {
  readonly scheduler: Scheduler
  /** The units of all evaluations so far. */
  unitsTotal = 0
  /** By log position. Committed bytes never change, so no entry becomes stale. */
  readonly #cache = new Map<number, ParsedMessage>()
  #cacheBytes = 0

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler
  }

  /** One step of a scan. The cache is not used if the message's pointer is unknown. */
  matches(filter: Pick<MessageFilter, 'matches'>, stored: Uint8Array, pointer?: Pointer): boolean {
    const parsed = (pointer && this.#cache.get(pointer.position)) ?? new ParsedMessage()
    const bytesBefore = parsed.bytes
    parsed.units = ITEM_UNITS
    const matches = filter.matches(stored, parsed)
    this.unitsTotal += parsed.units
    this.scheduler.charge(parsed.units)
    if (pointer === undefined || parsed.bytes === bytesBefore) return matches
    this.#cache.set(pointer.position, parsed)
    this.#cacheBytes += parsed.bytes - bytesBefore
    if (this.#cacheBytes > CACHE_BYTES_MAX) {
      this.#cache.clear()
      this.#cacheBytes = 0
    }
    return matches
  }
}
