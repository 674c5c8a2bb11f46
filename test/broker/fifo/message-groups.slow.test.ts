import { expect, test } from 'vitest'
import { TOPIC_TYPES } from '../../../src/base/attributes/topic-types.ts'
import { nodeId } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import { MESSAGE_GROUP_ORDER_LEVEL } from '../../../src/broker/machine/levels.ts'
import {
  bodyText,
  groupRequest,
  message,
  requestKey,
  SimBroker,
  typed,
} from '../../support/simulated/sim-broker.ts'

const { FIFO, MIXED } = TOPIC_TYPES
const GROUP = groupRequest('g', 'default', 0, 17)

let sim: SimBroker
let level: number

async function start(messageType: number, queueCount = 1, startLevel = MESSAGE_GROUP_ORDER_LEVEL) {
  level = startLevel
  sim = await SimBroker.start({ peerLevels: { peers: () => [nodeId(2)], levelOf: () => level } })
  await sim.finish(sim.admin.createTopic('t', messageType, queueCount))
}

/** The first letter of a body is its message group, and selects the queue. A digit stands for none. */
function sendOf(body: string) {
  const key = BigInt(body.charCodeAt(0))
  return /^\d/.test(body)
    ? message('t', body)
    : typed('t', body, { messageType: FIFO, hash: (key << 32n) | key })
}

async function send(...bodies: string[]) {
  for (const body of bodies) await sim.finish(sim.broker.operations.send(sendOf(body)))
}

const receive = (request = {}) => sim.finish(sim.receive({ invisibleMs: 60_000, ...request }))
const ack = (...messages) =>
  sim.finish(
    sim.broker.operations.ack({
      requestKey: requestKey(),
      clientId: 'client',
      receipts: messages.map(({ receipt }) => receipt),
    }),
  )
const fail = ({ receipt }) =>
  sim.finish(
    sim.broker.operations.changeInvisible({
      requestKey: requestKey(),
      clientId: 'client',
      receipt,
      invisibleMs: 1_000,
    }),
  )
const bodies = (messages) => messages.map(bodyText)

/** Receives and acknowledges until a poll is empty. */
async function drain(request = {}) {
  const batches: string[] = []
  for (let batch; (batch = await receive(request)).length > 0; await ack(...batch))
    batches.push(bodies(batch).join())
  return batches
}

test.each([
  ['a simple consumer', {}],
  ['a push consumer', { autoRenew: true, grownMessagesMax: 256 }],
  ['a sessionless worker', { isSessionless: true }],
])(
  '%s of an automatic group gets the next message of a message group after the one before',
  async (_, request) => {
    await start(FIFO)
    await sim.finish(sim.broker.operations.contact('g', [], 'client'))
    await send('a1', 'a2', 'b1', 'a3', 'b2')
    const [a1, b1, ...more] = await receive(request)
    expect(bodies([a1, b1, ...more])).toEqual(['a1', 'b1'])
    await fail(a1)
    await ack(b1)
    expect(await drain(request)).toEqual(['b2'])
    await sim.run(1_000)
    expect(await drain(request)).toEqual(['a1', 'a2', 'a3'])
  },
)

test('a pop gets one message of each message group', async () => {
  await start(FIFO)
  await send('a1', 'a2', 'b1')
  await sim.finish(sim.broker.classic.setMode({ group: 'g', topic: 't', mode: 'POP', shareCount: 0 }))
  const request = { requestKey: requestKey(), group: 'g', topic: 't', filter: ALL_MESSAGES, messagesMax: 32 }
  const rest = {
    invisibleMs: 5_000,
    pollUntilMono: sim.clock.mono() + 500,
    signal: new AbortController().signal,
  }
  expect(bodies(await sim.finish(sim.broker.classic.pop({ ...request, ...rest })))).toEqual(['a1', 'b1'])
})

test('in a MIXED topic, messages without a message group neither wait nor block, also after a restart', async () => {
  await start(MIXED)
  await send('1', 'a1', '2', 'a2', '3')
  const held = [...(await receive()), ...(await receive())]
  expect(bodies(held)).toEqual(['1', 'a1', '2', '3'])
  await fail(held[2])
  await sim.finish(sim.broker.close())
  sim = await SimBroker.start({ after: sim })
  await sim.run(1_000)
  await send('4')
  expect((await drain()).join().split(',').sort()).toEqual(['2', '4'])
  await ack(held[1])
  expect(await drain()).toEqual(['a2'])
})

test('a waiting receiver claims no message of a message group with the send beside it', async () => {
  await start(MIXED)
  await drain()
  const waiting = sim.receive({ pollUntilMono: sim.clock.mono() + 1_000 })
  await sim.run(50)
  await sim.finish(
    Promise.all(['a1', 'a2', '1', '2'].map((body) => sim.broker.operations.send(sendOf(body)))),
  )
  expect(bodies([...(await sim.finish(waiting)), ...(await receive())])).toEqual(['a1', '1', '2'])
})

test('a dead letter frees its message group', async () => {
  await start(FIFO)
  await sim.finish(sim.admin.createGroup({ ...GROUP, attemptsMax: 1 }))
  await send('a1', 'a2')
  await fail((await receive())[0])
  await sim.run(1_500)
  expect(await drain()).toEqual(['a2'])
})

test('a group that becomes unordered finishes its lanes, and takes new messages at once', async () => {
  await start(FIFO)
  await send('a1', 'a2')
  const [a1] = await receive()
  await sim.finish(sim.admin.updateGroup({ ...GROUP, unordered: true }))
  await send('a3', 'a4')
  expect(await drain()).toEqual(['a3,a4'])
  await ack(a1)
  expect(await drain()).toEqual(['a2'])
})

test('a reset of one queue leaves the waiting messages of the others', async () => {
  await start(FIFO, 2)
  await send('a1', 'b1', 'a2', 'b2')
  const [a1, b1] = await receive()
  const { groupId, queue } = b1.receipt
  const reset = { type: 'resetOffsets', request: requestKey(), groupId, queues: [{ queue, offset: 2 }] }
  await sim.finish(sim.broker.log.propose(encodeCommand(reset)))
  await ack(a1)
  expect(await drain()).toEqual(['a2'])
})

test('a reset of one queue leaves the part of a message group that waits in another', async () => {
  await start(FIFO)
  await send('a1', 'a2')
  await sim.finish(sim.admin.updateTopic({ name: 't', queueCount: 2 }))
  await send('a3', 'a4')
  const [a1] = await receive()
  const { groupId, queue } = a1.receipt
  const reset = { type: 'resetOffsets', request: requestKey(), groupId, queues: [{ queue, offset: 2 }] }
  await sim.finish(sim.broker.log.propose(encodeCommand(reset)))
  expect(await drain()).toEqual(['a3', 'a4'])
})

test('a repeated activation makes no group unordered', async () => {
  await start(FIFO)
  await sim.finish(sim.admin.createGroup(GROUP))
  await send('a1')
  await drain()
  await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'activate', level })))
  await send('a2', 'a3')
  expect(await drain()).toEqual(['a2', 'a3'])
})

test('classic consumers that take a group over start at its oldest unfinished message', async () => {
  await start(FIFO)
  await send('a1', 'a2', 'a3')
  await ack(...(await receive()))
  await receive()
  const groupId = sim.broker.machine.group('g').id
  await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'setProtocol', groupId, isClassic: true })))
  expect(await sim.finish(sim.broker.classic.getOffset('g', { topic: 't', queueId: 0 }))).toBe(1)
})

test("an upgrade orders the new messages of automatic groups, and leaves an operator's group that reads them unordered", async () => {
  await start(FIFO, 1, MESSAGE_GROUP_ORDER_LEVEL - 1)
  for (const name of ['chosen', 'unused']) await sim.finish(sim.admin.createGroup({ ...GROUP, name }))
  await send('a1', 'a2')
  const held = await receive()
  expect(await drain({ group: 'chosen' })).toEqual(['a1,a2'])
  await receive({ group: 'worker', isSessionless: true })
  expect(sim.broker.machine.group('worker').fifo).toBe(true)
  level++
  await sim.run(1_500)
  await send('a3', 'a4')
  expect(await ack(held[0])).toEqual([true])
  await fail(held[1])
  await sim.run(1_000)
  expect((await drain()).sort()).toEqual(['a2', 'a3', 'a4'])
  await sim.finish(sim.admin.createGroup({ ...GROUP, name: 'chosen' }))
  expect(await drain({ group: 'chosen' })).toEqual(['a3,a4'])
  expect(await drain({ group: 'unused' })).toEqual(['a1', 'a2', 'a3', 'a4'])
})

test.each([1, 2, 3])(
  'concurrent receivers with failures finish every message group in order (seed %i)',
  async (seed) => {
    const prng = new Prng(seed)
    await start(MIXED, 2)
    const sent = Array.from({ length: 120 }, (_, n) => `${prng.pick(['a', 'b', 'c', '0', '1'])}-${n}`)
    await send(...sent.slice(0, 60))
    await sim.finish(sim.admin.updateTopic({ name: 't', queueCount: 3 }))
    await send(...sent.slice(60))
    const done: string[] = []
    for (let round = 0; round < 400 && done.length < sent.length; round++) {
      const batches = await sim.finish(Promise.all([1, 2].map(() => sim.receive({ messagesMax: 4 }))))
      for (const one of batches.flat().reverse()) {
        if (prng.chance(0.2)) await fail(one)
        else if ((await ack(one))[0]) done.push(bodyText(one))
      }
    }
    expect(done.toSorted()).toEqual(sent.toSorted())
    for (const key of 'abc')
      expect(done.filter((body) => body.startsWith(key))).toEqual(sent.filter((body) => body.startsWith(key)))
  },
)
