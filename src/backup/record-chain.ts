/** Splits the raw log bytes of a backup into records, verifies that they continue a log, and reads their times. */
import { broken } from '../base/assert.ts'
import { type LogIndex, logIndex, type LogPosition } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import { type LoggedCommand, timesOf, userCommandsIn } from '../broker/api/state.ts'
import {
  checkParsed,
  parseHeader,
  RECORD_HEADER_BYTES,
  RECORD_KIND,
  type RecordHeader,
  recordStarts,
} from '../dledger/log/files/record-codec.ts'
import { expectedPosition } from '../dledger/log/files/segment.ts'
import type { LogPoint } from './backup-manifest.ts'

export interface RawRecord {
  readonly header: RecordHeader
  /** Header and body. */
  readonly bytes: Uint8Array
}

/** The whole records at the start of `bytes`, and the bytes after them. Throws DATA_DAMAGED for a corrupt header. */
export function splitRawRecords(
  bytes: Uint8Array,
  source: string,
): { readonly records: readonly RawRecord[]; readonly rest: Uint8Array } {
  const records: RawRecord[] = []
  for (let at = 0; ;) {
    const parsed = parseHeader(bytes, at)
    if (parsed.type === 'bad') throw damaged(source, parsed.reason)
    if (parsed.type === 'torn' || at + parsed.header.length > bytes.byteLength) {
      return { records, rest: bytes.subarray(at) }
    }
    records.push({ header: parsed.header, bytes: bytes.subarray(at, at + parsed.header.length) })
    at += parsed.header.length
  }
}

/** The records from `first` to `last`. `read` returns some from its first argument on, all of one segment. */
export async function* runsOf(
  read: (first: LogIndex, last: LogIndex) => Promise<Uint8Array>,
  first: number,
  last: number,
): AsyncGenerator<Uint8Array> {
  for (let next = first; next <= last;) {
    const run = await read(logIndex(next), logIndex(last))
    next += recordStarts(run).length
    yield run
  }
}

/** The position of a run of records. */
export function positionOf(run: Uint8Array): LogPosition {
  return (recordStarts(run.subarray(0, RECORD_HEADER_BYTES))[0] ?? broken('a run has a record')).position
}

/** The end of the log after `record`. Throws DATA_DAMAGED unless it is intact and directly follows `last`. */
export function follow(last: LogPoint, record: RawRecord, segmentBytes: number, source: string): LogPoint {
  const { header, bytes } = record
  if (header.length > segmentBytes) throw damaged(source, 'it is larger than a segment')
  const position = expectedPosition(last.end, header.position, header.length, segmentBytes)
  const expected = { index: last.index + 1, position, chain: last.chain, termMin: last.term }
  const check = checkParsed(bytes, 0, header, expected)
  if (check.type === 'bad') throw damaged(source, check.reason)
  return pointOf(header)
}

export function pointOf({ index, term, headerCrc, position, length }: RecordHeader): LogPoint {
  return { index, term, chain: headerCrc, end: position + length }
}

/** The data of an entry; empty for a configuration or a no-op. */
export function dataOf({ header, bytes }: RawRecord): Uint8Array {
  return bytes.subarray(header.kind === RECORD_KIND.commands ? RECORD_HEADER_BYTES : bytes.byteLength)
}

/** As `userCommandsIn`. */
export function userCommandsOf(record: RawRecord): LoggedCommand[] {
  return userCommandsIn(dataOf(record), record.header.position + RECORD_HEADER_BYTES)
}

/** The log time of an entry; `undefined` for a configuration or a no-op. */
export function stampOf(record: RawRecord): number | undefined {
  return timesOf(dataOf(record))?.stampMs
}

/**
 * The log time of the last timestamped record in `bytes`, which were read from the log at `position`. Returns `undefined` if
 * no record has a time, or if `bytes` does not start at a record boundary.
 */
export function lastStampIn(bytes: Uint8Array, position: number): number | undefined {
  let stampMs: number | undefined
  for (let at = 0; ;) {
    const parsed = parseHeader(bytes, at)
    if (parsed.type !== 'ok' || parsed.header.position !== position + at) return stampMs
    const { header } = parsed
    stampMs = stampOf({ header, bytes: bytes.subarray(at, at + header.length) }) ?? stampMs
    at += header.length
  }
}

function damaged(source: string, reason: string): BrokerError {
  return new BrokerError('DATA_DAMAGED', `A record in ${source} is damaged: ${reason}.`)
}
