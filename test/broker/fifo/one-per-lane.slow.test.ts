/** A receiver that handles all messages of a reply at once. */
import { beforeEach, expect, test } from 'vitest'
import { utf8 } from '../../../src/base/bytes.ts'
import { hash64 } from '../../../src/base/encoding/hash64.ts'
import type { ReceivedMessage, ReceiveRequest } from '../../../src/broker/leader-port.ts'
import { MESSAGE_TYPE_FIFO } from '../../../src/broker/machine/index.ts'
import { bodyText, groupRequest, requestKey, SimBroker, typed } from '../../support/simulated/sim-broker.ts'

let sim: SimBroker

beforeEach(async () => {
  sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', MESSAGE_TYPE_FIFO, 2))
  await createGroup(true)
  await send('a1', 'a2', 'b1', 'a3', 'b2', 'c1')
})

function createGroup(fifo: boolean): Promise<unknown> {
  return sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 0), fifo, unordered: !fifo }))
}

/** The first letter of a body is its message group. */
async function send(...bodies: readonly string[]): Promise<void> {
  for (const body of bodies) {
    const hash = hash64(utf8(body.slice(0, 1)))
    await sim.finish(sim.broker.operations.send(typed('t', body, { messageType: MESSAGE_TYPE_FIFO, hash })))
  }
}

function receive(request: Partial<ReceiveRequest> = {}): Promise<readonly ReceivedMessage[]> {
  return sim.finish(sim.receive({ isOnePerLane: true, ...request }))
}

function ack(messages: readonly ReceivedMessage[]): Promise<readonly boolean[]> {
  const receipts = messages.map(({ receipt }) => receipt)
  return sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
}

const bodiesOf = (messages: readonly ReceivedMessage[]): string[] => messages.map(bodyText).sort()

test('each reply has the next message of every free message group', async () => {
  for (const expected of [['a1', 'b1', 'c1'], ['a2', 'b2'], ['a3']]) {
    const messages = await receive()
    expect(bodiesOf(messages)).toEqual(expected)
    expect(await receive()).toEqual([])
    await ack(messages)
  }
})

test('a new message waits behind the last message of its lane, whichever is planned first', async () => {
  await ack(await receive({ isOnePerLane: false }))
  await send('a4', 'a5')
  for (let number = 4; number < 10; number++) {
    const messages = await receive()
    expect(bodiesOf(messages)).toEqual([`a${number}`])
    await ack(messages)
    await send(`a${number + 2}`)
  }
})

test("another consumer's released batch is redelivered one message of a lane at a time", async () => {
  const batch = await receive({ isOnePerLane: false })
  expect(batch).toHaveLength(6)
  await sim.finish(sim.broker.operations.release(batch.map(({ receipt }) => receipt)))
  expect(bodiesOf(await receive())).toEqual(['a1', 'b1', 'c1'])
  expect(await receive()).toEqual([])
})

test('a retry with the same key gets the same messages', async () => {
  const request = { requestKey: requestKey(), messagesMax: 2 }
  expect(bodiesOf(await receive(request))).toEqual(['a1', 'b1'])
  expect(bodiesOf(await receive(request))).toEqual(['a1', 'b1'])
})

test('the group that exists at the claim decides, also for a key that its predecessor served', async () => {
  const request = { requestKey: requestKey() }
  await sim.finish(sim.admin.deleteGroup('g'))
  await createGroup(false)
  expect(await receive(request)).toHaveLength(6)
  await sim.finish(sim.admin.deleteGroup('g'))
  await createGroup(true)
  expect(bodiesOf(await receive(request))).toEqual(['a1', 'b1', 'c1'])
})
