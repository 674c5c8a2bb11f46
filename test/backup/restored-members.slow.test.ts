/** Which member ids a restored group takes. */
import { expect, test } from 'vitest'
import { configurationSteps, withSavedIds } from '../../src/backup/restored-members.ts'

const SAVED = membersOf('1a 2b 4c')

function membersOf(text: string): { id: number; peer: string; client: string }[] {
  return text.split(' ').map(([id, peer]) => ({ id: Number(id), peer, client: `${peer}-client` }))
}

test('a configuration that predates a replacement gets the saved ids', () => {
  expect(withSavedIds(membersOf('1a 2b 3c'), SAVED)).toEqual(SAVED)
})

test.each(['1a 2b 4c', '2a 1b 4c', '5a 6b 7c', '1a 2b 3d', '1a', '1a 2b 3c 5d'])(
  'the configuration %s applies as it is',
  (file) => expect(withSavedIds(membersOf(file), SAVED)).toBeUndefined(),
)

test('a member whose id the backup changes is told the edit, and no other member is', () => {
  expect(configurationSteps(membersOf('1a 2b 3c'), 3, SAVED, 'n3.yaml')).toEqual([
    'The saved group had member 4 at c. Before you start this member, change "id: 3" to "id: 4" in n3.yaml, both at the top and under "members".',
  ])
  expect(configurationSteps(membersOf('1a 2b 3c'), 1, SAVED, 'n1.yaml')).toEqual([])
  expect(configurationSteps(membersOf('1a 2b 4c'), 4, SAVED, 'n4.yaml')).toEqual([])
  expect(configurationSteps(membersOf('1x 2y 3z'), 1, SAVED, 'n1.yaml')).toEqual([])
})

test('a configuration that predates a replacement at another address is told the saved members', () => {
  expect(configurationSteps(membersOf('1a 2b 3d'), 1, SAVED, 'n1.yaml')).toEqual([
    expect.stringMatching(
      /n1.yaml lists 1 at a, 2 at b, 3 at d, .* had 1 at a, 2 at b, 4 at c\. .* restore again/,
    ),
  ])
})
