/** When the connection to a member is closed. */
import { expect, test } from 'vitest'
import { AddressBook, parseEndpoints } from '../../../src/client/calls/endpoints.ts'
import { Members } from '../../../src/client/calls/members.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { ADDRESSES, fakeGroup } from '../fake-group.ts'

const [A, B, C] = ADDRESSES

test('the connection to an address that a name has lost is closed as soon as no call uses it', async () => {
  const { connection, closed } = fakeGroup(() => ({}))
  const book = new AddressBook(parseEndpoints('broker'), async () => ['10.0.0.3'])
  const members = new Members(book, connection.options.open)
  book.refresh()
  await settle()
  for (const idle of [A, C]) members.link(idle).release()
  const used = members.link(B)
  members.retireUnlisted()
  expect(closed).toEqual([A])
  used.release()
  expect(closed).toEqual([A, B])
})
