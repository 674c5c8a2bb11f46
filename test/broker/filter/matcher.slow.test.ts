import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { logPosition } from '../../../src/base/brand.ts'
import { likeMatcher } from '../../../src/broker/filter/jms/like.ts'
import { parseSelector } from '../../../src/broker/filter/jms/selector.ts'
import { Matcher } from '../../../src/broker/filter/matcher.ts'
import { sqlFilterOf } from '../../../src/broker/filter/sql/sql-filter.ts'
import type { Pointer } from '../../../src/broker/machine/commands.ts'
import { countingScheduler } from '../../support/simulated/scheduler.ts'
import { storedFor } from '../../support/stored.ts'

const pointerAt = (position: number): Pointer => ({ position: logPosition(position), size: 1, tagHash: 0 })
const storedWith = (p: string): Uint8Array => storedFor({ messageId: 'm' }, { p, q: 'other' }, 'body')

test.each([
  ['selectors', parseSelector],
  ['SQL filters', sqlFilterOf],
])('%s parse a message once for all readers, until other messages fill the cache', (_, parse) => {
  const matcher = new Matcher(countingScheduler())
  const stored = storedWith('x')
  expect(matcher.matches(parse("p = 'y'"), stored, pointerAt(0))).toBe(false)
  expect(matcher.matches(parse("q = 'other'"), stored, pointerAt(0))).toBe(true)
  stored.fill(0)
  const filter = parse("p = 'x' AND q = 'other'")
  expect(matcher.matches(filter, stored, pointerAt(0))).toBe(true)
  const large = storedWith('x'.repeat(15_000))
  for (let n = 1; n <= 150; n++) matcher.matches(filter, large, pointerAt(n))
  expect(matcher.matches(filter, stored, pointerAt(0))).toBe(false)
})

test.each([
  ['LIKE', parseSelector(`p LIKE '%${'a_'.repeat(160)}b%'`)],
  ['CONTAINS', sqlFilterOf(`p CONTAINS '${'a'.repeat(320)}b'`)],
])('%s is charged for each 32 characters of its pattern', (_, filter) => {
  const matcher = new Matcher(countingScheduler())
  expect(matcher.matches(filter, storedWith('a'.repeat(1_600)))).toBe(false)
  expect(matcher.scheduler.turnUnitsMax).toBeGreaterThan(10 * 100)
  expect(matcher.matches(filter, storedWith(`${'a'.repeat(1_600)}b`))).toBe(true)
})

test('a search for a pattern of several words agrees with a regular expression', async () => {
  const part = fc.array(fc.constantFrom('a', 'a', '😀', '_'), { minLength: 30, maxLength: 100, size: 'max' })
  await fc.assert(
    fc.property(part, fc.nat(150), (points, changed) => {
      const copy = points.map((point, at) => (at === changed ? 'b' : point)).join('')
      const text = `${points.slice(0, 20).join('')}${copy}a`
      const model = new RegExp(points.join('').replaceAll('_', '.'), 'su')
      expect(likeMatcher(`%${points.join('')}%`)?.(text)).toBe(model.test(text))
    }),
  )
})
