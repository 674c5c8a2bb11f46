import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type Place, selectPage } from '../../src/admin/list-page.ts'
import { countingScheduler } from '../support/simulated/scheduler.ts'

const FIRST = { limit: 0, cursor: '' }

test('the pages together have each match once, the heaviest first and then by key', async () => {
  const row = fc.record({
    key: fc.string({ unit: fc.constantFrom('a', 'b', '.', ' ', 'é', '😀'), maxLength: 3 }),
    weight: fc.nat(2),
    isMatch: fc.boolean(),
  })
  const rows = fc.uniqueArray(row, { selector: ({ key }) => key, maxLength: 30, size: 'max' })
  const property = fc.property(rows, fc.integer({ min: 1, max: 7 }), async (all, limit) => {
    const expected = all
      .filter(({ isMatch }) => isMatch)
      .sort((one, other) => other.weight - one.weight || (one.key < other.key ? -1 : 1))
    let cursor = ''
    for (let at = 0; at === 0 || at < expected.length; at += limit) {
      const page = await selectPage(
        all,
        (one) => (one.isMatch ? one : undefined),
        { limit, cursor },
        countingScheduler(),
      )
      expect(page.rows).toEqual(expected.slice(at, at + limit))
      expect(page.total).toBe(expected.length)
      expect(page.next).toMatch(at + limit < expected.length ? /^\d[\w.-]+$/ : /^$/)
      cursor = page.next
    }
  })
  await fc.assert(property, { seed: 39, numRuns: 40 })
})

test('a page of the most sessions is bounded, and other work runs while it is selected', async () => {
  const rows = Array.from({ length: 131_072 }, (_, n): Place => ({ weight: n, key: String(n) }))
  let turns = 0
  setImmediate(() => turns++)
  const page = await selectPage(rows, (row) => row, { limit: 1e9, cursor: '' }, countingScheduler())
  expect([page.rows.length, page.rows[0]?.weight, page.total, turns]).toEqual([1_000, 131_071, 131_072, 1])
  expect((await selectPage(rows.slice(0, 500), (row) => row, FIRST, countingScheduler())).rows).toHaveLength(
    100,
  )
})

test('a cursor that no list returned is refused', async () => {
  await expect(
    selectPage([], () => undefined, { ...FIRST, cursor: 'sensor-17' }, countingScheduler()),
  ).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  })
})
