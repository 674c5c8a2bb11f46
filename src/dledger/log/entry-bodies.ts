/**
 * Supplies entry bodies from the log store to the apply lane. Disk reads use read-ahead, because a restarted member may
 * have tens of thousands of small entries to apply before it can lead.
 */
import { broken } from '../../base/assert.ts'
import type { LogIndex, LogPosition } from '../../base/brand.ts'
import type { EntryBody, EntrySource } from '../replication/apply-lane.ts'
import type { LogStore } from './log-store.ts'
import { RECORD_HEADER_BYTES, recordStarts } from './files/record-codec.ts'

const NOTHING = new Uint8Array(0)
const AHEAD_BYTES_MAX = 1024 * 1024

/** Consecutive records from one read. */
interface Ahead {
  readonly first: number
  readonly starts: ReturnType<typeof recordStarts>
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
    return this.#takeAhead(index) ?? this.#inMemory(index)
  }

  async readBody(index: LogIndex, last: LogIndex): Promise<EntryBody> {
    const records = await this.#log.readRecords(index, last, AHEAD_BYTES_MAX)
    this.#ahead = { first: index, starts: recordStarts(records), records }
    return (
      this.#takeAhead(index) ?? broken('a record that was just read is in the read-ahead buffer', { index })
    )
  }

  #inMemory(index: LogIndex): EntryBody | undefined {
    if (!this.#log.isIndexInMemory(index)) return undefined
    const position = (this.#log.positionOf(index) + RECORD_HEADER_BYTES) as LogPosition
    const size = this.#log.sizeOf(index) - RECORD_HEADER_BYTES
    const isPlain = size === 0 || this.#log.isConfiguration(index)
    const body = isPlain ? NOTHING : this.#log.bytes.cachedNoCopy(position, size)
    return body === undefined ? undefined : { position, body }
  }

  #takeAhead(index: LogIndex): EntryBody | undefined {
    const { first, starts, records } = this.#ahead
    if (index < first || index >= first + starts.length) return undefined
    const { at, position } =
      starts[index - first] ?? broken('the read-ahead buffer holds the record', { index })
    const end = starts[index - first + 1]?.at
    if (end === undefined) this.#ahead = NOTHING_AHEAD
    const body = this.#log.isConfiguration(index) ? NOTHING : records.subarray(at + RECORD_HEADER_BYTES, end)
    return { position: (position + RECORD_HEADER_BYTES) as LogPosition, body }
  }
}
