/** The table of proofs in docs/stability.md. */
import { expect, test } from 'vitest'
import { partsOf } from '../../../scripts/ci/parts.mjs'
import { textOf } from '../../support/tree.ts'
import { NOT_PASSED, PROOFS, REFERENCE_PATH, withCurrentTables } from './reference.ts'

const page = textOf(REFERENCE_PATH)

test('every proof is a part of the full run', () => {
  const parts = new Set(partsOf(true, '1').map(({ name }) => name))
  expect(
    Object.values(PROOFS)
      .flat()
      .filter((name) => !parts.has(name)),
  ).toEqual([])
})

test('the table is current, apart from the results, which change during a full run', () => {
  const unmarked = (text: string) => text.replaceAll(NOT_PASSED, '')
  expect(unmarked(page), 'run: npm run generate').toBe(unmarked(withCurrentTables(page)))
})

test('a part is marked unless its latest run passed', () => {
  const record = { 'sim-ledger': { result: 'passed' }, jepsen: { result: 'failed' } }
  expect(withCurrentTables(page, record)).toContain(
    '| Ledgers | `sim-ledger` | `jepsen`†, `jepsen-stores`† | `integration`† |',
  )
})
