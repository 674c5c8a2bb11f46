/**
 * Splits and verifies a run of records from a peer: concatenated raw bytes, without the gaps at segment ends. Any fault
 * rejects the whole run.
 */
import type { Term } from '../../base/brand.ts'
import { configurationIn } from '../membership/configuration-record.ts'
import { checkParsed, type LogRecord, parseHeader, type RecordExpected } from '../log/files/record-codec.ts'
import { expectedPosition, type LogShape } from '../log/files/segment.ts'

/** The result of verifying a peer's records, which has no side effects. */
export type Acceptance =
  | { readonly type: 'ok'; readonly records: readonly LogRecord[] }
  | { readonly type: 'refused'; readonly reason: string }

/** The preceding record, which a run must continue. */
export interface RunStart {
  readonly index: number
  /** The end position of that record. */
  readonly end: number
  readonly chain: number
  readonly term: number
}

/**
 * Splits `bytes` into records, and verifies each one's CRCs and that it continues its predecessor. `startOf` returns
 * the predecessor of the first record, or `undefined` if it is unknown. The records are views of `bytes`. Never throws.
 */
export function splitRecords(
  bytes: Uint8Array,
  prevTerm: Term,
  { segmentBytes, recordBytesMax }: LogShape,
  startOf: (firstIndex: number) => RunStart | undefined,
): Acceptance {
  const records: LogRecord[] = []
  const first = parseHeader(bytes)
  if (bytes.byteLength === 0) return { type: 'ok', records }
  if (first.type !== 'ok') return refused(0, first.type === 'bad' ? first.reason : 'it is incomplete')
  const { header } = first
  let before = startOf(header.index)
  let at = 0
  while (at < bytes.byteLength) {
    const parsed = at === 0 ? first : parseHeader(bytes, at)
    if (parsed.type !== 'ok') return refused(records.length, reasonOf(parsed))
    if (parsed.header.length > recordBytesMax) return refused(records.length, 'it is too large')
    const expected: RecordExpected =
      before === undefined
        ? { ...parsed.header, termMin: prevTerm }
        : {
            index: before.index + 1,
            position: expectedPosition(
              before.end,
              parsed.header.position,
              parsed.header.length,
              segmentBytes,
            ),
            chain: before.chain,
            termMin: before.term,
          }
    const check = checkParsed(bytes, at, parsed.header, expected)
    if (check.type !== 'ok') return refused(records.length, reasonOf(check))
    const { length, term, index, position, chain, headerCrc } = check.header
    if ((position % segmentBytes) + length > segmentBytes) {
      return refused(records.length, 'it goes over the end of its segment')
    }
    const view = bytes.subarray(at, at + length)
    const record = { index, term, position, size: length, headerCrc, chain, bytes: view }
    const configuration = configurationIn(check.header, bytes, at)
    if (typeof configuration === 'string') return refused(records.length, configuration)
    records.push(configuration === undefined ? record : { ...record, configuration })
    before = { index, end: position + length, chain: headerCrc, term }
    at += length
  }
  return { type: 'ok', records }
}

function reasonOf(
  check: { readonly type: 'torn' } | { readonly type: 'bad'; readonly reason: string },
): string {
  return check.type === 'bad' ? check.reason : 'it is incomplete'
}

function refused(location: number, reason: string): Acceptance {
  return { type: 'refused', reason: `record ${location} of the run is refused: ${reason}` }
}
