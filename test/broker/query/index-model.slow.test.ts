/** The stored index against a list of its messages, through rewrites, concurrent lookups and crashes. */
import { describe, expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { wordsKey } from '../../../src/broker/query/index-rows.ts'
import { wordHash } from '../../../src/broker/query/message-words.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import { IndexedQueues } from './indexed-queues.ts'

const RUN_WORDS = 256
const [KEPT, BUSY] = [1, 2]
const KEY = wordHash('shared')

function idOf(queue: number, offset: number): number {
  return wordHash(`${queue}:${offset}`)
}

function hashesOf(queue: number, offset: number): number[] {
  return [KEY, idOf(queue, offset)]
}

function entriesOf({ store }: IndexedQueues): number {
  return [...store.runs.values()].reduce((sum, { profile }) => sum + (profile?.entries ?? 0), 0)
}

async function withKeptMessages(kv: SimKv, runs: number): Promise<IndexedQueues> {
  const index = await IndexedQueues.open(kv, RUN_WORDS)
  for (let run = 0; run < runs; run++) await index.append([KEPT, ...Array<number>(100).fill(BUSY)], hashesOf)
  return index
}

describe('the rewritten index', () => {
  test.each([1, 2, 3])(
    'finds the retained messages in order at every step and after a crash, seed %i',
    async (seed) => {
      const prng = new Prng(seed)
      let kv = new SimKv()
      let index = await IndexedQueues.open(kv, RUN_WORDS)
      const { minOffsets } = index
      const newestFirst: (readonly [queue: number, offset: number])[] = []
      const retained = (): typeof newestFirst =>
        newestFirst.filter(([queue, offset]) => offset >= (minOffsets.get(queue) ?? 0))
      let duringWrites = 0
      for (let step = 0; step < 20; step++) {
        const queues = Array.from({ length: 1 + prng.below(120) }, () =>
          prng.below(20) === 0 ? KEPT : 2 + prng.below(3),
        )
        await index.append(queues, (queue, offset) => {
          newestFirst.unshift([queue, offset])
          return hashesOf(queue, offset)
        })
        kv.settle()
        for (let queue = 2; queue < 5; queue++) {
          const next = index.nextOffsets.get(queue) ?? 0
          if (prng.below(3) === 0)
            minOffsets.set(queue, Math.max(minOffsets.get(queue) ?? 0, next - prng.below(30)))
        }
        for (const [queue, offset] of minOffsets) index.minOffsets.set(queue, offset)
        const lookups = [index.find(KEY)]
        kv.hook = (call) => {
          if (call !== 'batch') return
          duringWrites++
          // One lookup starts before the rows change, and others in the microtasks after it.
          const after = async (ticks: number): Promise<string[]> => {
            for (let tick = 0; tick < ticks; tick++) await Promise.resolve()
            return index.find(KEY)
          }
          lookups.push(after(0), after(2), after(4))
        }
        await index.reclaim()
        kv.hook = undefined
        const expected = retained().map(([queue, offset]) => `${queue}:${offset}`)
        for (const found of await Promise.all(lookups)) expect(found).toEqual(expected)
        if (prng.below(3) === 0) {
          kv.crash(prng)
          kv = kv.durable()
          index = await IndexedQueues.open(kv, RUN_WORDS)
          for (const [queue, offset] of minOffsets) index.minOffsets.set(queue, offset)
        }
        expect(await index.find(KEY)).toEqual(expected)
        for (const [queue, offset] of retained()) expect(index.nextOffsets.get(queue)).toBeGreaterThan(offset)
        const [queue, offset] = retained().at(-1) ?? expect.unreachable()
        expect(await index.find(idOf(queue, offset))).toEqual([`${queue}:${offset}`])
      }
      expect(duringWrites).toBeGreaterThan(5)
    },
  )

  test('has the size of the kept messages, in few runs, however many runs have passed', async () => {
    const index = await withKeptMessages(new SimKv(), 0)
    for (let round = 0; round < 8; round++) {
      for (let run = 0; run < 5; run++) await index.append([KEPT, ...Array<number>(100).fill(BUSY)], hashesOf)
      index.purge(BUSY)
      await index.reclaim()
      await index.reclaim()
    }
    expect(await index.find(KEY)).toHaveLength(40)
    expect(entriesOf(index)).toBeLessThan(2 * 40 + 5)
    expect(index.store.runs.size).toBeLessThan(5)
  })

  test('is neither read nor written again until it has become sparser', async () => {
    const kv = new SimKv()
    const index = await withKeptMessages(kv, 3)
    const calls: string[] = []
    const callsOfPass = async (on: IndexedQueues): Promise<number> => {
      calls.length = 0
      kv.hook = (call) => void calls.push(call)
      await on.reclaim()
      return calls.length
    }
    expect(await callsOfPass(index)).toBe(0)
    index.minOffsets.set(BUSY, 20)
    expect(await callsOfPass(index)).toBe(0)
    index.purge(BUSY)
    expect(await callsOfPass(index)).toBeGreaterThan(0)
    expect(await callsOfPass(index)).toBe(0)
    const restarted = await IndexedQueues.open(kv, RUN_WORDS)
    restarted.minOffsets.set(BUSY, 300)
    expect(await callsOfPass(restarted)).toBe(0)
  })

  test('keeps the progress of messages without words while they are retained', async () => {
    const kv = new SimKv()
    const index = await IndexedQueues.open(kv, RUN_WORDS)
    await index.append([KEPT, BUSY, BUSY], (queue) => (queue === KEPT ? [] : [KEY]))
    index.purge(BUSY)
    await index.reclaim()
    expect((await IndexedQueues.open(kv, RUN_WORDS)).nextOffsets).toEqual(new Map([[KEPT, 1]]))
    index.purge(KEPT)
    await index.reclaim()
    expect(index.store.runs.size).toBe(0)
  })

  test('refuses a row from before a merge', async () => {
    const kv = new SimKv()
    const index = await withKeptMessages(kv, 2)
    const key = wordsKey(KEY >>> 24, 2)
    const value = (await kv.get(key)) ?? expect.unreachable()
    index.purge(BUSY)
    await index.reclaim()
    await kv.batch([{ key, value }])
    await expect(index.find(KEY)).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  })
})
