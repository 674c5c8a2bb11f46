import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Copies } from '../../../src/ops/migrate/copies.ts'

const ORIGINS = ['a', 'b']

/** A new queue in which `undefined` is a message that is no copy. Each old queue's offsets ascend, with gaps. */
const queues = fc
  .array(fc.record({ origin: fc.constantFrom(...ORIGINS, undefined), step: fc.constantFrom(1, 1, 1, 3) }))
  .map((items) => {
    const last = new Map<string, number>()
    return items.map(
      ({ origin, step }) =>
        origin && { origin, offset: last.set(origin, (last.get(origin) ?? -1) + step).get(origin) },
    )
  })

test('positions, gaps and counts agree with a walk over the messages', async () => {
  await fc.assert(
    fc.property(queues, fc.nat(10), fc.nat(10), (queue, position, consumed) => {
      const copies = new Copies<string>(new Set())
      for (const [at, copy] of queue.entries()) if (copy) copies.add('q', at, { ...copy, digest: '' })
      let expected = position
      while (queue[expected] && queue[expected].offset < consumed) expected++
      expect(copies.advance('q', position, () => consumed)).toBe(expected)

      const range = { start: consumed, end: consumed + 8 }
      const offsets = Array.from({ length: 8 }, (_, n) => consumed + n)
      const placeOf = (offset: number): number =>
        queue.findIndex((copy) => copy?.origin === 'a' && copy.offset === offset)
      const inGaps = offsets.filter((offset) =>
        copies.gaps('a', range).some(({ start, end }) => start <= offset && offset < end),
      )
      expect(inGaps).toEqual(offsets.filter((offset) => placeOf(offset) < 0))
      expect(copies.count('a', range, () => position)).toBe(
        offsets.filter((offset) => placeOf(offset) >= position).length,
      )
    }),
  )
})

test('a delayed message counts as copied whether it was copied before or after it became due', () => {
  const copies = new Copies<string>(new Set(['early', 'late', 'lacking']))
  copies.add('q', 0, { origin: 'a', offset: undefined, digest: 'early' })
  copies.add('q', 1, { origin: 'a', offset: 0, digest: 'late' })
  expect(['early', 'late', 'lacking'].map((digest) => copies.fromQueues(digest).length)).toEqual([0, 1, 0])
  expect(['early', 'late'].map((digest) => copies.dueTimes(digest))).toEqual([[0], []])
})
