/** Which member ids a restored group takes. */
import { expect, test } from 'vitest'
import { withSavedIds } from '../../../src/admin/backup/restored-members.ts'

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
