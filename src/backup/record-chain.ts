/** Splits the raw log bytes of a backup into records, verifies that they continue a log, and reads their times. */
import { BrokerError } from '../base/errors.ts'
import { COMMAND_KINDS, hasCommand, timesOf } from '../broker/api/state.ts'
import {
  checkParsed,
  parseHeader,
  RECORD_HEADER_BYTES,
  RECORD_KIND,
  type RecordHeader,
} from '../dledger/log/files/record-codec.ts'
import { placeRecord } from '../dledger/log/files/segment.ts'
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

/** The end of the log after `record`. Throws DATA_DAMAGED unless it is intact and directly follows `last`. */
export function follow(last: LogPoint, record: RawRecord, segmentBytes: number, source: string): LogPoint {
  const { header, bytes } = record
  if (header.length > segmentBytes) throw damaged(source, 'it is larger than a segment')
  const position = placeRecord(last.end, header.length, segmentBytes)
  const expected = { index: last.index + 1, position, chain: last.chain, termMin: last.term }
  const check = checkParsed(bytes, 0, header, expected)
  if (check.type === 'bad') throw damaged(source, check.reason)
  return pointOf(header)
}

export function pointOf({ index, term, headerCrc, position, length }: RecordHeader): LogPoint {
  return { index, term, chain: headerCrc, end: position + length }
}

/** Whether an entry activates a format level. */
export function isActivation({ header, bytes }: RawRecord): boolean {
  return (
    header.kind === RECORD_KIND.commands &&
    hasCommand(bytes.subarray(RECORD_HEADER_BYTES), COMMAND_KINDS.activate)
  )
}

/** The log time of an entry; `undefined` for a configuration or a no-op. */
export function stampOf({ header, bytes }: RawRecord): number | undefined {
  if (header.kind !== RECORD_KIND.commands) return undefined
  return timesOf(bytes.subarray(RECORD_HEADER_BYTES))?.stampMs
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
