/** Clones and reverts as operators have reported them. */
import { expect, test } from 'vitest'
import { DoubtFile } from '../../../src/dledger/repair/doubt-file.ts'
import {
  decodeTestimony,
  encodeTestimony,
  NO_TESTIMONY,
  type Testimony,
} from '../../../src/dledger/rollback/testimony.ts'
import { encodeSnapshotCall } from '../../../src/dledger/snapshot/snapshot-calls.ts'
import { clearDoubt } from '../../../src/ops/member/forced-repairs.ts'
import { SNAPSHOT_CALL } from '../../../src/routing/replication-calls.ts'
import { stub } from '../service/checks/status.ts'
import { type Machine, World } from './world.ts'

/** A healthy group, with its leader first. */
async function started(): Promise<[World, Machine, Machine, Machine]> {
  const world = await World.start(1)
  const [a, b, c] = world.members.toSorted(
    (one, other) => Number(other === world.leader) - Number(one === world.leader),
  )
  return [world, a, b, c]
}

/** Only `a` and `b` acknowledge some writes. Then `b` is reverted, and starts with `c` while `a` is down. */
async function patchDay(
  world: World,
  a: Machine,
  b: Machine,
  c: Machine,
  snapshot = b.snapshot(),
): Promise<void> {
  c.stop()
  await world.write(5)
  await world.run(2_000)
  a.stop()
  b.revert(snapshot)
  b.start()
  c.start()
  await world.run(3_000)
}

test('clones of all members displace nobody, and are named until they stop', async () => {
  const [world, a, b] = await started()
  const { term } = a.parts.broker.log.role
  const clones = world.members.map((machine) => world.clone(machine))
  await world.run(2_000)
  await world.write(2)
  const text = expect.stringContaining(clones[b.id - 1].address)
  expect(a.parts.connections.refusalOf(b.id, true)).toEqual({ code: 'duplicate-member', text })
  for (const clone of clones) clone.stop()
  await world.run(10_100)
  expect(a.parts.connections.refusalOf(b.id, true)).toBeUndefined()
  expect(a.parts.broker.log.role).toMatchObject({ role: 'leader', term })
})

test('a clone that connects during a reboot yields to the original, which is not put in doubt', async () => {
  const [world, , b] = await started()
  b.stop()
  world.clone(b)
  await world.run(2_000)
  b.start()
  await world.write(2)
  await world.healthy()
  expect(b.reportsRollback).toBe(false)
})

test('two members find each other although each has admitted the clone of the other', async () => {
  const [world, a, b] = await started()
  world.clone(a)
  world.clone(b)
  world.cut = [a.address, b.address]
  a.restart()
  b.restart()
  await world.run(3_000)
  world.cut = []
  await world.write(2)
  await world.healthy()
  expect([a.reportsRollback, b.reportsRollback]).toEqual([false, false])
})

test.each(['leader', 'follower'])(
  'a reverted %s reports it and catches up, also a second time',
  async (role) => {
    const [world, a, b] = await started()
    const machine = role === 'leader' ? a : b
    const snapshot = machine.snapshot()
    for (let round = 0; round < 2; round++) {
      await world.write(3)
      await world.run(600)
      machine.revert(snapshot)
      machine.start()
      await world.healthy()
      expect(machine.reportsRollback).toBe(true)
    }
  },
)

test.each(['index', 'start', 'generation'])(
  'a rollback that shows in the %s elects nobody until the last copy is back',
  async (sign) => {
    const [world, a, b, c] = await started()
    if (sign === 'generation') {
      b.generation = 1
      b.restart()
    }
    await world.run(1_000)
    const snapshot = b.snapshot()
    if (sign === 'start') b.restart()
    if (sign === 'index') await world.write(1)
    await world.run(sign === 'index' ? 10_000 : 1_000)
    await patchDay(world, a, b, c, snapshot)
    b.restart(true)
    await world.run(3_000)
    expect(b.parts.rollbacks.warnings()[0]?.text).toContain(sign)
    expect(world.leader?.id).toBeUndefined()
    a.start()
    await world.healthy()
  },
)

test('a witness that greeted during its recovery gets no vote before it has testified', async () => {
  const [world, a, b, c] = await started()
  const snapshot = b.snapshot()
  await world.write(2)
  await world.run(600)
  a.stop()
  b.revert(snapshot)
  const { rollbacks } = c.parts
  const testimonyFor = rollbacks.testimonyFor.bind(rollbacks)
  rollbacks.testimonyFor = () => NO_TESTIMONY
  b.start()
  await world.run(3_000)
  expect(world.leader?.id).toBeUndefined()
  rollbacks.testimonyFor = testimonyFor
  await world.until('the rollback is found', () => b.reportsRollback)
  a.start()
  await world.healthy()
})

test('a doubt covers the term of a peer that greeted before the witness', async () => {
  const [world, a, b, c] = await started()
  const [first, witness] = [a, c].map(
    ({ parts }) => decodeTestimony(parts.rollbacks.testimonyFor(b.id)) as Testimony,
  )
  world.isolated.add(b.address)
  void b.parts.rollbacks.heard(a.id, encodeTestimony({ ...first, currentTerm: 9 }), true)
  void b.parts.rollbacks.heard(
    c.id,
    encodeTestimony({ ...witness, seen: { ...witness.seen, startCount: 7 } }),
    true,
  )
  await world.run(100)
  expect(b.parts.broker.log.status.doubtTerm).toBe(9)
})

test('a follower is a witness of a member that has been connected since it was a newcomer', async () => {
  const [world, a, b, c] = await started()
  await world.run(600)
  Reflect.deleteProperty(c.parts.storage.identity.identity.peers, b.id)
  const snapshot = b.snapshot()
  await world.write(2)
  await world.run(600)
  a.stop()
  b.revert(snapshot)
  b.start()
  await world.run(2_000)
  expect(b.reportsRollback).toBe(true)
})

test('a damaged tail does not return as a rollback after its doubt is cleared', async () => {
  const [world, a, b] = await started()
  const { config, logger, storage, broker } = b.parts
  const cut = b.snapshot()
  await world.write(2)
  await world.run(600)
  a.stop()
  const { term } = broker.log.role
  await (await DoubtFile.open(cut.disk, term)).raise(term)
  await clearDoubt(stub({ config, logger, disk: cut.disk, identity: storage.identity.identity }), () => true)
  b.revert(cut)
  b.start()
  await world.run(1_000)
  expect(b.reportsRollback).toBe(false)
  await world.write(1)
})

test.each([0, 20])(
  'after a rollback without a witness and %i more writes, the last copy stays up and keeps its data',
  async (count) => {
    const [world, a, b, c] = await started()
    await world.run(1_000)
    await patchDay(world, a, b, c)
    const lost = world.acknowledged.slice(-5)
    await world.write(count)
    a.start()
    await world.until('the member diverges', () => a.service?.parts?.rollbacks.hasDiverged === true)
    await world.write(5)
    world.isolated.add(a.address)
    a.restart()
    await world.run(1_000)
    expect(a.parts.facts().ownRefusalCode).toBe('history-diverged')
    expect(a.parts.broker.log.refusal).toContain('DATA LOSS')
    expect(lost.filter((name) => a.has(name) && !c.has(name))).toEqual(lost)
  },
)

test('a snapshot does not replace the last copy, even if no append has shown the fork', async () => {
  const [world, a, b, c] = await started()
  await world.run(1_000)
  await patchDay(world, a, b, c)
  await world.write(20)
  world.isolated.add(a.address)
  a.start()
  await world.run(500)
  a.parts.broker.log.received = () => undefined
  world.isolated.clear()
  await world.run(2_000)
  const { broker, calls } = (world.leader ?? a).parts
  const answer = broker.log.snapshots
    .freeze()
    .then(({ head }) =>
      calls.toMember(
        SNAPSHOT_CALL,
        a.id,
        encodeSnapshotCall({ type: 'offer', term: head.term, needed: head.index, head }),
      ),
    )
    .catch(String)
  await world.run(1_000)
  expect(await answer).toContain('history of this member differs')
  expect(a.parts.rollbacks.hasDiverged).toBe(true)
})

test('a refused member takes part again when the peer that refused it accepts it', async () => {
  const [world, , b, c] = await started()
  const { peers } = c.parts.storage.identity.identity
  const { folderId } = peers[b.id]
  Object.assign(peers[b.id], { folderId: 'mistaken' })
  b.restart()
  await world.run(2_000)
  expect(b.parts.broker.log.refusal).toContain('mistaken')
  Object.assign(peers[b.id], { folderId })
  await world.write(1)
  await world.healthy()
})
