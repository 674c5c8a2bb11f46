/** A snapshot discards no committed entry that the group lacks, and leaves no copy of a log that only lags. */
import { expect, test } from 'vitest'
import { TERM_STARTS_MAX } from '../../../src/dledger/rollback/witness-file.ts'
import { copyNames } from '../../../src/dledger/set-aside/layout.ts'
import { copyOn, exportOf } from '../../support/simulated/set-aside.ts'
import { LOG_SHAPE } from '../service/settings.ts'
import { elect, fork, passFloor, startWithRetention } from './forks.ts'
import type { Machine, World } from './world.ts'

const PLAN = {
  seed: 1,
  voters: 3,
  standby: 'none',
  elections: 0,
  minorityWrites: 2,
  majorityWrites: 2,
} as const

/** Damages the last record of a stopped member, which then needs a snapshot to start. */
function damage(machine: Machine): void {
  const directory = machine.snapshot()
  const [segment] = directory.disk.paths().filter((path) => path.endsWith('.segment'))
  directory.disk.edit(segment, (bytes) => bytes.with(bytes.findLastIndex(Boolean), 0))
  machine.revert(directory)
}

/** Starts the member, and returns the ids of the messages in each of its copies once it has caught up. */
async function copiesAfterReturn(world: World, machine: Machine): Promise<string[][]> {
  const { kv } = machine.snapshot()
  machine.start()
  await world.run(10_000)
  await world.write(1)
  await world.healthy()
  const { disk } = machine.snapshot()
  const copies: string[][] = []
  for (const name of await copyNames(disk)) {
    const { lines } = await exportOf({ disk: await copyOn(disk, name), kv, limits: LOG_SHAPE })
    copies.push(lines.flatMap((line) => JSON.parse(line).messageId ?? []))
  }
  return copies
}

test.each([0, 1])('a damaged log of another history with %i elections is set aside', async (elections) => {
  const { world, minority } = await fork({ ...PLAN, elections })
  await passFloor(world)
  damage(minority[0])
  expect(await copiesAfterReturn(world, minority[0])).toEqual([['lost']])
})

test.each([1, 2])(
  'the group does not repair a log that is damaged %i entries into another history',
  async (entries) => {
    const { world, minority, majority, lost } = await fork({ ...PLAN, majorityWrites: 20 })
    const { log } = majority[0].parts.storage
    const directory = minority[0].snapshot()
    const [segment] = directory.disk.paths().filter((path) => path.endsWith('.segment'))
    let at: number = log.positionOf(log.termRuns[log.termRuns.length - 1].first)
    if (entries === 2) at += Buffer.from(directory.disk.bytesOf(segment)).readUInt32BE(at + 4)
    directory.disk.edit(segment, (bytes) => bytes.with(at, 0))
    minority[0].revert(directory)
    minority[0].start()
    await world.run(10_000)
    await world.healthy()
    expect(lost.filter((name) => minority[0].has(name))).toEqual([])
    const { disk } = minority[0].snapshot()
    const copy = await copyOn(disk, (await copyNames(disk))[0])
    expect(Buffer.compare(copy.bytesOf(segment), directory.disk.bytesOf(segment))).toBe(0)
  },
)

test('a log is set aside if the group has forgotten the terms around the fork', async () => {
  const { world, minority, majority } = await fork(PLAN)
  await elect(world, majority, TERM_STARTS_MAX + 4)
  await passFloor(world)
  expect(await copiesAfterReturn(world, minority[0])).toEqual([['lost']])
})

test.each(['intact', 'damaged'])(
  'the %s log of a deposed leader that only lags leaves no copy',
  async (state) => {
    const world = await startWithRetention(1)
    const [deposed] = world.members.filter((machine) => machine === world.leader)
    await world.run(2_000)
    if (state === 'intact') world.isolated.add(deposed.address)
    else deposed.stop()
    await world.write(1)
    deposed.stop()
    world.isolated.clear()
    await passFloor(world)
    if (state === 'damaged') damage(deposed)
    expect(await copiesAfterReturn(world, deposed)).toEqual([])
  },
)
