/** Opens the files and the standard input that a command reads, and batches their lines. */
import { createReadStream } from 'node:fs'
import type { Input } from '../../ops/byte-input.ts'

/** A batch ends with the line that reaches this size. */
const BATCH_BYTES_TARGET = 4 * 1024 * 1024

/** Opens a file, or standard input for `-`. Read it at once; reading reports a file that cannot be opened. */
export function openInput(path: string): Input {
  return path === '-'
    ? { name: 'standard input', stream: process.stdin }
    : { name: path, stream: createReadStream(path) }
}

/** Whether neither a byte nor the end of the input arrives within `waitMs`. Consumes nothing. */
export function staysSilent({ stream }: Input, waitMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const settle = (isSilent: boolean): void => {
      clearTimeout(timer)
      stream.off('readable', arrived).off('end', arrived)
      resolve(isSilent)
    }
    const arrived = (): void => settle(false)
    // After a stall, timers run before pending reads; the immediate lets those reads go first.
    const timer = setTimeout(() => setImmediate(settle, true), waitMs)
    stream.on('readable', arrived).on('end', arrived).on('error', arrived)
  })
}

/** Regroups lines into batches of limited count and size. If reading fails, the lines before the failure come first. */
export async function* inBatches(
  groups: AsyncIterable<readonly Buffer[]> | Iterable<readonly Buffer[]>,
  linesMax: number,
): AsyncGenerator<readonly Buffer[]> {
  let batch: Buffer[] = []
  let size = 0
  try {
    for await (const lines of groups) {
      for (const line of lines) {
        batch.push(line)
        size += line.length
        if (batch.length < linesMax && size < BATCH_BYTES_TARGET) continue
        yield batch
        batch = []
        size = 0
      }
    }
  } catch (error) {
    if (batch.length > 0) yield batch
    throw error
  }
  if (batch.length > 0) yield batch
}
