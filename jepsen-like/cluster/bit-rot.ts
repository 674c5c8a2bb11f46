/** Flips bits in the files of one member. */
import { closeSync, existsSync, fstatSync, openSync, readdirSync, readSync, writeSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Prng } from '../../src/base/prng.ts'

/** The paths of the log segments in a data directory, oldest first. */
export function segmentsOf(dataFolder: string): string[] {
  const folder = join(dataFolder, 'log')
  const names = readdirSync(folder).filter((name) => name.endsWith('.segment'))
  return names.sort().map((name) => join(folder, name))
}

/**
 * Flips `count` random bits below log position `endMax`, in the newest segment that starts below it. Returns the number
 * of flips, which is 0 if there is no such data.
 */
export function flipBits(
  dataFolder: string,
  prng: Prng,
  count: number,
  endMax = Number.POSITIVE_INFINITY,
): number {
  const path = segmentsOf(dataFolder).findLast((one) => startOf(one) < endMax)
  if (path === undefined) return 0
  return flipIn(path, prng, count, 0, endMax - startOf(path))
}

/**
 * Files with two copies of their content, and the offset of each copy (src/dledger/storage-formats.md). The first
 * `COPY_BYTES` of a copy are significant.
 */
const COPIES = [
  ['meta', [0, 4_096]],
  ['log/synced', [0, 4_096]],
  ['log/base', [0, 65_536]],
] as const
const COPY_BYTES = 64
/** Files that a member can do without. */
const SPARE = /^(scrub|doubt|\d+\.index)$/

/** Flips a bit in one copy of each two-copy file, and in each dispensable file. Returns the file names. */
export function rotSpareCopies(dataFolder: string, prng: Prng): string[] {
  const copied = COPIES.flatMap(([name, places]) => {
    const at = prng.pick(places)
    return flipIfThere(dataFolder, name, prng, at, at + COPY_BYTES)
  })
  const spare = readdirSync(join(dataFolder, 'log')).filter((name) => SPARE.test(name))
  return [...copied, ...spare.flatMap((name) => flipIfThere(dataFolder, `log/${name}`, prng))]
}

/** Flips a bit in both copies of one file, after which the member must refuse to start. Returns the file name. */
export function rotBothCopies(dataFolder: string, prng: Prng): string {
  const [name, places] = prng.pick(COPIES.filter(([file]) => existsSync(join(dataFolder, file))))
  for (const at of places) flipIn(join(dataFolder, name), prng, 1, at, at + COPY_BYTES)
  return name
}

function flipIfThere(dataFolder: string, name: string, prng: Prng, start = 0, end?: number): string[] {
  const path = join(dataFolder, name)
  return existsSync(path) && flipIn(path, prng, 1, start, end) > 0 ? [name] : []
}

/** Flips `count` random bits between `start` and `end` or the end of the file. Returns the number of flips. */
export function flipIn(
  path: string,
  prng: Prng,
  count: number,
  start: number,
  end = Number.POSITIVE_INFINITY,
): number {
  const file = openSync(path, 'r+')
  const size = Math.min(fstatSync(file).size, end) - start
  const byte = Buffer.alloc(1)
  const flips = size > 0 ? count : 0
  for (let left = flips; left > 0; left--) {
    const at = start + prng.below(size)
    readSync(file, byte, 0, 1, at)
    writeSync(file, Buffer.of((byte[0] ?? 0) ^ (1 << prng.below(8))), 0, 1, at)
  }
  closeSync(file)
  return flips
}

/** A segment is named after its start position. */
export function startOf(path: string): number {
  return Number.parseInt(basename(path), 10)
}
