/** A group that reads an ordinary topic in order, when it is reset and when dead letters come back to it. */
import { beforeEach, expect, test } from 'vitest'
import { hash64 } from '../../../src/base/encoding/hash64.ts'
import { utf8 } from '../../../src/base/bytes.ts'
import type { ReceivedMessage } from '../../../src/broker/leader-port.ts'
import { MESSAGE_TYPE_FIFO } from '../../../src/broker/machine/index.ts'
import { bodyText, groupRequest, requestKey, SimBroker, typed } from '../../support/simulated/sim-broker.ts'

let sim: SimBroker

beforeEach(async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', MESSAGE_TYPE_FIFO, 2))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'default', 0, 0), fifo: true }))
  await send('a1', 'b1', 'a2', 'b2', 'a3')
})

/** One after the other, each in the message group that its first letter names. */
async function send(...bodies: readonly string[]): Promise<void> {
  for (const body of bodies) {
    const hash = hash64(utf8(body.slice(0, 1)))
    const request = typed('t', body, { messageType: MESSAGE_TYPE_FIFO, hash })
    await sim.finish(sim.broker.operations.send(request))
  }
}

const receive = (messagesMax = 32) => sim.finish(sim.receive({ messagesMax }))

function ack(messages: readonly ReceivedMessage[]): Promise<readonly boolean[]> {
  const receipts = messages.map(({ receipt }) => receipt)
  return sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
}

function reset(to: string, queueId?: number) {
  const request = { requestKey: requestKey(), group: 'g', topic: 't', to, value: 0, queueId }
  return sim.finish(sim.broker.offsetReset.reset(request))
}

/** Takes one message after the other, as long as there are any. */
async function drain(): Promise<string[]> {
  const bodies: string[] = []
  for (;;) {
    const messages = await receive(1)
    if (messages.length === 0) return bodies
    bodies.push(...messages.map(bodyText))
    expect(await ack(messages)).toEqual([true])
  }
}

const of = (letter: string, bodies: readonly string[]) => bodies.filter((body) => body.startsWith(letter))

async function moveToDeadLetters(messages: readonly ReceivedMessage[]): Promise<void> {
  for (const { receipt } of messages) {
    const who = { clientId: 'client', group: 'g', topic: 't', messageId: '' }
    const done = sim.broker.deadLetters.forward({ requestKey: requestKey(), ...who, receipt })
    expect(await sim.finish(done)).toBe(true)
  }
}

async function redrive(): Promise<void> {
  const until = await sim.finish(sim.broker.deadLetters.planRedrive('g', 100))
  const request = { group: 'g', to: 't', until }
  expect(await sim.finish(sim.broker.deadLetters.redrive(request))).toEqual({ moved: 5, reason: '' })
}

test('a reset to the beginning gives everything out again in order, and frees what waited behind others', async () => {
  const [first] = await receive(1)
  expect(await receive()).not.toEqual([])
  await reset('earliest')
  expect(first && (await ack([first]))).toEqual([false])
  const again = await drain()
  expect(of('a', again)).toEqual(['a1', 'a2', 'a3'])
  expect(of('b', again)).toEqual(['b1', 'b2'])
  expect(sim.admin.describeGroup('g').summary).toMatchObject({ lag: 0, inFlight: 0 })
  expect(sim.broker.machine.faults()).toEqual([])
})

test('a reset to the end passes over what waits, and new messages of a held message group come', async () => {
  expect(await receive(1)).toHaveLength(1)
  await reset('latest')
  expect(await drain()).toEqual([])
  expect(sim.admin.describeGroup('g').summary).toMatchObject({ lag: 0, inFlight: 0 })
  await send('a4', 'b3')
  expect((await drain()).toSorted()).toEqual(['a4', 'b3'])
})

test('one queue alone cannot be reset, since a message group may reach over several', async () => {
  await drain()
  await expect(reset('earliest', 0)).rejects.toMatchObject({
    code: 'BAD_REQUEST',
    message: expect.stringContaining('reset all queues together'),
  })
  expect(await drain()).toEqual([])
})

test('dead letters that come back are given out in order, each once, though the topic has new messages', async () => {
  await moveToDeadLetters(await receive())
  expect(await receive()).toEqual([])
  await redrive()
  await send('a4', 'b3', 'a5', 'c1')
  const bodies = await drain()
  expect(
    of(
      'a',
      bodies.filter((body) => !'a4a5'.includes(body)),
    ),
  ).toEqual(['a1', 'a2', 'a3'])
  expect(
    of(
      'b',
      bodies.filter((body) => body !== 'b3'),
    ),
  ).toEqual(['b1', 'b2'])
  expect(bodies.filter((body) => ['a4', 'a5'].includes(body))).toEqual(['a4', 'a5'])
  expect(bodies).toHaveLength(9)
  // Neither the topic nor what came back waits for the end of the other.
  expect(Math.min(...['a4', 'b3', 'c1'].map((body) => bodies.indexOf(body)))).toBeLessThan(4)
  expect(sim.broker.machine.faults()).toEqual([])
})

test('a message that came back and is held keeps those after it in its message group waiting, and no others', async () => {
  await moveToDeadLetters(await receive())
  await redrive()
  const [held] = await receive(1)
  expect(held && bodyText(held)).toBe('a1')
  expect(of('a', (await receive()).map(bodyText))).toEqual([])
  expect(held && (await ack([held]))).toEqual([true])
  expect(of('a', (await receive()).map(bodyText))).toEqual(['a2', 'a3'])
})

test('a reset to the end passes over dead letters that came back too', async () => {
  await moveToDeadLetters(await receive())
  await redrive()
  expect(await receive(1)).toHaveLength(1)
  await reset('latest')
  expect(await drain()).toEqual([])
  expect(sim.broker.machine.faults()).toEqual([])
})

test('beside what came back, new messages get their turn though a message group always has more', async () => {
  await moveToDeadLetters(await receive())
  await send('c1', 'c2', 'c3', 'c4', 'c5', 'c6', 'c7')
  const held = await receive(1)
  expect(await receive()).toEqual([])
  await ack(held)
  await redrive()
  await send('d1')
  expect((await drain()).slice(0, 4)).toContain('d1')
})
