import { beforeEach, expect, test } from 'vitest'
import { WaitingMessages } from '../../../src/broker/query/waiting-messages.ts'
import { MessageType } from '../../../src/rpc/generated/apache-enums.ts'
import { durationOf } from '../../../src/rpc/durations.ts'
import { message, SimBroker } from '../../support/simulated/sim-broker.ts'
import { storedFor } from '../../support/stored.ts'

const FOREVER = new AbortController().signal
const { DELAY, TRANSACTION } = MessageType
let sim: SimBroker
let waiting: WaitingMessages

beforeEach(async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('later', DELAY, 1))
  await sim.finish(sim.admin.createTopic('paid', TRANSACTION, 1))
  const { machine: view, log, reader } = sim.broker
  waiting = new WaitingMessages({ view, log, reader, scheduler: sim.broker.scheduler })
})

async function send(topic: string, messageId: string, messageType: number, dueMs?: number) {
  const due = dueMs === undefined ? {} : { deliveryTimestamp: durationOf(dueMs) }
  const stored = storedFor({ messageId, messageType, ...due })
  const sent = { ...message(topic, ''), messages: [stored], bytes: stored.byteLength }
  const [result] = await sim.finish(
    sim.broker.operations.send({ ...sent, messageTypes: new Set([messageType]) }),
  )
  return result
}

const find = (id: string, topic: string | null = null) => sim.finish(waiting.byId(id, topic, FOREVER))

test('a delayed message is found by its id until it is due, with the time when it comes', async () => {
  const dueMs = sim.broker.now() + 60_000
  await send('later', 'other', DELAY, dueMs + 1)
  await send('later', 'one', DELAY, dueMs)
  expect(await find('one')).toMatchObject({ found: { topic: 'later', dueMs, transactionId: '' }, unseen: 0 })
  expect((await find('one', 'paid')).found).toBeUndefined()
  expect(await find('none')).toEqual({ found: undefined, unseen: 0 })
  await sim.run(60_100, 100)
  expect((await find('one')).found).toBeUndefined()
  expect((await find('other')).found).toBeUndefined()
})

test('a search that has no time left says how many it did not look at', async () => {
  await send('later', 'one', DELAY, sim.broker.now() + 60_000)
  await send('paid', 'two', TRANSACTION)
  const late = waiting.byId('one', null, AbortSignal.abort())
  expect(await sim.finish(late)).toEqual({ found: undefined, unseen: 2 })
})

test('a half message is found by its id until its transaction ends, with the id of that', async () => {
  const sent = await send('paid', 'half', TRANSACTION)
  const { found } = await find('half')
  expect(found).toMatchObject({ topic: 'paid', transactionId: sent?.transactionId, parked: false })
  expect(found?.dueMs).toBeGreaterThan(sim.broker.now())
})

test('a count and a list of delayed messages end at the scan limit and say so', async () => {
  const { machine: view, log, reader } = sim.broker
  const limited = new WaitingMessages({
    view,
    log,
    reader,
    scheduler: sim.broker.scheduler,
    timersScannedMax: 2,
  })
  const { signal } = new AbortController()
  const dueMs = sim.broker.now() + 60_000
  for (const topic of ['busy', 'quiet']) await sim.finish(sim.admin.createTopic(topic, 3, 1))
  for (const n of [0, 1, 2]) await send('busy', `m${n}`, 3, dueMs + n)
  await send('quiet', 'last', 3, dueMs + 3)
  const counted = await sim.finish(limited.countDelayed(signal))
  expect(counted).toMatchObject({ topics: [{ topic: 'busy', messages: 2 }], truncated: true })
  const first = await sim.finish(limited.listDelayed('quiet', null, 10, signal))
  expect(first).toMatchObject({ messages: [], next: { dueMs: dueMs + 2 } })
  const second = await sim.finish(limited.listDelayed('quiet', first.next ?? null, 10, signal))
  expect(second).toMatchObject({ messages: [{ position: { dueMs: dueMs + 3 } }], next: undefined })
})
