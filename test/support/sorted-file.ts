/** Reads lines as `produce --resend` reads a file. */
import { Readable } from 'node:stream'
import { type Selection, SortedFile } from '../../src/ops/resend/sorted-file.ts'
import { SimKv } from './simulated/sim-kv.ts'

export function sortedFileOf(
  lines: readonly string[],
  selection: Partial<Selection> = {},
): Promise<SortedFile> {
  const stream = Readable.from(lines.map((line) => Buffer.from(`${line.trimEnd()}\n`)))
  return SortedFile.read({ name: 'the file', stream }, { topic: undefined, ...selection }, new SimKv())
}
