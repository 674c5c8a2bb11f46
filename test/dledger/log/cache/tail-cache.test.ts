import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { bufferPool } from '../../../../src/base/memory/buffer-pool.ts'
import { logIndex, logPosition, term } from '../../../../src/base/brand.ts'
import type { LogRecord } from '../../../../src/dledger/log/files/record-codec.ts'
import { TailCache } from '../../../../src/dledger/log/cache/tail-cache.ts'

function record(index: number, size = 100): LogRecord {
  const bytes = new Uint8Array(size).fill(index % 256)
  const position = logPosition((index - 1) * 100)
  return { index: logIndex(index), term: term(1), position, size, headerCrc: 0, chain: 0, bytes }
}

function filled(count: number, bytesMax = 1000): TailCache {
  const cache = new TailCache(bytesMax)
  for (let i = 1; i <= count; i++) cache.push(record(i))
  return cache
}

test('it drops the oldest records beyond its limit', () => {
  const cache = filled(20)
  cache.shrink(Number.MAX_SAFE_INTEGER)
  expect(cache.bytes).toBe(1000)
  expect(cache.firstIndex).toBe(11)
  expect(cache.get(10)).toBeUndefined()
  expect(cache.get(11)?.index).toBe(11)
  expect(cache.get(21)).toBeUndefined()
})

/** A cache whose limit is between 4 and 20 records. `append` adds durable records and returns the last index. */
function growing(): { readonly cache: TailCache; readonly append: (count: number) => number } {
  const cache = new TailCache(2000, 400)
  let last = 0
  const append = (count: number): number => {
    for (let n = 0; n < count; n++) cache.push(record(++last))
    cache.shrink(Number.MAX_SAFE_INTEGER)
    return last
  }
  return { cache, append }
}

test('the cache stays small for readers that keep up or are beyond its reach', () => {
  const { cache, append } = growing()
  expect(cache.get(append(30))).toBeDefined()
  expect(cache.bytesAt(2800, 10)).toBeDefined()
  expect(cache.bytesAt(900, 10)).toBeUndefined()
  append(30)
  expect(cache.bytes).toBe(400)
})

test.each([
  [200, 400],
  [300, 600],
  [2000, 2000],
  [2001, 400],
])('after a read %i bytes before the end, the cache keeps %i bytes', (behindBytes, keptBytes) => {
  const { cache, append } = growing()
  cache.bytesAt(100 * append(30) - behindBytes, 1)
  append(30)
  expect(cache.bytes).toBe(keptBytes)
})

test.each([
  ['index', (cache: TailCache, index: number) => cache.get(index)],
  ['position', (cache: TailCache, index: number) => cache.bytesAt(100 * (index - 1), 10)],
])('the cache grows ahead of a reader by %s that falls behind, until it is dropped', (_, read) => {
  const { cache, append } = growing()
  for (let behind = 0; behind < 20; behind++) expect(read(cache, append(2) - behind)).toBeDefined()
  append(30)
  expect(cache.bytes).toBe(2000)
  cache.drop(Number.MAX_SAFE_INTEGER)
  expect(read(cache, append(30) - 6)).toBeUndefined()
  expect(read(cache, append(30) - 6)).toBeDefined()
})

test('it never drops what the disk does not hold yet', () => {
  const cache = filled(20)
  cache.shrink(350)
  expect(cache.firstIndex).toBe(4)
  expect(cache.bytes).toBe(1700)
})

test('dropping it leaves no slab behind, and it fills again', () => {
  const cache = filled(1)
  cache.shrink(100)
  const slab = cache.get(1)?.bytes.buffer
  cache.drop(100)
  expect([cache.count, cache.bytes]).toEqual([0, 0])
  bufferPool.dropSpares()
  cache.push(record(2))
  cache.shrink(200)
  expect(cache.get(2)?.bytes).toEqual(record(2).bytes)
  expect(cache.get(2)?.bytes.buffer === slab).toBe(false)
})

test('it finds bytes inside one record only', () => {
  const cache = filled(20)
  cache.shrink(500)
  expect(cache.bytesAt(799, 1)).toEqual(new Uint8Array([8]))
  expect(cache.bytesAt(710, 90)).toHaveLength(90)
  expect(cache.bytesAt(710, 91)).toBeUndefined()
  expect(cache.bytesAt(499, 1)).toBeUndefined()
  expect(cache.bytesAt(2000, 1)).toBeUndefined()
})

test('it forgets what is cut off and goes on from there', () => {
  const cache = filled(10)
  cache.cut(6)
  expect(cache.count).toBe(5)
  cache.push(record(6, 50))
  expect(cache.get(6)?.size).toBe(50)
  cache.cut(1)
  expect(cache.count).toBe(0)
  expect(cache.bytes).toBe(0)
  cache.push(record(1))
  expect(cache.firstIndex).toBe(1)
})

test('after a cut below its oldest record it starts where the log goes on', () => {
  const cache = filled(20, 300)
  cache.shrink(2000)
  cache.cut(5)
  expect(cache.firstIndex).toBeUndefined()
  cache.push(record(5))
  expect(cache.firstIndex).toBe(5)
})

test('it refuses a gap', () => {
  expect(() => filled(3).push(record(5))).toThrow('no gap')
})

test('it stays small over many records', () => {
  const cache = new TailCache(1000)
  for (let i = 1; i <= 10_000; i++) {
    cache.push(record(i))
    cache.shrink(Number.MAX_SAFE_INTEGER)
  }
  expect(cache.count).toBe(10)
  expect(cache.get(9_995)?.index).toBe(9_995)
})

test('records that the disk holds share memory, which is used again', () => {
  const cache = new TailCache(1000)
  const memory = new Set<ArrayBufferLike>()
  for (let i = 1; i <= 1000; i++) {
    cache.push(record(i))
    cache.shrink(Number.MAX_SAFE_INTEGER)
    const bytes = cache.get(i)?.bytes
    if (bytes !== undefined) memory.add(bytes.buffer)
  }
  expect(memory.size).toBeLessThan(10)
})

test('a record that the disk does not hold yet stays where it is written from', () => {
  const cache = new TailCache(1000)
  const first = record(1)
  cache.push(first)
  cache.shrink(50)
  expect(cache.get(1)?.bytes).toBe(first.bytes)
  cache.shrink(100)
  expect(cache.get(1)?.bytes).not.toBe(first.bytes)
  expect(cache.get(1)?.bytes).toEqual(first.bytes)
})

test('a record behind a large one stays when those before the large one go', () => {
  const cache = new TailCache(1000)
  const sizes = [100, 200, 10, 10, 120, 20, 180, 180, 180, 20, 120, 100, 50]
  let end = 0
  for (const [i, size] of sizes.entries()) {
    const bytes = new Uint8Array(size).fill(i + 1)
    cache.push({ ...record(i + 1), position: logPosition(end), size, bytes })
    end += size
    cache.shrink(end)
    for (let index = cache.firstIndex ?? 0; index <= i + 1; index++) {
      expect(new Set(cache.get(index)?.bytes)).toEqual(new Set([index]))
    }
  }
})

test('what is kept and what was lent never changes, whatever is added, cut and let go', async () => {
  const step = fc.oneof(
    {
      weight: 6,
      arbitrary: fc.record({ add: fc.oneof(fc.integer({ min: 1, max: 100 }), fc.constant(200)) }),
    },
    { weight: 3, arbitrary: fc.record({ synced: fc.integer({ min: 0, max: 5 }) }) },
    { weight: 1, arbitrary: fc.record({ cut: fc.integer({ min: 1, max: 5 }) }) },
    { weight: 1, arbitrary: fc.record({ lend: fc.integer({ min: 0, max: 5 }) }) },
  )
  await fc.assert(
    fc.property(fc.array(step, { minLength: 60, maxLength: 120 }), (steps) => {
      const cache = new TailCache(1000)
      /** Every record that was added and not cut, by index. */
      const log: LogRecord[] = []
      const lent: { readonly bytes: Uint8Array; readonly was: Uint8Array }[] = []
      let stamp = 0
      for (const one of steps) {
        const last = log.at(-1)
        const end = last === undefined ? 0 : last.position + last.size
        if ('add' in one) {
          const bytes = new Uint8Array(one.add).fill((stamp += 1))
          const next = { ...record(log.length + 1), position: logPosition(end), size: one.add, bytes }
          log.push({ ...next, bytes: Uint8Array.from(bytes) })
          cache.push(next)
        } else if ('synced' in one) cache.shrink(log.at(-1 - one.synced)?.position ?? 0)
        else if ('cut' in one) {
          cache.cut(Math.max(1, log.length + 1 - one.cut))
          log.splice(Math.max(0, log.length - one.cut))
        } else {
          const bytes = cache.get(log.length - one.lend)?.bytes
          if (bytes === undefined) continue
          bufferPool.hold(bytes)
          lent.push({ bytes, was: Uint8Array.from(bytes) })
        }
      }
      for (const { index, bytes } of log) {
        const kept = cache.get(index)
        if (kept !== undefined) lent.push({ bytes: kept.bytes, was: bytes })
      }
      expect(lent.every(({ bytes, was }) => Buffer.compare(bytes, was) === 0)).toBe(true)
    }),
  )
})
