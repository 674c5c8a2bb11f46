import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { QueueOffset } from '../../../src/base/brand.ts'
import type { KvWrite } from '../../../src/base/ports.ts'
import { Prng } from '../../../src/base/prng.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import type { Pointer, QueueNumber } from '../../../src/broker/machine/commands.ts'
import { MessageReader } from '../../../src/broker/queue/message-reader.ts'
import { rowOf } from '../../../src/broker/query/index-rows.ts'
import { IndexStore } from '../../../src/broker/query/index-store.ts'
import { MessageIndex } from '../../../src/broker/query/message-index.ts'
import { topicHash, wordHash } from '../../../src/broker/query/message-words.ts'
import { WordRun } from '../../../src/broker/query/word-run.ts'
import { LevelKv } from '../../../src/store/level-kv.ts'
import { allRows } from '../../support/simulated/derived-data.ts'
import { message, SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import { storedFor } from '../../support/stored.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'

let sim: SimBroker
let kv: SimKv
let stop: AbortController
let running: Promise<void>
let rebuildCount: number
let reader: TestReader

/** Stands for a log whose tail cache has evicted messages, and for a disk that fails. */
class TestReader extends MessageReader {
  isEvicted = false
  unreadable: QueueNumber | undefined
  /** The positions that were read from disk. */
  readonly reads: number[] = []
  cacheLookups = 0

  override cachedNoCopy(pointer: Pointer): Uint8Array | undefined {
    this.cacheLookups++
    return this.isEvicted ? undefined : super.cachedNoCopy(pointer)
  }

  override async readNoCopy(queue: QueueNumber, offset: QueueOffset, known?: Pointer) {
    if (queue === this.unreadable) throw new Error('disk')
    this.reads.push(known?.position ?? -1)
    return super.readNoCopy(queue, offset, known)
  }
}

beforeEach(async () => {
  sim = await SimBroker.start()
  reader = new TestReader(sim.broker.machine, sim.broker.log)
  kv = new SimKv()
  rebuildCount = 0
  stop = new AbortController()
  running = Promise.resolve()
  await sim.finish(sim.admin.createTopic('orders', 0, 2))
  await sim.finish(sim.admin.createTopic('other', 0, 1))
})

afterEach(async () => {
  stop.abort()
  await running
})

async function open(runWords?: number): Promise<MessageIndex> {
  const { machine } = sim.broker
  const applied = (): typeof machine.appliedIndex => machine.appliedIndex
  return MessageIndex.open({
    scheduler: sim.broker.scheduler,
    kv,
    recreate: async () => {
      rebuildCount++
      kv = new SimKv()
      return kv
    },
    view: machine,
    reader,
    applied,
    clock: sim.clock,
    logger: new QuietLogger(),
    ...(runWords !== undefined && { runWords }),
  })
}

async function started(runWords?: number): Promise<MessageIndex> {
  const index = await open(runWords)
  running = index.run(stop.signal)
  return index
}

async function send(topic: string, messageId: string, keys: readonly string[] = []): Promise<void> {
  const stored = storedFor({ messageId, keys: [...keys] }, {}, messageId)
  const request = { ...message(topic, messageId), messages: [stored], bytes: stored.byteLength }
  await sim.finish(sim.broker.operations.send(request))
}

function queuesOf(topic: string): readonly QueueNumber[] {
  return sim.broker.machine.topic(topic)?.queues ?? []
}

function idOf(topic: string): number {
  return sim.broker.machine.topic(topic)?.id ?? -1
}

/** Keys of all rows that the index has stored. */
async function storedRows(): Promise<number> {
  let count = 0
  for await (const rows of kv.scan(Uint8Array.of(1), Uint8Array.of(4))) count += rows.length
  return count
}

async function caughtUp(index: MessageIndex): Promise<void> {
  const all = [...queuesOf('orders'), ...queuesOf('other')]
  await sim.finish(index.caughtUp(all, new AbortController().signal))
}

function signal(): readonly [Promise<void>, () => void] {
  const { promise: given, resolve } = Promise.withResolvers<void>()
  return [given, resolve]
}

describe('the message index', () => {
  test('finds messages by id in all topics and by each word of their keys in one', async () => {
    const index = await started()
    await send('orders', 'id-1', ['red', 'blue green'])
    await send('other', 'id-2', ['red'])
    await caughtUp(index)
    const [first] = queuesOf('orders')
    const [other] = queuesOf('other')
    expect(await index.find(null, wordHash('id-1'))).toEqual([{ queue: first, offset: 0 }])
    expect(await index.find(null, wordHash('id-2'))).toEqual([{ queue: other, offset: 0 }])
    for (const word of ['red', 'blue', 'green']) {
      expect(await index.find(idOf('orders'), wordHash(word))).toEqual([{ queue: first, offset: 0 }])
    }
    expect(await index.find(idOf('other'), wordHash('red'))).toEqual([{ queue: other, offset: 0 }])
    expect(await index.find(idOf('other'), wordHash('blue'))).toEqual([])
    expect(index.behind).toBe(0)
  })

  test('looks up the bytes of a batch once, and gives each message its own words', async () => {
    const index = await started()
    const keys = [['a b c', 'a'], [], ['c']]
    const messages = keys.map((keys, i) => storedFor({ messageId: `id-${i}`, keys }, {}, 'x'.repeat(i + 1)))
    const batch = { ...message('other', ''), messages, count: 3, bytes: Buffer.concat(messages).length }
    await sim.finish(sim.broker.operations.send(batch))
    await send('other', 'id-3', ['b'])
    await caughtUp(index)
    const offsets = async (topic: number | null, word: string): Promise<number[]> =>
      (await index.find(topic, wordHash(word))).map(({ offset }) => offset)
    for (let i = 0; i < 4; i++) expect(await offsets(null, `id-${i}`)).toEqual([i])
    expect(await offsets(idOf('other'), 'b')).toEqual([3, 0])
    expect(await offsets(idOf('other'), 'c')).toEqual([2, 0])
    expect(reader.cacheLookups).toBe(2)
  })

  test('goes on where it stood, and is made again when its folder was deleted', async () => {
    for (let i = 0; i < 300; i++) await send('orders', `id-${i}`, ['all'])
    const first = await started()
    await caughtUp(first)
    stop.abort()
    await running
    stop = new AbortController()
    const again = await open()
    expect(again.behind).toBe(0)
    kv = new SimKv()
    const anew = await open()
    expect(anew.behind).toBe(300)
    running = anew.run(stop.signal)
    await caughtUp(anew)
    expect(await anew.find(idOf('orders'), wordHash('all'))).toHaveLength(300)
  })

  test('finds words that wait to be stored, and those that are stored, the newest first', async () => {
    const index = await started(40)
    for (let i = 0; i < 50; i++) await send('orders', `id-${i}`, ['all'])
    await caughtUp(index)
    expect(await storedRows()).toBeGreaterThan(0)
    const found = await index.find(idOf('orders'), wordHash('all'))
    const offsets = found.map(({ queue, offset }) => `${queue}:${offset}`)
    expect(new Set(offsets).size).toBe(50)
    const [first] = queuesOf('orders')
    const ofFirst = found.filter(({ queue }) => queue === first).map(({ offset }) => Number(offset))
    expect(ofFirst.slice(0, 3)).toEqual([24, 23, 22])
    for (const id of [0, 25, 49]) expect(await index.find(null, wordHash(`id-${id}`))).toHaveLength(1)
  })

  test('finds a message once while its words are being stored', async () => {
    const index = await started(40)
    const [begun, begin] = signal()
    const [released, release] = signal()
    kv.hook = async (call) => {
      if (call !== 'batch') return
      begin()
      await released
    }
    for (let i = 0; i < 30; i++) await send('other', `id-${i}`, ['all'])
    await sim.finish(begun)
    const looking = index.find(idOf('other'), wordHash('all'))
    release()
    const found = await looking
    expect(new Set(found.map(({ offset }) => offset)).size).toBe(found.length)
    expect(found.length).toBeGreaterThan(0)
    kv.hook = undefined
  })

  test('finds the messages of a run whose write has not ended', async () => {
    const index = await started(40)
    const [begun, begin] = signal()
    const [released, release] = signal()
    kv.hook = async (call) => {
      if (call !== 'batch') return
      begin()
      await released
    }
    for (let i = 0; i < 30; i++) await send('other', `id-${i}`, ['all'])
    await caughtUp(index)
    await sim.finish(begun)
    const found = await index.find(idOf('other'), wordHash('all')).finally(release)
    expect(found).toHaveLength(30)
  })

  test('reads messages again whose words were lost in a crash', async () => {
    const crashed = await started(40)
    for (let i = 0; i < 50; i++) await send('other', `id-${i}`, ['all'])
    await caughtUp(crashed)
    const again = await open(40)
    expect(again.behind).toBeGreaterThan(0)
    expect(again.behind).toBeLessThan(50)
    const running = again.run(stop.signal)
    await caughtUp(again)
    expect(await again.find(idOf('other'), wordHash('all'))).toHaveLength(50)
    stop.abort()
    await running
  })

  test('forgets what retention took away and topics that were deleted', async () => {
    const index = await started(40)
    for (let i = 0; i < 300; i++) await send('other', `id-${i}`, ['all'])
    await send('orders', 'kept', ['all'])
    await caughtUp(index)
    const before = await storedRows()
    const [queue] = queuesOf('other')
    if (queue === undefined) throw new Error('the topic has a queue')
    const queues = [{ queue, minOffset: 280 as QueueOffset }]
    await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'trim', queues })))
    const left = await index.find(idOf('other'), wordHash('all'))
    expect(left.map(({ offset }) => Number(offset)).sort((a, b) => a - b)).toEqual(
      Array.from({ length: 20 }, (_, i) => 280 + i),
    )
    await sim.run(2_000)
    expect(await storedRows()).toBeLessThan(before / 4)
    const other = idOf('other')
    await sim.finish(sim.admin.deleteTopic('other'))
    expect(await index.find(other, wordHash('all'))).toEqual([])
    expect(await index.find(null, wordHash('id-299'))).toEqual([])
    expect(await index.find(null, wordHash('kept'))).toHaveLength(1)
    await sim.run(2_000)
    stop.abort()
    await running
    expect(await index.find(null, wordHash('kept'))).toHaveLength(1)
  })

  test('keeps the runs of queues that a replay has not created yet', async () => {
    const run = new WordRun(1)
    run.add([1], 99, 0)
    await (await IndexStore.open(kv)).store.append(run, 1_024)
    const before = await storedRows()
    await started()
    await sim.run(3_000)
    expect(await storedRows()).toBe(before)
  })

  test('indexes a burst as it is applied, while no time passes for its background work', async () => {
    const index = await started()
    await sim.run(100)
    const messages = Array.from({ length: 1_000 }, (_, i) =>
      storedFor({ messageId: `id-${i}`, keys: [`key-${i}`] }, {}, 'x'.repeat(300)),
    )
    const bytes = messages.reduce((sum, stored) => sum + stored.byteLength, 0)
    await sim.finish(
      sim.broker.operations.send({ ...message('orders', 'burst'), messages, count: 1_000, bytes }),
    )
    expect(sim.broker.machine.queue(queuesOf('orders')[0] ?? 0)?.nextOffset).toBe(500)
    expect(index.behind).toBe(0)
    await send('orders', 'last', ['key-last'])
    await index.caughtUp(queuesOf('orders'), AbortSignal.abort())
    for (const key of ['key-0', 'key-999', 'key-last']) {
      expect(await index.find(idOf('orders'), wordHash(key))).toHaveLength(1)
    }
  })

  test('reads evicted messages in log order, and skips none for a later one that is in memory', async () => {
    const index = await started()
    await sim.run(100)
    for (let i = 0; i < 8; i++) await send('orders', `id-${i}`, ['all'])
    reader.isEvicted = true
    const waiting = index.caughtUp(queuesOf('orders'), new AbortController().signal)
    await sim.finish(waiting)
    const sorted = reader.reads.toSorted((a, b) => a - b)
    expect(reader.reads).toEqual([0, 2, 4, 6, 1, 3, 5, 7].map((at) => sorted[at]))

    reader.unreadable = queuesOf('other')[0]
    await send('other', 'evicted', ['all'])
    await sim.run(2_000)
    reader.isEvicted = false
    await send('other', 'cached', ['all'])
    await caughtUp(index)
    expect(await index.find(idOf('other'), wordHash('all'))).toMatchObject([{ offset: 1 }, { offset: 0 }])
  })

  test('indexes the other queues while one cannot be read, and reports that one', async () => {
    await send('other', 'unreadable', ['all'])
    for (let i = 0; i < 10; i++) await send('orders', `id-${i}`, ['all'])
    reader.isEvicted = true
    reader.unreadable = queuesOf('other')[0]
    const index = await started()
    await sim.run(8_000)
    expect([index.behind, index.health.problem?.text]).toEqual([1, expect.stringContaining('disk')])
    reader.unreadable = undefined
    await sim.run(4_000)
    expect([index.behind, index.health.problem]).toEqual([0, undefined])
  })

  test.each([1, 2, 3])('finds exactly the retained messages through random faults, seed %i', async (seed) => {
    const prng = new Prng(seed)
    let index = await started(8)
    const crash = async (): Promise<void> => {
      const rows = await allRows(kv)
      stop.abort()
      await sim.finish(running)
      kv = new SimKv()
      await kv.batch(rows.map(([key, value]) => ({ key, value })))
      stop = new AbortController()
      index = await started(8)
    }
    const retained = (topic: string): string[] =>
      queuesOf(topic).flatMap((queue) => {
        const { minOffset = 0, nextOffset = 0 } = sim.broker.machine.queue(queue) ?? {}
        return Array.from({ length: nextOffset - minOffset }, (_, n) => `${queue}:${minOffset + n}`)
      })
    for (let step = 0; step < 300; step++) {
      const topic = prng.below(2) === 0 ? 'orders' : 'other'
      const queue = queuesOf(topic)[prng.below(queuesOf(topic).length)] ?? 0
      const action = prng.below(20)
      if (action === 0) await crash()
      else if (action === 1) reader.isEvicted = !reader.isEvicted
      else if (action === 2) reader.unreadable = queue
      else if (action === 3) await sim.run(prng.below(2_000))
      else if (action === 4) {
        const { minOffset = 0, nextOffset = 0 } = sim.broker.machine.queue(queue) ?? {}
        const queues = [
          { queue, minOffset: (minOffset + prng.below(nextOffset - minOffset + 1)) as QueueOffset },
        ]
        await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'trim', queues })))
      } else if (action === 5) {
        reader.unreadable = undefined
        await caughtUp(index)
        const found = await index.find(idOf(topic), wordHash('all'))
        expect(found.map((at) => `${at.queue}:${at.offset}`).sort()).toEqual(retained(topic).sort())
      } else await send(topic, `id-${step}`, ['all'])
    }
  })

  test('continues the index of version 0.2', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'dledger-index-'))
    cpSync(new URL('../../formats/index-1', import.meta.url), folder, { recursive: true })
    const released = await LevelKv.open(folder)
    await kv.batch((await allRows(released)).map(([key, value]) => ({ key, value })))
    await released.close()
    rmSync(folder, { recursive: true })
    for (let i = 0; i < 34; i++) await send('orders', `id-${i}`, ['all', `größe-${i}`])
    const index = await open()
    expect(index.behind).toBe(4)
    running = index.run(stop.signal)
    await caughtUp(index)
    stop.abort()
    await running
    const again = await open()
    expect(again.behind).toBe(0)
    expect(await again.find(idOf('orders'), wordHash('all'))).toHaveLength(34)
    expect(await again.find(idOf('orders'), wordHash('größe-3'))).toEqual([{ queue: 2, offset: 1 }])
    expect(await again.find(null, wordHash('id-33'))).toEqual([{ queue: 2, offset: 16 }])
  })

  test('says that it is behind when the time of who waits is over', async () => {
    const index = await open()
    await send('orders', 'id-1')
    const gone = new AbortController()
    const waiting = index.caughtUp(queuesOf('orders'), gone.signal)
    gone.abort()
    await expect(sim.finish(waiting)).rejects.toMatchObject({ code: 'BUSY' })
  })

  test('refuses rows of another version, so that it is made anew', async () => {
    await kv.batch([{ key: Uint8Array.of(2, 0, 0, 0, 1), value: Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0, 1) }])
    await expect(open()).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  })

  test('goes on after its tables failed once', async () => {
    let failures = 1
    kv.hook = (call) => {
      if (call === 'batch' && failures-- > 0) throw new Error('disk')
    }
    const index = await started(40)
    for (let i = 0; i < 50; i++) await send('other', `id-${i}`, ['all'])
    await caughtUp(index)
    expect(failures).toBeLessThan(0)
    expect(await index.find(idOf('other'), wordHash('all'))).toHaveLength(50)
  })
})

describe('a damaged message index', () => {
  const flipLast = (bytes: Uint8Array, back: number): Uint8Array =>
    bytes.map((byte, at) => (at === bytes.byteLength - back ? byte ^ 0x40 : byte))
  const FAULTS: [string, (key: Uint8Array, value: Uint8Array) => KvWrite[]][] = [
    ['a changed value', (key, value) => [{ key, value: flipLast(value, 5) }]],
    [
      'a changed key',
      (key, value) => [
        { key, value: null },
        { key: flipLast(key, 1), value },
      ],
    ],
    ['a missing row', (key) => [{ key, value: null }]],
  ]

  async function indexed(count: number): Promise<MessageIndex> {
    const index = await started(40)
    for (let i = 0; i < count; i++) await send('other', `id-${i}`, ['all'])
    await caughtUp(index)
    return index
  }

  async function wordRows(): ReturnType<typeof allRows> {
    const row = rowOf(topicHash(idOf('other'), wordHash('all')))
    return (await allRows(kv)).filter(([key]) => key[0] === 1 && key[1] === row)
  }

  test.each(FAULTS)('is rebuilt when a lookup meets %s, and never answers in part', async (_, fault) => {
    const index = await indexed(70)
    for (const which of [0, 1, -1]) {
      const [key, value] = (await wordRows()).at(which) ?? expect.unreachable()
      await kv.batch(fault(key, value))
      await expect(index.find(idOf('other'), wordHash('all'))).rejects.toMatchObject({ code: 'BUSY' })
      await caughtUp(index)
      expect(await index.find(idOf('other'), wordHash('all'))).toHaveLength(70)
    }
    expect(rebuildCount).toBe(3)
  })

  test.each(FAULTS)('does not open with %s among runs and summary', async (_, fault) => {
    await indexed(50)
    stop.abort()
    await running
    kv.settle()
    const intact = kv
    const rows = (await allRows(intact)).filter(([key]) => key[0] === 3 || key[0] === 4)
    expect(new Set(rows.map(([key]) => key[0]))).toEqual(new Set([3, 4]))
    for (const [key, value] of rows) {
      kv = intact.durable()
      await kv.batch(fault(key, value))
      await expect(open()).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
    }
  })

  test('does not open with a stale summary', async () => {
    const index = await indexed(30)
    const [key, value] = (await allRows(kv)).find(([one]) => one[0] === 4) ?? expect.unreachable()
    for (let i = 0; i < 30; i++) await send('other', `more-${i}`, ['all'])
    await caughtUp(index)
    await kv.batch([{ key, value }])
    await expect(open()).rejects.toMatchObject({ code: 'DATA_DAMAGED' })
  })

  test('is rebuilt ever more rarely while the damage recurs, and status says so', async () => {
    const index = await indexed(30)
    for (let round = 0; round < 120; round++) {
      await kv.batch((await wordRows()).map(([key]) => ({ key, value: null })))
      await index.find(idOf('other'), wordHash('all')).catch(() => undefined)
      await sim.run(1_000, 250)
    }
    expect(rebuildCount).toBeGreaterThan(3)
    expect(rebuildCount).toBeLessThan(9)
    expect(index.health.problem?.text).toContain('The message index is damaged')
  })
})
