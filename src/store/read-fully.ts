/** Reads a whole range of a file, continuing after short reads. */
import type { DiskFile } from '../base/ports.ts'
import { hasCode } from './has-code.ts'

/** Reads `into.byteLength` bytes at `position`, or fewer at the end of the file. Returns the filled part of `into`. */
export async function readFully(file: DiskFile, into: Uint8Array, position: number): Promise<Uint8Array> {
  let done = 0
  while (done < into.byteLength) {
    const count = await file.read(into.subarray(done), position + done)
    if (count === 0) break
    done += count
  }
  return into.subarray(0, done)
}

/** As `readFully`; `undefined` when the disk cannot read a part of it (EIO). */
export async function readIfReadable(
  file: DiskFile,
  into: Uint8Array,
  position: number,
): Promise<Uint8Array | undefined> {
  try {
    return await readFully(file, into, position)
  } catch (error) {
    if (hasCode(error, 'EIO')) return undefined
    throw error
  }
}
