/** The runbook lists the rows of the table that refuses commands. */
import { expect, test } from 'vitest'
import { TABLE } from '../../../src/health/advice/table.ts'
import { MEANINGS } from './meanings.ts'
import { textOf } from '../../support/tree.ts'
import { REFERENCE_PATH, withCurrentTables } from './reference.ts'

const page = textOf(REFERENCE_PATH)

test('the table is up to date', () => {
  expect(page, 'run: npm run generate').toBe(withCurrentTables(page))
})

test('the placeholders bring out an option of every row', () => {
  const lines = withCurrentTables(page).split('\n')
  const hasOption = (code: string): boolean =>
    lines.some((line) => line.startsWith(`| \`${code}\` |`) && line.endsWith('. |'))
  expect(TABLE.map(({ code }) => code).filter((code) => !hasOption(code))).toEqual([])
})

test('no option quotes evidence that is missing', () => {
  expect(withCurrentTables(page)).not.toContain('undefined')
})

test('every row has a meaning, and every meaning a row', () => {
  expect(Object.keys(MEANINGS)).toEqual(TABLE.map(({ code }) => code))
})
