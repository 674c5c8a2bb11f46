import { beforeAll, describe, expect, test } from 'vitest'
import { logIndex } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { Prng } from '../../../src/base/prng.ts'
import { UnknownVersionError } from '../../../src/base/state-machine.ts'
import { Meta } from '../../../src/broker/machine/rows/meta.ts'
import { MachineState } from '../../../src/broker/machine/state.ts'
import { CHECKPOINT_PATH, writeCheckpoint } from '../../../src/dledger/tables/checkpoint-file.ts'
import { RecordsGone } from '../../../src/dledger/repair/records-gone.ts'
import { ALL_ROWS_END, ALL_ROWS_START } from '../../../src/dledger/snapshot/row-pages.ts'
import {
  allRows,
  fill,
  recover,
  restartWithoutTables,
  SMALL_RETENTION,
  startWithTopic,
  type Stopped,
} from '../../support/simulated/derived-data.ts'
import { bodyText, delayed } from '../../support/simulated/sim-broker.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'

test.each([
  ['before retention removed a segment', 1, false],
  ['after retention removed segments', 7, true],
])('deleted tables come back with the same digest %s', async (_, segments, isTrimmed) => {
  const first = await startWithTopic(SMALL_RETENTION)
  await first.finish(first.broker.operations.send(delayed('t', 'far', first.broker.now() + 3_600_000)))
  await fill(first, segments)
  await fill(first, 1)
  const oldest = (await first.finish(first.receive({ messagesMax: 1 }))).map(bodyText)
  await first.finish(first.broker.close())
  expect(first.log.base.index > 0).toBe(isTrimmed)
  const before = first.broker.machine.digests().applied
  const { sim, digest } = await restartWithoutTables(first, before.index)
  expect(digest).toBe(before.digest)
  expect(sim.broker.machine.timers.count).toBe(1)
  await sim.run(11_000, 500)
  expect(oldest).toHaveLength(1)
  expect((await sim.finish(sim.receive())).map(bodyText)).toContain(oldest[0])
})

describe('after retention', () => {
  let source: Stopped
  let appliedIndex: number
  let checkpointIndex: number
  const copy = (): Stopped => ({ disk: source.disk.copy(), kv: source.kv.durable() })

  beforeAll(async () => {
    const sim = await startWithTopic(SMALL_RETENTION)
    await fill(sim, 6)
    await sim.send('t', ['last'])
    await sim.finish(sim.broker.close())
    sim.kv.settle()
    source = sim
    appliedIndex = sim.broker.machine.appliedIndex
    checkpointIndex = sim.broker.log.retained.checkpoint.index
  })

  test('intact tables are used as they are', async () => {
    expect(checkpointIndex).toBeLessThan(appliedIndex)
    expect(await recover(copy())).toEqual({ index: appliedIndex, isRebuilt: false })
  })

  test('a changed bit in a key or a value, or a missing row, rebuilds the tables from the checkpoint', async () => {
    const prng = new Prng(1)
    const flipped = (bytes: Uint8Array, at = prng.below(bytes.byteLength)): Uint8Array =>
      bytes.map((byte, n) => (n === at ? byte ^ (1 << prng.below(8)) : byte))
    // The first row of each table.
    const rows = (await allRows(source.kv)).filter(([key], n, all) => key[1] !== all[n - 1]?.[0][1])
    expect(rows.length).toBeGreaterThan(4)
    for (const [key, value] of rows) {
      const gone = { key, value: null }
      const versionFlipped = [{ key, value: flipped(value, 0) }]
      for (const writes of [
        [gone],
        versionFlipped,
        [{ key, value: flipped(value) }],
        [gone, { key: flipped(key), value }],
      ]) {
        const stopped = copy()
        await stopped.kv.batch(writes)
        expect(await recover(stopped)).toEqual({ index: checkpointIndex, isRebuilt: true })
      }
    }
  })

  test('a store that does not open is rebuilt', async () => {
    const stopped = copy()
    const damaged = stopped.kv
    const open = (): Promise<SimKv> =>
      stopped.kv === damaged
        ? Promise.reject(new BrokerError('DATA_DAMAGED', 'Corruption'))
        : Promise.resolve(stopped.kv)
    expect(await recover(stopped, { open })).toEqual({ index: checkpointIndex, isRebuilt: true })
  })

  test('tables in which the running member found damage are rebuilt although they verify', async () => {
    expect(await recover(copy(), { knownDamage: 'a row' })).toEqual({
      index: checkpointIndex,
      isRebuilt: true,
    })
  })

  test('a rebuild that is interrupted at any row is done again', async () => {
    const whole = { ...copy(), kv: new SimKv() }
    await recover(whole)
    const rows = (await allRows(whole.kv)).map(([key, value]) => ({ key, value }))
    for (let count = 0; count < rows.length; count += 16) {
      const stopped = { ...copy(), kv: new SimKv() }
      await stopped.kv.batch(rows.slice(0, count))
      expect(await recover(stopped)).toEqual({ index: checkpointIndex, isRebuilt: true })
    }
  })

  test('tables without a checkpoint open, as those of an earlier version do', async () => {
    const stopped = copy()
    await stopped.disk.remove(CHECKPOINT_PATH)
    expect(await recover(stopped)).toEqual({ index: appliedIndex, isRebuilt: false })
    expect(await recover(stopped, { knownDamage: 'a row' })).toEqual({
      index: appliedIndex,
      isRebuilt: false,
    })
  })

  describe.each<[string, (stopped: Stopped) => Promise<unknown>]>([
    ['missing', ({ disk }) => disk.remove(CHECKPOINT_PATH)],
    ['damaged', async ({ disk }) => disk.rot(CHECKPOINT_PATH, new Prng(1))],
    [
      'older than the log',
      ({ disk, kv }) => writeCheckpoint(disk, logIndex(1), kv.scan(ALL_ROWS_START, ALL_ROWS_END)),
    ],
  ])('with damaged tables and a checkpoint that is %s', (_, spoil) => {
    async function spoiled(): Promise<Stopped> {
      const stopped = copy()
      await spoil(stopped)
      await stopped.kv.batch([{ key: Uint8Array.of(0x6d, 1), value: null }])
      return stopped
    }

    test('the state of a peer is asked for', async () => {
      await expect(recover(await spoiled(), { hasPeers: () => true })).rejects.toBeInstanceOf(RecordsGone)
    })

    test('a group of one is refused, and its tables stay', async () => {
      const stopped = await spoiled()
      const { kv } = stopped
      await expect(recover(stopped)).rejects.toThrow(
        /log\/checkpoint is missing or damaged.*restore a backup/,
      )
      expect(stopped.kv).toBe(kv)
    })
  })

  test('intact tables of a newer version are refused and stay', async () => {
    const kv = new SimKv()
    const state = new MachineState()
    state.appliedIndex = logIndex(1)
    state.raiseLevel(1_000)
    const meta = new Meta()
    meta.settle(state)
    await kv.batch([meta.row(state)])
    const stopped = { ...copy(), kv }
    await expect(recover(stopped)).rejects.toBeInstanceOf(UnknownVersionError)
    expect(stopped.kv).toBe(kv)
  })
})
