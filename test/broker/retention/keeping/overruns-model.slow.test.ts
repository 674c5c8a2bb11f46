import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { fitsShare } from '../../../../src/base/access/fair-share.ts'
import { overrunsOf } from '../../../../src/broker/retention/keeping/overruns.ts'

const QUOTA = 17_000
const OWNERS = 8

/** Each owner is its index. */
function settle(sizes: readonly number[], granted: readonly number[] = sizes): Map<number, number> {
  return overrunsOf(
    sizes.map((bytes, owner) => ({ owner, bytes, grantedBytes: granted[owner] ?? 0 })),
    QUOTA,
  )
}

function sum(numbers: Iterable<number>): number {
  return [...numbers].reduce((total, one) => total + one, 0)
}

function hasRoom(
  sizes: readonly number[],
  overruns: Map<number, number>,
  owner: number,
  growth = 1,
): boolean {
  const total = sum(sizes) - sum(overruns.values())
  return !overruns.has(owner) && fitsShare({ capacity: QUOTA, total, growth }, sizes[owner] ?? 0)
}

function sizes(max: number): fc.Arbitrary<number[]> {
  return fc.array(fc.oneof(fc.constant(0), fc.nat(max)), { minLength: OWNERS, maxLength: OWNERS })
}

test.each([
  ['growth within the share is charged', [16_000], [0], []],
  ['growth beyond the share is an overrun as a whole', [16_017], [10], [[0, 16_007]]],
  [
    'growth that takes the last room of another owner is an overrun',
    [15_000, 1_100],
    [15_000, 0],
    [[1, 1_100]],
  ],
  ['an owner that has all but filled its share does not block a small one', [15_990, 20], [15_990, 0], []],
  ['an owner without room does not block the growth of another', [16_100, 500], [16_100, 0], []],
  ['a new leader charges a total that fits', [16_999, 1], [16_999, 1], []],
  [
    'owners that do not fit share half of what smaller ones leave',
    [20_000, 1_000, 30_000],
    [20_000, 1_000, 30_000],
    [
      [0, 16_000],
      [2, 26_000],
    ],
  ],
])('%s', (_claim, held, granted, overruns) => {
  expect([...settle(held, granted)]).toEqual(overruns)
})

test('growth without admission takes the room of no owner that has a 256th of the quota left', async () => {
  await fc.assert(
    fc.property(sizes(6_000), sizes(4_000), (before, growth) => {
      const earlier = settle(before)
      const after = before.map((bytes, owner) => bytes + (growth[owner] ?? 0))
      const later = settle(
        after,
        before.map((bytes, owner) => bytes - (earlier.get(owner) ?? 0)),
      )
      for (const [owner, bytes] of growth.entries())
        if (bytes === 0 && hasRoom(before, earlier, owner, QUOTA / 256))
          expect(hasRoom(after, later, owner)).toBe(true)
    }),
    { numRuns: 300 },
  )
})

test('after any sends, deletions and failovers, each initial overrun adds at most the quota or its size to the total', async () => {
  const owner = fc.nat(OWNERS - 1)
  const steps = fc.array(fc.tuple(fc.constantFrom('fill', 'fill', 'failover', 'measure', 'halve'), owner), {
    minLength: 100,
    maxLength: 200,
  })
  await fc.assert(
    fc.property(sizes(1.5 * QUOTA), steps, (initial, script) => {
      const held = [...initial]
      let overruns = settle(held)
      const bound = QUOTA + sum([...overruns.keys()].map((one) => Math.max(QUOTA, held[one] ?? 0)))
      for (const [step, one] of script) {
        const count = overruns.size
        const charged = held.map((bytes, other) => bytes - (overruns.get(other) ?? 0))
        if (step === 'fill') {
          for (let growth = 8_192; growth >= 1; growth /= 2)
            if (hasRoom(held, overruns, one, growth)) held[one] += growth
        } else {
          if (step === 'halve') held[one] >>= 1
          overruns = settle(held, step === 'failover' ? held : charged)
        }
        if (overruns.size > count || sum(held) > bound) return false
      }
      return true
    }),
  )
})
