import { expect, test } from 'vitest'
import { logIndex, term } from '../../src/base/brand.ts'
import { ENTRY_BYTES_MAX } from '../../src/base/limits.ts'
import { encodeAppend } from '../../src/dledger/peers/index.ts'
import { SimGroup } from '../support/simulated/sim-group.ts'

test('a proposal in the step that deposes the leader fails with a known outcome', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  await group.run(100)
  const [successor] = group.members.filter((member) => member !== leader)
  const { term: prevTerm, commitIndex } = leader.server.status
  const head = { term: term(prevTerm + 1), prevIndex: commitIndex, prevTerm, commitIndex, round: 1 }
  const range = { first: logIndex(commitIndex + 1), last: commitIndex, mayOvertake: false }
  leader.server.received(successor.id, encodeAppend({ type: 'append', ...head, ...range }, 0))
  const result = group.propose(leader, 'late').catch((error: unknown) => error)
  await group.run(50)
  expect(await result).toMatchObject({ outcome: 'none' })
  expect(leader.failure).toBeNull()
})

test('a command that fits no entry is refused, and the leader continues', async () => {
  const group = await SimGroup.start(1)
  const leader = await group.leader()
  const command = { size: ENTRY_BYTES_MAX, chunks: [new Uint8Array(ENTRY_BYTES_MAX)] }
  const result = leader.server.propose(command).catch((error: unknown) => error)
  await group.run(50)
  expect(leader.failure).toBeNull()
  expect(await result).toMatchObject({ code: 'BAD_REQUEST', outcome: 'none' })
})
