import { describe, expect, test } from 'vitest'
import type { KvWrite } from '../../../src/base/ports.ts'
import { TableStore } from '../../../src/dledger/tables/table-store.ts'
import { Prng } from '../../../src/base/prng.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'

const KEYS = [1, 2, 3].map((byte) => new Uint8Array([byte]))
const MANY_ROWS: KvWrite[] = Array.from({ length: 5_000 }, (_, n) => ({
  key: Uint8Array.of(n >> 8, n),
  value: null,
}))

function rowsOf(value: number): KvWrite[] {
  return KEYS.map((key) => ({ key, value: new Uint8Array([value]) }))
}

/** A store whose rows all hold the same number, which the test changes. */
function storeOf(kv: SimKv): {
  store: TableStore
  clock: ManualClock
  change: (value: number) => void
  failures: unknown[]
} {
  let changed: KvWrite[] = []
  const failures: unknown[] = []
  const clock = new ManualClock()
  const drain = (): KvWrite[] => changed.splice(0)
  const store = new TableStore(kv, clock, drain, (error) => failures.push(error))
  return { store, clock, change: (value) => void (changed = rowsOf(value)), failures }
}

async function valuesIn(kv: SimKv): Promise<(number | undefined)[]> {
  return Promise.all(KEYS.map(async (key) => (await kv.get(key))?.[0]))
}

describe('rows that changed together', () => {
  test('are on the disk all or none, whatever a crash loses: the applied index never without its rows', async () => {
    for (let seed = 1; seed <= 50; seed++) {
      const kv = new SimKv()
      const { store, change } = storeOf(kv)
      for (const value of [1, 2, 3]) {
        change(value)
        await store.flush()
      }
      kv.crash(new Prng(seed))
      expect(new Set(await valuesIn(kv)).size, `seed ${seed}`).toBe(1)
    }
  })
})

test.each([
  ['many rows that take long to write are written less often than once a second', MANY_ROWS, 2_000],
  ['few rows are written once a second, also on a slow disk', rowsOf(1), 1_000],
])('%s', async (_, rows, restMs) => {
  const kv = new SimKv()
  const clock = new ManualClock()
  const store = new TableStore(
    kv,
    clock,
    () => rows,
    () => undefined,
  )
  let batches = 0
  kv.hook = async (call) => {
    if (call !== 'batch') return
    batches += 1
    await settle()
    clock.advance(100)
  }
  for (const [wait, written] of [
    [999, 0],
    [1, 1],
    [restMs - 1, 1],
    [1, 2],
  ] as const) {
    store.markDirty()
    clock.advance(wait)
    await settle()
    await settle()
    expect(batches).toBe(written)
  }
})

test('rows that change fast are written more often, so that no batch is much larger than 16 MiB', async () => {
  const kv = new SimKv()
  const clock = new ManualClock()
  const sizes: number[] = []
  let drainedAt = 0
  const store = new TableStore(
    kv,
    clock,
    () => {
      // 8 MiB a second.
      const value = new Uint8Array((8 * 1024 * 1024 * (clock.mono() - drainedAt)) / 1_000)
      drainedAt = clock.mono()
      sizes.push(value.byteLength)
      return [{ key: new Uint8Array([1]), value }, ...MANY_ROWS]
    },
    () => undefined,
  )
  kv.hook = async (call) => {
    if (call !== 'batch') return
    await settle()
    clock.advance(400)
  }
  for (let seconds = 0; seconds < 20; seconds += 1) {
    store.markDirty()
    clock.advance(1_000)
    await settle()
    await settle()
  }
  expect(sizes.length).toBeGreaterThan(5)
  expect(Math.max(...sizes)).toBeLessThan(28 * 1024 * 1024)
})

test('rows are durable some seconds later, so that a power cut leaves little of the log to be applied again', async () => {
  const kv = new SimKv()
  const { store, clock, change } = storeOf(kv)
  const durable = async (): Promise<number | undefined> => (await valuesIn(kv.durable()))[0]
  change(1)
  await store.flush()
  expect(await durable()).toBeUndefined()
  clock.advance(5_000)
  change(2)
  await store.flush()
  await settle()
  expect(await durable()).toBe(2)
  change(3)
  await store.flush()
  await settle()
  expect(await durable()).toBe(2)
  await store.close()
})

test('rows that cannot be made durable are told to the owner, and nothing is written after them', async () => {
  const kv = new SimKv()
  const { store, clock, change, failures } = storeOf(kv)
  kv.hook = (call) => {
    if (call === 'sync') throw new Error('a bad sector')
  }
  clock.advance(5_000)
  change(1)
  await store.flush()
  await settle()
  expect(failures).toHaveLength(1)
  change(2)
  await store.flush()
  expect(await valuesIn(kv)).toEqual([1, 1, 1])
})

test('rows are not called durable when an earlier sync, still under way, has lost some of them', async () => {
  const kv = new SimKv()
  const { store, clock, change } = storeOf(kv)
  let syncs = 0
  kv.hook = async (call) => {
    if (call !== 'sync') return
    syncs += 1
    if (syncs > 1) return
    await settle()
    throw new Error('a bad sector')
  }
  clock.advance(5_000)
  change(1)
  await store.flush()
  await expect(store.flushDurably()).rejects.toThrow('a bad sector')
})

test('nothing is written after a batch failed: later rows never stand without the ones that were lost', async () => {
  const kv = new SimKv()
  const { store, change, failures } = storeOf(kv)
  change(1)
  await store.flush()
  kv.hook = (call) => {
    if (call === 'batch') throw new Error('no space')
  }
  change(2)
  await store.flush()
  expect(failures).toHaveLength(1)
  kv.hook = undefined
  change(3)
  await store.flush()
  await store.close()
  expect(await valuesIn(kv)).toEqual([1, 1, 1])
})

describe('a read', () => {
  test('sees a row that is on its way, and one that goes on its way while the disk is asked', async () => {
    const kv = new SimKv()
    const { store, change } = storeOf(kv)
    const [key = new Uint8Array()] = KEYS
    change(1)
    await store.flush()
    const { promise: begun, resolve: begin } = Promise.withResolvers<void>()
    // The read of the disk gives what was there before; the batch with the new row never ends.
    kv.hook = async (call) => {
      if (call === 'batch') return new Promise<void>(() => undefined)
      await begun
    }
    const reading = store.get(key)
    change(2)
    void store.flush()
    expect(store.cached(key)).toEqual(new Uint8Array([2]))
    begin()
    expect(await reading).toEqual(new Uint8Array([2]))
  })

  test('goes to the disk once for all who ask at the same time, and is not kept when the row changes meanwhile', async () => {
    const kv = new SimKv()
    const { store, change } = storeOf(kv)
    const [key = new Uint8Array()] = KEYS
    change(1)
    await store.flush()
    let reads = 0
    const ends: (() => void)[] = []
    kv.hook = (call) => {
      if (call !== 'get') return undefined
      reads += 1
      return new Promise((resolve) => ends.push(resolve))
    }
    const [one, other] = [store.get(key), store.get(key)]
    expect(reads).toBe(1)
    change(2)
    await store.flush()
    const later = store.get(key)
    expect(reads).toBe(2)
    ends[0]?.()
    await Promise.all([one, other])
    expect(store.cached(key)).toBeUndefined()
    ends[1]?.()
    expect(await later).toEqual(new Uint8Array([2]))
    expect(store.cached(key)).toEqual(new Uint8Array([2]))
  })
})

test('a batch that cannot be written is told to the owner', async () => {
  const kv = new SimKv()
  const { store, change, failures } = storeOf(kv)
  kv.hook = () => {
    throw new Error('no')
  }
  change(1)
  await store.flush()
  await settle()
  expect(failures).toHaveLength(1)
})

test('rows that are frozen are those of one moment, whatever is written while they are read', async () => {
  const kv = new SimKv()
  const { store, change } = storeOf(kv)
  change(1)
  await store.flush()
  change(2)
  const frozen = await store.freeze(() => 'as of 2')
  change(3)
  await store.flush()
  const values: number[] = []
  for await (const rows of frozen.rows.scan(new Uint8Array([0]), new Uint8Array([255]))) {
    for (const [, value] of rows) values.push(value[0] ?? 0)
  }
  expect([frozen.captured, values]).toEqual(['as of 2', [2, 2, 2]])
  expect(await valuesIn(kv)).toEqual([3, 3, 3])
  await frozen.rows.close()
  kv.hook = (call) => {
    if (call === 'batch') throw new Error('no space')
  }
  change(4)
  await expect(store.freeze(() => 0)).rejects.toThrow('no space')
})
