/** The replies of receives and pulls: a message of the largest size is alone, and nothing is read without memory. */
import { expect, test } from 'vitest'
import { MESSAGE_BODY_BYTES_MAX } from '../../../../src/base/limits.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { ByteBudget } from '../../../../src/rpc/limits/byte-budget.ts'
import { groupRequest, SimBroker, typed } from '../../../support/simulated/sim-broker.ts'
import { LiteWorld } from '../../support/lite-world.ts'

const BODIES = ['a', 'b', 'x'.repeat(MESSAGE_BODY_BYTES_MAX), 'c', 'd']

/** `L` for the large message and `s` for a small one. */
function shapeOf(messages: readonly { readonly stored: Uint8Array }[]): string {
  return messages.map(({ stored }) => (stored.byteLength > 1_000 ? 'L' : 's')).join('')
}

async function plainTopic(): Promise<SimBroker> {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  for (const body of BODIES) await sim.send('t', [body])
  return sim
}

function pull(sim: SimBroker, offset: number, budget?: ByteBudget) {
  const signal = new Aborter()
  const request = { group: 'g', topic: 't', queueId: 0, filter: ALL_MESSAGES, messagesMax: 32, signal }
  const memory = budget?.replyMemory(signal)
  return sim.finish(sim.broker.queueReads.pull({ ...request, offset, pollUntilMono: 0, memory }))
}

test('the largest message is alone at its first delivery and at a retry', async () => {
  const sim = await plainTopic()
  for (const attempt of [1, 2]) {
    const replies = []
    for (let n = 0; n < 3; n++) replies.push(await sim.finish(sim.receive()))
    expect(replies.map(shapeOf)).toEqual(['ss', 'L', 'ss'])
    expect(replies.flat().map((message) => message.attempt)).toEqual(BODIES.map(() => attempt))
    await sim.run(11_000, 500)
  }
})

test('the largest message is alone in a FIFO group, across message groups', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 2, 1))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, 5), fifo: true }))
  for (const [at, body] of BODIES.entries()) {
    await sim.finish(
      sim.broker.operations.send(typed('t', body, { messageType: 2, hash: BigInt(at + 1) * 0x1_0000_0001n })),
    )
  }
  for (let attempt = 1; attempt <= 2; attempt++) {
    const shapes = []
    for (let n = 0; n < 3; n++) shapes.push(shapeOf(await sim.finish(sim.receive())))
    expect(shapes).toEqual(['ss', 'L', 'ss'])
    await sim.run(11_000, 500)
  }
})

test('the largest message is alone in a lite topic', async () => {
  const world = await LiteWorld.start()
  await world.sync('one', ['lite'])
  await world.send('lite', BODIES)
  const shapes = []
  for (let n = 0; n < 3; n++) {
    const messages = await world.receive('one')
    shapes.push(shapeOf(messages))
    await world.ack(messages)
  }
  expect(shapes).toEqual(['ss', 'L', 'ss'])
})

test('the largest message is alone in a pull', async () => {
  const sim = await plainTopic()
  const pulls = [await pull(sim, 0), await pull(sim, 2), await pull(sim, 3)]
  expect(pulls.map(({ messages, nextOffset }) => `${shapeOf(messages)} ${nextOffset}`)).toEqual([
    'ss 2',
    'L 3',
    'ss 5',
  ])
})

test('without memory a receive and a pull are refused, and no delivery attempt is used', async () => {
  const sim = await plainTopic()
  const budget = new ByteBudget(1 << 26, sim.clock, sim.logger)
  const receive = () => sim.finish(sim.receive({ memory: budget.replyMemory(new Aborter()) }))
  budget.overdraw(1 << 26)
  await expect(receive()).rejects.toMatchObject({ code: 'BUSY' })
  await expect(pull(sim, 0, budget)).rejects.toMatchObject({ code: 'BUSY' })
  budget.release(1 << 26)
  const messages = [...(await receive()), ...(await receive()), ...(await receive())]
  expect(messages.map(({ attempt }) => attempt)).toEqual(BODIES.map(() => 1))
  expect(budget.usedBytes).toBe(messages.reduce((bytes, { stored }) => bytes + stored.byteLength, 0))
})

test('when the largest reply does not fit, a pull reserves only the size of its own messages', async () => {
  const sim = await plainTopic()
  const budget = new ByteBudget(64 << 20, sim.clock, sim.logger)
  budget.overdraw(56 << 20)
  const { messages, nextOffset } = await pull(sim, 0, budget)
  expect([shapeOf(messages), nextOffset]).toEqual(['ss', 2])
  expect(budget.usedBytes).toBe(messages.reduce((bytes, { stored }) => bytes + stored.byteLength, 56 << 20))
  await expect(pull(sim, 2, budget)).rejects.toMatchObject({ code: 'BUSY' })
})
