import { mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { flipBits, rotBothCopies, rotSpareCopies } from '../../../../jepsen-like/cluster/bit-rot.ts'
import { tailsOf, tear } from '../../../../jepsen-like/cluster/torn-write.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { META_MAGIC } from '../../../../src/dledger/log/files/meta-store.ts'
import { decodeSlot, encodeSlot, SLOT_BYTES } from '../../../../src/dledger/log/files/slot-pair.ts'

const SYNCED = 1_000
const WRITTEN = 20_000
let disk = ''
let segment = ''

beforeEach(() => {
  disk = mkdtempSync(join(tmpdir(), 'dledger-damage-'))
  mkdirSync(join(disk, 'data', 'log'), { recursive: true })
  segment = join(disk, 'data', 'log', '00000000000000000000.segment')
  writeFileSync(segment, Buffer.alloc(WRITTEN, 7))
})

afterEach(() => {
  rmSync(disk, { recursive: true })
})

test('after a power cut some sectors of the last write are there, some are not, and what was synced stays', () => {
  const tails = tailsOf(disk)
  truncateSync(segment, SYNCED)
  expect(tear(tails, new Prng(2))).toBeGreaterThan(5)
  const after = readFileSync(segment)
  expect(after.subarray(0, SYNCED).every((byte) => byte === 7)).toBe(true)
  const kept = Array.from({ length: 10 }, (_, n) => after[(n + 3) * 512])
  expect(kept).toContain(7)
  expect(kept).toContain(0)
})

test('a power cut tears the logs of the tables too, and of each file that lost something a sector comes back', () => {
  const log = join(disk, 'data', 'tables', '000003.log')
  mkdirSync(join(disk, 'data', 'tables'))
  writeFileSync(log, Buffer.alloc(300, 7))
  const tails = tailsOf(disk)
  for (const path of [segment, log]) truncateSync(path, 0)
  const torn = new Set<number>()
  for (let seed = 1; seed < 20; seed++) {
    truncateSync(segment, 0)
    tear(tails, new Prng(seed))
    torn.add(readFileSync(segment).indexOf(7))
    expect(readFileSync(log).every((byte) => byte === 7)).toBe(true)
  }
  expect(torn).toContain(0)
  expect(torn).toContain(512)
})

test('rot of spare copies leaves one slot whole, rot of both copies none', () => {
  const data = join(disk, 'data')
  const slot = encodeSlot(META_MAGIC, { sequence: 1, first: 3, second: 2 })
  const whole = (): number => {
    const bytes = readFileSync(join(data, 'meta'))
    return [0, SLOT_BYTES].filter((at) => decodeSlot(META_MAGIC, bytes, at) !== undefined).length
  }
  writeFileSync(join(data, 'meta'), Buffer.concat([slot, slot]))
  writeFileSync(join(data, 'log', '00000000000000000000.index'), 'index')
  expect(rotSpareCopies(data, new Prng(1))).toEqual(['meta', 'log/00000000000000000000.index'])
  expect(whole()).toBe(1)
  writeFileSync(join(data, 'meta'), Buffer.concat([slot, slot]))
  expect(rotBothCopies(data, new Prng(1))).toBe('meta')
  expect(whole()).toBe(0)
})

test('rot changes one bit of each byte that it meets, all of them below the bound', () => {
  flipBits(join(disk, 'data'), new Prng(1), 20, 500)
  const after = readFileSync(segment)
  const changed = [...after.entries()].filter(([, byte]) => byte !== 7).map(([at]) => at)
  expect(changed.length).toBeGreaterThan(10)
  expect(Math.max(...changed)).toBeLessThan(500)
})

test('rot below a position that lies in an older segment spares the newer one, and says when there is nothing to flip', () => {
  const newer = join(disk, 'data', 'log', '00000000000000030000.segment')
  writeFileSync(newer, Buffer.alloc(WRITTEN, 7))
  expect(flipBits(join(disk, 'data'), new Prng(1), 20, 30_000)).toBe(20)
  expect(readFileSync(newer).every((byte) => byte === 7)).toBe(true)
  expect(readFileSync(segment).every((byte) => byte === 7)).toBe(false)
  expect(flipBits(join(disk, 'data'), new Prng(1), 20, 0)).toBe(0)
})
