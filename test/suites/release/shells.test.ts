import { expect, test } from 'vitest'
import { completeAll, COMPLETIONS } from '../../cli/completion/shells.ts'

test.each([
  ['zsh, which sources the script,', () => completeAll('zsh')],
  ['zsh, which finds the script in fpath,', () => completeAll('zsh', true)],
  ['fish', () => completeAll('fish')],
])('%s completes commands, options, choices and paths', (_shell, complete) => {
  expect(complete()).toEqual(COMPLETIONS)
})
