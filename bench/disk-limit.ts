/** What the disk alone allows: writing and fdatasyncing, one round after the other. */
import { randomUUID } from 'node:crypto'
import { performance } from 'node:perf_hooks'
import { GrowingFile } from './growing-file.ts'

/** Bytes a second of one file, when `files` of them are written side by side in rounds of so many bytes. */
export async function diskBytesPerSecond(
  folder: string,
  files: number,
  roundBytes: number,
  seconds: number,
): Promise<number> {
  const bytes = Buffer.alloc(roundBytes, 'abcdefghijklmnop')
  const startedAt = performance.now()
  let rounds = 0
  // None waits for the others, as no member does, and none writes over what an earlier call has left.
  const write = async (): Promise<void> => {
    const file = new GrowingFile(folder, `disk-${randomUUID()}`)
    for (; performance.now() - startedAt < seconds * 1_000; rounds++) await file.append([bytes])
    await file.close()
  }
  await Promise.all(Array.from({ length: files }, write))
  const elapsed = (performance.now() - startedAt) / 1_000
  return (rounds * roundBytes) / files / elapsed
}
