import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { smallBytes, smallCopy } from '../../../src/base/memory/small-bytes.ts'

test('everybody gets so many zeros, and nobody writes into those of another', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(3_000), { minLength: 30, maxLength: 60 }), (sizes) => {
      const all = sizes.map((size, n) => {
        const bytes = smallBytes(size)
        expect(Buffer.alloc(size).equals(bytes)).toBe(true)
        return bytes.fill(n + 1)
      })
      expect(all.every((bytes, n) => bytes.every((byte) => byte === n + 1))).toBe(true)
    }),
  )
})

test('a hundred small ones need the allocator twice at most', () => {
  expect(new Set(Array.from({ length: 100 }, () => smallBytes(100).buffer)).size).toBeLessThanOrEqual(2)
})

test('a copy stays as it is when the original changes', () => {
  const original = Uint8Array.of(1, 2)
  const copy = smallCopy(original)
  original.fill(0)
  expect([...copy]).toEqual([1, 2])
})
