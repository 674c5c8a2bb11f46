import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { BufferPool } from '../../../src/base/memory/buffer-pool.ts'

const MIB = 1024 * 1024

test('memory is used again for about as many bytes once nobody holds a part of it', () => {
  const pool = new BufferPool()
  const first = pool.take(1_000)
  const parts = [first.subarray(0, 10), first.subarray(500)]
  for (const part of parts) pool.hold(part)
  for (const part of parts) {
    expect(pool.take(1_000).buffer).not.toBe(first.buffer)
    pool.release(part)
  }
  const again = pool.take(1_010)
  expect(again.buffer).toBe(first.buffer)
  expect(again).toHaveLength(1_010)
})

test('what is held and never released is not used again', () => {
  const pool = new BufferPool()
  const bytes = pool.take(1_000)
  pool.hold(bytes)
  pool.hold(bytes)
  pool.release(bytes)
  expect(pool.take(1_000).buffer).not.toBe(bytes.buffer)
})

test('bytes from elsewhere can be held and released as any others', () => {
  const pool = new BufferPool()
  const bytes = new Uint8Array(1_000)
  pool.hold(bytes)
  pool.release(bytes)
  pool.release(bytes)
  expect(pool.take(1_000).buffer).not.toBe(bytes.buffer)
})

test('a release too many is found out', () => {
  const pool = new BufferPool()
  const bytes = pool.take(10)
  expect(() => pool.release(bytes)).toThrow('has a holder')
})

test('at most so much waits to be used again, and of the sizes used last', () => {
  const pool = new BufferPool(4 * MIB)
  const old = Array.from({ length: 4 }, () => pool.take(MIB))
  const latest = Array.from({ length: 2 }, () => pool.take(MIB / 2))
  for (const bytes of [...old, ...latest]) {
    pool.hold(bytes)
    pool.release(bytes)
  }
  const again = (size: number): ArrayBufferLike[] => Array.from({ length: 4 }, () => pool.take(size).buffer)
  const found = (memory: readonly ArrayBufferLike[], of: readonly Uint8Array[]): number =>
    of.filter(({ buffer }) => memory.includes(buffer)).length
  expect(found(again(MIB / 2), latest)).toBe(2)
  expect(found(again(MIB), old)).toBe(3)
})

test('nobody ever gets memory that somebody holds', async () => {
  const step = fc.oneof(fc.integer({ min: 0, max: 3_000 }), fc.record({ release: fc.nat(20) }))
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 100 }), (steps) => {
      const pool = new BufferPool(5_000)
      const held: Uint8Array[] = []
      for (const one of steps) {
        if (typeof one === 'number') {
          const bytes = pool.take(one)
          expect(held.every(({ buffer }) => buffer !== bytes.buffer)).toBe(true)
          pool.hold(bytes)
          held.push(bytes)
        } else for (const bytes of held.splice(one.release, 1)) pool.release(bytes)
      }
    }),
  )
})
