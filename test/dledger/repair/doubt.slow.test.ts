/** Whole members whose logs end in damage: nobody leads without what may be lost, and all together start. */
import { expect, test } from 'vitest'
import { abandonDoubt, readDoubt } from '../../../src/dledger/repair/doubt-file.ts'
import { encodeSlot } from '../../../src/dledger/log/files/slot-pair.ts'
import { SYNCED_MARK_MAGIC, SYNCED_MARK_PATH } from '../../../src/dledger/log/files/synced-mark.ts'
import { QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { SimGroup, type SimMember } from '../../support/simulated/sim-group.ts'

const SEGMENT_BYTES = 1 << 25
const SEGMENT = 'log/00000000000000000000.segment'

type Harm = (bytes: Uint8Array) => Uint8Array

/** Noise stands behind the last record. */
const torn: Harm = (bytes) => Buffer.concat([bytes, bytes.subarray(1, 100)])

/** The last record has another bit. */
const rotten: Harm = (bytes) => {
  bytes[bytes.byteLength - 1] = (bytes.at(-1) ?? 0) ^ 1
  return bytes
}

/** Power goes, and the end of the log is found damaged. The mark that survived is an old one, and the tables are lost. */
async function crashDamaged(group: SimGroup, member: SimMember, harm: Harm): Promise<void> {
  group.crash(member)
  // What was under way when the power went ends first.
  for (let i = 0; i < 10; i++) await settle()
  await member.kv.batch([{ key: new Uint8Array([1]), value: null }])
  const slot = encodeSlot(SYNCED_MARK_MAGIC, { sequence: 1_000_000, first: 0, second: SEGMENT_BYTES })
  member.disk.edit(SYNCED_MARK_PATH, () => Buffer.concat([slot, slot]))
  member.disk.edit(SEGMENT, harm)
}

async function say(group: SimGroup, leader: SimMember, text: string): Promise<void> {
  const applied = group.propose(leader, text)
  await group.run(50)
  await applied
}

/** Starts them at once, since they may need each other. Returns how many have not started after a while. */
async function startTogether(group: SimGroup, members: readonly SimMember[]): Promise<() => number> {
  let left = members.length
  for (const member of members) void group.startMember(member).then(() => left--)
  await group.run(10_000)
  return () => left
}

function doubtful(group: SimGroup): number {
  return group.members.filter((member) => member.server?.status.doubtTerm != null).length
}

test('three members with torn tails after a common power cut start by themselves and are in no doubt then', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  for (let n = 0; n < 20; n++) await say(group, leader, `m${n}`)
  const before = await group.converge()
  for (const member of group.members) await crashDamaged(group, member, torn)
  for (const member of group.members) await group.startMember(member)
  expect(doubtful(group)).toBe(3)
  await group.leader()
  const sum = await group.converge()
  expect(sum).toBe(before)
  expect(doubtful(group)).toBe(0)
  for (const member of group.members) expect(member.disk.paths()).not.toContain('log/doubt')
})

test('a member that lost what only it and a dead one held elects nobody who is behind', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  const [holder, behind] = group.members.filter((member) => member !== leader) as [SimMember, SimMember]
  group.isolate(behind, true)
  await say(group, leader, 'committed by two')
  const { sum } = leader.machine
  group.crash(leader)
  await crashDamaged(group, holder, rotten)
  group.isolate(behind, false)
  await group.startMember(holder)
  expect(doubtful(group)).toBe(1)
  await group.run(10_000)
  for (const member of [holder, behind]) expect(member.server?.leading).toBe(false)
  await group.startMember(leader)
  expect(await group.converge()).toBe(sum)
  expect(doubtful(group)).toBe(0)
})

test('a member whose tail was damaged comes back while the leader of its last term lives', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  for (let n = 0; n < 5; n++) await say(group, leader, `m${n}`)
  await group.converge()
  const member = group.members.find((one) => one !== leader) as SimMember
  await crashDamaged(group, member, rotten)
  await group.startMember(member)
  expect(doubtful(group)).toBe(1)
  await group.until('the doubt is over', () => doubtful(group) === 0)
  await say(group, await group.leader(), 'after')
  await group.converge()
  expect(member.machine.texts.at(-1)).toBe('after')
})

test('two of three elect a leader when the write of one was cut short, though the third is away', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  for (let n = 0; n < 5; n++) await say(group, leader, `m${n}`)
  await group.converge()
  const [away, member] = group.members.filter((one) => one !== leader) as [SimMember, SimMember]
  group.crash(away)
  group.isolate(member, true)
  group.propose(leader, 'nobody acknowledged it').catch(() => undefined)
  await group.run(50)
  const whole = leader.disk.bytesOf(SEGMENT)
  expect(whole.byteLength - member.disk.bytesOf(SEGMENT).byteLength).toBeGreaterThan(50)
  await crashDamaged(group, leader, (bytes) => bytes)
  await crashDamaged(group, member, () => whole.subarray(0, whole.byteLength - 50))
  group.isolate(member, false)
  for (const one of [leader, member]) await group.startMember(one)
  expect(doubtful(group)).toBe(0)
  await say(group, await group.leader(), 'it goes on')
})

test('two of three that lost durable tails are repaired by the third, though nobody can commit', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  for (let n = 0; n < 10; n++) await say(group, leader, `m${n}`)
  const before = await group.converge()
  await group.run(2_000)
  for (const member of group.members) {
    group.crash(member)
    for (let i = 0; i < 10; i++) await settle()
    await member.kv.batch([{ key: new Uint8Array([1]), value: null }])
  }
  for (const member of group.members.slice(1)) {
    member.disk.edit(SEGMENT, (bytes) => bytes.slice(0, 200 + 100 * member.id))
  }
  const left = await startTogether(group, group.members)
  expect(left()).toBe(0)
  await group.leader()
  expect(await group.converge()).toBe(before)
  expect(doubtful(group)).toBe(0)
})

test('a last record that rots on the only member that has it whole does not hold up a group with a torn tail', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  for (let n = 0; n < 5; n++) await say(group, leader, `m${n}`)
  const before = await group.converge()
  const [holder, behind] = group.members.filter((one) => one !== leader) as [SimMember, SimMember]
  const whole = leader.disk.bytesOf(SEGMENT)
  group.isolate(behind, true)
  leader.disk.hook = ({ kind }) => (kind === 'sync' ? new Promise(() => undefined) : undefined)
  group.propose(leader, 'durable on a follower alone').catch(() => undefined)
  await group.run(3_000)
  expect(holder.disk.bytesOf(SEGMENT).byteLength).toBeGreaterThan(whole.byteLength)
  group.crash(holder)
  holder.disk.edit(SEGMENT, rotten)
  await crashDamaged(group, leader, () => torn(whole))
  group.isolate(behind, false)
  const left = await startTogether(group, [holder, leader])
  expect(left()).toBe(0)
  await group.leader()
  expect(await group.converge()).toBe(before)
  expect(doubtful(group)).toBe(0)
})

test('sound records behind one that nobody has any more wait for a person, who may end the doubt of a torn tail', async () => {
  const group = await SimGroup.start(3)
  const leader = await group.leader()
  for (let n = 0; n < 5; n++) await say(group, leader, `m${n}`)
  const before = await group.converge()
  const whole = leader.disk.bytesOf(SEGMENT)
  const [other, last] = group.members.filter((one) => one !== leader) as [SimMember, SimMember]
  await crashDamaged(group, other, () => torn(whole))
  group.crash(last)
  for (const text of ['x', 'y', 'z']) {
    group.propose(leader, text).catch(() => undefined)
    await group.run(50)
  }
  await group.run(2_000)
  group.crash(leader)
  for (let i = 0; i < 10; i++) await settle()
  // The first of the three records: for all that the members can know the two behind it were committed.
  leader.disk.edit(SEGMENT, (bytes) => bytes.fill(0, whole.byteLength, whole.byteLength + 65))
  const left = await startTogether(group, group.members)
  expect(left()).toBe(1)
  expect(group.members.some((member) => member.server?.leading)).toBe(false)

  group.crash(other)
  for (let i = 0; i < 10; i++) await settle()
  const doubtTerm = await readDoubt(other.disk, new QuietLogger())
  await abandonDoubt(other.disk, new QuietLogger())
  expect(await readDoubt(other.disk, new QuietLogger())).toBeNull()
  await group.startMember(other)
  expect(other.server?.status.term).toBe((doubtTerm ?? Number.NaN) + 1)
  await group.leader()
  await group.until('the damaged one has started', () => left() === 0)
  expect(await group.converge()).toBe(before)
  expect(doubtful(group)).toBe(0)
})
