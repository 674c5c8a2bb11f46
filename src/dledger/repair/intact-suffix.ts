/**
 * Searches a corrupt log for intact records after a gap. They may be the last copy of committed entries, so repair must
 * not overrule them. These records do not count:
 *
 * - One of which only the header is intact, because it cannot be recovered from here.
 * - One with an earlier term than the (repaired) record before the gap. Terms never decrease along a log (thesis 3.5),
 *   so the leader of the later term lacked it, and no majority acknowledged it.
 */
import type { DiskFile } from '../../base/ports.ts'
import { readIfReadable } from '../../store/read-fully.ts'
import type { RecordIndex } from '../log/log-index.ts'
import { checkParsed, parseHeader, RECORD_HEADER_BYTES, RECORD_MAGIC } from '../log/files/record-codec.ts'
import { type LogShape, type SegmentFiles, segmentStart } from '../log/files/segment.ts'

const CHUNK_BYTES = 1024 * 1024
/** The unit in which a disk loses data. */
const SECTOR_BYTES = 4096
const MAGIC = Buffer.alloc(4)
MAGIC.writeUInt32BE(RECORD_MAGIC)

/** `unreadable`: no intact record was found, but some bytes are currently unreadable. */
export type SuffixState = 'nothing' | 'unreadable' | 'intact'

/** Searches after the last record of `index` for records that are stored at the position in their header. */
export async function intactSuffix(
  files: SegmentFiles,
  { segmentBytes }: LogShape,
  index: RecordIndex,
): Promise<SuffixState> {
  let rest: SuffixState = 'nothing'
  const { end } = index
  const first = segmentStart(end, segmentBytes)
  for (let start = first; start / segmentBytes < files.count; start += segmentBytes) {
    const file = files.at(start)
    const found = file && (await restIn(file, start, Math.max(0, end - start), index))
    if (found === 'intact') return found
    if (found === 'unreadable') rest = found
  }
  return rest
}

/** Searches one segment, starting at offset `from`. */
async function restIn(file: DiskFile, start: number, from: number, index: RecordIndex): Promise<SuffixState> {
  const termMin = index.termOf(index.lastIndex)
  let rest: SuffixState = 'nothing'
  const size = await file.size()
  const chunk = Buffer.alloc(Math.min(CHUNK_BYTES, Math.max(0, size - from)))
  // Chunks overlap, so that a header is whole in one of them.
  for (let at = from; at + RECORD_HEADER_BYTES <= size; at += CHUNK_BYTES - RECORD_HEADER_BYTES) {
    const bytes = chunk.subarray(0, size - at)
    if (!(await readAround(file, bytes, at))) rest = 'unreadable'
    for (let location = bytes.indexOf(MAGIC); location >= 0; location = bytes.indexOf(MAGIC, location + 1)) {
      const parsed = parseHeader(bytes, location)
      if (parsed.type !== 'ok') continue
      const { header } = parsed
      if (header.position !== start + at + location || header.index <= index.lastIndex) continue
      const record = new Uint8Array(Math.min(header.length, size - at - location))
      if (!(await readAround(file, record, at + location))) rest = 'unreadable'
      else if (checkParsed(record, 0, header, { ...header, termMin }).type === 'ok') return 'intact'
    }
  }
  return rest
}

/** Fills unreadable sectors with zeros. Returns whether everything was readable. */
async function readAround(file: DiskFile, into: Uint8Array, position: number): Promise<boolean> {
  if ((await readIfReadable(file, into, position)) !== undefined) return true
  let isAll = true
  for (let at = 0; at < into.byteLength;) {
    const next = Math.min(into.byteLength, at + SECTOR_BYTES - ((position + at) % SECTOR_BYTES))
    const sector = into.subarray(at, next)
    if ((await readIfReadable(file, sector, position + at)) === undefined) {
      sector.fill(0)
      isAll = false
    }
    at = next
  }
  return isAll
}
