import { expect, test } from 'vitest'
import { removeGroup } from '../../../src/ops/growth/remove-group.ts'

const GROUPS = ['a', 'b', 'c'].map((name) => ({
  group: { name, members: [{ client: `${name}:1` }] },
  error: name === 'b' ? 'unreachable' : '',
}))

test.each([
  ['a', 'c:1'],
  ['c', 'given:1'],
])('with a member of group a, the removal of %s is sent to %s', async (group, address) => {
  const request = { group, force: false, dryRun: false }
  const sent = await removeGroup(
    request,
    { addresses: ['given:1'] },
    ({ addresses }) =>
      async (name, body) =>
        name === 'List' ? { ownGroup: 'a', groups: GROUPS } : [addresses, name, body],
  )
  expect(sent).toEqual([[address], 'Remove', request])
})
