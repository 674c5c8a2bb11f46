/** The layout of tables. */
import { expect, test } from 'vitest'
import { GROUPS_MAX } from '../../../src/base/limits.ts'
import { type Column, tableText } from '../../../src/cli/output/text-table.ts'

const COLUMNS: readonly Column<string>[] = [
  { head: 'NAME', cell: (name) => name, worth: 1 },
  { head: 'N', cell: (name) => String(name.length), worth: 1, right: true },
]

test('a table without rows has its head', () => {
  expect(tableText(COLUMNS, [])).toBe('NAME  N')
})

// A layout whose cost is quadratic in the rows exceeds the test's time limit.
test('the consumer groups of several full broker groups are listed, in columns as wide as the widest cell', () => {
  const count = 4 * GROUPS_MAX
  const lines = tableText(COLUMNS, [...Array<string>(count).fill('a'), '订单订单订单订单订单']).split('\n')
  expect(lines).toEqual([
    `${'NAME'.padEnd(20)}   N`,
    ...Array<string>(count).fill(`${'a'.padEnd(20)}   1`),
    '订单订单订单订单订单  10',
  ])
})
