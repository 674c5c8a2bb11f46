import { expect, test } from 'vitest'
import { deletionWarnings } from '../../src/admin/group-deletion.ts'

test('an idle group is deleted without a warning', () => {
  expect(deletionWarnings('g', { clientIds: [], unreachable: [] }, true)).toEqual([])
})

test('the warning counts each client once, names a few, and says what they will do', () => {
  const use = { clientIds: ['a', 'b', 'a', 'c', 'd'], unreachable: [] }
  expect(deletionWarnings('g', use, true)).toEqual([
    expect.stringMatching(/has 4 connected clients \(a, b, c, \.\.\.\).*acknowledged messages again/),
  ])
  expect(deletionWarnings('g', use, false)).toEqual([expect.stringContaining('fails until')])
})

test('a member that could not be asked is named', () => {
  expect(deletionWarnings('g', { clientIds: [], unreachable: [3] }, true)).toEqual([
    expect.stringContaining('Member 3 could not be asked'),
  ])
})
