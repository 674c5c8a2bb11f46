/** Routes and the state of tables in the URL. */
import * as fc from 'fast-check'
import { afterEach, expect, test } from 'vitest'
import { href, parseRoute, route } from '../../../../src/console/browser/core/router.ts'
import { sortRows, tableState } from '../../../../src/console/browser/core/table-state.ts'

afterEach(() => {
  route.value = parseRoute('')
})

test('any name and search text survive the address bar', async () => {
  const text = fc.oneof(
    fc.string({ minLength: 1, unit: 'binary' }),
    fc.constantFrom('%DLQ%a', 'a/b?c#d', '..', 'a+b &'),
  )
  await fc.assert(
    fc.property(text, text, (name, q) => {
      const { path, params } = parseRoute(new URL(href(['topics', name], { q }), 'http://console.test/').hash)
      expect([path, params.get('q')]).toEqual([['topics', name], q])
    }),
  )
})

test('a name that was typed without encoding is taken literally', () => {
  expect(parseRoute('#/topics/%RETRY%billing/').path).toEqual(['topics', '%RETRY%billing'])
})

test('a table reads its own parameters, and an invalid page is the first', () => {
  route.value = parseRoute('#/topics?q=a&xq=b&xsort=-lag&xpage=3&page=-1')
  expect(tableState({ prefix: 'x' })).toEqual({
    search: 'b',
    sort: 'lag',
    isDescending: true,
    offset: 100,
    limit: 50,
  })
  expect(tableState({ defaultSort: 'name' })).toMatchObject({ sort: 'name', isDescending: false, offset: 0 })
})

test('unknown values sort last in both directions, and digits in names sort as numbers', () => {
  const rows = [{ value: 't-10' }, { value: undefined }, { value: 't-2' }]
  const order = (isDescending: boolean): unknown[] =>
    sortRows(rows, (row) => row.value, isDescending).map((row) => row.value)
  expect([order(false), order(true)]).toEqual([
    ['t-2', 't-10', undefined],
    ['t-10', 't-2', undefined],
  ])
})
