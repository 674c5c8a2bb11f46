/**
 * What a damaged log holds behind a hole. Whole records there may be the last copy of what was committed, so nothing
 * is decided over them. These are none:
 *
 * - A record of which only the header is sound: nobody can have it back from here.
 * - One of an earlier term than the record before the hole, which a repair has put there. Terms never go down along a
 *   log (thesis 3.5), so whoever led that later term did not have it, and no majority acknowledged it.
 */
import type { DiskFile } from '../../base/ports.ts'
import { readIfReadable } from '../../store/read-fully.ts'
import type { RecordIndex } from '../log/log-index.ts'
import { checkParsed, parseHeader, RECORD_HEADER_BYTES, RECORD_MAGIC } from '../log/files/record-codec.ts'
import { type LogShape, type SegmentFiles, segmentStart } from '../log/files/segment.ts'

const CHUNK_BYTES = 1024 * 1024
/** What a disk loses as a whole. */
const SECTOR_BYTES = 4096
const MAGIC = Buffer.alloc(4)
MAGIC.writeUInt32BE(RECORD_MAGIC)

/** `unreadable`: nothing sound was found, and a part could not be read just now. */
export type Rest = 'nothing' | 'unreadable' | 'sound'

/** Looks for such records behind the last one of `index`, wherever they stand in their place. */
export async function intactSuffix(
  files: SegmentFiles,
  { segmentBytes }: LogShape,
  index: RecordIndex,
): Promise<Rest> {
  let rest: Rest = 'nothing'
  const { end } = index
  const first = segmentStart(end, segmentBytes)
  for (let start = first; start / segmentBytes < files.count; start += segmentBytes) {
    const file = files.at(start)
    const found = file && (await restIn(file, start, Math.max(0, end - start), index))
    if (found === 'sound') return found
    if (found === 'unreadable') rest = found
  }
  return rest
}

/** The same for one segment, from `from` bytes after its start on. */
async function restIn(file: DiskFile, start: number, from: number, index: RecordIndex): Promise<Rest> {
  const termMin = index.termOf(index.lastIndex)
  let rest: Rest = 'nothing'
  const size = await file.size()
  const chunk = Buffer.alloc(Math.min(CHUNK_BYTES, Math.max(0, size - from)))
  // Chunks overlap, so that a header is whole in one of them.
  for (let at = from; at + RECORD_HEADER_BYTES <= size; at += CHUNK_BYTES - RECORD_HEADER_BYTES) {
    const bytes = chunk.subarray(0, size - at)
    if (!(await readAround(file, bytes, at))) rest = 'unreadable'
    for (let place = bytes.indexOf(MAGIC); place >= 0; place = bytes.indexOf(MAGIC, place + 1)) {
      const parsed = parseHeader(bytes, place)
      if (parsed.type !== 'ok') continue
      const { header } = parsed
      if (header.position !== start + at + place || header.index <= index.lastIndex) continue
      const record = new Uint8Array(Math.min(header.length, size - at - place))
      if (!(await readAround(file, record, at + place))) rest = 'unreadable'
      else if (checkParsed(record, 0, header, { ...header, termMin }).type === 'ok') return 'sound'
    }
  }
  return rest
}

/** Reads what can be read; the rest is zeros. Returns whether that was all. */
async function readAround(file: DiskFile, into: Uint8Array, position: number): Promise<boolean> {
  if ((await readIfReadable(file, into, position)) !== undefined) return true
  let isAll = true
  for (let at = 0; at < into.byteLength; ) {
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
