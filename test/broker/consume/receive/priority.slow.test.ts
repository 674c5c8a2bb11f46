import { expect, test } from 'vitest'
import { Prng } from '../../../../src/base/prng.ts'
import { bodyText, groupRequest, SimBroker, typed } from '../../../support/simulated/sim-broker.ts'

const PRIORITY = 6

async function start(queues: number): Promise<SimBroker> {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('p', PRIORITY, queues))
  await sim.finish(sim.receive({ topic: 'p' }))
  return sim
}

async function send(sim: SimBroker, priorities: readonly number[]): Promise<void> {
  for (const [n, value] of priorities.entries()) {
    const request = typed('p', `${value}-${n}`, { messageType: PRIORITY, value })
    await sim.finish(sim.broker.operations.send(request))
  }
}

async function receiveAll(sim: SimBroker, messagesMax: number): Promise<string[]> {
  const got: string[] = []
  for (;;) {
    const messages = await sim.finish(sim.receive({ topic: 'p', messagesMax }))
    if (messages.length === 0) return got
    got.push(...messages.map(bodyText))
  }
}

test.each([1, 2, 32])('of a backlog the highest priority comes first, %i at a time', async (messagesMax) => {
  const sim = await start(4)
  await send(sim, [0, 3, 1, 2, 3, 0])
  expect(await receiveAll(sim, messagesMax)).toEqual(['3-1', '3-4', '2-3', '1-2', '0-0', '0-5'])
})

test('priorities above the number of queues share the last one, in the order of sending', async () => {
  const sim = await start(2)
  await send(sim, [0, 9, 1, 1_000_000])
  expect(await receiveAll(sim, 32)).toEqual(['9-1', '1-2', '1000000-3', '0-0'])
})

test('what is delivered again keeps its priority', async () => {
  const sim = await start(2)
  await send(sim, [1])
  await sim.finish(sim.receive({ topic: 'p', invisibleMs: 10_000 }))
  await send(sim, [0])
  await sim.run(10_100)
  expect(await receiveAll(sim, 1)).toEqual(['1-0', '0-0'])
})

test('a topic without priorities refuses a message with one, and the other way round', async () => {
  const sim = await start(2)
  await sim.finish(sim.admin.createTopic('plain', 1, 1))
  const wrong = typed('plain', 'a', { messageType: PRIORITY, value: 1 })
  await expect(sim.finish(sim.broker.operations.send(wrong))).rejects.toMatchObject({
    code: 'WRONG_MESSAGE_TYPE',
  })
  await expect(sim.send('p', ['b'])).rejects.toMatchObject({ code: 'WRONG_MESSAGE_TYPE' })
})

test('the highest priority comes first to receivers that ask at the same time, too', async () => {
  const sim = await start(4)
  await send(sim, [0, 1, 2, 3, 3, 3, 3, 2, 3, 3, 3, 1, 0])
  const waiting = Array.from({ length: 8 }, () => sim.receive({ topic: 'p', messagesMax: 1 }))
  const got = (await sim.finish(Promise.all(waiting))).flat().map((message) => bodyText(message).charAt(0))
  expect(got.toSorted().join('')).toBe('23333333')
})

test('what a redrive brought back does not wait until nothing of a higher priority comes any more', async () => {
  const sim = await start(3)
  const request = { group: 'once', topic: 'p', messagesMax: 1 }
  await sim.finish(sim.admin.createGroup(groupRequest('once', 'earliest', 0, 1)))
  await send(sim, [0])
  await sim.finish(sim.receive({ ...request, invisibleMs: 10_000 }))
  await sim.run(10_100)
  const until = await sim.finish(sim.broker.deadLetters.planRedrive('once', 10))
  const redriven = await sim.finish(sim.broker.deadLetters.redrive({ group: 'once', to: 'p', until }))
  expect(redriven).toEqual({ moved: 1, reason: '' })
  await send(sim, [2, 2, 2])
  const got: string[] = []
  for (let turn = 0; turn < 2; turn++) {
    got.push(...(await sim.finish(sim.receive(request))).map(bodyText))
  }
  expect(got.toSorted()).toEqual(['0-0', '2-0'])
})

/** A backlog of six messages in each of three priorities, for a group with this factor. */
async function backlog(priorityFactor: number): Promise<SimBroker> {
  const sim = await start(3)
  await sim.finish(sim.admin.updateGroup({ ...groupRequest('g', '', 0, 0), priorityFactor }))
  await send(
    sim,
    Array.from({ length: 18 }, (_, n) => n % 3),
  )
  return sim
}

function priorities(bodies: readonly string[]): string {
  return bodies.map((body) => body.charAt(0)).join('')
}

test.each([
  [100, '222222111111000000'],
  [50, '222120221110110000'],
  [0, '210210210210210210'],
])('with a priority factor of %i the priorities come as %s, after a restart too', async (factor, order) => {
  const sim = await backlog(factor)
  sim.crash(new Prng(1))
  expect(priorities(await receiveAll(await SimBroker.start({ after: sim }), 1))).toBe(order)
})

test('the priority factor holds among receivers that ask at the same time', async () => {
  const sim = await backlog(50)
  const waiting = Array.from({ length: 6 }, () => sim.receive({ topic: 'p', messagesMax: 1 }))
  const got = (await sim.finish(Promise.all(waiting))).flat().map(bodyText)
  expect(priorities(got.toSorted())).toBe('012222')
})
