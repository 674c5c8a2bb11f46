/** How one member reacts to single snapshot offers and testimonies. */
import { expect, test } from 'vitest'
import { broken } from '../../../src/base/assert.ts'
import { term } from '../../../src/base/brand.ts'
import { decodeTestimony, encodeTestimony } from '../../../src/dledger/rollback/testimony.ts'
import { encodeSnapshotCall } from '../../../src/dledger/snapshot/snapshot-calls.ts'
import { type Machine, World } from './world.ts'

test('a snapshot offer is a divergence only if it contradicts the log, and its term is current', async () => {
  const world = await World.start(1)
  const leader = world.leader ?? broken('the group has a leader')
  const [follower] = world.members.filter((machine) => machine !== leader)
  const [{ head }] = await Promise.all([leader.parts.broker.log.snapshots.freeze(), world.run(500)])
  const offer = (offerTerm: number, entryTerm: number) => () => {
    const call = { term: term(offerTerm), needed: head.index, head: { ...head, term: term(entryTerm) } }
    follower.parts.rollbacks.checkSnapshotCall(leader.id, encodeSnapshotCall({ type: 'offer', ...call }))
  }
  expect(offer(head.term, head.term)).not.toThrow()
  expect(offer(head.term - 1, head.term + 1)).not.toThrow()
  expect(offer(head.term, head.term + 1)).toThrow('history of this member differs')
})

test('the doubt after a rollback covers the term in the first greeting of each peer', async () => {
  const world = await World.start(1)
  const [member, witness, other] = world.members
  await world.run(600)
  world.isolated.add(member.address)
  const doubtAfter = async (
    peer: Machine,
    currentTerm: number,
    lostStarts: number,
  ): Promise<number | null> => {
    const told = decodeTestimony(peer.parts.rollbacks.testimonyFor(member.id)) ?? broken('a peer testifies')
    const seen = { ...told.seen, startCount: told.seen.startCount + lostStarts }
    const bytes = encodeTestimony({ ...told, currentTerm, seen })
    await Promise.all([member.parts.rollbacks.heard(peer.id, bytes, true), world.run(100)])
    return member.parts.broker.log.status.doubtTerm
  }
  expect(await doubtAfter(witness, 10, 1)).toBe(10)
  expect(await doubtAfter(other, 20, 0)).toBe(20)
  expect(await doubtAfter(other, 30, 0)).toBe(20)
})
