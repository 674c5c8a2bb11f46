/** Queries for the messages that a group holds below the minimum of their queue. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { queueToken } from '../../../src/broker/classic/message-token.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { locationsWithHash } from '../../../src/broker/query/index-rows.ts'
import { IndexStore } from '../../../src/broker/query/index-store.ts'
import { MessageIndex } from '../../../src/broker/query/message-index.ts'
import { topicHash, wordHash } from '../../../src/broker/query/message-words.ts'
import { type BrowseStart, Queries } from '../../../src/broker/query/queries.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import { groupRequest, message } from '../../support/simulated/sim-broker.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import { storedFor } from '../../support/stored.ts'
import { QUEUE, RetentionWorld, SEGMENT_BYTES } from '../support/retention-world.ts'

const RETENTION = { hours: 72, bytes: 4 * SEGMENT_BYTES, awayBytes: 0 }
const COUNT = 300
const HELD = [3, 7, 290]
const { signal } = new AbortController()

async function startIndex({ sim, machine: view }: RetentionWorld, kv = new SimKv()) {
  const { reader, scheduler, matcher } = sim.broker
  const index = await MessageIndex.open({
    kv,
    recreate: () => expect.unreachable(),
    view,
    reader,
    scheduler,
    applied: () => view.appliedIndex,
    clock: sim.clock,
    logger: new QuietLogger(),
    runWords: 256,
  })
  const aborter = new AbortController()
  const running = index.run(aborter.signal)
  const stop = (): Promise<void> => {
    aborter.abort()
    return sim.finish(running)
  }
  onTestFinished(stop)
  return { kv, index, stop, queries: new Queries({ view, reader, index, matcher }) }
}

/** Group `g` has consumed all but `HELD`, and retention has emptied the queue. A FIFO group parks the later two. */
async function startHolding(fifo: boolean) {
  const world = await RetentionWorld.start({ retention: RETENTION, fifo, topicType: fifo ? 2 : 1 })
  const { sim } = world
  const indexed = await startIndex(world)
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await world.consume()
  const messages = Array.from({ length: COUNT }, (_, at) => {
    const order = fifo && { messageType: 2, messageGroup: HELD.includes(at) ? 'held' : `lane${at}` }
    return storedFor({ messageId: `id${at}`, keys: ['key'], ...order }, {}, 'x', 1_000 * at)
  })
  const batch = { messages, count: COUNT, bytes: Buffer.concat(messages).length }
  await sim.finish(
    sim.broker.operations.send({ ...message('t', ''), ...batch, messageTypes: new Set([fifo ? 2 : 1]) }),
  )
  const held = []
  for (;;) {
    const received = await sim.finish(sim.receive({ invisibleMs: 3_600_000 }))
    if (received.length === 0) break
    held.push(...received.filter(({ receipt }) => HELD.includes(receipt.offset)))
    await world.ack(received.filter(({ receipt }) => !HELD.includes(receipt.offset)))
  }
  await world.fillTo(7)
  await world.retain()
  await world.retain()
  expect(world.machine.queue(QUEUE)?.minOffset).toBe(COUNT)
  expect(held).toHaveLength(fifo ? 2 : 3)
  return { world, held, ...indexed }
}

/** Every kind of query returns exactly these offsets. */
async function expectFound({ sim }: RetentionWorld, queries: Queries, offsets: number[]): Promise<void> {
  const range = { topic: 't', beginMs: 0, endMs: Infinity }
  const browse = async (start: BrowseStart): Promise<{ offset: number }[]> => {
    const page = await queries.browse({
      ...range,
      queueId: null,
      start,
      filter: ALL_MESSAGES,
      messagesMax: 1,
    })
    return [
      ...page.messages,
      ...(page.next.length > 0 ? await browse({ from: 'places', places: page.next }) : []),
    ]
  }
  const each = async <T>(find: (at: number) => Promise<T>) =>
    (await Promise.all([...HELD, 4, 299].map(find))).flat()
  const searches = {
    key: async () => (await queries.byKey({ ...range, key: 'key', messagesMax: 9 }, signal)).toReversed(),
    id: () => each((at) => queries.byId(`id${at}`, 't', signal)),
    offset: () => each((at) => queries.at('t', 0, at)),
    token: () => each((at) => sim.broker.classic.message(queueToken(QUEUE, at))),
    browse: () => browse({ from: 'offset', offset: 0 }),
    time: () => browse({ from: 'time', timeMs: 0 }),
  }
  for (const [name, search] of Object.entries(searches)) {
    const found = await sim.finish<({ offset: number } | undefined)[]>(search())
    expect(
      found.flatMap((one) => one?.offset ?? []),
      name,
    ).toEqual(offsets)
  }
  expect(await sim.finish(browse({ from: 'time', timeMs: 8_000 }))).toMatchObject([{ offset: 290 }])
}

test.each([
  ['in flight', false],
  ['parked', true],
])(
  'messages that are %s are found after a reclaim, a restart and a rebuild, until they end',
  async (_, fifo) => {
    const { world, held, queries, kv, stop } = await startHolding(fifo)
    await expectFound(world, queries, HELD)
    await stop()
    await expectFound(world, (await startIndex(world, kv)).queries, HELD)
    const rebuilt = await startIndex(world)
    await expectFound(world, rebuilt.queries, HELD)
    await world.ack(held.slice(0, 1))
    await expectFound(world, rebuilt.queries, HELD.slice(1))
  },
)

test('the index drops the words of a gap, and a rebuild and a browse pass it', async () => {
  const world = await RetentionWorld.start({ retention: RETENTION })
  const { sim } = world
  const { kv, stop } = await startIndex(world)
  const send = (start: number, count: number) => {
    const messages = Array.from({ length: count }, (_, at) =>
      storedFor({ messageId: `id${start + at}`, keys: ['key'] }, {}, 'x', 1),
    )
    const batch = { messages, count, bytes: Buffer.concat(messages).length }
    return sim.finish(sim.broker.operations.send({ ...message('t', ''), ...batch }))
  }
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await send(0, 2)
  await sim.finish(sim.admin.createGroup(groupRequest('monitor', 'latest', 0, 9)))
  await world.consume({ group: 'monitor' })
  await send(2, COUNT - 2)
  await world.consume({ group: 'monitor' })
  await world.fillTo(7)
  await world.retain()
  await send(COUNT, 1)
  expect(world.machine.queue(QUEUE)?.gaps).toEqual([{ start: 2, end: COUNT }])
  await stop()
  const range = { topic: 't', beginMs: 0, endMs: Infinity, messagesMax: 9 }
  const found = [0, 1, COUNT].map((offset) => ({ offset }))
  for (const store of [kv, new SimKv()]) {
    const { index, queries } = await startIndex(world, store)
    await world.retain()
    expect(index.behind).toBe(0)
    expect(await sim.finish(queries.byKey({ ...range, key: 'key' }, signal))).toMatchObject(
      found.toReversed(),
    )
    const start = { from: 'offset', offset: 0 } as const
    const page = await sim.finish(queries.browse({ ...range, queueId: null, start, filter: ALL_MESSAGES }))
    expect(page.messages).toMatchObject(found)
  }
  const writes = vi.spyOn(kv, 'batch')
  await world.retain()
  expect(writes).not.toHaveBeenCalled()
  const hash = topicHash(1, wordHash('key'))
  const offsets: number[] = []
  for await (const row of (await IndexStore.open(kv)).store.words(hash))
    offsets.push(...(locationsWithHash(row, hash) ?? []).map(({ offset }) => offset))
  expect(offsets.filter((offset) => offset < COUNT)).toEqual([1, 0])
})

test('the index keeps only the words of held messages, and then stops rewriting', async () => {
  const { world, kv, stop } = await startHolding(false)
  await stop()
  await startIndex(world, kv)
  await world.retain()
  const writes = vi.spyOn(kv, 'batch')
  await world.retain()
  expect(writes).not.toHaveBeenCalled()
  const { store } = await IndexStore.open(kv)
  const hash = topicHash(1, wordHash('key'))
  const offsets: number[] = []
  for await (const row of store.words(hash))
    offsets.push(...(locationsWithHash(row, hash) ?? []).map(({ offset }) => offset))
  expect(offsets.toReversed()).toEqual(HELD)
})
