import { expect, test } from 'vitest'
import { isInForeground } from '../../../src/cli/dev/interrupt-key.ts'

test.each([
  ['in the foreground of its terminal', '7 (node) S 5 5 5 34816 5 4194304 1', true],
  ['with a name that looks like more fields', '7 (a) b) S 5 5 5 34816 5 4194304 1', true],
  ['in the background', '7 (node) S 5 7 5 34816 5 4194304 1', false],
  ['without a terminal', '7 (node) S 5 5 5 0 -1 4194304 1', false],
  ['that nothing is known of', '', false],
])('a process %s', (_, stat, expected) => {
  expect(isInForeground(stat)).toBe(expected)
})
