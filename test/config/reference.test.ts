/** The configuration reference matches the schemas, and its examples are valid. */
import { expect, test } from 'vitest'
import { parseBrokerConfig } from '../../src/config/config-file.ts'
import { textOf } from '../support/tree.ts'
import { REFERENCE_PATH, withCurrentTables } from './reference.ts'

const page = textOf(REFERENCE_PATH)

test('the tables are up to date', () => {
  expect(page, 'run: npm run generate').toBe(withCurrentTables(page))
})

test('the example files load', () => {
  const examples = [...page.matchAll(/```(?:yaml|properties)\n([^`]*)```/g)]
  expect(examples.map(([, text = '']) => parseBrokerConfig(text, '/etc/example').members.length)).toEqual([
    3, 3, 3,
  ])
})
