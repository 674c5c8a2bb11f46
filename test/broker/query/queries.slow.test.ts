import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { LogPosition } from '../../../src/base/brand.ts'
import { MessageReader } from '../../../src/broker/queue/message-reader.ts'
import { MessageIndex } from '../../../src/broker/query/message-index.ts'
import type { MessageMatch } from '../../../src/broker/query/message-location.ts'
import { type BrowseQuery, type KeyQuery, Queries } from '../../../src/broker/query/queries.ts'
import { deliveryStatesOf, traceLog } from '../../../src/broker/query/trace.ts'
import { sqlFilterOf } from '../../../src/broker/filter/sql/sql-filter.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { durationOf } from '../../../src/rpc/durations.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'
import { delayed, message, requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimKv } from '../../support/simulated/sim-kv.ts'
import { storedFor } from '../../support/stored.ts'

const FOREVER = new AbortController().signal
/** When the messages are stored, plus their number. */
const STORED_MS = 1_790_000_000_000
let sim: SimBroker
let queries: Queries
let stop: AbortController
let running: Promise<void>

beforeEach(async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('orders', 0, 2))
  const { machine: view, log } = sim.broker
  const reader = new MessageReader(view, log)
  const applied = (): typeof view.appliedIndex => view.appliedIndex
  const shared = { view, reader, applied, clock: sim.clock, logger: new QuietLogger() }
  const index = await MessageIndex.open({
    scheduler: sim.broker.scheduler,
    ...shared,
    kv: new SimKv(),
    recreate: async () => new SimKv(),
    runWords: 64,
  })
  stop = new AbortController()
  running = index.run(stop.signal)
  queries = new Queries({ view, reader, index, matcher: sim.broker.matcher })
})

afterEach(async () => {
  stop.abort()
  await sim.run(300)
  await running
})

/** Message n has id `id-n`, key `k(n mod 3)`, property n, and is stored n milliseconds after the first. */
async function send(count: number): Promise<void> {
  for (let n = 0; n < count; n++) {
    const system = { messageId: `id-${n}`, keys: [`k${n % 3}`] }
    const stored = storedFor(system, { n: String(n) }, `body ${n}`)
    new DataView(stored.buffer, stored.byteOffset).setBigUint64(40, BigInt(STORED_MS + n))
    const request = { ...message('orders', `${n}`), messages: [stored], bytes: stored.byteLength }
    await sim.finish(sim.broker.operations.send(request))
  }
}

function numbersOf(found: readonly MessageMatch[]): number[] {
  return found.map(({ storedAtMs }) => storedAtMs - STORED_MS)
}

function browsing(changes: Partial<BrowseQuery> = {}): BrowseQuery {
  return {
    topic: 'orders',
    queueId: null,
    start: { from: 'offset', offset: 0 },
    endMs: Number.POSITIVE_INFINITY,
    filter: ALL_MESSAGES,
    messagesMax: 64,
    ...changes,
  }
}

describe('messages are found', () => {
  test('by id, in one topic or in all', async () => {
    await send(5)
    const found = await sim.finish(queries.byId('id-3', null, FOREVER))
    expect(found).toMatchObject([{ topic: 'orders', queueId: 1, offset: 1 }])
    expect(await sim.finish(queries.byId('id-3', 'orders', FOREVER))).toHaveLength(1)
    expect(await sim.finish(queries.byId('id-9', null, FOREVER))).toEqual([])
    await expect(sim.finish(queries.byId('id-3', 'nothing', FOREVER))).rejects.toMatchObject({
      code: 'TOPIC_NOT_FOUND',
    })
  })

  test('by each of many keys', async () => {
    const stored = storedFor({ keys: Array.from({ length: 50 }, (_, n) => `k${n}`) })
    const request = { ...message('orders', '0'), messages: [stored], bytes: stored.byteLength }
    await sim.finish(sim.broker.operations.send(request))
    const query = { topic: 'orders', key: 'k49', beginMs: 0, endMs: Number.POSITIVE_INFINITY, messagesMax: 1 }
    expect(await sim.finish(queries.byKey(query, FOREVER))).toHaveLength(1)
  })

  test('by key, the newest first, between two times', async () => {
    await send(12)
    const query = { topic: 'orders', key: 'k1', beginMs: 0, endMs: Number.POSITIVE_INFINITY, messagesMax: 64 }
    expect(numbersOf(await sim.finish(queries.byKey(query, FOREVER)))).toEqual([10, 7, 4, 1])
    const some = { ...query, beginMs: STORED_MS + 4, endMs: STORED_MS + 7, messagesMax: 1 }
    expect(numbersOf(await sim.finish(queries.byKey(some, FOREVER)))).toEqual([7])
    expect(await sim.finish(queries.byKey({ ...query, key: 'k' }, FOREVER))).toEqual([])
  })

  test('without their bytes, which are read one after the other', async () => {
    await send(4)
    const query = { topic: 'orders', key: 'k0', beginMs: 0, endMs: Number.POSITIVE_INFINITY, messagesMax: 64 }
    const byKey = await sim.finish(queries.byKey(query, FOREVER))
    const found = [...byKey, ...(await sim.finish(queries.byId('id-1', null, FOREVER)))]
    expect(found.map((one) => 'stored' in one)).toEqual([false, false, false])
    const ends: string[] = []
    for await (const { stored } of queries.messages(found))
      ends.push(Buffer.from(stored).toString().slice(-1))
    expect(ends).toEqual(['3', '0', '1'])
  })

  test('by key between two times, however many have the key since, also one that came late', async () => {
    const sendAt = (ms: number, system = {}) => {
      const stored = storedFor({ messageId: `id-${ms}`, keys: ['hot'], ...system })
      new DataView(stored.buffer, stored.byteOffset).setBigUint64(40, BigInt(ms))
      const request = { ...message('orders', ''), messages: [stored], bytes: stored.byteLength }
      return sim.broker.operations.send(request)
    }
    const first = sim.broker.now()
    const deliveryTimestamp = durationOf(first + 50_000)
    await sim.finish(sendAt(first - 1, { messageType: 3, deliveryTimestamp }))
    for (let n = 0; n < 20_000; n += 1_000) {
      await sim.finish(Promise.all(Array.from({ length: 1_000 }, (_, i) => sendAt(first + n + i))))
    }
    await sim.run(60_000, 100)
    await sim.finish(Promise.all(Array.from({ length: 100 }, (_, i) => sendAt(first + 60_000 + i))))
    const times = async (query: KeyQuery) =>
      (await sim.finish(queries.byKey(query, FOREVER))).map(({ storedAtMs }) => storedAtMs - first)
    const query = { topic: 'orders', key: 'hot', beginMs: 0, endMs: first + 2, messagesMax: 64 }
    expect(await times(query)).toEqual([2, 1, 0, -1])
    const newest = { ...query, endMs: Number.POSITIVE_INFINITY, messagesMax: 2 }
    expect(await times(newest)).toEqual([60_099, 60_098])
    await expect(sim.finish(queries.byKey(query, AbortSignal.abort()))).rejects.toMatchObject({
      code: 'BUSY',
    })
  })

  test('by place, if there is one', async () => {
    await send(4)
    expect(await queries.at('orders', 1, 1)).toMatchObject({ storedAtMs: STORED_MS + 3 })
    for (const [queueId, offset] of [
      [1, 2],
      [2, 0],
      [0, -1],
      [0, 0.5],
    ] as const) {
      expect(await queries.at('orders', queueId, offset)).toBeUndefined()
    }
  })

  test('one after the other over all queues, with a filter, and on from where an answer ended', async () => {
    await send(40)
    const all = await queries.browse(browsing())
    expect(numbersOf(all.messages)).toEqual(Array.from({ length: 40 }, (_, n) => n))
    expect(all.next).toEqual([])
    const filter = sqlFilterOf('n >= 10 AND n < 30')
    const first = await queries.browse(browsing({ filter, messagesMax: 15 }))
    expect(numbersOf(first.messages)).toEqual(Array.from({ length: 15 }, (_, n) => 10 + n))
    const rest = await queries.browse(browsing({ filter, start: { from: 'places', places: first.next } }))
    expect(numbersOf(rest.messages)).toEqual([25, 26, 27, 28, 29])
    expect(rest.next).toEqual([])
  })

  test('from a time or an offset on, in one queue, until a time', async () => {
    await send(20)
    const start = { from: 'time', timeMs: STORED_MS + 7 } as const
    const timed = await queries.browse(browsing({ start, endMs: STORED_MS + 11 }))
    expect(numbersOf(timed.messages)).toEqual([7, 8, 9, 10, 11])
    const placed = await queries.browse(browsing({ queueId: 1, start: { from: 'offset', offset: 8 } }))
    expect(numbersOf(placed.messages)).toEqual([17, 19])
    await expect(queries.browse(browsing({ queueId: 2 }))).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  })
})

test('messages that came late are found by when they came, at both ends of a time', async () => {
  await sim.finish(sim.admin.createTopic('later', 3, 1))
  const { machine, operations } = sim.broker
  const start = Math.ceil(machine.now / 1_000) * 1_000
  for (const [body, seconds] of [
    ['c', 30],
    ['b', 20],
    ['a', 10],
  ] as const) {
    await sim.finish(operations.send(delayed('later', body, start + 1_000 * seconds)))
  }
  await sim.run(40_000, 100)
  const during = async (from: number, to: number): Promise<string[]> => {
    const times = { start: { from: 'time', timeMs: start + from } as const, endMs: start + to }
    const { messages } = await queries.browse(browsing({ topic: 'later', ...times }))
    return messages.map(({ stored }) => Buffer.from(stored).toString().slice(-1))
  }
  expect(await during(0, 40_000)).toEqual(['a', 'b', 'c'])
  expect(await during(5_000, 25_000)).toEqual(['a', 'b'])
  expect(await during(15_000, 25_000)).toEqual(['b'])
  expect(await during(25_000, 40_000)).toEqual(['c'])
})

test('messages that came late to several queues stand in the order in which they came', async () => {
  await sim.finish(sim.admin.createTopic('later', 3, 2))
  const { machine, operations } = sim.broker
  const start = Math.ceil(machine.now / 1_000) * 1_000
  for (const body of ['4', '3', '2', '1']) {
    await sim.finish(operations.send(delayed('later', body, start + 5_000 * Number(body))))
  }
  await sim.run(25_000, 100)
  const { messages } = await queries.browse(browsing({ topic: 'later' }))
  expect(messages.map(({ stored }) => Buffer.from(stored).toString().slice(-1))).toEqual(['1', '2', '3', '4'])
  expect(messages.map(({ queueId }) => queueId)).toEqual([0, 1, 0, 1])
})

describe('a trace', () => {
  const bodies = (position: LogPosition): AsyncIterable<Uint8Array> =>
    sim.broker.log.retained.bodiesFrom(position)

  async function traced(queueId: number, offset: number): Promise<readonly string[]> {
    const queue = sim.broker.machine.topic('orders')?.queues[queueId] ?? -1
    const trace = await traceLog(
      bodies,
      0 as LogPosition,
      [{ queue, offset: offset as never }],
      () => false,
      FOREVER,
    )
    expect(trace.complete).toBe(true)
    return trace.events.map(({ type, attempt }) => `${type} ${attempt}`)
  }

  function stands(queueId: number, offset: number): readonly string[] {
    const queue = sim.broker.machine.topic('orders')?.queues[queueId] ?? -1
    return deliveryStatesOf(sim.broker.machine, queue, offset as never).map(
      ({ group, state, attempt }) => `${group} ${state} ${attempt}`,
    )
  }

  test('tells who has a message, who had it and who did not', async () => {
    await send(4)
    expect(stands(0, 0)).toEqual([])
    const [held] = await sim.finish(sim.receive({ topic: 'orders', messagesMax: 1 }))
    const at = [held?.queueId ?? -1, held?.offset ?? -1] as const
    expect(stands(...at)).toEqual(['g inFlight 1'])
    expect(await traced(...at)).toEqual(['delivered 1'])
    expect(stands(at[0], 1)).toEqual(['g waiting 0'])
    await sim.run(10_100)
    expect(stands(...at)).toEqual(['g visible 1'])
    const again = await sim.finish(sim.receive({ topic: 'orders', clientId: 'other' }))
    const late = held === undefined ? [] : [held.receipt]
    await sim.finish(
      sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts: late }),
    )
    expect(await traced(...at)).toEqual(['delivered 1', 'delivered 2'])
    const receipts = again.map(({ receipt }) => receipt)
    await sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'other', receipts }))
    expect(stands(...at)).toEqual(['g done 0'])
    expect(await traced(...at)).toEqual(['delivered 1', 'delivered 2', 'acked 2'])
  })

  test('tells of changes and of deliveries that came back', async () => {
    await send(1)
    const [held] = await sim.finish(sim.receive({ topic: 'orders' }))
    if (held === undefined) throw new Error('there is a message')
    const change = {
      requestKey: requestKey(),
      clientId: 'client',
      receipt: held.receipt,
      invisibleMs: 30_000,
    }
    const { receipt } = await sim.finish(sim.broker.operations.changeInvisible(change))
    await sim.finish(sim.broker.operations.release([held.receipt]))
    await sim.finish(sim.broker.operations.release([receipt]))
    await sim.finish(sim.receive({ topic: 'orders' }))
    const got = ['delivered 1', 'changed 1', 'released 1', 'delivered 1']
    expect(await traced(held.queueId, held.offset)).toEqual(got)
  })
})
