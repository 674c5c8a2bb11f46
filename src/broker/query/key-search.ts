/**
 * Selects the newest messages in a time range from the index's candidates for a key. The index stores no times, but a
 * queue is in arrival order, so candidates that are far too new or too old are skipped unread.
 */
import { millis } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { INDEX_CANDIDATES_MAX } from '../../base/limits.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import { offsetByTime } from '../queue/offset-by-time.ts'
import type { MessageLocation, MessageMatch } from './message-location.ts'
import { hasKey } from './message-words.ts'

/** The tolerated disorder of times in a queue: a late pointer records its arrival only in whole seconds. */
const DISORDER_MS = 2_000
/** After this many messages of a queue were too new, a binary search is cheaper than reading on. */
const TOO_NEW_MAX = 32

export interface KeySearchOptions {
  readonly view: MachineView
  readonly reader: MessageReader
  readonly read: (
    location: MessageLocation,
  ) => Promise<(MessageMatch & { readonly stored: Uint8Array }) | undefined>
  readonly key: string
  /** The range of store times, both ends included. */
  readonly beginMs: number
  readonly endMs: number
  /** See `KeyQuery`. */
  readonly isByArrival?: boolean
  readonly messagesMax: number
}

/** The search state of one queue. */
interface Searched {
  /** Only lower offsets remain to be searched. */
  end: number
  /** Messages from this offset on arrived after the requested range. */
  firstTooNew: number
  tooNewCount: number
}

/** Serves a single search. */
export class KeySearch {
  readonly #options: KeySearchOptions
  readonly #time: 'storedAtMs' | 'arrivedAtMs'
  readonly #queues = new Map<QueueNumber, Searched>()
  // Rule: the newest first, at most messagesMax.
  readonly #newest: MessageMatch[] = []

  constructor(options: KeySearchOptions) {
    this.#options = options
    this.#time = options.isByArrival === true ? 'arrivedAtMs' : 'storedAtMs'
  }

  /**
   * `runs` yields the candidates of each queue in descending offset order. A result with fewer than `messagesMax` is
   * complete. Throws BUSY if the signal aborts first.
   */
  async search(
    runs: AsyncIterable<readonly MessageLocation[]>,
    signal: AbortSignal,
  ): Promise<readonly MessageMatch[]> {
    // Queues are indexed in rotation, so newer messages of other queues may follow after the result is full.
    let candidatesAfterFull = 0
    for await (const locations of runs) {
      for (const location of locations) {
        if (signal.aborted)
          throw new BrokerError(
            'BUSY',
            'too many messages have this key to search them in time; browse by time',
          )
        await this.#examine(location)
        if (this.#newest.length === this.#options.messagesMax) candidatesAfterFull++
        if (candidatesAfterFull >= INDEX_CANDIDATES_MAX) return this.#newest
      }
    }
    return this.#newest
  }

  async #examine(location: MessageLocation): Promise<void> {
    const { view, reader, read, key, beginMs, endMs, messagesMax } = this.#options
    const searched = this.#searched(location.queue)
    if (location.offset >= searched.end) return
    searched.end = location.offset
    if (location.offset >= searched.firstTooNew && !(await this.#hasLatePointer(location))) return
    const found = await read(location)
    const queue = view.queue(location.queue)
    if (found === undefined || queue === undefined) return
    const { stored, ...match } = found
    const timeMs = found[this.#time]
    if (timeMs >= beginMs && timeMs <= endMs && hasKey(stored, key)) this.#keep(match)
    const oldestWantedMs = this.#newest[messagesMax - 1]?.[this.#time] ?? beginMs
    // Below the minimum, the page that recorded a late arrival may have been deleted.
    if (found.offset >= queue.minOffset && found.arrivedAtMs + DISORDER_MS < oldestWantedMs) searched.end = 0
    if (timeMs > endMs && ++searched.tooNewCount === TOO_NEW_MAX) {
      searched.firstTooNew = await offsetByTime(reader, queue, millis(Math.max(endMs, 0) + DISORDER_MS))
    }
  }

  /** A message with a late pointer may have been stored at any time before it entered its queue. */
  async #hasLatePointer({ queue, offset }: MessageLocation): Promise<boolean> {
    const { reader } = this.#options
    const entry = reader.cachedEntry(queue, offset) ?? (await reader.entry(queue, offset))
    return entry !== undefined && entry.sinceSeconds > 0
  }

  #keep(match: MessageMatch): void {
    const at = this.#newest.findLastIndex((kept) => kept[this.#time] >= match[this.#time]) + 1
    this.#newest.splice(at, 0, match)
    this.#newest.splice(this.#options.messagesMax)
  }

  #searched(queue: QueueNumber): Searched {
    const searched = this.#queues.get(queue) ?? { end: Infinity, firstTooNew: Infinity, tooNewCount: 0 }
    this.#queues.set(queue, searched)
    return searched
  }
}
