import { afterEach, beforeEach, expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import type { ReceivedMessage } from '../../../src/broker/leader-port.ts'
import {
  bodyText,
  delayed,
  groupRequest,
  requestKey,
  SimBroker,
  typed,
} from '../../support/simulated/sim-broker.ts'

const MIXED = 127
const HOUR_MS = 3_600_000
let sim: SimBroker

beforeEach(async () => {
  sim = await SimBroker.start()
  for (const name of ['t', 'other']) await sim.finish(sim.admin.createTopic(name, MIXED, 1))
})

afterEach(() => expect(sim.broker.machine.faults()).toEqual([]))

const makeDue = (topic?: string): Promise<void> => sim.finish(sim.broker.makeDue(topic))
const receive = (topic = 't'): Promise<readonly ReceivedMessage[]> =>
  sim.finish(sim.receive({ topic, invisibleMs: HOUR_MS }))
const bodies = async (topic?: string): Promise<string[]> => (await receive(topic)).map(bodyText)

/** Returns a function that recalls the message. */
async function sendLater(topic: string, body: string, delayMs = HOUR_MS): Promise<() => Promise<void>> {
  const [sent] = await sim.finish(
    sim.broker.operations.send(delayed(topic, body, sim.broker.now() + delayMs)),
  )
  const timer = sent?.timer ?? expect.unreachable()
  const topicId = sim.broker.machine.topic(topic)?.id ?? 0
  return () => sim.finish(sim.broker.operations.recall({ requestKey: requestKey(), topic, topicId, timer }))
}

async function failFirst(): Promise<void> {
  const { receipt } = (await receive())[0] ?? expect.unreachable()
  const request = { requestKey: requestKey(), clientId: 'client', receipt, invisibleMs: HOUR_MS }
  await sim.finish(sim.broker.operations.changeInvisible(request))
}

async function restart(): Promise<void> {
  await sim.run(3_000, 100)
  sim.crash(new Prng(1))
  sim = await SimBroker.start({ after: sim })
}

test('delayed messages of one topic, or of all, arrive once and in the order of their due times', async () => {
  await sendLater('t', 'late')
  await sendLater('t', 'early', 3_000)
  await sendLater('other', 'elsewhere')
  await makeDue('t')
  expect([await bodies(), await bodies('other')]).toEqual([['early', 'late'], []])
  await makeDue()
  await sendLater('t', 'afterwards', 60_000)
  await sim.run(4_000, 100)
  expect([await bodies(), await bodies('other')]).toEqual([[], ['elsewhere']])
})

test('only a message that was made due cannot be recalled, also after a restart', async () => {
  const recallPending = await sendLater('other', 'pending')
  const recallFired = await sendLater('t', 'fired')
  await makeDue('t')
  await restart()
  await expect(recallFired()).rejects.toMatchObject({ code: 'ILLEGAL_OPERATION' })
  await recallPending()
  expect(sim.broker.machine.timers.count).toBe(0)
})

test('a retry arrives as the next attempt, and a message that is being handled does not', async () => {
  await sim.send('t', ['failed', 'handled'])
  await failFirst()
  await makeDue('other')
  expect(await bodies()).toEqual([])
  await makeDue('t')
  expect((await receive()).map((one) => [bodyText(one), one.attempt])).toEqual([['failed', 2]])
  await makeDue()
  expect(await bodies()).toEqual([])
})

test.each([false, true])(
  'a renewed message stays with its consumer until it fails (FIFO: %s)',
  async (fifo) => {
    await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 9), fifo }))
    await sim.finish(sim.broker.operations.send(typed('t', 'slow', { messageType: 2, hash: 7n << 32n })))
    for (const periodMs of [12_000, 10_000]) {
      const [message] = await sim.finish(sim.receive({ topic: 't', invisibleMs: periodMs }))
      const { receipt } = message ?? expect.unreachable()
      for (const invisibleMs of [periodMs, periodMs, HOUR_MS]) {
        expect(await bodies()).toEqual([])
        await sim.run(4_000, 100)
        const request = { requestKey: requestKey(), clientId: 'client', receipt, invisibleMs }
        await sim.finish(sim.broker.operations.changeInvisible(request))
        await makeDue()
      }
    }
    expect(await bodies()).toEqual(['slow'])
  },
)

test('a FIFO retry arrives in order with the messages behind it, also after a restart', async () => {
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 9), fifo: true }))
  for (const body of ['a1', 'a2'])
    await sim.finish(sim.broker.operations.send(typed('t', body, { messageType: 2, hash: 7n << 32n })))
  await failFirst()
  await makeDue()
  await failFirst()
  await restart()
  await makeDue()
  expect(await bodies()).toEqual(['a1', 'a2'])
})

test('an unknown topic is refused', async () => {
  await expect(makeDue('missing')).rejects.toMatchObject({ code: 'TOPIC_NOT_FOUND' })
})
