import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type Demand, shareBudget } from '../../../../src/broker/retention/floor/move-budget.ts'

const sum = (sizes: readonly number[]): number => sizes.reduce((all, size) => all + size, 0)

/** Takes `sizes` in order into `taken`. */
function demand(sizes: readonly number[], taken: number[]): Demand {
  return (share) => {
    const used = { bytes: 0, count: 0 }
    for (const size of sizes.slice(taken.length)) {
      if (used.bytes + size > share.bytes || used.count + 1 > share.count) break
      taken.push(size)
      used.bytes += size
      used.count++
    }
    return Promise.resolve({ used, isSatisfied: taken.length === sizes.length })
  }
}

test('a group within an equal share gets everything, nothing that fits is refused, and the budget holds', async () => {
  const groups = fc.array(fc.array(fc.integer({ min: 1, max: 50 }), { maxLength: 20 }), { maxLength: 6 })
  const property = fc.property(groups, fc.nat(1_000), fc.nat(60), async (all, bytes, count) => {
    const shares = all.map((sizes) => ({ sizes, taken: [] as number[] }))
    await shareBudget(
      { bytes, count },
      shares.map(({ sizes, taken }) => demand(sizes, taken)),
    )
    const spent = shares.flatMap(({ taken }) => taken)
    expect(sum(spent)).toBeLessThanOrEqual(bytes)
    expect(spent.length).toBeLessThanOrEqual(count)
    for (const { sizes, taken } of shares) {
      const refused = sizes[taken.length]
      if (refused === undefined) continue
      expect(sum(sizes) > bytes / all.length || sizes.length > count / all.length).toBe(true)
      expect(sum(spent) + refused > bytes || spent.length === count).toBe(true)
    }
  })
  await fc.assert(property, { seed: 1, numRuns: 500 })
})
