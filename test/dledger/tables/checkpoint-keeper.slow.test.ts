import { expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import type { KvRows } from '../../../src/base/ports.ts'
import { examineRows } from '../../../src/broker/load-machine.ts'
import { TABLE_GROUP } from '../../../src/broker/machine/rows/tables.ts'
import { CHECKPOINT_PATH } from '../../../src/dledger/tables/checkpoint-file.ts'
import { TablesDamaged } from '../../../src/dledger/tables/tables-damaged.ts'
import {
  allRows,
  fill,
  recover,
  SMALL_RETENTION,
  startWithTopic,
} from '../../support/simulated/derived-data.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { type SimDisk, SimDiskError } from '../../support/simulated/sim-disk.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'

function countOf(sim: SimBroker, phrase: string): number {
  return sim.logger.events.filter((event) => event['phrase'] === phrase).length
}

/** Rejects unless the files of the log alone rebuild the tables. */
function rebuildFrom(disk: SimDisk): ReturnType<typeof recover> {
  return recover({ disk: disk.copy(), kv: new SimKv() })
}

test('one checkpoint serves a whole retention window, and the log can always rebuild the tables', async () => {
  const sim = await startWithTopic(SMALL_RETENTION)
  for (let round = 0; round < 12; round++) {
    await fill(sim, 1)
    expect((await rebuildFrom(sim.disk)).index).toBeGreaterThanOrEqual(sim.log.base.index)
  }
  expect(countOf(sim, 'checkpoint written')).toBeGreaterThan(1)
  expect(countOf(sim, 'checkpoint written')).toBeLessThanOrEqual(
    countOf(sim, 'segments below the floor removed') / 2,
  )
})

test('after a power cut at any step of replacing the checkpoint the log can rebuild the tables', async () => {
  const sim = await startWithTopic(SMALL_RETENTION)
  await fill(sim, 5)
  const cuts: SimDisk[] = []
  sim.disk.hook = ({ kind, path }) => {
    if (/checkpoint|base/.test(path) || kind === 'syncFolder' || kind === 'remove') cuts.push(sim.disk.copy())
  }
  await fill(sim, 5)
  expect(countOf(sim, 'checkpoint written')).toBe(2)
  const prng = new Prng(1)
  for (const disk of cuts) {
    disk.crash(prng, true)
    expect((await rebuildFrom(disk)).isRebuilt).toBe(true)
  }
})

test('a directory without a checkpoint gets one at the start, as after an upgrade or a restore', async () => {
  const first = await startWithTopic(SMALL_RETENTION)
  await fill(first, 5)
  await first.finish(first.broker.close())
  first.disk.lose(CHECKPOINT_PATH)
  const sim = await SimBroker.start({ ...SMALL_RETENTION, after: first })
  expect((await rebuildFrom(sim.disk)).isRebuilt).toBe(true)
})

test.each<[string, (disk: SimDisk) => unknown]>([
  ['damaged', (disk) => disk.rot(CHECKPOINT_PATH, new Prng(1))],
  ['deleted', (disk) => disk.lose(CHECKPOINT_PATH)],
])('the scrub replaces a checkpoint that was %s', async (_, damage) => {
  const sim = await startWithTopic(SMALL_RETENTION)
  await fill(sim, 5)
  damage(sim.disk)
  await expect(rebuildFrom(sim.disk)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  await sim.run(120_000, 1_000)
  expect(sim.logger.phrases).toContain('checkpoint damaged')
  expect((await rebuildFrom(sim.disk)).isRebuilt).toBe(true)
})

test('without room for a checkpoint retention goes on, the lack is reported, and it is written later', async () => {
  const sim = await startWithTopic(SMALL_RETENTION)
  const { checkpoint } = sim.broker.log.retained
  sim.disk.hook = ({ kind, path }) => {
    if (kind === 'write' && path.includes('checkpoint')) throw new SimDiskError('ENOSPC')
  }
  await fill(sim, 6)
  expect(sim.log.start.span.start).toBe(sim.broker.machine.floor)
  expect(sim.log.base.index).toBeGreaterThan(0)
  expect(checkpoint.failure).toContain('ENOSPC')
  sim.disk.hook = undefined
  await sim.run(60_000, 1_000)
  expect(checkpoint.failure).toBeNull()
  expect((await rebuildFrom(sim.disk)).isRebuilt).toBe(true)
})

test.each([
  ['scrub', 'read'],
  ['failed checkpoint', 'write'],
])('a stall of the disk during one %s does not delay the next', async (_, stalledKind) => {
  const sim = await startWithTopic(SMALL_RETENTION)
  await fill(sim, 5)
  let hasStalled = false
  sim.disk.hook = async ({ kind, path }) => {
    if (hasStalled || kind !== stalledKind || !path.includes('checkpoint')) return
    hasStalled = true
    await new Promise<void>((resolve) => sim.clock.timer(30_000, resolve))
    if (kind === 'write') throw new SimDiskError('ENOSPC')
  }
  if (stalledKind === 'read') await sim.run(90_000, 1_000)
  sim.disk.lose(CHECKPOINT_PATH)
  await sim.run(120_000, 1_000)
  expect(hasStalled).toBe(true)
  expect((await rebuildFrom(sim.disk)).isRebuilt).toBe(true)
})

test('damaged tables never become a checkpoint, and no segment goes', async () => {
  const failures: unknown[] = []
  const sim = await startWithTopic({ ...SMALL_RETENTION, failed: (error) => failures.push(error) })
  await sim.run(1_500, 100)
  const [key] = (await allRows(sim.kv)).find(([one]) => one[1] === TABLE_GROUP) ?? expect.unreachable()
  await sim.kv.batch([{ key, value: null }])
  await fill(sim, 6)
  expect(sim.broker.machine.floor).toBeGreaterThan(0)
  expect(failures).toEqual([expect.any(TablesDamaged)])
  expect(sim.log.base.index).toBe(0)
  expect(sim.disk.paths().filter((path) => path.includes('checkpoint'))).toEqual([])
})

/** The real loader, from which the consumer groups are withheld while `isBroken` holds. */
function faultyLoader(isBroken: () => boolean): typeof examineRows {
  async function* withoutGroups(chunks: KvRows): KvRows {
    for await (const rows of chunks) yield rows.filter(([key]) => key[1] !== TABLE_GROUP)
  }
  return (chunks) => examineRows(isBroken() ? withoutGroups(chunks) : chunks)
}

test.each([true, false])(
  'rows that do not load keep the log and the old checkpoint (disk has room: %s)',
  async (hasRoom) => {
    let isBroken = false
    const sim = await startWithTopic({ ...SMALL_RETENTION, examine: faultyLoader(() => isBroken) })
    const { checkpoint } = sim.broker.log.retained
    await fill(sim, 5)
    const { index } = checkpoint
    isBroken = true
    sim.disk.hook = ({ kind, path }) => {
      if (!hasRoom && kind === 'write' && path.includes('checkpoint')) throw new SimDiskError('ENOSPC')
    }
    await fill(sim, 7)
    expect(sim.log.start.span.start).toBeLessThan(sim.broker.machine.floor)
    expect((await rebuildFrom(sim.disk)).index).toBe(index)
    expect(checkpoint.loadFailure).toContain('digest')
    expect(checkpoint.writeHealth.problem?.text).toContain('"checkpoint"')
    isBroken = false
    await sim.run(20_000, 500)
    expect(sim.log.start.span.start).toBe(sim.broker.machine.floor)
    expect(checkpoint.loadFailure).toBeNull()
  },
)

test('a checkpoint that an earlier process wrote is not relied on until it has loaded', async () => {
  const first = await startWithTopic(SMALL_RETENTION)
  await fill(first, 5)
  await first.finish(first.broker.close())
  const sim = await SimBroker.start({ ...SMALL_RETENTION, after: first, examine: faultyLoader(() => true) })
  const { index } = sim.log.base
  await fill(sim, 2)
  expect(sim.broker.machine.floor).toBeGreaterThan(sim.log.start.span.start)
  expect(sim.log.base.index).toBe(index)
})

test.each([
  ['scrubs', 'read', 60_000],
  ['failed checkpoints', 'write', 5_000],
])('%s are separated by a pause', async (_, watchedKind, pauseMs) => {
  const sim = await startWithTopic(SMALL_RETENTION)
  await fill(sim, 5)
  const times = new Set<number>()
  sim.disk.hook = ({ kind, path }) => {
    if (kind !== watchedKind || !path.includes('checkpoint')) return
    times.add(sim.clock.mono())
    if (kind === 'write') throw new SimDiskError('ENOSPC')
  }
  if (watchedKind === 'write') sim.disk.lose(CHECKPOINT_PATH)
  await sim.run(150_000, 1_000)
  const gaps = [...times].map((mono, at, all) => mono - (all[at - 1] ?? mono))
  expect(Math.max(...gaps)).toBeGreaterThanOrEqual(pauseMs)
})
