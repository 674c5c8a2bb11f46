import { expect, test } from 'vitest'
import { logPosition } from '../../../src/base/brand.ts'
import { refusePartial } from '../../../src/dledger/log/partial-marker.ts'
import { SimDiskError } from '../../support/simulated/sim-disk.ts'
import { type SimMember, SimGroup, TINY } from '../../support/simulated/sim-group.ts'

const SEGMENT = TINY.segmentBytes ?? 0

function segmentCount(member: SimMember): number {
  return member.disk.paths().filter((path) => path.endsWith('.segment')).length
}

/** Proposes commands of 200 bytes, one entry each. */
async function fill(group: SimGroup, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    const leader = await group.leader()
    const answer = group.propose(leader, `m${i}`.padEnd(200, '.')).catch(() => undefined)
    await group.until('the command is answered', () => leader.machine.texts.length > 0)
    await group.run(25)
    await answer
  }
}

async function raise(group: SimGroup, floor: number): Promise<void> {
  const leader = await group.leader()
  const answer = group.propose(leader, `floor ${floor}`)
  await group.until('the floor is applied', () => leader.machine.floor === floor)
  await answer
  await group.run(200)
}

test('segments below the floor of the machine go on every member, after its tables are on the disk', async () => {
  const group = await SimGroup.start(3, 1, TINY)
  await fill(group, 40)
  const order: string[] = []
  for (const member of group.members) {
    member.kv.hook = (call) => {
      if (call === 'sync') order.push(`sync ${member.id}`)
    }
    member.disk.hook = ({ kind, path }) => {
      if (kind === 'remove' && path.endsWith('.segment')) order.push(`remove ${member.id}`)
    }
  }
  const before = group.members.map(segmentCount)
  await raise(group, 2 * SEGMENT)
  expect(group.members.map(segmentCount)).toEqual(before.map((count) => count - 2))
  for (const { id } of group.members) {
    const own = order.filter((line) => line.endsWith(` ${id}`))
    expect(own).toEqual([`sync ${id}`, `remove ${id}`, `remove ${id}`])
  }
  await fill(group, 5)
  await group.converge()
})

test('a floor that moved on while segments were removed needs no further entry to be seen', async () => {
  const group = await SimGroup.start(1, 1, TINY)
  await fill(group, 40)
  const leader = await group.leader()
  const before = segmentCount(leader)
  leader.kv.hook = async (call) => {
    if (call !== 'sync' || leader.machine.floor !== SEGMENT) return
    await group.propose(leader, `floor ${2 * SEGMENT}`)
  }
  void group.propose(leader, `floor ${SEGMENT}`)
  await group.run(500)
  expect(segmentCount(leader)).toBe(before - 2)
})

test('after a power cut at any time around a removal no member lacks an entry that its tables lack', async () => {
  for (let seed = 1; seed <= 25; seed++) {
    const group = await SimGroup.start(3, seed, TINY)
    let floor = 0
    for (let round = 0; round < 3; round++) {
      await fill(group, 25)
      floor += SEGMENT
      const leader = await group.leader()
      void group.propose(leader, `floor ${floor}`).catch(() => undefined)
      await group.run(25 * group.prng.below(8))
      for (const member of group.members) group.crash(member)
      for (const member of group.members) await group.startMember(member)
      await fill(group, 1)
      await group.converge()
      for (const member of group.members) expect(member.failure).toBeNull()
    }
  }
})

test('what every member holds ends where the slowest one ends, also while it is away', async () => {
  const group = await SimGroup.start(3, 1, TINY)
  await fill(group, 10)
  await group.converge()
  const leader = await group.leader()
  const [slow] = group.members.filter((member) => member !== leader)
  if (slow === undefined) throw new Error('there are others')
  group.isolate(slow, true)
  const end = slow.server?.retained.span.end
  await fill(group, 10)
  expect(leader.server?.retained.sharedEnd).toBe(end)
  group.isolate(slow, false)
  await group.converge()
  await group.run(500)
  expect(leader.server?.retained.sharedEnd).toBe(leader.server?.retained.span.end)
})

test('a removal that a crash interrupted is finished at the next start', async () => {
  const group = await SimGroup.start(1, 1, TINY)
  await fill(group, 40)
  const [member] = group.members
  if (member === undefined) throw new Error('the group has a member')
  member.disk.hook = ({ kind, path }) => {
    if (kind === 'remove' && path.endsWith('.segment')) member.disk.cutPower()
  }
  const before = segmentCount(member)
  await raise(group, 2 * SEGMENT)
  member.disk.hook = undefined
  group.crash(member)
  expect(segmentCount(member)).toBe(before)
  await group.startMember(member)
  await group.run(200)
  expect(segmentCount(member)).toBe(before - 2)
  await fill(group, 1)
  expect(member.failure).toBeNull()
})

test('a removal that a full disk refused is tried again at a slow pace, until there is room', async () => {
  const group = await SimGroup.start(1, 1, TINY)
  await fill(group, 40)
  const member = await group.leader()
  const before = segmentCount(member)
  let tries = 0
  member.disk.hook = ({ kind, path }) => {
    if (kind !== 'write' || !path.endsWith('base.new')) return
    tries++
    throw new SimDiskError('ENOSPC')
  }
  await raise(group, 2 * SEGMENT)
  await group.run(6_000)
  expect([tries, segmentCount(member)]).toEqual([2, before])
  member.disk.hook = undefined
  await group.run(6_000)
  expect([member.failure, segmentCount(member)]).toEqual([null, before - 2])
})

test('segments that a state held go when it is released, without a further entry', async () => {
  const group = await SimGroup.start(1, 1, TINY)
  await fill(group, 40)
  const member = await group.leader()
  const before = segmentCount(member)
  const frozen = await member.server?.snapshots.freeze()
  await raise(group, 2 * SEGMENT)
  expect(segmentCount(member)).toBe(before)
  await frozen?.release()
  await group.run(200)
  expect(segmentCount(member)).toBe(before - 2)
})

test('a member that deletes segments ahead of its floor is no source until it has that floor, also after a crash', async () => {
  const group = await SimGroup.start(3, 1, TINY)
  await fill(group, 40)
  await group.converge()
  const leader = await group.leader()
  const [slow] = group.members.filter((member) => member !== leader)
  if (slow === undefined) throw new Error('there are others')
  group.isolate(slow, true)
  await raise(group, 2 * SEGMENT)
  slow.server?.retained.releaseBelow(logPosition(2 * SEGMENT))
  await group.run(200)
  group.crash(slow)
  await group.startMember(slow)
  await group.run(2_000)
  expect([slow.server?.retained.span.start, slow.machine.floor]).toEqual([2 * SEGMENT, 0])
  await expect(slow.server?.snapshots.freeze()).rejects.toThrow('lacks messages')
  group.isolate(slow, false)
  await group.converge()
  await group.run(2_000)
  await expect(refusePartial(slow.disk)).resolves.toBeUndefined()
})

test('a member whose entries the group may lack deletes no segment ahead of its floor', async () => {
  const group = await SimGroup.start(1, 1, TINY)
  await fill(group, 40)
  const { retained } = (await group.leader()).server
  for (const mayHaveForked of [true, false]) {
    retained.mayHaveForked = () => mayHaveForked
    retained.releaseBelow(logPosition(2 * SEGMENT))
    await group.run(200)
    expect(retained.span.start).toBe(mayHaveForked ? 0 : 2 * SEGMENT)
  }
})
