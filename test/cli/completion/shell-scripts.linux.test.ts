import { expect, test } from 'vitest'
import { completeAll, COMPLETIONS } from './shells.ts'

test('bash completes commands, options, choices and paths', () => {
  expect(completeAll('bash')).toEqual(COMPLETIONS)
})
