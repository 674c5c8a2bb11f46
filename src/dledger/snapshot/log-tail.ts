/**
 * Preserves the tail of a corrupt log that a snapshot replaces: the intact records that continue the snapshot. This
 * member may have acknowledged them, and may hold the last copy.
 */
import type { Disk } from '../../base/ports.ts'
import { hasCode } from '../../store/has-code.ts'
import { readIfReadable } from '../../store/read-fully.ts'
import type { LogStore } from '../log/log-store.ts'
import { checkParsed, parseHeader } from '../log/files/record-codec.ts'
import { type LogShape, segmentPath, segmentStart } from '../log/files/segment.ts'

/** Appends to `log` the records of the live log on `disk` that continue it. */
export async function keepTail(disk: Disk, log: LogStore, shape: LogShape): Promise<void> {
  for (;;) {
    const next = segmentStart(log.end, shape.segmentBytes) + shape.segmentBytes
    const run = (await runAt(disk, log, log.end, shape)) ?? (await runAt(disk, log, next, shape))
    if (run === undefined) return
    const accepted = log.acceptRecords(run, log.termOf(log.lastIndex))
    // The committed log diverges from here on.
    if (accepted.type === 'refused') return
    log.adopt(accepted.records, null)
    await log.write([{ cut: null, records: accepted.records }])
  }
}

/** The intact records at `position` that fit one write, provided that the first has the next index of `log`. */
async function runAt(
  disk: Disk,
  log: LogStore,
  position: number,
  { segmentBytes, writeBytesMax }: LogShape,
): Promise<Uint8Array | undefined> {
  const start = segmentStart(position, segmentBytes)
  const bytes = await bytesAt(disk, segmentPath(start), position - start, writeBytesMax)
  let end = 0
  for (let index = log.lastIndex + 1; ; index++) {
    const parsed = parseHeader(bytes, end)
    if (parsed.type !== 'ok') break
    const { header } = parsed
    if (header.index !== index || header.position !== position + end) break
    if (checkParsed(bytes, end, header, { ...header, termMin: header.term }).type !== 'ok') break
    end += header.length
  }
  return end === 0 ? undefined : bytes.subarray(0, end)
}

/** Empty if the file is missing or unreadable. */
async function bytesAt(disk: Disk, path: string, offset: number, bytesMax: number): Promise<Uint8Array> {
  try {
    const file = await disk.open(path, { create: false })
    try {
      const size = Math.max(0, Math.min(bytesMax, (await file.size()) - offset))
      return (await readIfReadable(file, new Uint8Array(size), offset)) ?? new Uint8Array(0)
    } finally {
      await file.close()
    }
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return new Uint8Array(0)
    throw error
  }
}
