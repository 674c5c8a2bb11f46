/** Links that need longer for one append than an election takes. */
import { expect, test } from 'vitest'
import { SimGroup } from '../../support/simulated/sim-group.ts'

const MIB = 1024 * 1024

test('a leader stays the leader while its followers wait for seconds for large entries', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  const term = leader.server?.role.term
  group.linkBytesPerMs = MIB / 1_000
  const replies: string[] = []
  for (let n = 0; n < 3; n++) {
    const text = `${n}`.padEnd(MIB, '.')
    void group.propose(leader, text).then(({ reply }) => replies.push(reply.slice(0, 5)))
  }
  await group.run(5_000)
  expect(replies).toEqual(['did 0', 'did 1', 'did 2'])
  expect(leader.server?.role).toMatchObject({ role: 'leader', term })
})
