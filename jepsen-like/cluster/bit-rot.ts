/** Flips bits in the files of one member. */
import { closeSync, existsSync, fstatSync, openSync, readdirSync, readSync, writeSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Prng } from '../../src/base/prng.ts'

/** The paths of the segments of the log in a data folder, the oldest first. */
export function segmentsOf(dataFolder: string): string[] {
  const folder = join(dataFolder, 'log')
  const names = readdirSync(folder).filter((name) => name.endsWith('.segment'))
  return names.sort().map((name) => join(folder, name))
}

/**
 * Flips one bit in each of `count` bytes of the newest segment that begins below the position `endMax` of the log, all of
 * them below it. Returns how many: 0 when nothing is there.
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

/** What a member has twice, and where the copies begin (docs/reference/storage-formats.md). Each has 64 bytes that count. */
const COPIES = [
  ['meta', [0, 4_096]],
  ['log/synced', [0, 4_096]],
  ['log/base', [0, 65_536]],
] as const
const COPY_BYTES = 64
/** What a member can do without. */
const SPARE = /^(scrub|doubt|\d+\.index)$/

/** Flips a bit of one copy of what a member has twice, and of all small files that it can do without. Returns their names. */
export function rotSpareCopies(dataFolder: string, prng: Prng): string[] {
  const copied = COPIES.flatMap(([name, places]) => {
    const at = prng.pick(places)
    return flipIfThere(dataFolder, name, prng, at, at + COPY_BYTES)
  })
  const spare = readdirSync(join(dataFolder, 'log')).filter((name) => SPARE.test(name))
  return [...copied, ...spare.flatMap((name) => flipIfThere(dataFolder, `log/${name}`, prng))]
}

/** Flips a bit in both copies of one thing without which a member must not start. Returns the name of its file. */
export function rotBothCopies(dataFolder: string, prng: Prng): string {
  const [name, places] = prng.pick(COPIES.filter(([file]) => existsSync(join(dataFolder, file))))
  for (const at of places) flipIn(join(dataFolder, name), prng, 1, at, at + COPY_BYTES)
  return name
}

function flipIfThere(dataFolder: string, name: string, prng: Prng, start = 0, end?: number): string[] {
  const path = join(dataFolder, name)
  return existsSync(path) && flipIn(path, prng, 1, start, end) > 0 ? [name] : []
}

/** Flips one bit in each of `count` bytes from `start` to `end`, or to the end of the file. Returns how many. */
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

/** A segment is named by the position at which it begins. */
export function startOf(path: string): number {
  return Number.parseInt(basename(path), 10)
}
