/**
 * The bodies of entries in the log store, for the apply lane. What is no longer in memory is read with what follows it: a
 * member that starts again may have tens of thousands of small entries to apply before it can lead.
 */
import { broken } from '../../base/assert.ts'
import type { LogIndex, LogPosition } from '../../base/brand.ts'
import type { EntryBody, EntrySource } from '../replication/apply-lane.ts'
import type { LogStore } from './log-store.ts'
import { RECORD_HEADER_BYTES } from './files/record-codec.ts'

const NOTHING = new Uint8Array(0)
/** Bytes of entries that are read together. */
const AHEAD_BYTES_MAX = 1024 * 1024

/** Records that were read together, one behind the other. */
interface Ahead {
  readonly first: number
  /** Where each of them begins. */
  readonly starts: readonly number[]
  readonly records: Uint8Array
}

const NOTHING_AHEAD: Ahead = { first: 0, starts: [], records: NOTHING }

export class EntryBodies implements EntrySource {
  readonly #log: LogStore
  #ahead = NOTHING_AHEAD

  constructor(log: LogStore) {
    this.#log = log
  }

  cachedBody(index: LogIndex): EntryBody | undefined {
    const position = this.#positionOf(index)
    const size = this.#log.sizeOf(index) - RECORD_HEADER_BYTES
    const isPlain = size === 0 || this.#log.isConfiguration(index)
    const body = isPlain ? NOTHING : (this.#log.bytes.glance(position, size) ?? this.#takeAhead(index))
    return body === undefined ? undefined : { position, body }
  }

  async readBody(index: LogIndex, last: LogIndex): Promise<EntryBody> {
    const records = await this.#log.readRecords(index, last, AHEAD_BYTES_MAX)
    const starts: number[] = []
    // Asked now: once they are applied, retention may take them out of the log.
    for (let at = 0, next: number = index; at < records.byteLength; next++) {
      starts.push(at)
      at += this.#log.sizeOf(next as LogIndex)
    }
    this.#ahead = { first: index, starts, records }
    return this.cachedBody(index) ?? broken('what was read is there', { index })
  }

  #takeAhead(index: LogIndex): Uint8Array | undefined {
    const { first, starts, records } = this.#ahead
    const start = starts[index - first]
    if (start === undefined) return undefined
    const end = starts[index - first + 1]
    if (end === undefined) this.#ahead = NOTHING_AHEAD
    return records.subarray(start + RECORD_HEADER_BYTES, end)
  }

  #positionOf(index: LogIndex): LogPosition {
    return (this.#log.positionOf(index) + RECORD_HEADER_BYTES) as LogPosition
  }
}
