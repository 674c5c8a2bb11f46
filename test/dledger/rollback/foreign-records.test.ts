import { expect, test } from 'vitest'
import { logIndex, term as termOf } from '../../../src/base/brand.ts'
import { encodeAppend } from '../../../src/dledger/peers/index.ts'
import { decodeIncoming } from '../../../src/dledger/replication/incoming.ts'
import { append, bodyOf, openLog } from '../../support/simulated/log-harness.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'
import { SimGroup } from '../../support/simulated/sim-group.ts'

/** Groups of one seed have the same leader and term, so only the bytes of their entries differ. */
async function history(
  text: string,
  count: number,
): Promise<{ group: SimGroup; appendOf: (index: number) => Promise<Uint8Array> }> {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  for (let sent = 0; sent < count; sent++) await Promise.all([group.propose(leader, text), group.run(100)])
  const appendOf = async (index: number): Promise<Uint8Array> => {
    const { term } = leader.server.status
    const [first, prevIndex] = [logIndex(index), logIndex(index - 1)]
    const head = {
      term,
      prevIndex,
      prevTerm: term,
      commitIndex: prevIndex,
      round: 1,
      first,
      last: first,
      mayOvertake: false,
    }
    return Buffer.concat([
      encodeAppend({ type: 'append', ...head }, 1),
      await leader.log.readRecords(first, first, 0),
    ])
  }
  return { group, appendOf }
}

test.each([
  ['repeats a stored entry', 1, 2],
  ['follows a stored entry', 1, 3],
  ['follows an entry of the same step', 0, 3],
])(
  'a record of another history that %s leaves the member running and out of the group',
  async (_, count, index) => {
    const [{ group }, own, other] = [await history('a', count), await history('a', 1), await history('b', 2)]
    const leader = await group.leader()
    const [follower] = group.members.filter((member) => member !== leader)
    for (const body of [await own.appendOf(2), await other.appendOf(index)])
      follower.server.received(leader.id, body)
    await group.run(50)
    expect(follower.failure).toBeNull()
    expect(follower.server.refusal).toContain('DATA LOSS')
    expect(follower.server.refusal).toMatch(/at or before index [23]\)/)
  },
)

test('a repeated record of the same history is no divergence', async () => {
  const { group, appendOf } = await history('a', 1)
  const leader = await group.leader()
  const [follower] = group.members.filter((member) => member !== leader)
  follower.server.received(leader.id, await appendOf(2))
  await group.run(50)
  expect(follower.server.refusal).toBeNull()
})

test.each([1, 3, 5])(
  'the queued append of a deposed leader of 0.3.0, filled with records of term %i, is only refused',
  async (replacing) => {
    const [own, deposed] = [
      await openLog(new SimDisk(), { create: true }),
      await openLog(new SimDisk(), { create: true }),
    ]
    await append(own, 2, [bodyOf('a', 50)])
    await append(deposed, replacing, [bodyOf('b', 50), bodyOf('c', 50)])
    const first = logIndex(2)
    const head = {
      term: termOf(4),
      prevIndex: logIndex(1),
      prevTerm: termOf(2),
      commitIndex: logIndex(0),
      round: 1,
    }
    const body = Buffer.concat([
      encodeAppend({ type: 'append', ...head, first, last: first, mayOvertake: false }, 1),
      await deposed.readRecords(first, first, 0),
    ])
    expect(decodeIncoming(own, body)).toEqual(expect.stringContaining('an append'))
  },
)
