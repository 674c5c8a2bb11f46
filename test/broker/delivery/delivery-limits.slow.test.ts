/** The delivery rate and the in-flight limit of a group, as the consumers of a simulated broker see them. */
import { setMaxListeners } from 'node:events'
import { afterEach, expect, test } from 'vitest'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { GroupRequest } from '../../../src/broker/catalog/catalog-admin.ts'
import { ALL_MESSAGES, TagFilter } from '../../../src/broker/filter/tag-filter.ts'
import type { ReceivedMessage, ReceiveRequest } from '../../../src/broker/leader-port.ts'
import { loadMachine } from '../../../src/broker/load-machine.ts'
import { groupRequest, message, requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld, settleOf, SIGNAL, takeOf } from '../support/amqp-world.ts'

const GROUP = groupRequest('g', 'earliest', 0, 16)
let sim: SimBroker
let stop: AbortController

afterEach(() => {
  stop.abort()
  expect(sim.broker.machine.faults()).toEqual([])
})

async function start(limits: Partial<GroupRequest>, count: number, queueCount = 4): Promise<void> {
  sim = await SimBroker.start()
  stop = new AbortController()
  setMaxListeners(0, stop.signal)
  await sim.finish(sim.admin.createGroup({ ...GROUP, ...limits }))
  await fill('t', count, queueCount)
  await sim.run(2_000, 100)
}

async function fill(topic: string, count: number, queueCount: number): Promise<void> {
  await sim.finish(sim.admin.createTopic(topic, TOPIC_TYPES.NORMAL, queueCount))
  for (let first = 0; first < count; first += 1_000)
    await sim.send(
      topic,
      Array.from({ length: Math.min(1_000, count - first) }, (_, at) => `m${first + at}`),
    )
}

const update = (limits: Partial<GroupRequest>) => sim.finish(sim.admin.updateGroup({ ...GROUP, ...limits }))
const poll = (request: Partial<ReceiveRequest> = {}) =>
  sim.receive({ pollUntilMono: sim.clock.mono() + 3_000, signal: stop.signal, ...request })
const ack = (messages: readonly ReceivedMessage[]) =>
  sim.broker.operations.ack({
    requestKey: requestKey(),
    clientId: 'client',
    receipts: messages.map(({ receipt }) => receipt),
  })

/** Repeats `next` in the background, and returns a list that collects the time of each delivery. */
function consume(next: () => Promise<number>, times: number[] = []): number[] {
  const { signal } = stop
  const repeat = async (): Promise<void> => {
    while (!signal.aborted) for (let left = await next(); left > 0; left--) times.push(sim.clock.mono())
  }
  void repeat()
  return times
}

const receiver =
  (request: Partial<ReceiveRequest> = {}) =>
  async (): Promise<number> => {
    const messages = await poll(request)
    if (messages.length > 0) void ack(messages)
    return messages.length
  }

function puller(queueId: number): () => Promise<number> {
  let offset = 0
  return async () => {
    const read = { group: 'g', topic: 't', queueId, offset, filter: ALL_MESSAGES, messagesMax: 32 }
    const pollUntilMono = sim.clock.mono() + 3_000
    const result = await sim.broker.queueReads.pull({ ...read, pollUntilMono, signal: stop.signal })
    offset = result.nextOffset
    return result.messages.length
  }
}

function expectRate(times: readonly number[], rate: number): void {
  for (let startMs = times[0]; startMs + 10_000 <= sim.clock.mono(); startMs += 100) {
    const count = times.filter((time) => time >= startMs && time <= startMs + 10_000).length
    expect(count).toBeGreaterThanOrEqual(9 * rate)
    expect(count).toBeLessThanOrEqual(11 * rate)
  }
}

test.each([
  [1, false],
  [3, true],
  [100, false],
  [10_000, false],
])('receivers get a rate of %i (FIFO: %s) in every 10 s', { timeout: 120_000 }, async (rate, fifo) => {
  await start({ deliveryRateMax: rate, fifo }, 12 * rate + 10, 16)
  const times: number[] = []
  for (let at = 0; at < 16; at++) consume(receiver({ clientId: `c${at}` }), times)
  await sim.run(11_000)
  expect(times.length).toBeGreaterThan(0)
  expectRate(times, rate)
})

test('pulls share the rate, and every queue has its turn although polls end sooner', async () => {
  await start({ deliveryRateMax: 1 }, 160, 8)
  const byQueue = Array.from({ length: 8 }, (_, queueId) => consume(puller(queueId)))
  await sim.run(15_500, 20)
  expect(byQueue.map(({ length }) => length)).toEqual(Array(8).fill(2))
  expectRate(
    byQueue.flat().sort((one, other) => one - other),
    1,
  )
})

test.each([{ deliveryRateMax: 10 }, { inFlightMax: 1 }])(
  'the topics of a group take turns: %o',
  async (limits) => {
    await start(limits, 500)
    await fill('u', 500, 1)
    const [one, other] = [consume(receiver()), consume(receiver({ topic: 'u' }))]
    await sim.run(4_000)
    expect(Math.min(one.length, other.length)).toBeGreaterThan(15)
  },
)

test('clients take turns, however many polls each has open', async () => {
  await start({ deliveryRateMax: 10 }, 100)
  const many: number[] = []
  for (let at = 0; at < 8; at++) consume(receiver({ clientId: 'many', messagesMax: 1 }), many)
  const single = consume(receiver({ clientId: 'single', messagesMax: 1 }))
  await sim.run(4_000, 10)
  expect(Math.min(many.length, single.length)).toBeGreaterThan(15)
})

test('filtered messages use no tokens', async () => {
  await start({ deliveryRateMax: 1 }, 100, 1)
  await sim.finish(sim.broker.operations.send(message('t', 'wanted', 'a')))
  expect(await sim.finish(sim.receive({ filter: new TagFilter(['a']) }))).toHaveLength(1)
})

test('a new leader starts with an empty bucket', async () => {
  await start({ deliveryRateMax: 1 }, 10)
  sim.crash(new Prng(1))
  sim = await SimBroker.start({ after: sim })
  expect(await sim.finish(sim.receive())).toEqual([])
  expect(await sim.finish(poll())).toHaveLength(1)
})

test.each([{ deliveryRateMax: 1 }, { inFlightMax: 1 }])(
  'a waiting receiver notices the end of %o',
  async (limits) => {
    await start(limits, 10)
    expect(await sim.finish(poll())).toHaveLength(1)
    const [waiting, startMs] = [poll(), sim.clock.mono()]
    await update({ deliveryRateMax: 0, inFlightMax: 0 })
    expect(await sim.finish(waiting)).toHaveLength(9)
    expect(sim.clock.mono() - startMs).toBeLessThan(200)
  },
)

// The TypeScript client renews a third of the invisible time after its poll began, which is 1 s or more before a late message.
test.each([
  { afterMs: 2_300, invisibleMs: 10_000, room: 0 },
  { afterMs: 1_100, invisibleMs: 10_000, room: 0 },
  { afterMs: 2_300, invisibleMs: 60_000, room: 0 },
  { afterMs: 100, invisibleMs: 600_000, room: 0 },
  // The first retry delays of gRPC clients and of classic pop consumers.
  { afterMs: 2_300, invisibleMs: 1_000, room: 1 },
  { afterMs: 500, invisibleMs: 10_000, room: 1 },
])('a renewal keeps its place, and a retry does not: %o', async ({ afterMs, invisibleMs, room }) => {
  await start({ inFlightMax: 1 }, 5)
  const [{ receipt }] = await sim.finish(poll({ invisibleMs: 10_000 }))
  await sim.run(afterMs, 100)
  const change = { requestKey: requestKey(), clientId: 'client', receipt, invisibleMs }
  expect((await sim.finish(sim.broker.operations.changeInvisible(change))).valid).toBe(true)
  expect(await sim.finish(poll())).toHaveLength(room)
})

test('an acknowledgement, a retry delay and an expiry each make room at once', async () => {
  await start({ inFlightMax: 3 }, 20)
  const [first, second] = await sim.finish(poll({ invisibleMs: 2_000 }))
  expect(await sim.finish(sim.receive())).toEqual([])
  const after = async (action: () => Promise<unknown>): Promise<number> => {
    const waiting = sim.receive({ pollUntilMono: sim.clock.mono() + 500 })
    await sim.finish(action())
    return (await sim.finish(waiting)).length
  }
  expect(await after(() => ack([first]))).toBe(1)
  const retry = {
    requestKey: requestKey(),
    clientId: 'client',
    receipt: second.receipt,
    invisibleMs: 10_000,
  }
  expect(await after(() => sim.broker.operations.changeInvisible(retry))).toBe(1)
  expect(await sim.finish(poll())).toHaveLength(1)
  expect(await sim.finish(sim.receive())).toEqual([])
})

test('a watcher is not woken without tokens', async () => {
  await start({ deliveryRateMax: 1 }, 10)
  await sim.finish(poll())
  const startMs = sim.clock.mono()
  const request = {
    requestKey: requestKey(),
    clientId: 'client',
    group: 'g',
    topic: 't',
    filter: ALL_MESSAGES,
  }
  const wait = {
    messagesMax: 1,
    invisibleMs: 1_000,
    autoRenew: false,
    pollUntilMono: startMs + 3_000,
    signal: SIGNAL,
  }
  expect(await sim.finish(sim.broker.receivers.watchers.watch({ ...request, ...wait }))).toBe('ready')
  expect(sim.clock.mono() - startMs).toBeGreaterThan(400)
  expect(await sim.finish(sim.receive())).toHaveLength(1)
})

test('JMS links take turns, and a settlement wakes a link that waits for the in-flight limit', async () => {
  await start({}, 0)
  const world = AmqpWorld.on(sim)
  await world.setAutoCreate(true)
  const links = [await world.attach(), await world.attach()]
  await world.send(
    links[0].connection,
    Array.from({ length: 50 }, (_, at) => `m${at}`),
  )
  await update({ name: 'JMS_QUEUE_q', deliveryRateMax: 2 })
  const counts = [0, 0]
  for (let tick = 0; tick < 25; tick++) {
    const results = await world.submit(...links.map((link) => takeOf(link)))
    for (const [at, result] of results.entries())
      if (result.type === 'taken') counts[at] += result.receipts.length
    await sim.run(200, 50)
  }
  expect(Math.min(...counts)).toBeGreaterThanOrEqual(4)
  const held = counts[0] + counts[1]
  expect(held).toBeLessThanOrEqual(13)

  await update({ name: 'JMS_QUEUE_q', deliveryRateMax: 0, inFlightMax: held + 1 })
  await sim.run(500)
  const { receipts } = await world.take(links[0])
  expect(receipts).toHaveLength(1)
  expect(await world.submit(takeOf(links[1]))).toMatchObject([{ refusal: 'limit' }])
  expect(await world.woken(() => world.submit(settleOf(links[0], receipts)))).toContain(links[1].link)
  expect((await world.take(links[1])).receipts).toHaveLength(1)
})

test('a watcher of an empty topic takes no share from the other topics', async () => {
  await start({ inFlightMax: 5 }, 20)
  await fill('u', 0, 1)
  await sim.finish(sim.receive({ topic: 'u' }))
  expect(await sim.finish(sim.receive({ messagesMax: 1 }))).toHaveLength(1)
  const watching = sim.broker.receivers.watchers.watch({
    requestKey: requestKey(),
    clientId: 'other',
    group: 'g',
    topic: 'u',
    filter: ALL_MESSAGES,
    messagesMax: 1,
    invisibleMs: 1_000,
    autoRenew: false,
    pollUntilMono: sim.clock.mono() + 1_000,
    signal: SIGNAL,
  })
  await sim.run(5)
  expect(await sim.finish(sim.receive())).toHaveLength(4)
  expect(await sim.finish(watching)).toBe('idle')
})

test('a message stops counting as held in the millisecond in which it becomes visible', async () => {
  await start({ inFlightMax: 3 }, 3, 1)
  await sim.finish(poll({ invisibleMs: 2_000 }))
  const { machine } = sim.broker
  const deadline = machine.nextDeadline(sim.clock.wall())
  const heldAt = (time: number): number => machine.heldByGroup(machine.group('g').id, time).count
  expect([heldAt(deadline - 1), heldAt(deadline)]).toEqual([3, 0])
})

test('a loaded claim of a JMS link counts as held, however old it is', async () => {
  await start({}, 0)
  const world = AmqpWorld.on(sim)
  await world.setAutoCreate(true)
  const link = await world.attach()
  await world.send(link.connection, ['m'])
  expect((await world.take(link)).receipts).toHaveLength(1)
  await sim.run(6_000, 100)
  const { machine } = await loadMachine(sim.kv)
  expect(machine.heldByGroup(machine.group('JMS_QUEUE_q').id, sim.clock.wall() + 3_600_000).count).toBe(1)
})
