/** The command-line reference matches the command definitions. */
import { expect, test } from 'vitest'
import { textOf } from '../support/tree.ts'
import { REFERENCE_PATH, withCurrentTables } from './reference.ts'

test('the tables are up to date', () => {
  const page = textOf(REFERENCE_PATH)
  expect(page, 'run: npm run generate').toBe(withCurrentTables(page))
})
