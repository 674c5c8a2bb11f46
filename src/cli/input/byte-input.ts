/** Reads files and standard input as bytes, whole or by lines. Nothing is decoded, and memory use is bounded. */
import { createReadStream } from 'node:fs'
import type { Readable } from 'node:stream'
import { BrokerError, messageOf } from '../../base/errors.ts'

const LF = 0x0a
const CR = 0x0d
/** A batch ends with the line that reaches this size. */
const BATCH_BYTES_TARGET = 4 * 1024 * 1024

/** A source of bytes, and its name for errors. */
export interface Input {
  readonly name: string
  readonly stream: Readable
}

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

/** The whole input. Throws `BrokerError` as soon as it exceeds `bytesMax`, without reading the rest. */
export async function readAll(input: Input, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of chunksOf(input)) {
    size += chunk.length
    if (size > bytesMax) throw tooLarge(input.name, bytesMax)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

/**
 * The lines without their LF or CRLF, grouped as they arrive. A line over `lineBytesMax` throws `BrokerError` after
 * the lines before it have been yielded.
 */
export async function* readLines(input: Input, lineBytesMax: number): AsyncGenerator<readonly Buffer[]> {
  let rest: Buffer = Buffer.alloc(0)
  let count = 0
  for await (const chunk of chunksOf(input)) {
    const lines: Buffer[] = []
    rest = Buffer.concat([rest, chunk])
    for (let end = rest.indexOf(LF); end >= 0; end = rest.indexOf(LF)) {
      const line = rest.subarray(0, rest[end - 1] === CR ? end - 1 : end)
      if (line.length > lineBytesMax) break
      lines.push(line)
      rest = rest.subarray(end + 1)
    }
    count += lines.length
    if (lines.length > 0) yield lines
    // One more byte may be the CR of a line end.
    if (rest.length > lineBytesMax + 1) break
  }
  if (rest.length > lineBytesMax) throw tooLarge(`line ${count + 1} of ${input.name}`, lineBytesMax)
  if (rest.length > 0) yield [rest]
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

async function* chunksOf({ name, stream }: Input): AsyncGenerator<Buffer> {
  try {
    yield* stream
  } catch (error) {
    throw new BrokerError('STORAGE_FAILED', `${name} could not be read: ${messageOf(error)}`, {
      cause: error,
    })
  }
}

function tooLarge(what: string, bytesMax: number): BrokerError {
  return new BrokerError('BAD_REQUEST', `${what} exceeds the limit of ${bytesMax} bytes`)
}
