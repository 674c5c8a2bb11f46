import { cpSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { queueOffset } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { MIB } from '../../../src/base/units.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import { MessageIndex } from '../../../src/broker/query/message-index.ts'
import { wordHash } from '../../../src/broker/query/message-words.ts'
import { LevelKv } from '../../../src/store/level-kv.ts'
import { allRows } from '../../support/simulated/derived-data.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import { message, SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import { storedFor } from '../../support/stored.ts'
import { IndexedQueues } from './indexed-queues.ts'

describe('the index of a member', () => {
  let sim: SimBroker
  let kv: SimKv
  let index: MessageIndex
  let running: Promise<void>
  let stop: AbortController

  beforeEach(async () => {
    sim = await SimBroker.start()
    kv = new SimKv()
    stop = new AbortController()
    for (const topic of ['clicks', 'audit']) await sim.finish(sim.admin.createTopic(topic, 0, 1))
    const { machine, scheduler, reader } = sim.broker
    index = await MessageIndex.open({
      kv,
      recreate: () => expect.unreachable(),
      view: machine,
      reader,
      scheduler,
      applied: () => machine.appliedIndex,
      isDiskScarce: () => false,
      clock: sim.clock,
      logger: new QuietLogger(),
      runWords: 1_024,
    })
    running = index.run(stop.signal)
  })

  afterEach(async () => {
    stop.abort()
    await sim.finish(running)
  })

  async function send(topic: string, ids: readonly string[], keys: readonly string[]): Promise<void> {
    const messages = ids.map((messageId) => storedFor({ messageId, keys: [...keys] }, {}, 'x'))
    const bytes = Buffer.concat(messages).length
    await sim.finish(
      sim.broker.operations.send({ ...message(topic, ''), messages, count: ids.length, bytes }),
    )
    await sim.finish(index.caughtUp(sim.broker.machine.topic(topic)?.queues ?? [], stop.signal))
  }

  async function storedBytes(): Promise<number> {
    return (await allRows(kv)).reduce((sum, [key, value]) => sum + key.length + value.length, 0)
  }

  test('shrinks to the kept messages when the messages around them are deleted', async () => {
    const { machine, log } = sim.broker
    const keys = Array.from({ length: 32 }, (_, n) => `key-${n}`)
    for (let round = 0; round < 20; round++) {
      await send('audit', [`audit-${round}`], ['login'])
      const ids = Array.from({ length: 30 }, (_, n) => `click-${round}-${n}`)
      await send('clicks', ids, keys)
    }
    const logins = (): ReturnType<MessageIndex['find']> =>
      sim.finish(index.find(machine.topic('audit')?.id ?? -1, wordHash('login')))
    const before = await logins()
    expect(before).toHaveLength(20)
    expect(await storedBytes()).toBeGreaterThan(300_000)
    const queues = [{ queue: machine.topic('clicks')?.queues[0] ?? 0, minOffset: queueOffset(600) }]
    await sim.finish(log.propose(encodeCommand({ type: 'trim', queues })))
    await sim.run(10_000, 100)
    expect(await storedBytes()).toBeLessThan(15_000)
    expect(await logins()).toEqual(before)
    for (const { offset } of before)
      expect(await sim.finish(index.find(null, wordHash(`audit-${offset}`)))).toMatchObject([{ offset }])
    expect(index.health.failuresTotal).toBe(0)
  })
})

test('a run has the same profile after a restart', async () => {
  const kv = new SimKv()
  const index = await IndexedQueues.open(kv, 64)
  await index.append([1, 2, 1], () => [7])
  const profiles = ({ store }: IndexedQueues) => [...store.runs.values()].map(({ profile }) => profile)
  expect(profiles(index)).toMatchObject([{ entries: 5 }])
  expect(profiles(await IndexedQueues.open(kv, 64))).toEqual(profiles(index))
})

describe('the files of the index', () => {
  const [KEPT, BUSY] = [1, 2]
  let folder: string
  let kv: LevelKv

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'dledger-index-'))
  })

  afterEach(async () => {
    await kv.close()
    rmSync(folder, { recursive: true })
  })

  async function open(runWords: number): Promise<IndexedQueues> {
    kv = await LevelKv.open(folder)
    return IndexedQueues.open(kv, runWords)
  }

  function openFixture(name: string): Promise<IndexedQueues> {
    cpSync(new URL(`../../formats/${name}`, import.meta.url), folder, { recursive: true })
    return open(64)
  }

  function fileBytes(): number {
    const sizes = readdirSync(folder).map(
      (name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size,
    )
    return sizes.reduce<number>((sum, size) => sum + (size ?? 0), 0)
  }

  /** Eight full runs with one kept message each. The other messages are deleted. */
  async function sparse(): Promise<IndexedQueues> {
    const prng = new Prng(1)
    const index = await open(65_536)
    for (let run = 0; run < 8; run++) {
      await index.append([KEPT, ...Array<number>(1_900).fill(BUSY)], (queue) =>
        queue === KEPT ? [7] : Array.from({ length: 33 }, () => prng.below(2 ** 32)),
      )
    }
    index.purge(BUSY)
    expect(fileBytes()).toBeGreaterThan(4 * MIB)
    return index
  }

  test('shrink in one pass on a nearly full disk, and are left alone on a full one', async () => {
    const index = await sparse()
    index.freeBytes = 0
    await index.reclaim()
    expect(index.store.garbageBytes).toBe(0)
    index.freeBytes = MIB
    const reads = [vi.spyOn(kv, 'get'), vi.spyOn(kv, 'getMany')]
    await index.reclaim()
    // A busy member completes few reads in a turn, and would fall behind with one for each row.
    expect(reads.flatMap(({ mock }): unknown[] => mock.calls).length).toBeLessThan(16)
    expect(fileBytes()).toBeLessThan(MIB / 8)
    expect(await index.find(7)).toHaveLength(8)
  })

  test('lose a small share of deleted messages only in a thorough pass', async () => {
    const index = await sparse()
    index.minOffsets.set(BUSY, 300)
    await index.reclaim()
    expect(index.store.garbageBytes).toBe(0)
    index.minOffsets.set(BUSY, 2_500)
    await index.reclaim()
    const entries = (): number[] => [...index.store.runs.values()].map(({ profile }) => profile?.entries ?? 0)
    expect(entries()[1]).toBeGreaterThan(60_000)
    expect(index.store.garbageBytes).toBeGreaterThan(0)
    await index.reclaim(true)
    expect(entries()[1]).toBeLessThan(45_000)
    expect(index.store.garbageBytes).toBe(0)
  })

  test('shrink after a restart between the rewrite and the compaction', async () => {
    const index = await sparse()
    kv.compact = () => Promise.reject(new Error('killed'))
    await expect(index.reclaim()).rejects.toThrow('killed')
    await kv.close()
    const restarted = await open(65_536)
    expect(fileBytes()).toBeGreaterThan(2 * MIB)
    await restarted.reclaim()
    expect(fileBytes()).toBeLessThan(MIB / 8)
    expect(await restarted.find(7)).toHaveLength(8)
  })

  test('of version 0.2 keep their runs until these are sparse', async () => {
    const index = await openFixture('index-1')
    const before = await allRows(kv)
    await index.reclaim()
    expect((await allRows(kv)).filter(([key]) => key[0] !== 5)).toEqual(before)
    const found = await index.find(wordHash('id-3'))
    expect(found).toEqual(['2:1'])
    index.purge(1)
    index.minOffsets.set(2, 14)
    await index.reclaim()
    expect([...index.store.runs.values()]).toMatchObject([{ profile: { generation: 1, entries: 4 } }])
    expect(await index.find(wordHash('id-29'))).toEqual(['2:14'])
  })

  test('of version 1.0 open with their rewritten run, profiles and garbage', async () => {
    const index = await openFixture('index-2')
    expect([...index.store.runs]).toMatchObject([
      [2, { profile: { generation: 1, entries: 3, samples: [KEPT, 1, KEPT, 0, KEPT, 1] } }],
      [3, { profile: { generation: 0, entries: 43 } }],
    ])
    expect(index.store.garbageBytes).toBe(10_932)
    expect(await index.find(7)).toEqual(['1:2', '1:1', '1:0'])
  })
})
