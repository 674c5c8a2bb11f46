/**
 * Simulates torn writes: a disk that loses power persists an arbitrary subset of the sectors in flight. Saves the tails
 * of a member's append-only files before the power cut, and writes some of their sectors back afterwards.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  fsyncSync,
  openSync,
  readdirSync,
  readSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import type { Prng } from '../../src/base/prng.ts'
import { segmentsOf } from './bit-rot.ts'

const SECTOR_BYTES = 512
/** An upper bound on one log write and on a LevelDB log file. */
const TAIL_BYTES = 8 * 1024 * 1024
/** The fraction of a file's lost sectors that is written back. */
const SHARES = [0.05, 0.5, 0.95]

/** The tail of a file, including unsynced data: `bytes` from offset `start`. */
export interface Tail {
  readonly path: string
  readonly start: number
  readonly bytes: Buffer
}

/** The tails of the newest log segment and of the LevelDB logs on a disk. */
export function tailsOf(diskFolder: string): readonly Tail[] {
  const data = join(diskFolder, 'data')
  const tables = ['tables', 'index'].flatMap((name) => levelLogsIn(join(data, name)))
  return [...(existsSync(join(data, 'log')) ? segmentsOf(data).slice(-1) : []), ...tables].map(tailOf)
}

function levelLogsIn(folder: string): string[] {
  if (!existsSync(folder)) return []
  return readdirSync(folder).flatMap((name) => (name.endsWith('.log') ? [join(folder, name)] : []))
}

function tailOf(path: string): Tail {
  const file = openSync(path, 'r')
  const { size } = fstatSync(file)
  const start = Math.max(0, size - TAIL_BYTES)
  const bytes = Buffer.alloc(size - start)
  readSync(file, bytes, 0, bytes.byteLength, start)
  closeSync(file)
  return { path, start, bytes }
}

/**
 * Writes back some of the sectors that the files lost, leaving zeros in the gaps. Returns how many it wrote: at least
 * one for each file that lost data.
 */
export function tear(tails: readonly Tail[], prng: Prng): number {
  return tails.reduce((sum, tail) => sum + (existsSync(tail.path) ? tearOne(tail, prng) : 0), 0)
}

function tearOne({ path, start, bytes }: Tail, prng: Prng): number {
  const file = openSync(path, 'r+')
  const lost = sectorsIn(Math.max(fstatSync(file).size, start), start + bytes.byteLength)
  const share = prng.pick(SHARES)
  const some = lost.filter(() => prng.chance(share))
  const back = some.length > 0 || lost.length === 0 ? some : [prng.pick(lost)]
  for (const { at, end } of back) writeSync(file, bytes, at - start, end - at, at)
  fsyncSync(file)
  closeSync(file)
  return back.length
}

/** Splits a byte range at sector boundaries. The first and last pieces may be partial sectors. */
function sectorsIn(from: number, to: number): { readonly at: number; readonly end: number }[] {
  const sectors: { at: number; end: number }[] = []
  for (let at = from; at < to;) {
    const end = Math.min(to, (Math.floor(at / SECTOR_BYTES) + 1) * SECTOR_BYTES)
    sectors.push({ at, end })
    at = end
  }
  return sectors
}
